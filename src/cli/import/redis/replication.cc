//   reply    = "+CONTINUE" [" " id] CRLF command* | "+FULLRESYNC " id " " offset CRLF transfer
//   transfer = ("$" size CRLF file | "$EOF:" mark:40 CRLF file mark:40) command*
//
// Redis sends line feeds while it prepares either line.
#include "cli/import/redis/replication.h"

#include <algorithm>
#include <sstream>

#include "base/parse_number.h"
#include "cli/import/redis/commands.h"
#include "cli/import/redis/deadlines.h"
#include "cli/import/redis/pieces.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "rdb/codec.h"
#include "resp/request_writer.h"

namespace kvorum::import::redis {

namespace {

constexpr cli::Millis kFollowInterval{200};
constexpr size_t kReplyLineBytesMax = 1024;

}  // namespace

Status Replication::run() {
  // The source may leave its master during the copy.
  if (const auto source = context_.upstream.look(); !source) return tl::unexpected(source.error());
  cli::Deadline deadline = cli::kNever;
  while (true) {
    unavailable_ = false;
    Status status = connect();
    if (status) status = synchronize();
    const bool synchronized = status.has_value();
    if (synchronized) status = follow();
    const bool may_retry = unavailable_ || (spool_ && spool_->lost());
    spool_.reset();
    if (complete_ && !*complete_) return *complete_;
    // A copy that breaks off is no progress, so it does not renew the patience.
    if (synchronized || deadline == cli::kNever) deadline = cli::now() + context_.options.timeout;
    if (status || !may_retry) return status;
    const std::string& reason = status.error().message;
    if (cli::now() >= deadline) return fail("the source is unavailable: {}", reason);
    context_.progress.show("reconnecting to the source", reason);
    // The first attempt is immediate, because the source's backlog is filling up.
    if (!synchronized) cli::wait_readable({}, cli::now() + kFollowInterval);
  }
}

Status Replication::connect() {
  auto file = Spool::create_file(context_.redis_options.spool_dir);
  if (!file) return tl::unexpected(file.error());
  unavailable_ = true;
  auto transport = context_.server.connect();
  if (!transport) return tl::unexpected(transport.error());
  // Valkey sends fields with deadlines only to replicas of version 9. Redis refuses that option.
  const Requests greeting{{"REPLCONF", "capa", "eof", "capa", "psync2"},
                          {"REPLCONF", "version", "9.0.0"}};
  const auto greeted = context_.server.exchange(*transport, greeting);
  if (!greeted) return tl::unexpected(greeted.error());
  if (greeted->front().is_error()) {
    unavailable_ = false;
    return fail("the source refuses replicas ({}); add --scan", greeted->front().text);
  }
  Request request{"PSYNC", "?", "-1"};
  if (position_.phase == Phase::kFollowing) {
    request = {"PSYNC", position_.replication_id, std::to_string(position_.offset + 1)};
  }
  const cli::Millis timeout = context_.options.timeout;
  Status sent = transport->write(resp::encode_request(request), cli::now() + timeout);
  if (!sent) return sent;
  unavailable_ = false;
  spool_ = std::make_unique<Spool>(std::move(*transport), std::move(*file), timeout);
  return ok();
}

Result<std::string> Replication::read_line() {
  std::string line;
  while (!line.ends_with("\r\n")) {
    const auto byte = spool_->read(1, cli::kNever);
    if (!byte) return tl::unexpected(byte.error());
    if (line.empty() && *byte == "\n") {
      context_.progress.show("waiting", "the source is preparing its data");
    } else {
      line += *byte;
    }
    if (line.size() > kReplyLineBytesMax) return fail("the reply to PSYNC is invalid; add --scan");
  }
  return line.substr(0, line.size() - 2);
}

Status Replication::synchronize() {
  const auto line = read_line();
  if (!line) return tl::unexpected(line.error());
  std::istringstream words(*line);
  std::string kind;
  std::string id;
  uint64_t offset = 0;
  words >> kind >> id >> offset;
  const bool following = position_.phase == Phase::kFollowing;
  if (kind == "+CONTINUE" && following) {
    if (!id.empty()) position_.replication_id = id;
    return ok();
  }
  if (kind != "+FULLRESYNC" || !words) {
    const bool detached = kind == "-NOMASTERLINK" || kind == "-MASTERDOWN";
    unavailable_ = detached || kind == "-LOADING" || kind == "-BUSY";
    if (detached) return may_lack_writes("it is a replica without its master");
    return fail("the source refuses PSYNC ({}); add --scan", cli::printable(*line));
  }
  // If Redis has restarted without its data, kvorum may have the only copy.
  if (following && id != position_.replication_id) {
    return fail(
        "the source has restarted or dropped its backlog; add --replace to copy it again, "
        "or --source-lost to keep what kvorum has");
  }
  if (following) cli::report("the source lacks the missed changes; raise its repl-backlog-size");
  return copy(id, offset);
}

Status Replication::copy(const std::string& replication_id, uint64_t offset) {
  const auto header = read_line();
  if (!header) return tl::unexpected(header.error());
  spool_->acknowledge(0);
  if (!context_.target.position().empty()) {
    cli::report("starting the copy again");
    Status cleared = context_.writer.flush().and_then([&] { return context_.target.clear(); });
    if (!cleared) return cleared;
  }
  position_ = {.replication_id = replication_id,
               .offset = offset,
               .lineage = {.master = position_.lineage.master}};
  const auto size =
      header->starts_with('$') ? parse_number<uint64_t>(header->substr(1)) : std::nullopt;
  if (Status copied = copy_keys(size.value_or(UINT64_MAX)); !copied) return copied;
  const std::string mark = header->starts_with("$EOF:") ? header->substr(5) : "";
  for (const char expected : mark) {
    const auto byte = spool_->read(1, cli::kNever);
    if (!byte) return tl::unexpected(byte.error());
    if (!byte->starts_with(expected)) return fail("the RDB file has an invalid end; add --scan");
  }
  position_.phase = Phase::kFollowing;
  return context_.writer.flush();
}

Status Replication::copy_keys(uint64_t file_bytes_max) {
  Writer& writer = context_.writer;
  uint64_t bytes_left = file_bytes_max;
  const auto read = [&](size_t bytes_max) {
    auto bytes = spool_->read(bytes_max, cli::kNever);
    if (bytes) bytes_left -= std::min<uint64_t>(bytes_left, bytes->size());
    return bytes;
  };
  rdb::FileReader file(read, [&](uint64_t bytes) { return bytes <= bytes_left; });
  for (uint64_t keys = 0; writer.status();) {
    context_.progress.copying(keys);
    auto item = file.next();
    if (!item && file.malformed()) {
      return fail("cannot read the RDB file of {}: {}; add --scan", context_.options.location,
                  cli::printable(item.error().message));
    }
    if (!item) return tl::unexpected(item.error());
    // The first item shows that we can read this version of the file.
    if (context_.target.position().empty()) {
      Status begun = context_.target.clear_if_replacing().and_then([&] { return writer.flush(); });
      if (!begun) return begun;
    }
    switch (item->kind) {
      case rdb::FileItem::Kind::kKey:
        if (!writer.map().target_of(item->db)) break;
        if (Status copied = copy_key(*item); !copied) return copied;
        ++keys;
        break;
      case rdb::FileItem::Kind::kLibrary:
        writer.add_function({"FUNCTION", "LOAD", item->body});
        break;
      case rdb::FileItem::Kind::kModuleData:
        context_.report.not_copied("data of the module " + item->name, "kvorum has no modules");
        break;
      case rdb::FileItem::Kind::kUnusedModule:
        context_.report.unused_module(item->name);
        break;
      case rdb::FileItem::Kind::kEnd:
        position_.db = item->db;
        return ok();
    }
  }
  return writer.status();
}

Status Replication::copy_key(rdb::FileItem& item) {
  Contents contents{.value = rdb::decode_body(std::exchange(item.body, {})),
                    .deadline = item.deadline};
  if (!contents.value) contents.problem = "a module's type, or an unknown encoding";
  KnownOwnKeys& own = context_.target.own_keys();
  if (context_.target.spares_own_keys_of(item.db) && own.may_contain(item.name)) {
    own.note(item.name, contents.text());
    // The file may have a state before its record.
    Status known = own.look_up({item.name}, item.db, context_.server.reader());
    if (!known) return known;
  }
  postpone_deadlines(contents, position_);
  write_key(context_.writer, item.db, item.name, contents);
  return ok();
}

Status Replication::follow() {
  resp::ReplyParser parser;
  uint64_t received = position_.offset;
  goal_.reset();
  complete_.reset();
  while (!finished()) {
    spool_->acknowledge(position_.offset);
    const auto bytes = spool_->read(kBatchBytesMax, cli::now() + kFollowInterval);
    if (!bytes) return tl::unexpected(bytes.error());
    parser.feed(*bytes);
    received += bytes->size();
    Status status = apply_commands(parser, received);
    if (status) status = measure_lag();
    if (!status) return status;
  }
  return ok();
}

Status Replication::measure_lag() {
  if (cli::now() < next_measurement_) return ok();
  // The request to stop must precede the offset that we stop at.
  const bool stopping = context_.options.once || context_.progress.stop_requested();
  if (stopping && !complete_ && spool_->connected()) {
    complete_ = context_.upstream.await_writes(context_.progress);
  }
  if (!spool_->connected()) return ok();
  const auto source = context_.upstream.look();
  if (!source) return tl::unexpected(source.error());
  if (!source->has_offset)
    return fail("the source does not tell its replication offset; add --scan");
  // Without the connection, the offset may belong to a server that has restarted.
  if (!spool_->connected()) return ok();
  if (stopping && !goal_) goal_ = source->offset;
  const uint64_t lag = source->offset - std::min(source->offset, position_.offset);
  if (source->detached) {
    context_.progress.show("waiting", kSourceDetached);
  } else {
    context_.progress.following(changes_, lag, "bytes");
  }
  next_measurement_ = cli::now() + kFollowInterval;
  return ok();
}

Status Replication::apply_commands(resp::ReplyParser& parser, uint64_t received) {
  while (!finished()) {
    auto value = parser.next();
    if (!value) return fail("the replication stream is invalid: {}", value.error().message);
    if (!*value) break;
    Request command;
    for (resp::Value& word : (*value)->elements) command.push_back(std::move(word.text));
    position_.offset = received - parser.buffered();
    if (command.empty()) return fail("the replication stream contains an empty command");
    const Result<bool> changes = apply_command(std::move(command), context_.writer);
    if (!changes) return tl::unexpected(changes.error());
    if (*changes) ++changes_;
  }
  return context_.writer.flush();
}

}  // namespace kvorum::import::redis
