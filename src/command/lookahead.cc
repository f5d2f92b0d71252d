#include "command/lookahead.h"

#include <array>
#include <optional>

#include "command/parse.h"
#include "state/collection/sorted_set.h"
#include "state/collection/stored.h"

namespace kvorum::command {

const BatchCommand* Lookahead::next_command(BatchReader& reader) {
  const auto* command = reader.next(item_) ? std::get_if<BatchCommand>(&item_) : nullptr;
  return command != nullptr && command->args.size() >= 2 ? command : nullptr;
}

void Lookahead::expect_keys(BatchReader reader, Keyspace& keys) {
  if (keys.view().applied_state().key_count < storage::View::kRowsInProcessorCache) return;
  std::array<std::string_view, kItems> names;
  size_t count = 0;
  while (count < names.size()) {
    const BatchCommand* const command = next_command(reader);
    if (command == nullptr) break;
    names[count++] = command->args[1];
  }
  keys.expect(std::span(names).first(count));
}

void Lookahead::expect_members(BatchReader reader, Keyspace& keys, std::string_view key) {
  using enum storage::ValueType;
  const std::optional<storage::Record> record = keys.keys().stored(key);
  const storage::ValueType type = record ? record->header.type : kString;
  if (type != kHash && type != kSet && type != kZset) return;
  const std::optional<LargeCollection> large = read_large(record->value);
  if (!large || large->count < storage::View::kRowsInProcessorCache) return;

  std::array<std::string_view, kItems> members;
  std::array<std::optional<double>, kItems> scores;
  size_t count = 0;
  for (size_t i = 0; i < kItems; ++i) {
    const BatchCommand* const command = next_command(reader);
    if (command == nullptr) break;
    const Args args = command->args;
    if (args.size() < 3 || args[1] != key) continue;
    // HSET key field value. The others end with their member.
    members[count] = type == kHash && args.size() == 4 ? args[2] : args.back();
    if (type == kZset && args.size() > 3) scores[count] = parse_double(args[args.size() - 2]);
    ++count;
  }
  if (count < 2) return;
  const auto named = std::span(members).first(count);
  if (type != kZset) return Elements(keys, record->value).expect(named);
  SortedSet(keys, record->value).expect_changes(named, scores);
}

}  // namespace kvorum::command
