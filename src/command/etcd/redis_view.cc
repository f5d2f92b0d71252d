#include "command/etcd/redis_view.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/glob.h"
#include "command/executable.h"
#include "command/parse.h"
#include "command/scan_options.h"
#include "resp/growing_array.h"
#include "state/mvcc/leases.h"
#include "state/mvcc/reader.h"

namespace kvorum::command::mvcc {

namespace {

// SCAN passes so many changes before it returns fewer keys than COUNT.
constexpr uint64_t kScannedChangesMin = 10'000;

void view_value(Reader& reader, std::string_view key, resp::ReplyWriter& reply) {
  const std::optional<Record> record = reader.find(key);
  record ? reply.bulk(reader.value(*record).value_or("")) : reply.null();
}

void view_get(Reader& reader, Args args, resp::ReplyWriter& reply) {
  view_value(reader, args[1], reply);
}

void view_mget(Reader& reader, Args args, resp::ReplyWriter& reply) {
  reply.array(args.size() - 1);
  for (const std::string_view key : args.subspan(1)) view_value(reader, key, reply);
}

void view_exists(Reader& reader, Args args, resp::ReplyWriter& reply) {
  reply.integer(std::ranges::count_if(
      args.subspan(1), [&reader](std::string_view key) { return reader.find(key).has_value(); }));
}

void view_strlen(Reader& reader, Args args, resp::ReplyWriter& reply) {
  reply.integer(static_cast<int64_t>(reader.find(args[1]).value_or(Record()).value_bytes));
}

void view_type(Reader& reader, Args args, resp::ReplyWriter& reply) {
  reply.simple(reader.find(args[1]) ? "string" : "none");
}

void view_ttl(Reader& reader, Args args, resp::ReplyWriter& reply) {
  const std::optional<Record> record = reader.find(args[1]);
  if (!record) return reply.integer(-2);
  Keyspace& keys = reader.body().keys();
  const std::optional<Lease> lease = find_lease(keys, record->lease);
  if (!lease) return reply.integer(-1);
  const UnixMillis left_ms = lease->deadline - std::min(lease->deadline, keys.now());
  reply.integer(static_cast<int64_t>((left_ms + 500) / 1000));
}

void view_size(Reader& reader, Args, resp::ReplyWriter& reply) {
  reply.integer(static_cast<int64_t>(reader.state().keys));
}

void view_keys(Reader& reader, Args args, resp::ReplyWriter& reply) {
  const std::string prefix = literal_prefix(args[1]).text;
  const Glob glob(args[1]);
  resp::GrowingArray found(reply);
  reader.for_each({prefix, etcd::KeyRange::kNoEnd}, reader.revision(),
                  Reader::Direction::kAscending, [&](std::string_view key, const Record&) {
                    return key.starts_with(prefix) && (!glob.matches(key) || found.add(key));
                  });
  found.finish();
}

// The cursor is the next revision. A key that changes moves ahead of it, and so is never missed.
void view_scan(Reader& reader, Args args, resp::ReplyWriter& reply) {
  Keyspace& keys = reader.body().keys();
  const std::optional<uint64_t> cursor = parse_cursor(args[1], reply);
  const std::optional<ScanOptions> options =
      cursor ? parse_scan_options(keys, args, 2, ScanOf::kKeys, reply) : std::nullopt;
  if (!options) return;
  const bool wants_strings = !options->type || is_word(*options->type, "string");
  std::vector<std::string> page;
  size_t bytes = 0;
  uint64_t next = 0;
  uint64_t revision = 0;
  uint64_t passed = 0;
  uint64_t current = 0;
  reader.for_each_change({*cursor, 0}, [&](const Change& change) {
    const EventId id = change.record.id;
    const bool has_enough =
        current >= options->count || passed++ >= std::max(options->count, kScannedChangesMin);
    if (std::exchange(revision, id.revision) != id.revision && has_enough) next = id.revision;
    if (next != 0) return false;
    std::string key(change.key);
    if (reader.find(key).value_or(Record()).id != id) return true;
    ++current;
    if (!wants_strings || (options->pattern && !options->pattern->matches(key))) return true;
    bytes += sizeof(std::string) + page.emplace_back(std::move(key)).size();
    return bytes <= working_bytes_max(keys, reply);
  });
  if (bytes > working_bytes_max(keys, reply)) return reply.leave_out();
  reply.array(2);
  reply.bulk(std::to_string(next));
  reply.array(page.size());
  for (const std::string& key : page) reply.bulk(key);
}

struct ViewCommand {
  std::string_view name;
  size_t arguments_min;
  void (*run)(Reader& reader, Args args, resp::ReplyWriter& reply);
};

constexpr ViewCommand kViewCommands[] = {
    {"get", 2, view_get},       {"mget", 2, view_mget}, {"exists", 2, view_exists},
    {"strlen", 2, view_strlen}, {"type", 2, view_type}, {"ttl", 2, view_ttl},
    {"dbsize", 1, view_size},   {"keys", 2, view_keys}, {"scan", 2, view_scan},
};

const ViewCommand* find_view_command(std::string_view name) {
  const ViewCommand* found = std::ranges::find_if(
      kViewCommands, [name](const ViewCommand& each) { return is_word(name, each.name); });
  return found == std::end(kViewCommands) ? nullptr : found;
}

}  // namespace

bool is_in_view(const CommandSpec& spec) {
  return find_view_command(spec.name) != nullptr;
}

void read_view(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const Args call = args.subspan(1);
  const ViewCommand* command = find_view_command(call[0]);
  if (command == nullptr || call.size() < command->arguments_min) return reply.error(kNotInView);
  Reader reader(keys);
  if (reader.state().is_importing()) return reply.error("ERR an import of etcd is unfinished");
  reader.limit_rows(kNoLimit);
  command->run(reader, call, reply);
  if (reader.is_exhausted()) reply.leave_out();
}

}  // namespace kvorum::command::mvcc
