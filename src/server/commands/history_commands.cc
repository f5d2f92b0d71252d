// The history of changes as a stream: XREAD, XRANGE, XREVRANGE, XLEN and XINFO STREAM of names that
// begin with `__watch__:`. Streams that are stored have nothing to do with it (src/command).

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "command/parse.h"
#include "command/shared/versions.h"
#include "resp/decimal.h"
#include "server/client/client_context.h"
#include "server/client/text.h"
#include "server/client/waiting/stream_reads.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/reads/local_reader.h"
#include "server/reads/read_rules.h"
#include "server/session/output_limits.h"
#include "server/watch/stream_id.h"
#include "server/watch/watch_channel.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();

// The key or glob that a stream's name stands for. nullopt: an error was written.
std::optional<std::string> target_of(ClientContext& client, std::string_view name) {
  if (!name.starts_with(kWatchPrefix)) {
    client.reply().error(
        "ERR one XREAD cannot read both streams and the history of changes (__watch__:<key or "
        "glob>): use one for each");
    return std::nullopt;
  }
  if (!client.config().watch.enabled) {
    client.reply().error("ERR watches are switched off here (watch.enabled)");
    return std::nullopt;
  }
  const std::string_view selection = name.substr(kWatchPrefix.size());
  if (!check_selection(client, selection)) return std::nullopt;
  return command::qualify(client.session().database, selection);
}

EventId last_change(ClientContext& client) {
  return client.loop().part<LocalReader>().view().applied_state().history.last;
}

// For a range whose argument `start` stands for the id `first`: the id after which the history must
// be complete. A range from the beginning takes what there is.
std::optional<EventId> needed_from(std::string_view start, EventId first) {
  if (is_beginning(first)) return std::nullopt;
  return start.starts_with('(') ? id_before(first) : first;
}

// The maximum size of the entries in one reply. It is well below the limit at which the connection
// would be closed, and at most the maximum size of a request or of any other reply.
size_t reply_bytes_max(ClientContext& client) {
  const uint64_t closed_at = client.loop().part<OutputLimits>().of(client.session()).hard_bytes;
  const Config& config = client.config();
  const uint64_t most = std::min(config.server.max_command_bytes, pending_bytes_max_of(config) / 2);
  return closed_at == 0 ? most : std::min(most, closed_at / 2);
}

// Parses the options of XRANGE, and sets only what they name. False if an error was written.
bool parse_range_options(ClientContext& client, Args options, int64_t& most, EntryExtras& extras) {
  for (size_t i = 0; i < options.size(); ++i) {
    if (same_word(options[i], "withtimes")) {
      extras.time = true;
      continue;
    }
    if (same_word(options[i], "withprevious")) {
      extras.previous = true;
      continue;
    }
    if (!same_word(options[i], "count") || i + 1 == options.size()) {
      client.reply().error(command::errors::kSyntax);
      return false;
    }
    const std::optional<int64_t> count = command::parse_integer(options[++i], client.reply());
    if (!count) return false;
    most = *count;
  }
  return true;
}

template <bool kBack>
void range(ClientContext& client, Args args) {
  const std::string_view start = args[kBack ? 3 : 2];
  const Result<EventId> from = parse_range_start(start);
  if (!from) return client.reply().error(from.error().message);
  const Result<EventId> to = parse_range_end(args[kBack ? 2 : 3]);
  if (!to) return client.reply().error(to.error().message);
  int64_t most = std::numeric_limits<int64_t>::max();
  EntryExtras extras;
  if (!parse_range_options(client, args.subspan(4), most, extras)) return;
  const std::optional<std::string> target = target_of(client, args[1]);
  if (!target) return;
  if (most <= 0) return client.reply().null_array();
  if (extras.previous)
    extras.versioned = command::read_versioned_keys(client.loop().part<LocalReader>().view());
  const EventId through = std::min(*to, last_change(client));
  const std::optional<EventId> needed = needed_from(start, *from);
  HistoryScan scan = kBack ? HistoryScan::backward(*from, through, needed)
                           : HistoryScan::forward(id_before(*from), through, needed);
  client.loop().part<StreamReads>().start(
      client, std::move(scan),
      std::make_unique<RangeQuestion>(client.session(), *target, static_cast<uint64_t>(most),
                                      reply_bytes_max(client), extras));
}

template <class Question>
void ask_about_all(ClientContext& client, std::string_view name) {
  const std::optional<std::string> target = target_of(client, name);
  if (!target) return;
  client.loop().part<StreamReads>().start(
      client, HistoryScan::forward({}, last_change(client), std::nullopt),
      std::make_unique<Question>(client.session(), *target));
}

void xlen(ClientContext& client, Args args) {
  ask_about_all<LengthQuestion>(client, args[1]);
}

void xinfo_stream(ClientContext& client, Args args) {
  if (args.size() > 3) return refuse_subcommand(client, "XINFO", args);
  ask_about_all<InfoQuestion>(client, args[2]);
}

// The arguments of XREAD.
struct ReadRequest {
  uint64_t most = kUnlimited;
  std::optional<int64_t> block_ms;  // 0: indefinitely
  Args names;
  Args ids;
};

bool parse_streams(ClientContext& client, Args streams, ReadRequest& request) {
  if (streams.size() % 2 != 0) {
    client.reply().error(
        "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
        "specified.");
    return false;
  }
  request.names = streams.first(streams.size() / 2);
  request.ids = streams.subspan(streams.size() / 2);
  return true;
}

// False if an error was written.
bool parse_read(ClientContext& client, Args args, ReadRequest& request) {
  for (size_t i = 1; i + 1 < args.size(); i += 2) {
    if (same_word(args[i], "streams")) return parse_streams(client, args.subspan(i + 1), request);
    if (same_word(args[i], "block")) {
      request.block_ms = parse_timeout_ms(client, args[i + 1]);
      if (!request.block_ms) return false;
    } else if (same_word(args[i], "count")) {
      const std::optional<int64_t> count = command::parse_integer(args[i + 1], client.reply());
      if (!count) return false;
      request.most = *count > 0 ? static_cast<uint64_t>(*count) : kUnlimited;
    } else {
      break;
    }
  }
  client.reply().error(command::errors::kSyntax);
  return false;
}

// Fills in the names of a read. False if an error was written.
bool fill_names(ClientContext& client, const ReadRequest& request, std::vector<ReadName>& names) {
  const EventId last = last_change(client);
  for (size_t i = 0; i < request.names.size(); ++i) {
    const Result<EventId> after =
        request.ids[i] == "$" ? last : parse_read_position(request.ids[i]);
    if (!after) {
      client.reply().error(after.error().message);
      return false;
    }
    const std::optional<std::string> target = target_of(client, request.names[i]);
    if (!target) return false;
    ReadName& name = names.emplace_back();
    name.session = &client.session();
    name.name = request.names[i];
    name.target = *target;
    name.after = *after;
  }
  return true;
}

// The oldest position among the names that are not read from the beginning. The history must be
// complete after it. `$` is a position even before the first change.
std::optional<EventId> needed_by(const std::vector<ReadName>& names, Args ids) {
  std::optional<EventId> needed;
  for (size_t i = 0; i < names.size(); ++i) {
    const EventId after = names[i].after;
    if (is_beginning(after) && ids[i] != "$") continue;
    needed = needed ? std::min(*needed, after) : after;
  }
  return needed;
}

// Refuses an id that the cluster is known not to have reached. False if an error was written.
bool check_reached(ClientContext& client, EventId id) {
  const bool up_to_date = client.session().consistency != Consistency::kEventual ||
                          lease_covers_view(client.node().state, client.node().clock);
  const storage::AppliedState& state = client.loop().part<LocalReader>().view().applied_state();
  if (!up_to_date || !is_beyond(id, state)) return true;
  client.reply().error(
      compacted_error(client.loop().part<LocalReader>().view(), client.session().database));
  return false;
}

void xread(ClientContext& client, Args args) {
  ReadRequest request;
  if (!parse_read(client, args, request)) return;
  std::vector<ReadName> names;
  if (!fill_names(client, request, names)) return;
  const EventId after = std::ranges::min(names, {}, &ReadName::after).after;
  HistoryScan scan =
      HistoryScan::forward(after, last_change(client), needed_by(names, request.ids));
  auto question =
      std::make_unique<ReadQuestion>(std::move(names), request.most, reply_bytes_max(client));
  if (!check_reached(client, question->newest_start())) return;
  StreamReads& streams = client.loop().part<StreamReads>();
  const Session& session = client.session();
  // A transaction never waits.
  if (!request.block_ms || session.running) {
    return streams.start(client, std::move(scan), std::move(question));
  }
  const std::chrono::milliseconds timeout(*request.block_ms);
  streams.start_blocking(client, std::move(scan), std::move(question), timeout);
}

constexpr std::string_view kOfHistory =
    "O(N) where N is the number of changes in the part of the history that is read, whichever "
    "keys they are of.";

constexpr LocalFamily kHistory{"stream", "@read @stream @slow", command::kFlagReadOnly,
                               command::kOneKey};

// In a table of their own, because the commands for stored streams have the same names.
constexpr CommandSpec kHistoryRows[] = {
    {.name = "xread",
     .arity = -4,
     .flags = command::kFlagReadOnly | command::kFlagBlocking | command::kFlagMovableKeys,
     .key_keyword = "STREAMS",
     .key_flags = "RO access",
     .group = "stream",
     .categories = "@read @stream @slow @blocking",
     .since = "5.0.0",
     .complexity = kOfHistory,
     .summary = "Get the changes of keys after given ones, or wait for the next",
     .syntax = "[COUNT count] [BLOCK milliseconds] STREAMS <key [key ...] id [id ...]>",
     .handler = command::Local{xread}},
    local_row(kHistory, "xrange", -4, "5.0.0", kOfHistory,
              "Get the changes of keys in a range of ids",
              "key start:string end:string [COUNT count] [WITHTIMES] [WITHPREVIOUS]", range<false>),
    local_row(kHistory, "xrevrange", -4, "5.0.0", kOfHistory,
              "Get the changes of keys in a range of ids, the newest first",
              "key end:string start:string [COUNT count] [WITHTIMES] [WITHPREVIOUS]", range<true>),
    local_row(kHistory, "xlen", 2, "5.0.0", kOfHistory, "Count the changes of keys that are held",
              "key", xlen),
    local_row({"stream", "@read @stream @slow", command::kFlagReadOnly, {2, 2, 1}}, "xinfo|stream",
              -3, "5.0.0", kOfHistory, "Describe the changes of keys that are held", "key",
              xinfo_stream),
};

}  // namespace

std::span<const CommandSpec> history_commands() {
  return kHistoryRows;
}

}  // namespace kvorum::server
