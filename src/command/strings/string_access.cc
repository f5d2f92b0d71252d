#include "command/strings/string_access.h"

#include <algorithm>
#include <vector>

#include "command/families.h"
#include "command/strings/digest.h"

namespace kvorum::command {
namespace {

std::optional<StringValue> as_string_value(Keyspace& keys,
                                           const std::optional<storage::Record>& stored,
                                           ReplyWriter& reply) {
  const bool chunked = stored && stored->header.type == storage::kChunkedString;
  if (!chunked && !check_type(stored, ValueType::kString, reply)) return std::nullopt;
  return StringValue(keys.view(), stored);
}

}  // namespace

std::optional<StringValue> find_string(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  return as_string_value(keys, keys.find_stored(key), reply);
}

std::optional<StringValue> open_string(Keyspace& keys, std::string_view key, ReplyWriter& reply,
                                       Keyspace::Miss miss) {
  return as_string_value(keys, keys.open_stored(key, miss), reply);
}

std::optional<storage::Record> open_number(Keyspace& keys, std::string_view key) {
  const std::optional<storage::Record> stored = keys.open_stored(key);
  if (!stored || stored->header.type != storage::kChunkedString) return stored;
  const StringValue value(keys.view(), stored);
  if (value.size() > kNumberBytesMax) return storage::Record{*value.header(), {}};
  return keys.open(key);
}

uint64_t real_digits_max(std::string_view text) {
  const bool plain = text.find_first_not_of("+-.0123456789") == std::string_view::npos;
  return plain ? text.size() : kNumberBytesMax;
}

void pay_for_chunks(Keyspace& keys, const StringValue& value) {
  if (value.head()) keys.script().reads.row_bytes += value.size();
}

void write_string_range(const StringValue& value, uint64_t begin, uint64_t end,
                        ReplyWriter& reply) {
  if (!value.head() || end - begin <= value.head()->chunk_bytes()) {
    std::string buffer;
    return reply.bulk(value.range(begin, end, buffer));
  }
  if (!reply.begin_bulk(end - begin)) return;
  value.for_each_piece(begin, end, [&reply](uint64_t, std::string_view piece) {
    reply.buffer().append(piece);
    return true;
  });
  reply.end_bulk();
}

void write_whole_string(const StringValue& value, ReplyWriter& reply) {
  value.exists() ? write_string_range(value, 0, value.size(), reply) : reply.null();
}

std::string_view read_whole_string(Keyspace& keys, const StringValue& value, std::string& buffer) {
  pay_for_chunks(keys, value);
  return value.whole(buffer);
}

bool string_equals(Keyspace& keys, const StringValue& value, std::string_view bytes) {
  if (!value.exists() || value.size() != bytes.size()) return false;
  pay_for_chunks(keys, value);
  bool equal = true;
  value.for_each_piece(0, value.size(), [&](uint64_t offset, std::string_view piece) {
    equal = bytes.substr(offset, piece.size()) == piece;
    return equal;
  });
  return equal;
}

std::optional<bool> meets_condition(Keyspace& keys, const StringValue& value,
                                    SetCondition condition, std::string_view argument,
                                    ReplyWriter& reply) {
  if (!compares_value(condition)) return existence_allows(condition, value.exists());
  const bool wants_equal =
      condition == SetCondition::kIfEqual || condition == SetCondition::kIfDigestEqual;
  if (!value.exists()) return !wants_equal;
  if (!compares_digest(condition)) return string_equals(keys, value, argument) == wants_equal;
  if (argument.size() != kDigestDigits) {
    return refuse_call("ERR must be exactly 16 hexadecimal characters", reply);
  }
  keys.script().reads.row_bytes += value.size();
  return is_word(argument, string_digest(value)) == wants_equal;
}

void patch_string(Keyspace& keys, std::string_view key, const StringValue& old, StringPatch patch,
                  const EventKind& event, std::string_view note) {
  keys.patch(key, old, {{&patch, 1}, patch.offset + patch.bytes.size(), event, note});
}

char& StringDraft::at(uint64_t offset) {
  const auto [place, added] = blocks_.try_emplace(offset - offset % kBlockBytes);
  Block& block = place->second;
  if (added) {
    old_.read(place->first, block.before);
    block.after = block.before;
  }
  return block.after[offset % kBlockBytes];
}

bool StringDraft::changed() const {
  return std::ranges::any_of(
      blocks_, [](const auto& block) { return block.second.before != block.second.after; });
}

void StringDraft::store(Keyspace& keys, std::string_view key, uint64_t size_min,
                        const EventKind& event, std::string_view note) const {
  std::vector<StringPatch> patches;
  for (const auto& [offset, block] : blocks_) {
    size_t begin = 0;
    size_t end = kBlockBytes;
    while (begin < end && block.before[begin] == block.after[begin]) ++begin;
    while (begin < end && block.before[end - 1] == block.after[end - 1]) --end;
    if (begin < end) patches.push_back({offset + begin, {&block.after[begin], end - begin}});
  }
  keys.patch(key, old_, {patches, size_min, event, note});
}

}  // namespace kvorum::command
