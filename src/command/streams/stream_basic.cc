// The entries of streams: XADD, XLEN, XRANGE, XREVRANGE, XDEL, XTRIM, XSETID.

#include <algorithm>
#include <limits>

#include "command/streams/stream_common.h"
#include "command/streams/stream_idempotence.h"
#include "command/types/arguments.h"

namespace kvorum::command {

using storage::Record;

namespace {

// What XTRIM ~ removes at most if there is no LIMIT.
constexpr uint64_t kTrimmedByDefault = 10'000;
constexpr uint64_t kStepsPerEntry = 100;

struct XAddOptions {
  StreamTrim trim;
  bool trims = false;
  bool has_limit = false;
  bool may_create = true;
  ReferencePolicy policy = ReferencePolicy::kKeep;
  bool has_policy = false;
  std::optional<Idempotence> idempotence;
  // None of these: the id follows from the time.
  std::optional<StreamId> id;
  std::optional<uint64_t> ms;  // of an id whose second part follows from the last one
  size_t fields_at = 0;
};

// Parses `[~ | =] threshold` from `i` on, and moves `i` to the threshold.
bool parse_threshold(Args args, size_t& i, XAddOptions& options, ReplyWriter& reply) {
  if (options.trims) {
    return fail_parsing(
        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible", reply);
  }
  options.trims = true;
  const bool by_length = is_word(args[i - 1], "maxlen");
  const bool has_sign = i + 1 < args.size() && (args[i] == "~" || args[i] == "=");
  options.trim.approximate = has_sign && args[i] == "~";
  if (has_sign) ++i;
  if (by_length) {
    options.trim.length_max = parse_count(args[i], "ERR The MAXLEN argument must be >= 0.", reply);
    return options.trim.length_max.has_value();
  }
  options.trim.id_min = parse_id(args[i], reply);
  return options.trim.id_min.has_value();
}

bool parse_new_id(std::string_view text, XAddOptions& options, ReplyWriter& reply) {
  options.ms = parse_partial_stream_id(text);
  if (!options.ms) options.id = parse_id(text, reply);
  if (!options.ms && !options.id) return false;
  if (!options.idempotence) return true;
  return fail_parsing("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs",
                      reply);
}

bool finish_trim(XAddOptions& options, bool adds, ReplyWriter& reply) {
  if (options.trim.removed_max != 0 && !options.trims) {
    return fail_parsing(
        "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy", reply);
  }
  if (!adds && !options.trims) {
    return fail_parsing("ERR syntax error, XTRIM must be called with a trimming strategy", reply);
  }
  if (options.has_limit && !options.trim.approximate) {
    return fail_parsing("ERR syntax error, LIMIT cannot be used without the special ~ option",
                        reply);
  }
  if (options.trim.approximate && !options.has_limit) options.trim.removed_max = kTrimmedByDefault;
  return true;
}

// The options of XADD and XTRIM at a feature level. nullopt: an error reply was written.
std::optional<XAddOptions> parse_options(Args args, bool adds, FeatureLevel level,
                                         ReplyWriter& reply) {
  XAddOptions options;
  size_t i = 2;
  for (; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (adds && args[i] == "*") break;
    if (has_value && (is_word(args[i], "maxlen") || is_word(args[i], "minid"))) {
      if (!parse_threshold(args, ++i, options, reply)) return std::nullopt;
    } else if (has_value && is_word(args[i], "limit")) {
      const auto limit = parse_count(args[++i], "ERR The LIMIT argument must be >= 0.", reply);
      if (!limit) return std::nullopt;
      options.trim.removed_max = *limit;
      options.has_limit = true;
    } else if (adds && is_word(args[i], "nomkstream")) {
      options.may_create = false;
    } else if (level.has_redis8() && !options.has_policy && parse_reference_policy(args[i])) {
      options.policy = *parse_reference_policy(args[i]);
      options.has_policy = true;
    } else if (level.has_redis8() && adds && is_idempotence_option(args.subspan(i))) {
      if (!parse_idempotence(args, i, options.idempotence, reply)) return std::nullopt;
    } else if (adds) {
      if (!parse_new_id(args[i], options, reply)) return std::nullopt;
      break;
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  if (!finish_trim(options, adds, reply)) return std::nullopt;
  options.fields_at = i + 1;
  return options;
}

std::optional<XAddOptions> parse_xadd(Args args, FeatureLevel level, ReplyWriter& reply) {
  std::optional<XAddOptions> options = parse_options(args, true, level, reply);
  if (!options) return std::nullopt;
  if (args.size() < options->fields_at + 2 || (args.size() - options->fields_at) % 2 != 0) {
    write_wrong_arity("xadd", reply);
    return std::nullopt;
  }
  if (options->id == StreamId{}) {
    return refuse_call("ERR The ID specified in XADD must be greater than 0-0", reply);
  }
  return options;
}

bool check_xadd(Args args, ReplyWriter& reply) {
  return parse_xadd(args, kFeatureLevelMax, reply).has_value();
}

// The id of the next entry. It may not be greater than the last one if the client chose it.
StreamId new_id(const XAddOptions& options, StreamId last, UnixMillis now) {
  if (options.id) return *options.id;
  const uint64_t ms = options.ms.value_or(now);
  if (options.ms && ms != last.ms) return {ms, 0};
  if (ms > last.ms) return {ms, 0};
  const StreamId next = *last.next();
  return options.ms && next.ms != ms ? last : next;
}

void xadd(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<XAddOptions> options = parse_xadd(args, keys.feature_level(), reply);
  if (!options) return;
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record && !options->may_create) return reply.null();
  StreamEdit stream(keys, args[1], record);
  const Args fields = args.subspan(options->fields_at);
  ProducedMessage produced;
  if (options->idempotence) {
    produced = produced_message(*options->idempotence, fields);
    const std::optional<StreamId> earlier = StreamProducers(keys, stream).repeat(produced);
    if (earlier) return reply.bulk(earlier->to_string());
  }
  const StreamId last = stream.head().last;
  if (last == kStreamIdMax) {
    return reply.error(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const StreamId id = new_id(*options, last, keys.now());
  if (id <= last) {
    return reply.error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  stream.add(id, fields);
  if (options->idempotence) StreamProducers(keys, stream).remember(produced, id);
  if (options->trims) trim_stream(stream, options->trim, options->policy);
  stream.finish();
  reply.bulk(id.to_string());
}

bool check_xtrim(Args args, ReplyWriter& reply) {
  return parse_options(args, false, kFeatureLevelMax, reply).has_value();
}

void xtrim(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<XAddOptions> options =
      parse_options(args, false, keys.feature_level(), reply);
  if (!options) return;
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return reply.integer(0);
  StreamEdit stream(keys, args[1], record);
  reply.integer(static_cast<int64_t>(trim_stream(stream, options->trim, options->policy)));
  stream.finish();
}

void xdel(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return reply.integer(0);
  const std::optional<std::vector<StreamId>> ids = parse_ids(args, 2, reply);
  if (!ids) return;
  StreamEdit stream(keys, args[1], record);
  reply.integer(std::ranges::count_if(*ids, [&](StreamId id) { return stream.remove(id); }));
  stream.finish();
}

struct SetIdOptions {
  StreamId last;
  std::optional<uint64_t> added;
  std::optional<StreamId> max_deleted;
};

std::optional<SetIdOptions> parse_xsetid(Args args, ReplyWriter& reply) {
  const std::optional<StreamId> last = parse_id(args[2], reply);
  if (!last) return std::nullopt;
  SetIdOptions options{*last, {}, {}};
  for (size_t i = 3; i < args.size(); i += 2) {
    const bool has_value = i + 1 < args.size();
    if (has_value && is_word(args[i], "entriesadded")) {
      options.added = parse_count(args[i + 1], "ERR entries_added must be positive", reply);
      if (!options.added) return std::nullopt;
    } else if (has_value && is_word(args[i], "maxdeletedid")) {
      options.max_deleted = parse_id(args[i + 1], reply);
      if (!options.max_deleted) return std::nullopt;
      if (*last < *options.max_deleted) {
        reply.error(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
        return std::nullopt;
      }
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  if (options.max_deleted == StreamId{}) options.max_deleted.reset();
  return options;
}

// The error if the stream cannot have these ids; empty if it can.
std::string_view refusal_of(const SetIdOptions& options, Stream& stream) {
  if (options.last < stream.head().max_deleted) {
    return "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id";
  }
  if (stream.length() == 0) return {};
  if (options.last < stream.top()) {
    return "ERR The ID specified in XSETID is smaller than the target stream top item";
  }
  if (options.added && *options.added < stream.length()) {
    return "ERR The entries_added specified in XSETID is smaller than the target stream length";
  }
  return {};
}

void xsetid(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SetIdOptions> options = parse_xsetid(args, reply);
  if (!options) return;
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!record) return reply.error(errors::kNoSuchKey);
  if (!check_type(record, ValueType::kStream, reply)) return;
  StreamEdit stream(keys, args[1], record);
  const std::string_view error = refusal_of(*options, stream);
  if (!error.empty()) return reply.error(error);
  stream.set_ids(options->last, options->added, options->max_deleted);
  stream.finish();
  reply.ok();
}

void xlen(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Stream> stream = find_stream(keys, args[1], reply);
  if (stream) reply.integer(static_cast<int64_t>(stream->length()));
}

struct StreamRange {
  StreamId from;
  StreamId to;
  uint64_t most = std::numeric_limits<uint64_t>::max();
};

template <bool kBack>
std::optional<StreamRange> parse_range(Args args, ReplyWriter& reply) {
  const std::optional<StreamId> from = parse_start(args[kBack ? 3 : 2], reply);
  if (!from) return std::nullopt;
  const std::optional<StreamId> to = parse_end(args[kBack ? 2 : 3], reply);
  if (!to) return std::nullopt;
  StreamRange range{*from, *to};
  for (size_t i = 4; i < args.size(); i += 2) {
    if (!is_word(args[i], "count") || i + 1 == args.size()) {
      return refuse_call(errors::kSyntax, reply);
    }
    const std::optional<int64_t> count = parse_integer(args[i + 1], reply);
    if (!count) return std::nullopt;
    range.most = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  }
  return range;
}

template <bool kBack>
void xrange(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StreamRange> range = parse_range<kBack>(args, reply);
  if (!range) return;
  const std::optional<Record> record = keys.find_stored(args[1]);
  if (!record) return reply.array(0);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (range->most == 0) return reply.null_array();
  Stream stream(keys, record->value);
  GrowingArray entries(reply);
  const auto visit = [&](StreamId id, std::string_view fields) {
    if (!keys.spend(kStepsPerEntry)) {
      reply.leave_out();
      return false;
    }
    ReplyWriter& entry = entries.add();
    write_entry(id, fields, entry);
    return entries.count() < range->most && !entry.incomplete();
  };
  kBack ? stream.for_each_back(range->from, range->to, visit)
        : stream.for_each(range->from, range->to, visit);
  entries.finish();
}

constexpr CommandSpec kStreamBasicRows[] = {
    {.name = "xadd",
     .arity = -5,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1), and O(N) where N is the number of entries that it trims",
     .summary = "Adds an entry to a stream, which is created if necessary",
     .syntax = "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP <pid iid>] "
               "[<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> "
               "field value [field value ...]",
     .tips = "nondeterministic_output",
     .handler = Write{.run = xadd, .pushes = [](Args) -> uint64_t { return 1; }},
     .check = check_xadd,
     .level = kDataTypes},
    {.name = "xlen",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Gives the number of entries of a stream",
     .syntax = "key",
     .handler = Read{xlen},
     .level = kDataTypes},
    {.name = "xrange",
     .arity = -4,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Gives the entries in a range of ids",
     .syntax = "key start:string end:string [COUNT count]",
     .handler = Read{xrange<false>},
     .level = kDataTypes},
    {.name = "xrevrange",
     .arity = -4,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Gives the entries in a range of ids, the newest first",
     .syntax = "key end:string start:string [COUNT count]",
     .handler = Read{xrange<true>},
     .level = kDataTypes},
    {.name = "xdel",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of ids",
     .summary = "Removes entries from a stream",
     .syntax = "key id [id ...]",
     .handler = Write{xdel},
     .level = kDataTypes},
    {.name = "xtrim",
     .arity = -4,
     .flags = kFlagWrite,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries removed",
     .summary = "Removes the oldest entries of a stream",
     .syntax = "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
     .tips = "nondeterministic_output",
     .handler = Write{xtrim},
     .check = check_xtrim,
     .level = kDataTypes},
    {.name = "xsetid",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Sets the last id of a stream, and its counters",
     .syntax = "key last-id [ENTRIESADDED entries_added:integer] [MAXDELETEDID "
               "max_deleted_entry_id]",
     .handler = Write{xsetid},
     .check = parses<parse_xsetid>,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> stream_basic_commands() {
  return kStreamBasicRows;
}

}  // namespace kvorum::command
