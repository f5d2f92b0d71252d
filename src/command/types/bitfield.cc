#include <algorithm>
#include <limits>
#include <tl/expected.hpp>
#include <vector>

#include "command/families.h"
#include "command/strings/string_access.h"
#include "command/types/bits.h"

namespace kvorum::command {

namespace {

// "i16", "u8". All values of a field fit in an int64_t, because unsigned ones have at most 63 bits.
struct FieldType {
  bool is_signed = false;
  unsigned bits = 0;
};

enum class FieldAction : uint8_t { kGet, kSet, kIncrement };
enum class OverflowPolicy : uint8_t { kWrap, kSaturate, kFail };

struct FieldOperation {
  FieldAction action = FieldAction::kGet;
  FieldType type;
  uint64_t offset = 0;   // in bits
  int64_t argument = 0;  // the new value, or the increment
  OverflowPolicy overflow = OverflowPolicy::kWrap;

  uint64_t end() const { return offset + type.bits; }
};

// The operations, or the error message.
using FieldOperations = tl::expected<std::vector<FieldOperation>, std::string_view>;

std::optional<FieldType> parse_field_type(std::string_view text) {
  if (text.empty() || (text[0] != 'i' && text[0] != 'u')) return std::nullopt;
  const bool is_signed = text[0] == 'i';
  const std::optional<int64_t> bits = parse_integer(text.substr(1));
  if (!bits || *bits < 1 || *bits > (is_signed ? 64 : 63)) return std::nullopt;
  return FieldType{is_signed, static_cast<unsigned>(*bits)};
}

// "#3" is the position of the fourth field, if all have this type.
std::optional<uint64_t> parse_field_offset(std::string_view text, FieldType type) {
  if (!text.starts_with('#')) return parse_bit_offset(text);
  const std::optional<uint64_t> number = parse_bit_offset(text.substr(1));
  if (!number || *number * type.bits >= kBitsEnd) return std::nullopt;
  return *number * type.bits;
}

std::optional<OverflowPolicy> parse_overflow_policy(std::string_view text) {
  if (is_word(text, "wrap")) return OverflowPolicy::kWrap;
  if (is_word(text, "sat")) return OverflowPolicy::kSaturate;
  if (is_word(text, "fail")) return OverflowPolicy::kFail;
  return std::nullopt;
}

// `args` begins with the name of the operation.
std::optional<FieldAction> parse_field_action(Args args) {
  if (is_word(args[0], "get") && args.size() > 2) return FieldAction::kGet;
  if (is_word(args[0], "set") && args.size() > 3) return FieldAction::kSet;
  if (is_word(args[0], "incrby") && args.size() > 3) return FieldAction::kIncrement;
  return std::nullopt;
}

tl::expected<FieldOperation, std::string_view> parse_field_operation(Args args) {
  const std::optional<FieldAction> action = parse_field_action(args);
  if (!action) return tl::unexpected(errors::kSyntax);
  const std::optional<FieldType> type = parse_field_type(args[1]);
  if (!type) {
    return tl::unexpected<std::string_view>(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
  }
  const std::optional<uint64_t> offset = parse_field_offset(args[2], *type);
  if (!offset) return tl::unexpected(kBadBitOffset);
  FieldOperation operation{.action = *action, .type = *type, .offset = *offset};
  if (*action != FieldAction::kGet) {
    const std::optional<int64_t> argument = parse_integer(args[3]);
    if (!argument) return tl::unexpected(errors::kNotInteger);
    operation.argument = *argument;
  }
  return operation;
}

FieldOperations parse_field_operations(Args args) {
  std::vector<FieldOperation> operations;
  OverflowPolicy overflow = OverflowPolicy::kWrap;
  Args rest = args.subspan(2);
  while (!rest.empty()) {
    if (is_word(rest[0], "overflow") && rest.size() > 1) {
      const std::optional<OverflowPolicy> policy = parse_overflow_policy(rest[1]);
      if (!policy) return tl::unexpected<std::string_view>("ERR Invalid OVERFLOW type specified");
      overflow = *policy;
      rest = rest.subspan(2);
      continue;
    }
    auto operation = parse_field_operation(rest);
    if (!operation) return tl::unexpected(operation.error());
    operation->overflow = overflow;
    operations.push_back(*operation);
    rest = rest.subspan(operation->action == FieldAction::kGet ? 3 : 4);
  }
  return operations;
}

// The length of a string that has all fields to be written. 0 if there are none.
uint64_t written_bytes(const std::vector<FieldOperation>& operations) {
  uint64_t end = 0;
  for (const FieldOperation& operation : operations) {
    if (operation.action != FieldAction::kGet) end = std::max(end, operation.end());
  }
  return (end + 7) / 8;
}

// The value that the lowest bits of `bits` have in a field.
int64_t field_value(uint64_t bits, FieldType type) {
  const unsigned unused = 64 - type.bits;
  const uint64_t shifted = bits << unused;
  return type.is_signed ? static_cast<int64_t>(shifted) >> unused
                        : static_cast<int64_t>(shifted >> unused);
}

int64_t get_field(StringDraft& bytes, const FieldOperation& operation) {
  uint64_t bits = 0;
  for (uint64_t at = operation.offset; at < operation.end();) {
    const char byte = bytes.at(at / 8);
    const uint64_t end = std::min(operation.end(), (at / 8 + 1) * 8);
    for (; at < end; ++at) bits = bits << 1 | uint64_t{bit_in(byte, at)};
  }
  return field_value(bits, operation.type);
}

void set_field(StringDraft& bytes, const FieldOperation& operation, int64_t value) {
  auto bits = static_cast<uint64_t>(value);
  for (uint64_t at = operation.end(); at > operation.offset;) {
    char& byte = bytes.at((at - 1) / 8);
    const uint64_t begin = std::max(operation.offset, (at - 1) / 8 * 8);
    for (; at > begin; bits >>= 1) set_bit(byte, --at, (bits & 1) != 0);
  }
}

int64_t field_max(FieldType type) {
  const unsigned value_bits = type.is_signed ? type.bits - 1 : type.bits;
  return std::numeric_limits<int64_t>::max() >> (63 - value_bits);
}

int64_t field_min(FieldType type) {
  return type.is_signed ? -field_max(type) - 1 : 0;
}

// A number that an operation wants to write. `limit` is set if the field cannot hold it: to the
// largest or smallest value that it can hold.
struct WantedValue {
  int64_t lowest_bits = 0;
  std::optional<int64_t> limit;
};

WantedValue value_to_set(const FieldOperation& operation) {
  const int64_t value = operation.argument;
  const int64_t max = field_max(operation.type);
  // As in Redis, a negative number exceeds the maximum of an unsigned field. So does a number that
  // is at least 2^63 less than the maximum of a signed one.
  int64_t distance = 0;
  const bool far_below = operation.type.bits < 64 && __builtin_sub_overflow(max, value, &distance);
  const bool negative = value < 0 && !operation.type.is_signed;
  if (value > max || negative || far_below) return {value, max};
  if (value < field_min(operation.type)) return {value, field_min(operation.type)};
  return {value, std::nullopt};
}

WantedValue incremented_value(const FieldOperation& operation, int64_t old) {
  int64_t sum = 0;
  const bool wrapped = __builtin_add_overflow(old, operation.argument, &sum);
  const int64_t max = field_max(operation.type);
  const int64_t min = field_min(operation.type);
  if (wrapped ? operation.argument > 0 : sum > max) return {sum, max};
  if (wrapped || sum < min) return {sum, min};
  return {sum, std::nullopt};
}

// The field's next value. nullopt: the operation fails because it would overflow.
std::optional<int64_t> next_value(const FieldOperation& operation, int64_t old) {
  const WantedValue wanted = operation.action == FieldAction::kSet
                                 ? value_to_set(operation)
                                 : incremented_value(operation, old);
  if (!wanted.limit || operation.overflow == OverflowPolicy::kWrap) {
    return field_value(static_cast<uint64_t>(wanted.lowest_bits), operation.type);
  }
  return operation.overflow == OverflowPolicy::kSaturate ? wanted.limit : std::nullopt;
}

// Writes the replies too.
void run_field_operations(StringDraft& bytes, const std::vector<FieldOperation>& operations,
                          ReplyWriter& reply) {
  reply.array(operations.size());
  for (const FieldOperation& operation : operations) {
    const int64_t old = get_field(bytes, operation);
    if (operation.action == FieldAction::kGet) {
      reply.integer(old);
      continue;
    }
    const std::optional<int64_t> next = next_value(operation, old);
    if (!next) {
      reply.null();
      continue;
    }
    set_field(bytes, operation, *next);
    reply.integer(operation.action == FieldAction::kSet ? old : *next);
  }
}

bool check_bitfield(Args args, ReplyWriter& reply) {
  const FieldOperations operations = parse_field_operations(args);
  if (!operations) reply.error(operations.error());
  return operations.has_value();
}

void bitfield(Keyspace& keys, Args args, ReplyWriter& reply) {
  const FieldOperations operations = parse_field_operations(args);
  if (!operations) return reply.error(operations.error());
  const uint64_t size = written_bytes(*operations);
  if (size > keys.value_bytes_max()) return reply.error(kBadBitOffset);
  const std::optional<StringValue> old =
      open_string(keys, args[1], reply, size == 0 ? Keyspace::Miss::kTold : Keyspace::Miss::kQuiet);
  if (!old) return;
  StringDraft draft(*old);
  run_field_operations(draft, *operations, reply);
  // As in Redis, the string grows even if all operations fail.
  if (old->size() < size || draft.changed()) draft.store(keys, args[1], size, events::kSetBit);
}

std::optional<HandledValue> handled_by_bitfield(Args args) {
  const FieldOperations operations = parse_field_operations(args);
  const uint64_t size = operations ? written_bytes(*operations) : 0;
  return size > 0 ? std::optional(HandledValue{.key = args[1], .padded_to = size}) : std::nullopt;
}

void bitfield_ro(Keyspace& keys, Args args, ReplyWriter& reply) {
  const FieldOperations operations = parse_field_operations(args);
  if (!operations) return reply.error(operations.error());
  if (written_bytes(*operations) > 0) {
    return reply.error("ERR BITFIELD_RO only supports the GET subcommand");
  }
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (!value) return;
  StringDraft draft(*value);
  run_field_operations(draft, *operations, reply);
}

constexpr CommandSpec kBitfieldRows[] = {
    {.name = "bitfield",
     .arity = -2,
     .flags = kFlagWrite | kFlagDenyOom | kFlagEditsString,
     .keys = kOneKey,
     .key_flags = "RW access update variable_flags",
     .group = "bitmap",
     .since = "3.2.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Reads, sets and increments integers of any width in the string at a key",
     .syntax = "key [<GET encoding offset | OVERFLOW <WRAP | SAT | FAIL> | "
               "SET encoding offset value:integer | INCRBY encoding offset increment> ...]",
     .handler = Write{bitfield, handled_by_bitfield},
     .check = check_bitfield,
     .level = kDataTypes},
    {.name = "bitfield_ro",
     .arity = -2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "bitmap",
     .since = "6.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Reads integers of any width in the string at a key",
     .syntax = "key [GET encoding offset [GET encoding offset ...]]",
     .handler = Read{bitfield_ro},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> bitfield_commands() {
  return kBitfieldRows;
}

}  // namespace kvorum::command
