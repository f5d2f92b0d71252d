#include "command/etcd/etcd_commands.h"

#include <algorithm>
#include <type_traits>

#include "base/parse_number.h"
#include "command/etcd/handlers.h"
#include "command/etcd/redis_view.h"
#include "command/executable.h"
#include "state/mvcc/compaction.h"

namespace kvorum::command {

namespace mvcc {
namespace {

// Quick reads share a connection, so none of them may hold up the others.
constexpr uint64_t kQuickRowsMax = 8192;

// For the arguments that are no requests of etcd.
template <class Request>
concept HasOwnFormat = requires(std::string_view bytes) {
  Request::decode(bytes);
};

template <class Request>
etcd::Checked<Request> decode_argument(std::string_view bytes) {
  if constexpr (HasOwnFormat<Request>) {
    std::optional<Request> request = Request::decode(bytes);
    if (!request) return tl::unexpected(etcd::Fault::kMalformed);
    return *std::move(request);
  } else {
    return etcd::decode<Request>(bytes);
  }
}

// True if the reader has stopped early, and the reply says so.
bool reply_if_exhausted(Reader& reader, resp::ReplyWriter& reply) {
  if (!reader.is_exhausted()) return false;
  reader.body().keys().out_of_steps() ? reply.leave_out()
                                      : reply.error(etcd::error_reply(etcd::Fault::kTakesLong));
  return true;
}

// True if an import is unfinished, and the reply says so.
bool reply_if_importing(const State& state, resp::ReplyWriter& reply) {
  if (state.is_importing()) reply.error(etcd::error_reply(etcd::Fault::kImporting));
  return state.is_importing();
}

template <class Database, class Request>
void respond(Outcome (*handler)(Database&, const Request&, Responder&), Database& database,
             std::string_view argument, resp::ReplyWriter& reply) {
  constexpr bool kConcernsMembers = std::is_same_v<Request, etcd::Announcement>;
  if (!kConcernsMembers && reply_if_importing(database.state(), reply)) return;
  const etcd::Checked<Request> request = decode_argument<Request>(argument);
  if (!request) return reply.error(etcd::error_reply(request.error()));
  const bool is_wanted = reply.buffer_bytes_max() > 0;
  Responder out(database, is_wanted ? working_bytes_max(database.body().keys(), reply) : 0);
  const Outcome fault = handler(database, *request, out);
  if constexpr (std::is_same_v<Database, Writer>) database.finish();
  if (reply_if_exhausted(database, reply)) return;
  if (fault) return reply.error(etcd::error_reply(*fault));
  if (!out.is_wanted()) return reply.leave_out();
  const etcd::Response response{database.revision(), std::move(out.body())};
  const std::string front = response.encode_front();
  if (!reply.begin_bulk(front.size() + response.body.literal().size())) return;
  reply.buffer().append(front).append(response.body.literal());
  reply.end_bulk();
}

template <auto handler, uint64_t rows_max = kNoLimit>
void read_call(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  Reader reader(keys);
  reader.limit_rows(rows_max);
  respond(handler, reader, args[1], reply);
}

template <auto handler>
void write_call(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  Writer writer(keys);
  respond(handler, writer, args[1], reply);
}

template <class Query, etcd::Checked<std::string> (*handler)(Reader&, const Query&)>
void read_query(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  Reader reader(keys);
  if (reply_if_importing(reader.state(), reply)) return;
  reader.limit_rows(kNoLimit);
  const etcd::Checked<std::string> result = decode_argument<Query>(args[1]).and_then(
      [&reader](const Query& query) { return handler(reader, query); });
  if (reply_if_exhausted(reader, reply)) return;
  result ? reply.bulk(*result) : reply.error(etcd::error_reply(result.error()));
}

etcd::Summary summary_of(const State& state) {
  return {.revision = state.revision,
          .floor = state.watch_floor(),
          .removed_to = static_cast<int64_t>(state.removed_to.revision) - 1,
          .bytes = state.bytes,
          .keys = state.keys};
}

void read_summary(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const State state = State::read(keys.view());
  if (reply_if_importing(state, reply)) return;
  etcd::Summary summary = summary_of(state);
  const std::optional<uint64_t> age_ms = parse_number<uint64_t>(args[1]);
  const int64_t aged = age_ms ? revision_at(keys, keys.now() - std::min(keys.now(), *age_ms)) : 0;
  summary.aged = aged > std::max<int64_t>(summary.floor, 1) ? aged : 0;
  reply.bulk(summary.encode());
}

// The check of permissions has done the work.
void read_for_watch(Keyspace& keys, Args, resp::ReplyWriter& reply) {
  const State state = State::read(keys.view());
  if (!reply_if_importing(state, reply)) reply.bulk(summary_of(state).encode());
}

void read_census(Keyspace& keys, Args, resp::ReplyWriter& reply) {
  Reader reader(keys);
  reader.limit_rows(kNoLimit);
  etcd::Summary summary = summary_of(reader.state());
  reader.body().for_each(kLeases, {}, [&](std::string_view, std::string_view) {
    ++summary.leases;
    return reader.visit_rows();
  });
  if (!reply_if_exhausted(reader, reply)) reply.bulk(summary.encode());
}

// Their arguments may be secrets, so nothing shows them to Redis clients.
template <class Handler>
constexpr CommandSpec etcd_row(std::string_view name, Handler handler, uint32_t flags = 0,
                               int arity = 2) {
  flags |= std::is_same_v<Handler, Write> ? kFlagWrite : kFlagReadOnly;
  return {.name = name,
          .arity = arity,
          .flags = flags | kFlagEtcd | kFlagNoScript | kFlagSkipMonitor | kFlagNoSlowlog,
          .group = "etcd",
          .handler = handler,
          .level = kEtcd};
}

// A write that uses a lease has kFlagSelectsKeys, because it needs permission for the lease's keys.
const CommandSpec kEtcdRows[] = {
    etcd_row(etcd::kQuickRange, Read{read_call<run_range, kQuickRowsMax>}),
    etcd_row(etcd::kLongRange, Read{read_call<run_range>}),
    etcd_row(etcd::kQuickReadTxn, Read{read_call<run_read_txn, kQuickRowsMax>}),
    etcd_row(etcd::kLongReadTxn, Read{read_call<run_read_txn>}),
    etcd_row(etcd::kPut, Write{write_call<run_put>}, kFlagDenyOom | kFlagFast | kFlagSelectsKeys),
    etcd_row(etcd::kDeleteRange, Write{write_call<run_delete>}),
    etcd_row(etcd::kTxn, Write{write_call<run_txn>}, kFlagDenyOom | kFlagSelectsKeys),
    etcd_row(etcd::kCompact, Write{write_call<run_compact>}, kFlagFast),
    etcd_row(etcd::kAutoCompact, Write{write_call<run_compact>}, kFlagFast),
    etcd_row(etcd::kGrant, Write{write_call<run_grant>}, kFlagDenyOom | kFlagFast),
    etcd_row(etcd::kRevoke, Write{write_call<run_revoke>}, kFlagSelectsKeys),
    etcd_row(etcd::kKeepAlive, Write{write_call<run_keep_alive>}, kFlagFast | kFlagSelectsKeys),
    etcd_row(etcd::kTimeToLive, Read{read_call<run_time_to_live>}),
    etcd_row(etcd::kLeases, Read{read_call<run_leases>}),
    etcd_row(etcd::kAnnounce, Write{write_call<run_announce>}, kFlagFast),
    etcd_row(etcd::kMembers, Read{read_call<run_members>}),
    etcd_row(etcd::kSummary, Read{read_summary}),
    etcd_row(etcd::kCensus, Read{read_census}),
    etcd_row(etcd::kMayWatch, Read{read_for_watch}),
    etcd_row(etcd::kSlice, Read{read_query<etcd::SliceQuery, read_slice>}),
    etcd_row(etcd::kChanges, Read{read_query<etcd::ChangesQuery, read_changes>}),
    etcd_row(kRedisView, Read{read_view}, 0, -2),
};

}  // namespace
}  // namespace mvcc

std::span<const CommandSpec> etcd_commands() {
  return mvcc::kEtcdRows;
}

bool is_brief_etcd_write(const CommandSpec& spec, Args args) {
  if (spec.name == etcd::kTxn) {
    const auto txn = etcd::decode<etcd::TxnRequest>(args[1]);
    return txn && etcd::traits_of(*txn).is_brief;
  }
  if (spec.name == etcd::kDeleteRange) {
    const auto removal = etcd::decode<etcd::DeleteRequest>(args[1]);
    return removal && removal->range.is_single();
  }
  return has_flag(spec, kFlagFast);
}

}  // namespace kvorum::command
