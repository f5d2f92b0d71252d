#include "frontend/consul/registry/caller.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kvorum::consul::registry {

namespace {

// id = "service:" the id of the instance [":" number]
bool is_default_check_id(const Record& record, std::string_view id) {
  const std::string start = "service:" + std::string(record.id);
  if (!id.starts_with(start)) return false;
  id.remove_prefix(start.size());
  return id.empty() || (id.size() > 1 && id.find_last_not_of("0123456789") == 0 && id[0] == ':');
}

}  // namespace

void sort_by_claim(std::vector<const Record*>& records, std::string_view id, const Rights* rights) {
  if (records.size() < 2) return;
  std::ranges::sort(records, {}, [&](const Record* record) {
    return std::tuple(!record->is_node(), !is_default_check_id(*record, id),
                      rights != nullptr && !rights->may_write(record->key),
                      rights != nullptr ? record->modified : record->created, record->key);
  });
}

Caller::Caller(const client::Registry& all, const Config& options, const Rights& granted,
               Machine from, std::string common_host)
    : registry(all),
      config(options),
      rights(granted),
      machine(std::move(from)),
      own_host(std::move(common_host)) {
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

const Node* Caller::node_named(std::string_view name) const {
  if (const Node* node = registry.node(name)) return node;
  for (const Record* record : registry.nodes_at(name)) {
    if (!record->caller_name.empty()) return registry.node(record->node);
  }
  return nullptr;
}

std::vector<const Node*> Caller::own_nodes() const {
  std::vector<const Node*> nodes;
  for (const std::string& name : machine.nodes) {
    if (const Node* node = registry.node(name)) nodes.push_back(node);
  }
  return nodes;
}

// What the caller may change comes first, so that another service cannot hide it.
const Node* Caller::own_node_with(RecordsById Node::*list, std::string_view id) const {
  const Node* first = nullptr;
  for (const Node* node : own_nodes()) {
    for (auto [each, end] = (node->*list).equal_range(id); each != end; ++each) {
      if (rights.may_write(each->second->key)) return node;
      if (first == nullptr) first = node;
    }
  }
  return first;
}

std::vector<const Record*> Caller::find(const Node* node, RecordsById Node::*list,
                                        std::string_view id) const {
  std::vector<const Record*> found;
  if (node == nullptr) return {};
  for (auto [each, end] = (node->*list).equal_range(id); each != end; ++each) {
    if (sees(*each->second)) found.push_back(each->second);
  }
  sort_by_claim(found, id, &rights);
  return found;
}

}  // namespace kvorum::consul::registry
