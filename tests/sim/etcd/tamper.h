// EtcdTamper: where a mutation with `needs_etcd` interferes with the links and calls of a port.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/error.h"
#include "tests/sim/cluster/mutation.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

struct EtcdTamper {
  // What the link sends instead of `command`.
  std::string_view command_for(std::string_view command) const;
  void change_reply(std::string_view command, std::string& reply) const;
  // Whether the link sends a failed command again.
  bool repeats(std::string_view command, const client::Error& error) const;
  // The message is on its way to a client, and the node is at `revision`.
  void change_message(std::string_view method, std::string& message, int64_t revision) const;

  World& world;
  Mutation mutation;
};

}  // namespace kvorum::sim
