#include "cli/versions/lost_sessions.h"

#include <algorithm>

#include "client/change.h"
#include "client/event.h"

namespace kvorum::cli {

client::Expected<void> LostSessions::read(client::Remote& client,
                                          const std::string& consul_prefix) {
  prefix_ = consul_prefix;
  client::Expected<void> read =
      read_history(client, Direction::kForward, client::prefix_pattern(prefix_), read_through_,
                   [this](const auto& entry) {
                     add(entry);
                     return true;
                   });
  if (read || !read.error().is_reply() || read.error().is_temporary()) return read;
  // The user may not read the history, or it has a gap.
  FindVersion find = std::move(find_version_);
  *this = {};
  use_archive(std::move(find));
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
  const uint64_t revision = entry.id.revision;
  if (entry.key.starts_with(prefix_ + "held/")) last_accident_ = revision;
  if (entry.previous.id) {
    if (revision == last_accident_ && entry.key.starts_with(prefix_ + "kv/"))
      unknown_[revision][entry.key] = *entry.previous.id;
    return;
  }
  using enum client::Record::Holder;
  KeyElements content;
  if (entry.previous.kind == "string") content.push_back({kString, "", entry.previous.text});
  for (const auto& [name, value] : entry.previous.fields) content.push_back({kField, name, value});
  add_removed(entry.key, revision, content, std::move(holder));
}

// `holder` applies unless the content names one.
void LostSessions::add_removed(const std::string& key, uint64_t revision,
                               const KeyElements& content, std::string holder) {
  const auto removal = removals_.find(key);
  const bool is_semaphore = key.ends_with(kSemaphoreEntry) && removal != removals_.end() &&
                            removal->second.revision == revision;
  for (const KeyElement& element : content) {
    if (element.field == "session") holder = element.value;
    const bool is_value = element.holder == KeyElement::Holder::kString || element.field == "value";
    if (is_value && is_semaphore) semaphores_[key] = element.value;
  }
  if (!holder.empty()) removed_locks_[{holder, revision}].insert(key);
}

void LostSessions::look_up_versions(const std::string& id) {
  const std::optional<EventId> held = removal_with(id, prefix_ + "held/" + id);
  if (!held || !find_version_ || !unknown_.contains(held->revision)) return;
  std::map<std::string, EventId>& versions = unknown_.at(held->revision);
  while (!versions.empty()) {
    const auto& [key, version] = *versions.begin();
    const std::optional<KeyElements> content = find_version_(key, version, held->revision);
    if (!content) return;
    add_removed(key, held->revision, *content, "");
    versions.erase(versions.begin());
  }
  unknown_.erase(held->revision);
}

bool LostSessions::is_in_doubt(const std::string& key) const {
  const std::string records = prefix_ + "session/";
  if (!key.starts_with(records)) return false;
  const std::string id = key.substr(records.size());
  const std::optional<EventId> held = removal_with(id, prefix_ + "held/" + id);
  return held && unknown_.contains(held->revision);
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
  if (unknown_.contains(held->revision)) return {};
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
