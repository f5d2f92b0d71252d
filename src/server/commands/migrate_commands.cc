// MIGRATE.

#include <algorithm>
#include <limits>
#include <optional>

#include "command/parse.h"
#include "server/client/client_context.h"
#include "server/client/migration/migrations.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

constexpr size_t kKeyAt = 3;
constexpr size_t kOptionsAt = 6;

// The keys follow the word KEYS, or there is only one.
Args keys_of_migrate(Args args) {
  for (size_t i = kOptionsAt; i < args.size(); ++i) {
    if (same_word(args[i], "keys")) return args.subspan(i + 1);
    i += same_word(args[i], "auth") ? 1 : same_word(args[i], "auth2") ? 2 : 0;
  }
  return args.subspan(kKeyAt, 1);
}

void find_migrate_keys(Args args, std::vector<std::string_view>& keys) {
  const Args named = keys_of_migrate(args);
  keys.assign(named.begin(), named.end());
}

// False: an error reply was written.
bool parse_options(Args args, MigrationRequest& request, resp::ReplyWriter& reply) {
  for (size_t i = kOptionsAt; i < args.size(); ++i) {
    const size_t more = args.size() - i - 1;
    if (same_word(args[i], "copy")) {
      request.copy = true;
    } else if (same_word(args[i], "replace")) {
      request.replace = true;
    } else if (same_word(args[i], "auth") && more >= 1) {
      request.auth = {std::string(args[++i])};
    } else if (same_word(args[i], "auth2") && more >= 2) {
      request.auth = {std::string(args[i + 1]), std::string(args[i + 2])};
      i += 2;
    } else if (same_word(args[i], "keys") && more >= 1) {
      if (args[kKeyAt].empty()) return true;
      reply.error(
          "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
      return false;
    } else {
      reply.error(command::errors::kSyntax);
      return false;
    }
  }
  return true;
}

std::optional<MigrationRequest> parse_migrate(Args args, resp::ReplyWriter& reply) {
  MigrationRequest request;
  if (!parse_options(args, request, reply)) return std::nullopt;
  const std::optional<int64_t> timeout = command::parse_integer(args[5], reply);
  if (!timeout) return std::nullopt;
  const std::optional<int64_t> database = command::parse_integer(args[4], reply);
  if (!database) return std::nullopt;
  const std::optional<int64_t> port = command::parse_integer(args[2], reply);
  if (!port) return std::nullopt;
  if (*port < 1 || *port > std::numeric_limits<uint16_t>::max()) {
    reply.error("ERR Invalid TCP port specified");
    return std::nullopt;
  }
  if (*timeout > 0) {
    request.timeout =
        std::min<std::chrono::milliseconds>(std::chrono::milliseconds(*timeout), kTimeoutMax);
  }
  request.target_database = *database;
  request.target.host = args[1];
  request.target.port = static_cast<uint16_t>(*port);
  for (std::string_view key : keys_of_migrate(args)) request.keys.emplace_back(key);
  return request;
}

void migrate(ClientContext& client, Args args) {
  std::optional<MigrationRequest> request = parse_migrate(args, client.reply());
  if (!request) return;
  request->database = client.session().database;
  client.loop().part<Migrations>().start(client, *request);
}

constexpr CommandSpec kMigrateRows[] = {
    {.name = "migrate",
     .arity = -6,
     .flags = command::kFlagWrite | command::kFlagMovableKeys | command::kFlagNoMulti |
              command::kFlagNoScript,
     .keys = {3, 3, 1},
     .key_flags = "RW access delete",
     .group = "generic",
     .categories = "@keyspace @dangerous",
     .since = "2.6.0",
     .complexity = "O(N) where N is the length of the values",
     .summary = "Moves keys to another server",
     .syntax = "host port:integer key destination-db:integer timeout:integer [COPY] [REPLACE] "
               "[AUTH password] [AUTH2 username password] [KEYS key [key ...]]",
     .tips = "nondeterministic_output",
     .handler = command::Local{migrate},
     .find_keys = find_migrate_keys},
};

}  // namespace

std::span<const CommandSpec> migrate_commands() {
  return kMigrateRows;
}

}  // namespace kvorum::server
