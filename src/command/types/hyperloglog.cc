#include <algorithm>
#include <array>
#include <cstring>
#include <string>

#include "command/families.h"
#include "command/strings/string_access.h"
#include "command/types/hyperloglog_value.h"

namespace kvorum::command {

namespace {

constexpr std::string_view kDamagedRegisters = "INVALIDOBJ Corrupted HLL object detected";

// A dense value that PFADD or PFMERGE has changed last has its RankCounts as its note
// (string_value.h), without the zeros at their end. So neither PFADD nor PFCOUNT reads all of it.
std::string_view note_of(const RankCounts& counts) {
  size_t ranks = counts.size();
  while (counts[ranks - 1] == 0) --ranks;
  return {reinterpret_cast<const char*>(counts.data()), ranks * sizeof(counts[0])};
}

RankCounts noted_counts(std::string_view note) {
  RankCounts counts{};
  std::memcpy(counts.data(), note.data(), std::min(note.size(), sizeof(counts)));
  return counts;
}

// The whole value, which is empty if the key does not exist. nullopt: it is not a HyperLogLog, and
// the error reply was written.
std::optional<std::string_view> read_hyperloglog(Keyspace& keys, const StringValue& value,
                                                 std::string& buffer, ReplyWriter& reply) {
  const std::string_view start =
      value.range(0, std::min<uint64_t>(value.size(), kHyperLogLogHeaderBytes), buffer);
  if (!value.exists() || has_hyperloglog_header(start, value.size())) {
    return read_whole_string(keys, value, buffer);
  }
  return refuse_call("WRONGTYPE Key is not a valid HyperLogLog string value.", reply);
}

// False: the error reply was written.
[[nodiscard]] bool put_changed(Keyspace& keys, std::string_view key, const StringValue& old,
                               std::string_view old_bytes, HyperLogLog& log, ReplyWriter& reply) {
  const std::string& value = log.changed_value();
  if (value.size() > keys.value_bytes_max()) {
    reply.error(errors::kTooLong);
    return false;
  }
  if (keys.feature_level().has_chunked_strings() && is_dense(value) && value.size() >= old.size()) {
    const bool same = !old.note().empty() && value == old_bytes;
    const RankCounts counts = same ? noted_counts(old.note()) : count_ranks(value).value();
    const std::string_view changed = same ? std::string_view() : value;
    patch_string(keys, key, old, {0, changed}, events::kPfAdd, note_of(counts));
  } else {
    keys.put(key, old.header(), value,
             {.deadline = old.exists() ? old.header()->deadline : 0, .event = events::kPfAdd});
  }
  return true;
}

HyperLogLog::Raised add_elements(HyperLogLog& log, Args elements) {
  using Raised = HyperLogLog::Raised;
  if (elements.size() == 1) return log.raise(rank_element(elements[0]));
  Raised any = Raised::kNo;
  // Finding a register may take long, so it is only looked up if this call has not raised it as
  // far.
  Registers raised{};
  for (std::string_view text : elements) {
    const RankedElement element = rank_element(text);
    if (element.rank <= raised[element.position]) continue;
    raised[element.position] = element.rank;
    const Raised result = log.raise(element);
    if (result == Raised::kDamaged) return result;
    if (result == Raised::kYes) any = result;
  }
  return any;
}

bool raises_register(const StringValue& dense, const RankedElement& element) {
  std::array<char, 2> bytes{};
  std::optional<size_t> first;
  return element.rank > raise_register(element, [&](size_t byte) -> char& {
           if (!first) dense.read(first.emplace(byte), bytes);
           return bytes.at(byte - *first);
         });
}

void add_in_place(Keyspace& keys, Args args, const StringValue& old, ReplyWriter& reply) {
  // In a HyperLogLog that has counted many, most elements change nothing.
  if (args.size() == 3 && !raises_register(old, rank_element(args[2]))) return reply.integer(0);
  StringDraft draft(old);
  RankCounts counts = noted_counts(old.note());
  for (std::string_view text : args.subspan(2)) {
    const RankedElement element = rank_element(text);
    const uint8_t before =
        raise_register(element, [&draft](size_t byte) -> char& { return draft.at(byte); });
    --counts[before];
    ++counts[std::max(before, element.rank)];
  }
  if (!draft.changed()) return reply.integer(0);
  if (old.size() > keys.value_bytes_max()) return reply.error(errors::kTooLong);
  draft.store(keys, args[1], old.size(), events::kPfAdd, note_of(counts));
  reply.integer(1);
}

void pfadd(Keyspace& keys, Args args, ReplyWriter& reply) {
  // For more elements, it is faster to read the whole value.
  constexpr size_t kInPlaceMax = 128;
  const std::optional<StringValue> old = open_string(keys, args[1], reply);
  if (!old) return;
  if (!old->note().empty() && args.size() <= kInPlaceMax)
    return add_in_place(keys, args, *old, reply);
  std::string buffer;
  const std::optional<std::string_view> bytes = read_hyperloglog(keys, *old, buffer, reply);
  if (!bytes) return;
  HyperLogLog log = old->exists() ? HyperLogLog(*bytes) : HyperLogLog();
  const HyperLogLog::Raised raised = add_elements(log, args.subspan(2));
  if (raised == HyperLogLog::Raised::kDamaged) return reply.error(kDamagedRegisters);
  const bool changed = !old->exists() || raised == HyperLogLog::Raised::kYes;
  if (changed && !put_changed(keys, args[1], *old, *bytes, log, reply)) return;
  reply.integer(changed ? 1 : 0);
}

struct MergedValues {
  Registers registers{};
  bool any_dense = false;
};

// False: the error reply was written.
[[nodiscard]] bool merge_values(Keyspace& keys, Args names, MergedValues& merged,
                                ReplyWriter& reply) {
  ReadAllowance allowance(keys);
  std::string buffer;
  for (std::string_view name : names) {
    const std::optional<StringValue> value = find_string(keys, name, reply);
    const auto bytes = value ? read_hyperloglog(keys, *value, buffer, reply) : std::nullopt;
    if (!bytes) return false;
    if (!value->exists()) continue;
    if (!allowance.take(bytes->size(), reply)) return false;
    if (!merge_registers(*bytes, merged.registers)) {
      reply.error(kDamagedRegisters);
      return false;
    }
    merged.any_dense |= is_dense(*bytes);
  }
  return true;
}

void pfmerge(Keyspace& keys, Args args, ReplyWriter& reply) {
  MergedValues merged;
  if (!merge_values(keys, args.subspan(1), merged, reply)) return;
  const std::optional<StringValue> old = open_string(keys, args[1], reply);
  if (!old) return;
  std::string buffer;
  const std::string_view bytes = old->whole(buffer);
  HyperLogLog log = old->exists() ? HyperLogLog(bytes) : HyperLogLog();
  if ((merged.any_dense && !log.make_dense()) || !log.raise_all(merged.registers)) {
    return reply.error(kDamagedRegisters);
  }
  if (put_changed(keys, args[1], *old, bytes, log, reply)) reply.ok();
}

std::optional<HandledValue> handled_by_pfmerge(Args args) {
  HandledValue handled = handled_values(args.subspan(1));
  handled.all_chunks = true;
  return handled;
}

void count_one(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<StringValue> value = find_string(keys, key, reply);
  if (!value) return;
  if (!value->exists()) return reply.integer(0);
  if (!value->note().empty()) return reply.integer(estimate_count(noted_counts(value->note())));
  std::string buffer;
  const std::optional<std::string_view> bytes = read_hyperloglog(keys, *value, buffer, reply);
  if (!bytes) return;
  if (const std::optional<int64_t> count = stored_count(*bytes)) return reply.integer(*count);
  const std::optional<RankCounts> counts = count_ranks(*bytes);
  counts ? reply.integer(estimate_count(*counts)) : reply.error(kDamagedRegisters);
}

// Redis stores the estimate in the value. Here a read changes nothing.
void pfcount(Keyspace& keys, Args args, ReplyWriter& reply) {
  constexpr uint64_t kStepsPerKey = 2048;
  if (!keys.spend((args.size() - 1) * kStepsPerKey)) return reply.leave_out();
  if (args.size() == 2) return count_one(keys, args[1], reply);
  MergedValues merged;
  if (merge_values(keys, args.subspan(1), merged, reply)) {
    reply.integer(estimate_count(count_ranks(merged.registers)));
  }
}

constexpr CommandSpec kHyperLogLogRows[] = {
    {.name = "pfadd",
     .arity = -2,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW insert",
     .group = "hyperloglog",
     .since = "2.8.9",
     .complexity = "O(1) for each element",
     .summary = "Adds elements to a HyperLogLog, which counts different elements approximately",
     .syntax = "key [element [element ...]]",
     .handler = Write{pfadd, handled_value},
     .level = kDataTypes},
    {.name = "pfcount",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kAllKeys,
     .key_flags = "RO access",
     .group = "hyperloglog",
     .since = "2.8.9",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Returns about how many different elements were added to the HyperLogLogs at keys",
     .syntax = "key [key ...]",
     .handler = Read{pfcount},
     .level = kDataTypes},
    {.name = "pfmerge",
     .arity = -2,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kAllKeys,
     .key_flags = "RW access insert@1;RO access@2+",
     .group = "hyperloglog",
     .since = "2.8.9",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Adds the elements of other HyperLogLogs to the one at a key",
     .syntax = "destkey:key [sourcekey:key [sourcekey:key ...]]",
     .handler = Write{pfmerge, handled_by_pfmerge},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> hyperloglog_commands() {
  return kHyperLogLogRows;
}

}  // namespace kvorum::command
