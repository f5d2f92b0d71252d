// SecretPrefixes: takes watch.history.secret_prefixes into the replicated state, where the executor
// reads it. A node's start only adds to the cluster's list, so no member can end the protection by
// lacking the option. Used by the loop's thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/runtime_settings.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_parts.h"

namespace kvorum::server {

bool sets_secret_prefixes(const command::CommandSpec& spec, command::Args args);

class SecretPrefixes {
 public:
  explicit SecretPrefixes(ClusterParts& loop);

  // Call this before commands run. So each loop logs the node's option ahead of its first write.
  void declare() {
    if (!undeclared_.empty()) send_undeclared();
  }
  // For loop 0. Call this with what the replicated state has now.
  void follow(std::vector<std::string> stored);

  // The list that a CONFIG SET with sets_secret_prefixes() asks for. The error is its reply.
  Result<std::vector<std::string>> wanted_by(const Session& session,
                                             std::span<const RuntimeSettings::Pair> pairs) const;
  // Replaces the cluster's list. `done` gets the reply for the client.
  void replace(const Session& session, const std::vector<std::string>& prefixes,
               std::function<void(std::string reply)> done);

 private:
  void send_undeclared();
  void show() const;

  ClusterParts& loop_;
  std::vector<std::string> undeclared_;
  bool is_in_flight_ = false;
  bool has_warned_ = false;
  std::vector<std::string> stored_;
};

}  // namespace kvorum::server
