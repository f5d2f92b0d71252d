// SavedState: what an agent keeps across its restart, in one file of its folder. The file has the
// callers' tokens, so only its owner may read it. Any thread.
//
//   file    = whole "\n" {changes "\n"}
//   whole   = a JSON object with "format": 1 and the members of SavedState
//   changes = a JSON object with a member for each key: {value, deadline, authorization,
//             unconfirmed}. What it lacks, the key has no longer
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "client/registry/registry.h"
#include "frontend/consul/request.h"
#include "net/fd.h"

namespace kvorum::cli::agent {

struct SavedState {
  struct Key {
    std::string value;
    UnixMillis deadline = 0;  // 0: none
  };

  std::string node_id;
  std::string node_name;
  bool is_name_given = false;
  std::string address;
  // The members that the cluster has named, and --nodes at that time.
  std::vector<std::string> members;
  std::string given_members;
  std::string datacenter;
  std::optional<bool> is_cluster_open;  // to callers without a token
  client::ByName<Key> keys;
  // The token with which each instance is published, by its key. It stays until the instance has
  // been removed from the cluster. An alias check has one by the key of its state.
  client::ByName<consul::Token> tokens;
  // The instances that were registered without the cluster, whose tokens it has not accepted yet.
  std::set<std::string> unconfirmed;
  // The ids that come from the agent's files.
  std::set<std::string> file_services;
  std::set<std::string> file_checks;
};

class StateFolder {
 public:
  // Creates the folder if it is missing, and keeps other agents from using it.
  static Result<StateFolder> open(const std::string& folder);

  Result<SavedState> load() const;
  Status save(const SavedState& state);
  // Whether append() may follow. After a start, a failure or many changes, save() comes first.
  bool may_append() const { return room_bytes_ > 0; }
  // Saves all that the state says about these keys. It needs no other members of `state.keys`.
  Status append(const SavedState& state, const std::set<std::string>& keys);

 private:
  StateFolder(std::string file, net::Fd lock) : file_(std::move(file)), lock_(std::move(lock)) {}

  std::string file_;
  net::Fd lock_;
  size_t room_bytes_ = 0;  // for changes
};

}  // namespace kvorum::cli::agent
