#include "frontend/consul/registry/caller.h"

#include <algorithm>

#include "frontend/consul/logins.h"
#include "frontend/consul/status_routes.h"

namespace kvorum::consul::registry {

Caller::Caller(const client::Registry& all, const Config& options, const Rights& granted,
               const net::Endpoints& endpoints)
    : registry(all),
      config(options),
      rights(granted),
      host(host_of(endpoints)),
      agent_name(agent_name_of(options.consul, endpoints)),
      is_remote(!endpoints.peer_is_loopback) {
  if (rights.reads_all) return;
  for (const std::string& prefix : registry.prefixes()) {
    const auto covers = [&](const Rights::Area& area) {
      return area.is_whole && prefix.starts_with(area.prefix);
    };
    const bool is_used = prefix == registry.prefixes().front() || registry.has_under(prefix);
    if (is_used && std::ranges::none_of(rights.areas, covers)) sees_all_ = false;
  }
}

bool Caller::sees(const Node& node) const {
  return node.is_common || (node.record != nullptr && sees(*node.record)) ||
         std::ranges::any_of(node.instances, [&](const auto& each) { return sees(*each.second); });
}

bool Caller::sees_state(const Record& record, std::string_view leaf) const {
  return sees_all_ || rights.may_read(record.key_of(leaf));
}

std::vector<const Record*> Caller::find(const Node* node, RecordsById Node::*list,
                                        std::string_view id) const {
  std::vector<const Record*> found;
  if (node == nullptr) return {};
  for (auto [each, end] = (node->*list).equal_range(id); each != end; ++each) {
    if (sees(*each->second)) found.push_back(each->second);
  }
  return found;
}

}  // namespace kvorum::consul::registry
