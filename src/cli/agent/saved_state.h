// SavedState: what an agent keeps across its restart, in one file of its folder. The file has the
// callers' tokens, so only its owner may read it. Any thread.
//
//   file = a JSON object with "format": 1 and the members of SavedState
#pragma once

#include <optional>
#include <set>
#include <string>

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
  std::string address;
  std::string datacenter;
  std::optional<bool> is_cluster_open;  // to callers without a token
  client::ByName<Key> keys;
  // The token with which each instance is published, by its key. It stays until the instance has
  // been removed from the cluster.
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
  Status save(const SavedState& state) const;

 private:
  StateFolder(std::string file, net::Fd lock) : file_(std::move(file)), lock_(std::move(lock)) {}

  std::string file_;
  net::Fd lock_;
};

}  // namespace kvorum::cli::agent
