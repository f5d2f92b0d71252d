#include "frontend/etcd/hosts.h"

#include <utility>

namespace kvorum::etcd {

// A long read follows a quick one, which has waited for its read point.
Link& Host::link(Lane lane) {
  std::unique_ptr<Link>& link = links_[static_cast<size_t>(lane)];
  const bool is_local = lane == Lane::kLocalReads || lane == Lane::kLongReads;
  if (!link) {
    link = backend_.link_for(endpoints_,
                             is_local ? Backend::Reads::kLocal : Backend::Reads::kLinearizable);
  }
  return *link;
}

std::shared_ptr<Host> Hosts::of(const net::Endpoints& client) {
  const std::string_view name = std::string_view(client.peer).substr(0, client.peer.rfind(':'));
  auto found = hosts_.find(name);
  if (found == hosts_.end()) {
    net::Endpoints endpoints{std::string(name) + ":0", client.local, client.peer_is_loopback};
    found = hosts_.emplace(name, std::make_shared<Host>(backend_, std::move(endpoints))).first;
  }
  found->second->is_used_ = true;
  return found->second;
}

void Hosts::sweep() {
  std::erase_if(hosts_, [](const auto& each) {
    return !std::exchange(each.second->is_used_, false) && each.second.use_count() == 1;
  });
}

}  // namespace kvorum::etcd
