// SLOWLOG and COMMANDLOG: GET, LEN, RESET.

#include <algorithm>
#include <limits>
#include <optional>

#include "resp/decimal.h"
#include "server/client/client_context.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void write_entries(const SlowLog& log, size_t count, resp::ReplyWriter& reply) {
  count = std::min(count, log.size());
  reply.array(count);
  for (const SlowLog::Entry& entry : log.entries()) {
    if (count-- == 0) break;
    reply.array(6);
    reply.integer(static_cast<int64_t>(entry.id));
    reply.integer(static_cast<int64_t>(entry.unix_s));
    reply.integer(entry.bytes > 0 ? entry.bytes : entry.elapsed_us);
    reply.array(entry.args.size());
    for (const std::string& arg : entry.args) reply.bulk(arg);
    reply.bulk(entry.address);
    reply.bulk(entry.client_name);
  }
}

using LogOf = SlowLog& (Diagnostics::*)();

void answer_log_entries(ClientContext& client, LogOf log, std::optional<int64_t> count) {
  if (!count || *count < -1) {
    return client.reply().error("ERR count should be greater than or equal to -1");
  }
  const size_t most =
      *count == -1 ? std::numeric_limits<size_t>::max() : static_cast<size_t>(*count);
  answer_from_diagnostics(client, [log, most](Diagnostics& diagnostics, resp::ReplyWriter& reply) {
    write_entries((diagnostics.*log)(), most, reply);
  });
}

void answer_log_length(ClientContext& client, LogOf log) {
  answer_from_diagnostics(client, [log](Diagnostics& diagnostics, resp::ReplyWriter& reply) {
    reply.integer(static_cast<int64_t>((diagnostics.*log)().size()));
  });
}

void answer_log_reset(ClientContext& client, LogOf log) {
  answer_from_diagnostics(client, [log](Diagnostics& diagnostics, resp::ReplyWriter& reply) {
    (diagnostics.*log)().reset();
    reply.ok();
  });
}

// Null: an error reply was written.
LogOf parse_log_type(std::string_view type, resp::ReplyWriter& reply) {
  if (same_word(type, "slow")) return &Diagnostics::slow_log;
  if (same_word(type, "large-request")) return &Diagnostics::large_requests;
  if (same_word(type, "large-reply")) return &Diagnostics::large_replies;
  reply.error("ERR type should be one of the following: slow, large-request, large-reply");
  return nullptr;
}

void commandlog_get(ClientContext& client, Args args) {
  const LogOf log = parse_log_type(args[3], client.reply());
  if (log != nullptr) answer_log_entries(client, log, resp::parse_integer(args[2]));
}

void commandlog_len(ClientContext& client, Args args) {
  if (const LogOf log = parse_log_type(args[2], client.reply())) answer_log_length(client, log);
}

void commandlog_reset(ClientContext& client, Args args) {
  if (const LogOf log = parse_log_type(args[2], client.reply())) answer_log_reset(client, log);
}

void commandlog_help(ClientContext& client, Args) {
  write_help(command_log_commands(), "COMMANDLOG", client.reply());
}

void slowlog_get(ClientContext& client, Args args) {
  if (args.size() > 3) return refuse_subcommand(client, "SLOWLOG", args);
  constexpr int64_t kCountDefault = 10;
  const std::optional<int64_t> count =
      args.size() == 3 ? resp::parse_integer(args[2]) : kCountDefault;
  answer_log_entries(client, &Diagnostics::slow_log, count);
}

void slowlog_len(ClientContext& client, Args) {
  answer_log_length(client, &Diagnostics::slow_log);
}

void slowlog_reset(ClientContext& client, Args) {
  answer_log_reset(client, &Diagnostics::slow_log);
}

constexpr std::string_view kSlowLogHelp[] = {
    "SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "GET [<count>]",
    "    Return top <count> entries from the slowlog (default: 10, -1 mean all).",
    "    Entries are made of:",
    "    id, timestamp, time in microseconds, arguments array, client IP and port,",
    "    client name",
    "LEN",
    "    Return the length of the slowlog.",
    "RESET",
    "    Reset the slowlog.",
    "HELP",
    "    Print this help.",
};

constexpr LocalFamily kSlowLog{"server", "@admin @slow @dangerous",
                               command::kFlagAdmin | kLoadingStale};

constexpr CommandSpec kSlowLogRows[] = {
    container_row({"server", "@slow"}, "slowlog", "2.2.12", "A container for slow log commands"),
    local_row(kSlowLog, "slowlog|get", -2, "2.2.12",
              "O(N) where N is the number of entries returned",
              "Get the latest entries of the slow log", "[count]", slowlog_get,
              "request_policy:all_nodes nondeterministic_output"),
    local_row(kSlowLog, "slowlog|len", 2, "2.2.12", "O(1)", "Count the entries of the slow log", "",
              slowlog_len,
              "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"),
    local_row(kSlowLog, "slowlog|reset", 2, "2.2.12",
              "O(N) where N is the number of entries in the slow log",
              "Forget all entries of the slow log", "", slowlog_reset,
              "request_policy:all_nodes response_policy:all_succeeded"),
    help_row({"server", "@slow", kLoadingStale}, "slowlog|help", "6.2.0", show_help<kSlowLogHelp>),
};

constexpr CommandSpec kCommandLogRows[] = {
    container_row({"server", "@slow"}, "commandlog", "8.1.0",
                  "A container for the logs of slow and large commands"),
    local_row(
        kSlowLog, "commandlog|get", 4, "8.1.0", "O(N) where N is the number of entries returned",
        "Get the latest entries of a command log", "count <SLOW | LARGE-REQUEST | LARGE-REPLY>",
        commandlog_get, "request_policy:all_nodes nondeterministic_output"),
    local_row(kSlowLog, "commandlog|len", 3, "8.1.0", "O(1)", "Count the entries of a command log",
              "<SLOW | LARGE-REQUEST | LARGE-REPLY>", commandlog_len,
              "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"),
    local_row(kSlowLog, "commandlog|reset", 3, "8.1.0", "O(N) where N is the number of entries",
              "Forget all entries of a command log", "<SLOW | LARGE-REQUEST | LARGE-REPLY>",
              commandlog_reset, "request_policy:all_nodes response_policy:all_succeeded"),
    help_row({"server", "@slow", kLoadingStale}, "commandlog|help", "8.1.0", commandlog_help),
};

}  // namespace

std::span<const CommandSpec> command_log_commands() {
  return kCommandLogRows;
}

std::span<const CommandSpec> slow_log_commands() {
  return kSlowLogRows;
}

}  // namespace kvorum::server
