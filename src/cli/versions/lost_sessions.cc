#include "cli/versions/lost_sessions.h"

#include <algorithm>

#include "client/change.h"
#include "client/event.h"

namespace kvorum::cli {

client::Expected<void> LostSessions::read(client::Remote& client,
                                          const std::string& consul_prefix) {
  prefix_ = consul_prefix;
  client::Expected<void> read = read_history_after(client, client::prefix_pattern(prefix_),
                                                   read_through_, [this](const auto& entry) {
                                                     add(entry);
                                                     return true;
                                                   });
  if (read || !read.error().is_reply() || read.error().is_temporary()) return read;
  // The user may not read the history, or it has a gap.
  *this = {};
  return {};
}

void LostSessions::add(const HistoryEntry& entry) {
  read_through_ = entry.id;
  removals_.erase(entry.key);
  semaphores_.erase(entry.key);
  const std::string id = entry.id.to_string();
  const client::Change change =
      client::change_of_event({.name = entry.event, .id = id, .key = {}, .value = entry.value});
  if (change.item.second == "session") holders_[entry.key] = change.value;
  if (change.item.second) return;
  std::string holder = std::move(holders_[entry.key]);
  holders_.erase(entry.key);
  if (entry.event != "del") return;
  removals_[entry.key] = entry.id;
  const bool is_semaphore = entry.key.ends_with(kSemaphoreEntry);
  if (is_semaphore && entry.previous.kind == "string") semaphores_[entry.key] = entry.previous.text;
  for (const auto& [name, value] : entry.previous.fields) {
    if (name == "session") holder = value;
    if (name == "value" && is_semaphore) semaphores_[entry.key] = value;
  }
  if (!holder.empty()) removed_locks_[{holder, entry.id.revision}].insert(entry.key);
}

std::optional<EventId> LostSessions::removal_with(const std::string& id,
                                                  const std::string& key) const {
  const auto session = removals_.find(prefix_ + "session/" + id);
  const auto removal = removals_.find(key);
  if (session == removals_.end() || removal == removals_.end()) return std::nullopt;
  if (removal->second.revision != session->second.revision || removal->second > session->second)
    return std::nullopt;
  return removal->second;
}

// FLUSHDB, FLUSHALL and DELALL remove keys in byte order: held/, kv/, lease/, session/. The Consul
// port may also remove a session and its entries in one change, but it removes held/ last.
std::set<std::string> LostSessions::locks_of(const std::string& id, bool has_lease) const {
  const std::optional<EventId> held = removal_with(id, prefix_ + "held/" + id);
  if (!held || (has_lease && !removal_with(id, prefix_ + "lease/" + id))) return {};
  const auto locks = removed_locks_.find({id, held->revision});
  const auto is_lost = [&](const std::string& key) { return removal_with(id, key) > held; };
  if (locks == removed_locks_.end() || !std::ranges::all_of(locks->second, is_lost)) return {};
  return locks->second;
}

std::optional<std::string> LostSessions::semaphore_of(const std::string& id,
                                                      const std::string& key) const {
  const auto found = semaphores_.find(key);
  if (found == semaphores_.end() || !removal_with(id, key)) return std::nullopt;
  return found->second;
}

}  // namespace kvorum::cli
