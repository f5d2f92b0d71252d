#include "script/callable.h"

#include <algorithm>
#include <string>

#include "command/families.h"
#include "script/pubsub_calls.h"
#include "script/script_time.h"
#include "script/version.h"

namespace kvorum::script {
namespace {

using command::Args;
using command::Keyspace;
using resp::ReplyWriter;

void call_ping(Keyspace&, Args args, ReplyWriter& reply) {
  if (args.size() > 2) return command::write_wrong_arity("ping", reply);
  args.size() == 2 ? reply.bulk(args[1]) : reply.simple("PONG");
}

void call_echo(Keyspace&, Args args, ReplyWriter& reply) {
  reply.bulk(args[1]);
}

void call_time(Keyspace& keys, Args, ReplyWriter& reply) {
  const uint64_t now_us = script_time_us(keys);
  reply.array(2);
  reply.bulk(std::to_string(now_us / 1'000'000));
  reply.bulk(std::to_string(now_us % 1'000'000));
}

// Scripts ask for the version, to choose their commands.
void call_info(Keyspace& keys, Args, ReplyWriter& reply) {
  const ScriptVersion version = version_under(cost_model_at(keys.feature_level()));
  reply.verbatim("txt", fmt::format("# Server\r\nredis_version:{}\r\n", version.text));
}

void call_select(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint32_t> database = command::parse_database(keys, args[1], reply);
  if (!database) return;
  keys.select(*database);
  reply.ok();
}

constexpr command::CommandSpec kOwnRows[] = {
    {.name = "ping",
     .arity = -1,
     .flags = command::kFlagFast,
     .categories = "@connection",
     .handler = command::Read{call_ping}},
    {.name = "echo",
     .arity = 2,
     .flags = command::kFlagFast,
     .categories = "@connection",
     .handler = command::Read{call_echo}},
    {.name = "time", .arity = 1, .flags = command::kFlagFast, .handler = command::Read{call_time}},
    {.name = "info", .arity = -1, .categories = "@dangerous", .handler = command::Read{call_info}},
    {.name = "select",
     .arity = 2,
     .flags = command::kFlagFast,
     .categories = "@connection",
     .handler = command::Read{call_select}},
};

// Not taken from the server's table, which grows without a new feature level.
constexpr std::string_view kForbiddenNames[] = {
    "acl",      "auth",      "bgrewriteaof", "bgsave",    "client",       "cluster",  "command",
    "config",   "debug",     "discard",      "eval",      "eval_ro",      "evalsha",  "evalsha_ro",
    "exec",     "failover",  "fcall",        "fcall_ro",  "function",     "hello",    "lastsave",
    "latency",  "lolwut",    "migrate",      "module",    "monitor",      "multi",    "psubscribe",
    "psync",    "pubsub",    "punsubscribe", "quit",      "raft",         "readonly", "readwrite",
    "replconf", "replicaof", "reset",        "role",      "save",         "script",   "shutdown",
    "slaveof",  "slowlog",   "ssubscribe",   "subscribe", "sunsubscribe", "sync",     "unsubscribe",
    "unwatch",  "wait",      "watch"};

}  // namespace

const command::CommandTable& callable_commands() {
  // Never destroyed, because an embedded node may still run during exit().
  static const auto& kTable = *new command::CommandTable([] {
    command::CommandTable table;
    command::add_families(table);
    table.add(kOwnRows);
    table.add(pubsub_calls());
    return table;
  }());
  return kTable;
}

bool is_forbidden(std::string_view name) {
  return std::ranges::any_of(kForbiddenNames, [name](std::string_view forbidden) {
    return command::is_word(name, forbidden);
  });
}

}  // namespace kvorum::script
