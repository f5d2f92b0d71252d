// LiveKeys: decides which keys a rollback leaves to the machines and sessions that keep them alive
// (docs/guides/configuration-centre.md). Such a key says what is running now, so its past is of no
// use. It is a copy of the registry and of Consul's sessions and locks. Main thread only.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/deadline.h"
#include "cli/versions/key_elements.h"
#include "cli/versions/lost_sessions.h"
#include "client/registry/record.h"
#include "client/remote.h"

namespace kvorum::cli {

// The commands that would restore each key. None if LiveKeys::can_do_without() the key.
using KeyChanges = std::map<std::string, std::vector<client::Request>>;

class LiveKeys {
 public:
  // Every agent that runs sends a heartbeat within this time.
  static constexpr Millis kHeartbeatPatience{3000};

  // Keeps nothing.
  LiveKeys() = default;
  // For a rollback of the keys with this prefix in database 0.
  static client::Expected<LiveKeys> read(client::Remote& client, const std::string& prefix);

  // The key stays as it is, whatever it was before.
  bool keeps(const std::string& key) const;
  // The keys of the registry depend on each other, so they return in one transaction.
  bool is_in_registry(const std::string& key) const { return prefix_bytes_of(key).has_value(); }
  // Whether the change is part of a session that returns. If one part cannot, none may.
  bool is_part_of_session(const std::string& key,
                          const std::vector<client::Request>& commands) const;
  // For a key that the history cannot restore. True if it would not have been restored anyway.
  // `then` is empty if its old content is not known.
  bool can_do_without(const std::string& key, const KeyElements& then) const;
  // Whether a heartbeat is missing that may not have expired yet. Its agent may be about to
  // write it again, and the sessions of its node need it.
  bool awaits_heartbeat(const KeyChanges& changes) const;
  // Removes the changes that would harm a live key or revive a dead machine or session, and returns
  // their keys. Adds the changes that restored sessions need.
  client::Expected<std::set<std::string>> spare(client::Remote& client, LostSessions& lost,
                                                KeyChanges& changes) const;

 private:
  // A state of a check, and the key or field of its owner.
  struct State {
    std::string place;
    std::string_view leaf;
  };

  client::Expected<void> read_registry(client::Remote& client);
  client::Expected<void> read_sessions(client::Remote& client, const std::string& prefix);
  // Nothing if the key is outside the registry.
  std::optional<size_t> prefix_bytes_of(std::string_view key) const;
  // Nothing for a maintenance, which an operator has decided.
  std::optional<State> state_of(std::string_view key) const;
  bool is_maintenance(std::string_view key) const;
  // Whether base/own_keys.h counts the key as a record of an agent or member, with this value.
  bool is_own_record(std::string_view key, std::string_view value) const;
  // Null unless it is the own record of a member's node.
  std::unique_ptr<client::Record> member_node(const std::string& key, std::string_view value) const;
  bool is_of_session(const std::string& key) const;
  std::unique_ptr<client::Record> record_of(const std::string& key, std::string_view value) const;
  // Whether the registry reads the element as an instance or a node.
  bool is_registered(const std::string& key, const KeyElement& element) const;
  // Whether its program or session keeps the element from expiring.
  bool is_transient(const std::string& key, const KeyElement& element) const;
  // What follows consul.prefix and the folder.
  std::optional<std::string> name_in(std::string_view folder, const std::string& key) const;
  std::string consul_key(std::string_view folder, std::string_view name) const;
  bool may_restore(const std::string& key, const KeyChanges& changes) const;
  void spare_transient(KeyChanges& changes, std::set<std::string>& left_out) const;
  void spare_registry(KeyChanges& changes) const;
  bool may_return(const std::string& id, const std::set<std::string>& locks,
                  const LostSessions& lost, const KeyChanges& changes) const;
  // `records` are those of the missing sessions, by their ids.
  void restore_sessions(const std::map<std::string, std::string>& records, const LostSessions& lost,
                        KeyChanges& changes, std::set<std::string>& left_out) const;

  client::RegistryLayout layout_;
  std::vector<std::string> registries_;  // the spellings of its prefix; none if it is not affected
  std::optional<std::string> consul_prefix_;
  std::set<std::string> existing_;
  std::set<std::string> live_;
  std::set<std::string> member_nodes_;  // their keys
};

}  // namespace kvorum::cli
