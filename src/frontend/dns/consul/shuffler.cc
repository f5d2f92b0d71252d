#include "frontend/dns/consul/shuffler.h"

#include <algorithm>

namespace kvorum::dns {

void Shuffler::visit(const client::Registry& registry, const std::string& service, Visit visit) {
  const client::Records& all = registry.instances_of(service);
  std::vector<const client::Record*> window;
  window.reserve(std::min(all.size(), kWindow));
  if (service == client::kServerService) {
    for (const auto& [node, server] : registry.servers()) window.push_back(server.get());
  }
  const bool is_large = all.size() > kWindow;
  auto next = all.begin();
  if (const auto cursor = is_large ? cursors_.find(service) : cursors_.end();
      cursor != cursors_.end()) {
    client::Record probe;
    probe.node = cursor->second.node;
    probe.id = cursor->second.id;
    next = all.lower_bound(&probe);
  }
  // With a constant size, the windows could stay in step with a client's queries.
  const size_t size = is_large ? kWindow - random_() % (kWindow / 4) : kWindow;
  size_t left = all.size();
  do {
    for (size_t taken = 0; taken < size && left > 0; ++taken, --left) {
      if (next == all.end()) next = all.begin();
      window.push_back(*next++);
    }
  } while (visit_window(window, visit) && left > 0);
  if (!is_large) return;
  if (next == all.end()) next = all.begin();
  if (cursors_.size() >= kCursorsMax) cursors_.clear();
  cursors_[service] = {std::string((*next)->node), std::string((*next)->id)};
}

bool Shuffler::visit_window(std::vector<const client::Record*>& window, Visit visit) {
  for (; !window.empty(); window.pop_back()) {
    std::swap(window[random_() % window.size()], window.back());
    if (!visit(*window.back())) return false;
  }
  return true;
}

}  // namespace kvorum::dns
