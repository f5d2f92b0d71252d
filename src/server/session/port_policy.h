// PortPolicy: everything in which the connections of one port differ from those of another. A
// listener hands its policy to each session. It is immutable and outlives the client loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "config/config.h"

namespace kvorum::command {
class CommandTable;
}

namespace kvorum::server {

struct PortPolicy {
  enum class Login : uint8_t {
    kUsers,     // as one of the cluster's users
    kPassword,  // with `password` and any name; only the port's commands limit what it may do
    kNone,      // it may do everything
  };

  // Without access to the data there is no CLIENT PAUSE, MONITOR, tracking or watch either.
  constexpr bool serves_data() const { return own_commands == nullptr; }

  // Replaces the node's commands. None of them may reach the data.
  const command::CommandTable* own_commands = nullptr;
  Login login = Login::kUsers;
  std::string_view password = {};  // empty: none is required
  // Subscribers get what LoopGroup::announce sends, instead of what is published.
  bool hears_announcements = false;
  // The client is the program that the node is embedded in. It does not count towards
  // server.max_clients, and is closed neither for being idle nor while the node winds down.
  bool in_process = false;
  // The client is a part of the node. If it logs in, it does so with the node's own options.
  bool of_node = false;
  // The client stands for HTTP requests, each of which brings its credentials.
  bool relays_http = false;
  // These requests are those of Consul's API.
  bool relays_consul = false;
  // The client stands for calls of etcd's API, and sends the commands of etcd/commands.h.
  bool relays_etcd = false;
  // The client prepares the node for the others, and is served while they get -LOADING.
  bool prepares = false;
  // When clients hold too much memory, it is closed as early as one that has not logged in.
  bool always_stranger = false;
  // PING makes its watches send a `sync`, if other keys have changed since the last one.
  bool ping_syncs = false;
  // A watch `@state` precedes each key with the event `created`, and sends moved strings again.
  // It omits the elements of lists, sorted sets and streams. That is what client::Mirror needs.
  bool describes_keys = false;
  // Replaces reads.default_consistency.
  std::optional<Consistency> consistency = std::nullopt;
  // HELLO's mode, which then reports no role. Empty: server.mode.
  std::string_view mode = {};

  // These replace the configured limits.
  std::optional<size_t> request_bytes_max = std::nullopt;
  std::optional<OutputBufferLimit> output_limit = std::nullopt;
  // This applies besides server.max_subscription_bytes.
  size_t subscription_bytes_max = std::numeric_limits<size_t>::max();
  std::string_view too_many_subscriptions = {};  // the error beyond it
};

inline constexpr PortPolicy kDataPort{};
inline constexpr PortPolicy kEmbeddedPort{.login = PortPolicy::Login::kNone, .in_process = true};

}  // namespace kvorum::server
