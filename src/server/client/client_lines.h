// How CLIENT LIST and CLIENT INFO describe a connection, and how CLIENT LIST and CLIENT KILL select
// connections.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "server/session/session.h"

namespace kvorum::server {

// Redis' types of clients. No connection here belongs to a master or replica, because peers have
// their own port.
enum class ClientType : uint8_t { kNormal, kMaster, kReplica, kPubSub };

std::optional<ClientType> client_type(std::string_view word);
ClientType client_type(const Session& session);

// The session that runs CLIENT LIST or CLIENT INFO, and this command.
struct AskingClient {
  uint64_t id = 0;
  std::string_view command;
  size_t argument_bytes = 0;
};

// One line with the fields of Redis 7.2, including the line break. Fields without a counterpart in
// kvorum are 0: qbuf-free, rbs, rbp and oll describe buffers that it does not have.
std::string client_line(const Session& session, Monotonic now, const AskingClient& asker);

// A client must match every field that is set.
struct ClientFilter {
  std::optional<uint64_t> id = {};
  std::optional<ClientType> type = {};
  std::optional<std::string> address = {};
  std::optional<std::string> local_address = {};
  std::optional<std::string> user = {};
  std::optional<int64_t> age_s_min = {};

  bool matches(const Session& session, Monotonic now) const;
  // Whether at most one connection in the cluster can match.
  bool names_one(bool members_share_host) const;

  // For other members.
  std::string encode() const;
  static std::optional<ClientFilter> decode(std::string_view encoded);
};

}  // namespace kvorum::server
