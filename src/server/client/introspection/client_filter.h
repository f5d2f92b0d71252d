// ClientFilter: how CLIENT LIST and CLIENT KILL select connections, with the options of Redis and
// Valkey. A client must meet every condition.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/function_ref.h"
#include "base/result.h"
#include "command/spec.h"
#include "server/session/session_table.h"

namespace kvorum::server {

class ClientFilter {
 public:
  // The error is a reply.
  static Result<ClientFilter> parse(command::Args options, uint32_t databases,
                                    const FunctionRef<bool(std::string_view)>& is_user);
  static ClientFilter of_ids(std::span<const std::string> ids);

  // `asks`: the session runs the command. SKIPME is left to the caller.
  bool matches(const Session& session, Monotonic now, bool asks = false) const;
  // Visits those that may match, which are few if it names ids.
  void for_each_candidate(const SessionTable& sessions, const SessionTable::Visit& visit) const;
  std::optional<bool> skips_asker() const { return skips_asker_; }
  // How many connections in the cluster it names one by one. 0: any number may match.
  size_t named(bool members_share_host) const;
  // Whether it selects clients by who they are, whichever member they are connected to.
  bool is_for_all_members(bool members_share_host) const;
  // The same filter, without the clients that have connected in the last `age`.
  ClientFilter older_than(std::chrono::seconds age) const;

  // For other members. One that does not know an option finds no client.
  std::string encode() const;
  static std::optional<ClientFilter> decode(std::string_view encoded);

 private:
  // By option, in lower case. Only ID and NOT-ID have several values.
  std::map<std::string, std::set<std::string>> conditions_;
  std::optional<bool> skips_asker_;
};

}  // namespace kvorum::server
