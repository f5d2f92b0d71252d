#include "frontend/consul/registry/edit.h"

#include <algorithm>
#include <utility>

#include "client/instance.h"

namespace kvorum::consul::registry {

Draft& Edit::draft(std::string_view key, const Record* moved) {
  const auto [found, is_new] = drafts_.try_emplace(std::string(key));
  Draft& draft = found->second;
  if (!is_new) return draft;
  const Record* current = registry_.string_at(key);
  if (current != nullptr && current->kind == Record::Kind::kOther) current = nullptr;
  plan_.expected[found->first] = current != nullptr ? current->value : "";
  draft.origin = current != nullptr ? current : moved;
  if (draft.origin == nullptr || !draft.origin->is_registered) return draft;
  draft.stored = parse_json(draft.origin->value)->get<Json::object_t>();
  // A Redis client may have added checks, which need no id there.
  for (const Json& object : draft.stored["checks"]) {
    std::string ignored;
    std::string id = Fields(object, ignored).text("id");
    if (id.empty()) id = std::to_string(draft.checks.size() + 1);
    if (!object.is_object() || draft.origin->check(id) == nullptr) continue;
    CheckDefinition& check = draft.checks[id];
    check.stored = object.get<Json::object_t>();
    check.stored["id"] = id;
  }
  draft.stored.erase("checks");
  return draft;
}

void Edit::expect(const Record& record) {
  if (record.holder == Record::Holder::kString) plan_.expected[record.place] = record.value;
}

void Edit::remove(const Record& record) {
  if (!removed_.insert(&record).second) return;
  expect(record);
  const std::string key(record.key);
  if (record.holder == Record::Holder::kString) {
    plan_.commands.push_back({"DEL", key});
  } else if (record.holder == Record::Holder::kMember) {
    plan_.commands.push_back({"SREM", key, record.value});
  } else {
    plan_.commands.push_back({"HDEL", key, std::string(record.element())});
  }
  // The registry may not have the newest states yet.
  const auto known = registry_.leaves_in(record.key_of(""));
  std::set<std::string_view> leaves(known.begin(), known.end());
  for (const RecordCheck& check : record.checks) leaves.insert(check.leaf);
  if (!leaves.empty()) leaves.insert({client::kLastFailureLeaf, client::kMaintenanceLeaf});
  for (const std::string_view leaf : leaves) remove_state(record, leaf);
}

void Edit::set(std::string key, std::string value, uint64_t ttl_ms) {
  client::Request command{"SET", std::move(key), std::move(value)};
  if (ttl_ms > 0) command.insert(command.end(), {"PX", std::to_string(ttl_ms)});
  plan_.commands.push_back(std::move(command));
}

void Edit::set_state(const Record& record, std::string_view leaf, std::string value,
                     uint64_t ttl_ms) {
  expect(record);
  set(record.key_of(leaf), std::move(value), ttl_ms);
}

void Edit::remove_state(const Record& record, std::string_view leaf) {
  expect(record);
  plan_.commands.push_back({"DEL", record.key_of(leaf)});
}

Status Edit::write_value(const std::string& key, const Draft& draft) {
  Json json = draft.stored;
  for (const auto& [id, check] : draft.checks) json["checks"].push_back(Json(check.stored));
  std::string value = text_of(json);
  if (value == plan_.expected[key]) return ok();
  const size_t bytes_max = client::record_bytes_max(key.substr(registry_.layout().prefix.size()));
  if (value.size() > bytes_max) {
    return fail("The registration needs {} bytes, but the limit is {}; shorten its tags or checks",
                value.size(), bytes_max);
  }
  if (draft.stored.contains("host")) {
    const auto endpoint = client::parse_endpoint(value);
    if (!endpoint) return fail("Invalid service address: it {}", endpoint.error().message);
  }
  set(key, std::move(value));
  return ok();
}

void Edit::write_states(const std::string& key, const Draft& draft) {
  const std::string folder = client::state_key(key, registry_.layout().prefix.size(), "");
  const Record* origin = draft.origin;
  const bool moves = origin != nullptr && origin->place != key;
  std::set<std::string, std::less<>> kept;
  for (const auto& [id, check] : draft.checks) {
    const std::string leaf = client::leaf_of({.id = id});
    const RecordCheck* old = origin != nullptr ? origin->check(id) : nullptr;
    const auto ttl = check.stored.find("ttl_ms");
    const bool has_ttl = ttl != check.stored.end() && ttl->second.is_number_unsigned();
    const uint64_t ttl_ms = has_ttl ? ttl->second.get<uint64_t>() : 0;
    const bool is_reported = check.stored.contains("external") && !check.state.empty() &&
                             !check.stored.contains("alias");
    // A new probe has its first state in its definition.
    if (old == nullptr && !has_ttl && !is_reported) continue;
    kept.insert(leaf);
    const std::string before = old != nullptr ? old->state().text() : "";
    const std::string& after = old == nullptr || is_reported ? check.state : before;
    if (old == nullptr || moves || after != before || ttl_ms != old->ttl_ms) {
      set(folder + leaf, after, ttl_ms);
    } else if (has_ttl && !check.state.empty() && old->stored != nullptr) {
      plan_.restarts.push_back(
          {"RENEW", folder + leaf, old->stored->value, std::to_string(ttl_ms)});
    }
  }
  if (origin != nullptr && origin->maintenance != nullptr && !draft.ends_maintenance) {
    const std::string& leaf = *kept.emplace(client::kMaintenanceLeaf).first;
    if (moves) set(folder + leaf, origin->maintenance->value);
  }
  std::vector<std::string_view> leaves = registry_.leaves_in(folder);
  std::erase(leaves, client::kLastFailureLeaf);
  if (draft.checks.empty() && origin != nullptr && !origin->checks.empty()) {
    leaves.push_back(client::kLastFailureLeaf);
  }
  for (const std::string_view leaf : leaves) {
    if (!kept.contains(leaf)) plan_.commands.push_back({"DEL", folder + std::string(leaf)});
  }
}

// Drafts come first, because they remove the states that they do not know.
Result<Plan> Edit::finish() {
  std::vector<client::Request> others = std::exchange(plan_.commands, {});
  for (const auto& [key, draft] : drafts_) {
    const Status valid = write_value(key, draft);
    if (!valid && !draft.is_bystander) return tl::unexpected(valid.error());
    if (valid) write_states(key, draft);
  }
  std::ranges::move(others, std::back_inserter(plan_.commands));
  return std::move(plan_);
}

}  // namespace kvorum::consul::registry
