#include "cli/versions/live_keys.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/versions/history.h"
#include "client/event.h"
#include "rdb/codec.h"

namespace kvorum::cli {

namespace {

using client::Expected;
using Commands = std::vector<client::Request>;

constexpr size_t kLiveKeysPerPage = 5000;
constexpr size_t kSessionIdBytesMax = 64;

// Longer strings and elements come as null.
Expected<void> visit_keys(client::Remote& client, const std::string& prefix, size_t value_bytes_max,
                          FunctionRef<void(const client::Entry&)> visit) {
  for (std::optional<std::string> after;;) {
    const auto reply = client.call(
        client::limited(client::fetch_all(client::prefix_pattern(prefix), kLiveKeysPerPage, after),
                        client::kPageBytesMax, value_bytes_max));
    if (!reply) return tl::unexpected(reply.error());
    const Result<client::Page> page = client::Page::parse(*reply);
    if (!page) return own_failure(page.error().message);
    if (page->entries.empty()) return {};
    for (const client::Entry& entry : page->entries) visit(entry);
    after = page->entries.back().key;
  }
}

// Leaves `value` as it is if the user may not read options.
Expected<void> read_option(client::Remote& client, const std::string& name, std::string& value) {
  const auto reply = client.call({"CONFIG", "GET", name});
  if (!reply && !reply.error().is_reply()) return tl::unexpected(reply.error());
  if (reply && reply->elements.size() == 2) value = reply->elements[1].text;
  return {};
}

bool prefixes_overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// The fields that the commands write.
std::vector<rdb::Field> written_fields(const Commands& commands) {
  std::vector<rdb::Field> fields;
  for (const client::Request& command : commands) {
    if (command[0] == "HSET") fields.push_back({command[2], command[3]});
    if (command[0] != "RESTORE") continue;
    std::optional<rdb::Value> value = rdb::decode(command[3]);
    if (auto* hash = value ? std::get_if<rdb::Hash>(&*value) : nullptr) {
      fields = std::move(hash->fields);
    }
  }
  return fields;
}

// Empty unless the commands write a string.
std::string_view written_text(const Commands& commands) {
  return commands.back()[0] == "SET" ? commands.back()[2] : std::string_view();
}

bool writes_deadline(const Commands& commands) {
  const client::Request& last = commands.back();
  return (last[0] == "SET" && last.size() > 4) || (last[0] == "RESTORE" && last[2] != "0");
}

std::string written_holder(const Commands& commands) {
  const std::vector<rdb::Field> fields = written_fields(commands);
  const auto holder = std::ranges::find(fields, "session", &rdb::Field::name);
  return holder == fields.end() ? "" : holder->value;
}

// 0 for a session without a TTL.
uint64_t lease_ms_of(std::string_view record) {
  const auto json = nlohmann::json::parse(record, nullptr, false);
  const auto lease = json.find("lease_ms");
  return lease != json.end() && lease->is_number_unsigned() ? lease->get<uint64_t>() : 0;
}

bool is_member_node(const client::Record& record) {
  return record.is_node() && record.is_of_agent && record.port != 0;
}

}  // namespace

// Reading

Expected<LiveKeys> LiveKeys::read(client::Remote& client, const std::string& prefix) {
  std::string services_prefix = "services/";
  std::string consul_prefix = "consul/";
  Expected<void> read = read_option(client, "services.prefix", services_prefix);
  if (read) read = read_option(client, "consul.prefix", consul_prefix);
  LiveKeys live;
  live.layout_ = {services_prefix, InstanceRule::kAuto, "kvorum"};
  const std::vector<std::string> registries = client::registry_prefixes(services_prefix);
  const auto is_affected = [&](const std::string& each) { return prefixes_overlap(each, prefix); };
  if (read && std::ranges::any_of(registries, is_affected)) {
    live.registries_ = registries;
    read = live.read_registry(client);
  }
  if (read && is_affected(consul_prefix)) {
    live.consul_prefix_ = consul_prefix;
    read = live.read_sessions(client, prefix);
  }
  return read.map([&] { return std::move(live); });
}

Expected<void> LiveKeys::read_registry(client::Remote& client) {
  std::set<std::string> reporting;  // the places whose TTL checks have a current report
  const auto take = [&](const client::Entry& entry) {
    existing_.insert(entry.key);
    if (const std::optional<State> state = state_of(entry.key)) {
      live_.insert(entry.key);
      if (entry.ttl_ms >= 0 && state->leaf != client::kAgentCheck) reporting.insert(state->place);
      return;
    }
    bool is_live = entry.ttl_ms >= 0 && is_registration(entry.key, entry.value.text);
    for (const resp::Value& element : entry.value.elements) {
      if (entry.type != "hash") break;
      const client::Field field(element);
      is_live |= field.ttl_ms >= 0 && is_registration(entry.key, field.value);
    }
    const auto record = record_of(entry.key, entry.value.text);
    if (record != nullptr && is_member_node(*record)) member_nodes_.insert(entry.key);
    // A member that has lost its node writes it again, but without the checks of its callers.
    const bool is_bare = record != nullptr && is_member_node(*record) && record->checks.size() == 1;
    if (is_live || (record != nullptr && record->is_of_agent && !is_bare)) live_.insert(entry.key);
  };
  for (const std::string& registry : registries_) {
    if (auto read = visit_keys(client, registry, client::kInstanceBytesMax, take); !read)
      return read;
  }
  for (const std::string& place : reporting) {
    // The place may be a field of a hash.
    const std::string key = existing_.contains(place) ? place : place.substr(0, place.rfind('/'));
    if (existing_.contains(key)) live_.insert(key);
  }
  return {};
}

Expected<void> LiveKeys::read_sessions(client::Remote& client, const std::string& prefix) {
  Expected<void> read =
      visit_keys(client, *consul_prefix_ + "session/", 1, [this](const client::Entry& entry) {
        existing_.insert(entry.key);
        live_.insert(entry.key);
      });
  const std::string entries = *consul_prefix_ + "kv/";
  if (!read || !prefixes_overlap(entries, prefix)) return read;
  return visit_keys(client, std::max(entries, prefix), kSessionIdBytesMax,
                    [this](const client::Entry& entry) {
                      existing_.insert(entry.key);
                      if (entry.type != "hash") return;
                      for (const resp::Value& element : entry.value.elements) {
                        const client::Field field(element);
                        if (field.name == "session" && !field.value.empty())
                          live_.insert(entry.key);
                      }
                    });
}

// Names

std::optional<size_t> LiveKeys::prefix_bytes_of(std::string_view key) const {
  for (const std::string& registry : registries_) {
    if (key.starts_with(registry)) return registry.size();
  }
  return std::nullopt;
}

std::optional<LiveKeys::State> LiveKeys::state_of(std::string_view key) const {
  const std::optional<size_t> bytes = prefix_bytes_of(key);
  if (!bytes || !key.substr(*bytes).starts_with(client::kHealthFolder)) return std::nullopt;
  const auto path = client::HealthPath::parse(key.substr(*bytes));
  if (!path) return State{};  // the leader's own key
  if (path->leaf == client::kMaintenanceLeaf) return std::nullopt;
  return State{std::string(key.substr(0, *bytes)).append(path->subject), path->leaf};
}

std::unique_ptr<client::Record> LiveKeys::record_of(const std::string& key,
                                                    std::string_view value) const {
  const std::optional<size_t> bytes = prefix_bytes_of(key);
  return bytes && !value.empty() ? client::Record::parse(layout_, {key, *bytes, value}) : nullptr;
}

// Without a prefix, the registry shares its keys with all other data.
bool LiveKeys::is_registration(const std::string& key, std::string_view value) const {
  const std::optional<size_t> bytes = prefix_bytes_of(key);
  if (!bytes || std::string_view(key).substr(*bytes).starts_with(client::kHealthFolder))
    return false;
  return !layout_.prefix.empty() || record_of(key, value) != nullptr;
}

std::optional<std::string> LiveKeys::name_in(std::string_view folder,
                                             const std::string& key) const {
  if (!consul_prefix_ || !key.starts_with(*consul_prefix_ + std::string(folder)))
    return std::nullopt;
  return key.substr(consul_prefix_->size() + folder.size());
}

// Deciding

bool LiveKeys::keeps(const std::string& key) const {
  if (live_.contains(key)) return true;
  return name_in("lease/", key) || name_in("held/", key) || name_in("delay/", key);
}

bool LiveKeys::can_do_without(const std::string& key, bool had_deadline) const {
  return state_of(key) || (had_deadline && !existing_.contains(key) && is_registration(key, ""));
}

bool LiveKeys::awaits_heartbeat(const KeyChanges& changes) const {
  return std::ranges::any_of(changes, [this](const auto& change) {
    const std::optional<State> state = state_of(change.first);
    return state && state->leaf == client::kAgentCheck && !existing_.contains(change.first) &&
           writes_deadline(change.second);
  });
}

void LiveKeys::spare(KeyChanges& changes) const {
  drop_replaced_sessions(changes);
  std::erase_if(changes, [this](const auto& change) { return keeps(change.first); });
  spare_registry(changes);
  spare_sessions(changes);
}

// For a key that is no state. `kvorum agent` publishes its records again by itself, and so does
// whoever registers with a TTL. A member has its records only here.
bool LiveKeys::may_restore(const std::string& key, const KeyChanges& changes) const {
  const Commands& commands = changes.at(key);
  const std::string_view value = written_text(commands);
  if (writes_deadline(commands) && is_registration(key, value)) return false;
  const auto record = record_of(key, value);
  if (record != nullptr && is_member_node(*record)) return true;
  if (member_nodes_.contains(key)) return false;
  if (record == nullptr || !record->is_of_agent) return true;
  if (record->is_node()) return false;
  // Without its node, the instance of a dead member would be healthy.
  const std::string node = layout_.node_key(record->node);
  if (member_nodes_.contains(node)) return true;
  const auto change = changes.find(node);
  if (change == changes.end()) return false;
  const auto restored = record_of(node, written_text(change->second));
  return restored != nullptr && is_member_node(*restored);
}

void LiveKeys::spare_registry(KeyChanges& changes) const {
  for (auto each = changes.begin(); each != changes.end();) {
    auto& [key, commands] = *each;
    if (!prefix_bytes_of(key) || state_of(key)) {
      ++each;
    } else if (!may_restore(key, changes)) {
      each = changes.erase(each);
    } else {
      for (const rdb::Field& field : written_fields(commands)) {
        if (field.deadline == 0 || !is_registration(key, field.value)) continue;
        commands.push_back({"HDEL", key, field.name});
      }
      ++each;
    }
  }
  // A missing state returns only with its owner, so that the sessions which need its check last.
  const auto is_written = [&changes](const std::string& key) {
    const auto change = changes.find(key);
    return change != changes.end() && change->second.back()[0] != "DEL";
  };
  std::erase_if(changes, [&](const auto& change) {
    const std::optional<State> state = state_of(change.first);
    if (!state) return false;
    const bool is_heartbeat = state->leaf == client::kAgentCheck && writes_deadline(change.second);
    if (state->place.empty() || is_heartbeat) return true;
    return !is_written(state->place) &&
           !is_written(state->place.substr(0, state->place.rfind('/')));
  });
}

// If an entry still exists, its old session has given up the lock or has ended in the ordinary way.
void LiveKeys::drop_replaced_sessions(KeyChanges& changes) const {
  for (const auto& [key, commands] : changes) {
    const std::string holder =
        name_in("kv/", key) && existing_.contains(key) ? written_holder(commands) : "";
    if (!holder.empty()) changes.erase(*consul_prefix_ + "session/" + holder);
  }
}

// A lock returns only to a missing entry, because others may have held an existing entry since.
void LiveKeys::spare_sessions(KeyChanges& changes) const {
  if (!consul_prefix_) return;
  const auto key_in = [this](std::string_view folder, std::string_view name) {
    return fmt::format("{}{}{}", *consul_prefix_, folder, name);
  };
  std::map<std::string, std::string> holders;  // by the key of the entry
  for (const auto& [key, commands] : changes) {
    std::string holder = name_in("kv/", key) ? written_holder(commands) : "";
    if (!holder.empty()) holders[key] = std::move(holder);
  }
  for (const auto& [key, holder] : holders) {
    const std::string session = key_in("session/", holder);
    if (!existing_.contains(key) && (existing_.contains(session) || changes.contains(session))) {
      changes[key_in("held/", holder)].push_back(
          {"SADD", key_in("held/", holder), *name_in("kv/", key)});
      continue;
    }
    std::erase(changes[key], client::Request{"HSET", key, "session", holder});
    changes[key].push_back({"HSET", key, "session", ""});
  }
  // Nobody could renew a session while it was missing, so its TTL starts again.
  for (const auto& [key, commands] : changes) {
    const std::optional<std::string> id = name_in("session/", key);
    const std::string lease_ms = std::to_string(id ? lease_ms_of(written_text(commands)) : 0);
    if (lease_ms == "0") continue;
    changes[key_in("lease/", *id)] = {
        client::Request{"SET", key_in("lease/", *id), lease_ms, "PX", lease_ms}};
  }
}

}  // namespace kvorum::cli
