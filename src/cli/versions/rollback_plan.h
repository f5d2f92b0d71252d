// The plan of `kvorum rollback --prefix`, and what its planners share. Main thread only.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/event_id.h"
#include "cli/deadline.h"
#include "cli/versions/live_keys.h"
#include "client/remote.h"

namespace kvorum::cli {

struct PrefixRollback {
  bool keeps(const std::string& key) const { return std::ranges::count(kept, key) > 0; }
  std::string pattern() const;

  std::string prefix;
  bool only_key = false;          // the prefix is a whole key
  std::string moment;             // as the user wrote it
  std::vector<std::string> kept;  // keys that stay as they are
  uint32_t database = 0;
  bool only_missing = false;  // every key that exists stays as it is
  bool dry_run = false;
  bool lists = false;  // prints each command
  Millis patience{0};  // for nodes that fail
};

// A key that exists now.
struct ListedKey {
  EventId modified;
  EventId created;
  bool expires = false;
};

struct KeyListing {
  const ListedKey* find(const std::string& key) const {
    const auto found = keys.find(key);
    return found == keys.end() ? nullptr : &found->second;
  }

  EventId id;  // of its first page
  std::map<std::string, ListedKey> keys;
};

// Without the keys that the user keeps.
client::Expected<KeyListing> list_keys(client::Remote& client, const PrefixRollback& rollback);
// Call it after list_keys(), so that it knows every listed key that is live.
client::Expected<LiveKeys> read_live_keys(client::Remote& client, const PrefixRollback& rollback);

struct RollbackPlan {
  // `changes` and `spared` are the results of LiveKeys::spare().
  RollbackPlan(const PrefixRollback& rollback, const KeyListing& listing, const LiveKeys& live,
               KeyChanges changes, std::set<std::string> spared);

  // One transaction.
  std::vector<client::Request> conditions;
  std::vector<client::Request> commands;
  // Sent after the transaction. Each creates one key, unless that exists by then.
  std::vector<client::Request> creations;
  size_t keys = 0;
  size_t created = 0;  // of those keys
  size_t deleted = 0;
  std::set<std::string> left_out;  // keys whose change is left out, wholly or in part
  std::string advice;              // if a session is left out for lack of versions

 private:
  void add_conditions(const PrefixRollback& rollback, const KeyListing& listing,
                      const LiveKeys& live, const KeyChanges& changes);
  void add_missing(const LiveKeys& live, const std::string& key, std::vector<client::Request> own);
};

// The last step of a planner: it spares the live keys among the changes. Use one for all attempts.
class PlanFinisher {
 public:
  // nullopt: it has waited for heartbeats, which it does once, so the plan must begin again.
  client::Expected<std::optional<RollbackPlan>> finish(client::Remote& client,
                                                       const PrefixRollback& rollback,
                                                       const KeyListing& listing,
                                                       const LiveKeys& live, KeyChanges changes);
  // Call this before each finish().
  void use_archive(FindVersion find) { lost_sessions_.use_archive(std::move(find)); }
  const std::string& consul_prefix() const { return lost_sessions_.prefix(); }

 private:
  LostSessions lost_sessions_;
  bool has_waited_ = false;
};

// Called again if the keys change, or a node fails. nullopt: they have changed meanwhile.
using RollbackPlanner = std::function<client::Expected<std::optional<RollbackPlan>>()>;

// Receives the position of a request, and its reply, which may be an error.
using TakeReply = std::function<client::Expected<void>(size_t position, const resp::Value& reply)>;
// Pipelines the requests on an open connection. `timeout` is for each reply. Disconnects if it
// fails.
client::Expected<void> call_each(client::Remote& client,
                                 const std::vector<client::Request>& requests, Millis timeout,
                                 const TakeReply& take);
// The failure for an error reply to a command on a key.
tl::unexpected<client::Error> refused_command(const client::Request& command,
                                              const resp::Value& reply);

}  // namespace kvorum::cli
