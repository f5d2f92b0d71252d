#include "cli/versions/live_keys.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/own_keys.h"
#include "base/uuid.h"
#include "cli/node_option.h"
#include "cli/versions/history.h"
#include "client/event.h"

namespace kvorum::cli {

namespace {

using client::Expected;
using Commands = std::vector<client::Request>;

constexpr size_t kLiveKeysPerPage = 5000;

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
  return node_option(client, name).map([&value](const auto& set) { value = set.value_or(value); });
}

bool prefixes_overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// Empty if the entry is free.
std::string holder_in(const KeyElements& entry) {
  const std::string holder = element_value(entry, "session");
  return is_uuid(holder) ? holder : "";
}

// With its slash.
std::string key_folder(const std::string& key) {
  return key.substr(0, key.rfind('/') + 1);
}

// Nothing unless the entry is that of a contender.
std::optional<std::string> semaphore_for(const std::string& key, const std::string& holder) {
  if (key != key_folder(key) + holder) return std::nullopt;
  return key_folder(key).append(kSemaphoreEntry);
}

// Empty unless the commands write a string.
std::string_view written_text(const Commands& commands) {
  return commands.back()[0] == "SET" ? commands.back()[2] : std::string_view();
}

bool writes_deadline(const Commands& commands) {
  return commands.back()[0] == "SET" && commands.back().size() > 4;
}

// 0 for a session without a TTL.
uint64_t lease_ms_of(std::string_view record) {
  const auto json = nlohmann::json::parse(record, nullptr, false);
  const auto lease = json.find("lease_ms");
  return lease != json.end() && lease->is_number_unsigned() ? lease->get<uint64_t>() : 0;
}

}  // namespace

// Reading

Expected<LiveKeys> LiveKeys::read(client::Remote& client, const std::string& prefix) {
  std::string services_prefix = "services/";
  std::string consul_prefix = "consul/";
  std::string instances = "auto";
  Expected<void> read = read_option(client, "services.prefix", services_prefix);
  if (read) read = read_option(client, "services.instances", instances);
  if (read) read = read_option(client, "consul.prefix", consul_prefix);
  LiveKeys live;
  live.layout_ = {services_prefix, InstanceRule::kAuto, "kvorum"};
  if (instances == "all") live.layout_.rule = InstanceRule::kAll;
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
  std::set<std::string> registered;
  const auto take = [&](const client::Entry& entry) {
    existing_.insert(entry.key);
    if (const std::optional<State> state = state_of(entry.key); state && entry.type == "string") {
      live_.insert(entry.key);
      if (entry.ttl_ms >= 0 && state->leaf != client::kAgentCheck) reporting.insert(state->place);
      return;
    }
    bool is_live = is_maintenance(entry.key);
    for (const KeyElement& element : fetched_elements(entry)) {
      if (!is_registered(entry.key, element)) continue;
      registered.insert(entry.key);
      is_live |= element.expires;
    }
    const auto member = member_node(entry.key, entry.value.text);
    if (member != nullptr) member_nodes_.insert(entry.key);
    // A member that has lost its node writes it again, but without the checks of its callers.
    const bool is_bare = member != nullptr && member->checks.size() == 1;
    if (is_live || (is_own_record(entry.key, entry.value.text) && !is_bare))
      live_.insert(entry.key);
  };
  for (const std::string& registry : registries_) {
    if (auto read = visit_keys(client, registry, client::kNodeBytesMax, take); !read) return read;
  }
  for (const std::string& place : reporting) {
    // The place may be a field of a hash.
    const std::string key = registered.contains(place) ? place : place.substr(0, place.rfind('/'));
    if (registered.contains(key)) live_.insert(key);
  }
  return {};
}

Expected<void> LiveKeys::read_sessions(client::Remote& client, const std::string& prefix) {
  std::set<std::string> semaphores;  // that have contenders
  const auto take = [&](const client::Entry& entry) {
    existing_.insert(entry.key);
    const KeyElements elements = fetched_elements(entry);
    if (elements.size() == 1 && is_transient(entry.key, elements[0])) live_.insert(entry.key);
    const std::string holder = name_in("kv/", entry.key) ? holder_in(elements) : "";
    if (holder.empty()) return;
    live_.insert(entry.key);
    if (const auto semaphore = semaphore_for(entry.key, holder)) semaphores.insert(*semaphore);
  };
  // The whole folder, because the prefix may cover a semaphore without its contenders.
  Expected<void> read =
      visit_keys(client, std::max(*consul_prefix_, key_folder(prefix)), kUuidForm.size(), take);
  for (const std::string& key : semaphores) {
    if (existing_.contains(key)) live_.insert(key);
  }
  return read;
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
  if (!bytes || !key.substr(*bytes).starts_with(kHealthFolder)) return std::nullopt;
  const auto path = client::HealthPath::parse(key.substr(*bytes));
  if (key.substr(*bytes) == kFencePath) return State{};
  if (!path || path->leaf == client::kMaintenanceLeaf) return std::nullopt;
  return State{std::string(key.substr(0, *bytes)).append(path->subject), path->leaf};
}

bool LiveKeys::is_maintenance(std::string_view key) const {
  const auto path =
      client::HealthPath::parse(key.substr(prefix_bytes_of(key).value_or(key.size())));
  return path && path->leaf == client::kMaintenanceLeaf;
}

bool LiveKeys::is_own_record(std::string_view key, std::string_view value) const {
  const std::optional<size_t> bytes = prefix_bytes_of(key);
  return bytes && is_own_key(key.substr(*bytes), [&](std::string_view path) {
           return path == key.substr(*bytes) && is_agents_record(value);
         });
}

std::unique_ptr<client::Record> LiveKeys::member_node(const std::string& key,
                                                      std::string_view value) const {
  auto record = is_own_record(key, value) ? record_of(key, value) : nullptr;
  return record != nullptr && record->is_node() && record->port != 0 ? std::move(record) : nullptr;
}

std::unique_ptr<client::Record> LiveKeys::record_of(const std::string& key,
                                                    std::string_view value) const {
  const std::optional<size_t> bytes = prefix_bytes_of(key);
  return bytes && !value.empty() ? client::Record::parse(layout_, {key, *bytes, value}) : nullptr;
}

bool LiveKeys::is_registered(const std::string& key, const KeyElement& element) const {
  const std::optional<size_t> bytes = prefix_bytes_of(key);
  if (!bytes || std::string_view(key).substr(*bytes).starts_with(kHealthFolder)) return false;
  const auto record =
      client::Record::parse(layout_, {key, *bytes, element.value, element.holder, element.field});
  return record != nullptr && (record->is_instance() || record->is_node());
}

bool LiveKeys::is_transient(const std::string& key, const KeyElement& element) const {
  if (!element.expires) return false;
  const bool is_delay = name_in("delay/", key) && element.holder == KeyElement::Holder::kString &&
                        is_uuid(element.value);
  return is_delay || is_registered(key, element);
}

std::string LiveKeys::consul_key(std::string_view folder, std::string_view name) const {
  return fmt::format("{}{}{}", *consul_prefix_, folder, name);
}

std::optional<std::string> LiveKeys::name_in(std::string_view folder,
                                             const std::string& key) const {
  if (!consul_prefix_ || !key.starts_with(*consul_prefix_ + std::string(folder)))
    return std::nullopt;
  return key.substr(consul_prefix_->size() + folder.size());
}

bool LiveKeys::is_of_session(const std::string& key) const {
  const auto is_in = [&](std::string_view folder) {
    return is_uuid(name_in(folder, key).value_or(""));
  };
  return is_in("session/") || is_in("lease/") || is_in("held/");
}

// Deciding

bool LiveKeys::keeps(const std::string& key) const {
  return live_.contains(key) || is_of_session(key);
}

bool LiveKeys::is_part_of_session(const std::string& key, const Commands& commands) const {
  if (!name_in("kv/", key)) return is_of_session(key);
  return key.ends_with(kSemaphoreEntry) || !holder_in(written_elements(commands)).empty();
}

bool LiveKeys::can_do_without(const std::string& key, const KeyElements& then) const {
  if (keeps(key)) return true;
  if (existing_.contains(key)) return false;
  const auto transient = [&](const KeyElement& element) { return is_transient(key, element); };
  return state_of(key) || (!then.empty() && std::ranges::all_of(then, transient));
}

bool LiveKeys::awaits_heartbeat(const KeyChanges& changes) const {
  return std::ranges::any_of(changes, [this](const auto& change) {
    const std::optional<State> state = state_of(change.first);
    return state && state->leaf == client::kAgentCheck && !existing_.contains(change.first) &&
           (change.second.empty() || writes_deadline(change.second));
  });
}

Expected<std::set<std::string>> LiveKeys::spare(client::Remote& client, LostSessions& lost,
                                                KeyChanges& changes) const {
  std::set<std::string> wanted;
  std::map<std::string, std::string> records;
  for (const auto& [key, commands] : changes) {
    wanted.insert(key);
    const std::string id = name_in("session/", key).value_or("");
    if (is_uuid(id) && !existing_.contains(key) && !commands.empty())
      records[id] = written_text(commands);
  }
  if (!records.empty()) {
    if (auto read = lost.read(client, *consul_prefix_); !read) return tl::unexpected(read.error());
  }
  for (const auto& [id, record] : records) lost.look_up_versions(id);
  std::erase_if(
      changes, [this](const auto& change) { return change.second.empty() || keeps(change.first); });
  std::set<std::string> left_out;
  spare_transient(changes, left_out);
  spare_registry(changes);
  restore_sessions(records, lost, changes, left_out);
  for (const std::string& key : wanted) {
    if (!changes.contains(key)) left_out.insert(key);
  }
  return left_out;
}

// Whoever registers with a TTL does so again if it is still alive.
void LiveKeys::spare_transient(KeyChanges& changes, std::set<std::string>& left_out) const {
  for (auto& [key, commands] : changes) {
    if (existing_.contains(key) || !(prefix_bytes_of(key) || name_in("delay/", key))) continue;
    const KeyElements elements = written_elements(commands);
    size_t removed = 0;
    for (const KeyElement& element : elements) {
      if (!is_transient(key, element)) continue;
      const bool is_member = element.holder == KeyElement::Holder::kMember;
      commands.push_back(
          {is_member ? "SREM" : "HDEL", key, is_member ? element.value : element.field});
      left_out.insert(key);
      if (++removed == elements.size()) commands.clear();
    }
  }
  std::erase_if(changes, [](const auto& change) { return change.second.empty(); });
}

// For a key that is no state. `kvorum agent` publishes its records again by itself. A member has
// its records only here.
bool LiveKeys::may_restore(const std::string& key, const KeyChanges& changes) const {
  const std::string_view value = written_text(changes.at(key));
  if (member_node(key, value) != nullptr) return true;
  if (member_nodes_.contains(key)) return false;
  if (!is_own_record(key, value)) return true;
  const auto record = record_of(key, value);
  if (record == nullptr || record->is_node()) return false;
  // Without its node, the instance of a dead member would be healthy.
  const std::string node = layout_.node_key(record->node);
  if (member_nodes_.contains(node)) return true;
  const auto change = changes.find(node);
  return change != changes.end() && member_node(node, written_text(change->second)) != nullptr;
}

void LiveKeys::spare_registry(KeyChanges& changes) const {
  for (auto each = changes.begin(); each != changes.end();) {
    const bool stays = state_of(each->first) || may_restore(each->first, changes);
    each = stays ? std::next(each) : changes.erase(each);
  }
  // A missing state returns only with its owner, so that the sessions which need its check last.
  const auto is_written = [&changes](const std::string& key) {
    const auto change = changes.find(key);
    return change != changes.end() && change->second.back()[0] != "DEL";
  };
  std::erase_if(changes, [&](const auto& change) {
    const std::optional<State> state = state_of(change.first);
    if (!state || change.second.back()[0] != "SET") return false;
    const bool is_heartbeat = state->leaf == client::kAgentCheck && writes_deadline(change.second);
    if (state->place.empty() || is_heartbeat) return true;
    return !is_written(state->place) &&
           !is_written(state->place.substr(0, state->place.rfind('/')));
  });
}

// A client takes a living session as proof that it still has all its locks and semaphores.
bool LiveKeys::may_return(const std::string& id, const std::set<std::string>& locks,
                          const LostSessions& lost, const KeyChanges& changes) const {
  const auto restored = [&](const std::string& key) {
    const auto change = changes.find(key);
    return change == changes.end() || existing_.contains(key) ? KeyElements()
                                                              : written_elements(change->second);
  };
  return !locks.empty() && std::ranges::all_of(locks, [&](const std::string& key) {
    if (!name_in("kv/", key) || holder_in(restored(key)) != id) return false;
    const std::optional<std::string> semaphore = semaphore_for(key, id);
    if (!semaphore) return true;
    const KeyElements list = restored(*semaphore);
    return lost.semaphore_of(id, *semaphore).value_or("") ==
           element_value(list, list.size() == 1 ? list[0].field : "value");
  });
}

// All other entries return free.
void LiveKeys::restore_sessions(const std::map<std::string, std::string>& records,
                                const LostSessions& lost, KeyChanges& changes,
                                std::set<std::string>& left_out) const {
  std::set<std::string> held;
  for (const auto& [id, record] : records) {
    const std::string lease_ms = std::to_string(lease_ms_of(record));
    const std::set<std::string> locks = lost.locks_of(id, lease_ms != "0");
    if (!may_return(id, locks, lost, changes)) continue;
    const auto add = [&](const client::Request& command) {
      changes[command[1]].push_back(command);
    };
    add({"SET", consul_key("session/", id), record});
    // Nobody could renew the session while it was missing, so its TTL starts again.
    if (lease_ms != "0") add({"SET", consul_key("lease/", id), lease_ms, "PX", lease_ms});
    for (const std::string& key : locks)
      add({"SADD", consul_key("held/", id), *name_in("kv/", key)});
    held.insert(locks.begin(), locks.end());
  }
  for (auto& [key, commands] : changes) {
    if (!name_in("kv/", key) || held.contains(key)) continue;
    const std::string holder = holder_in(written_elements(commands));
    if (holder.empty()) continue;
    left_out.insert(key);
    std::erase(commands, client::Request{"HSET", key, "session", holder});
    if (!commands.empty()) commands.push_back({"HSET", key, "session", ""});
  }
  std::erase_if(changes, [](const auto& change) { return change.second.empty(); });
}

}  // namespace kvorum::cli
