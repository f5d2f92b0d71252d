// LostSessions: tells from the cluster's history which of Consul's sessions an accident has removed
// together with their locks. If the history does not show such an accident, the session counts as
// ended in the ordinary way. Of a key that is not versioned, the history only names the removed
// version by its id, and an archive has to supply its content. Main thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cli/versions/history.h"
#include "cli/versions/key_elements.h"

namespace kvorum::cli {

// The entry that lists the holders of a semaphore. Each contender locks an entry in the same
// folder, which is named after its session.
inline constexpr std::string_view kSemaphoreEntry = ".lock";

// The content of the version `id` of a key, which `revision` has removed. Nothing if it is not
// known.
using FindVersion = std::function<std::optional<KeyElements>(const std::string& key, EventId id,
                                                             uint64_t revision)>;

class LostSessions {
 public:
  // Continues where the last call has ended.
  client::Expected<void> read(client::Remote& client, const std::string& consul_prefix);
  // Call this before read(). Without it, versions that the history lacks stay unknown.
  void use_archive(FindVersion find) { find_version_ = std::move(find); }
  // Call this after read(), for each session that is asked about below.
  void look_up_versions(const std::string& id);
  // Whether this is the record of a session that was lost with entries whose holders are unknown.
  bool is_in_doubt(const std::string& key) const;
  const std::string& prefix() const { return prefix_; }

  // The keys of the entries that the session held when it was lost. Empty if it was not lost, or if
  // one of these entries has been used since.
  std::set<std::string> locks_of(const std::string& id, bool has_lease) const;
  // The value of a kSemaphoreEntry that was lost with the session, and has not been used since.
  std::optional<std::string> semaphore_of(const std::string& id, const std::string& key) const;

 private:
  void add(const HistoryEntry& entry);
  void add_removed(const std::string& key, uint64_t revision, const KeyElements& content,
                   std::string holder);
  // Nothing unless the last change of the key has removed it, in the same revision as the
  // record of the session, and before that record.
  std::optional<EventId> removal_with(const std::string& id, const std::string& key) const;

  FindVersion find_version_;
  std::string prefix_;
  EventId read_through_;
  std::map<std::string, EventId> removals_;        // of the keys that have not changed since
  std::map<std::string, std::string> semaphores_;  // the values that were removed
  std::map<std::string, std::string> holders_;     // of existing entries, if the history has told
  // The entries that were removed while they were held, by session and revision.
  std::map<std::pair<std::string, uint64_t>, std::set<std::string>> removed_locks_;
  uint64_t last_accident_ = 0;  // the newest revision that has removed a key under held/
  // The versions of the entries that such a revision has removed afterwards, if their content is
  // unknown.
  std::map<uint64_t, std::map<std::string, EventId>> unknown_;
};

}  // namespace kvorum::cli
