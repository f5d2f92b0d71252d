#include "command/lookahead.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "command/parse.h"
#include "resp/upcoming_keys.h"
#include "state/collection/sorted_set.h"
#include "state/collection/stored.h"
#include "state/database.h"

namespace kvorum::command {
namespace {

bool has_many_keys(Keyspace& keys) {
  return keys.view().applied_state().key_count >= storage::View::kRowsInProcessorCache;
}

std::optional<storage::Record> record_with_many_members(Keyspace& keys, std::string_view key) {
  using enum storage::ValueType;
  const std::optional<storage::Record> record = keys.keys().stored(key);
  const storage::ValueType type = record ? record->header.type : kString;
  if (type != kHash && type != kSet && type != kZset) return std::nullopt;
  const std::optional<LargeCollection> large = read_large(record->value);
  return large && large->count >= storage::View::kRowsInProcessorCache ? record : std::nullopt;
}

// Such as HGET key field, or HTTL key FIELDS 1 field.
bool ends_with_only_member(const CommandSpec& spec, Args args) {
  constexpr std::array<std::string_view, 4> kGroups{"hash", "set", "sorted-set", "geo"};
  if (spec.keys.last != 1 || std::ranges::find(kGroups, spec.group) == kGroups.end()) return false;
  return args.size() == 3 || (args.size() == 5 && is_word(args[2], "fields"));
}

}  // namespace

void expect_keys_of(const Riders& riders, size_t first, Keyspace& keys,
                    std::vector<std::string_view>& args) {
  if (!has_many_keys(keys)) return;
  std::array<std::string_view, Lookahead::kItems> names;
  size_t count = 0;
  const size_t end = riders[std::min(first + names.size(), riders.size()) - 1].end;
  for (size_t number = riders[first].first; number < end && count < names.size(); ++number) {
    if (riders.command(number, args).keys.first == 1) names[count++] = args[1];
  }
  keys.expect(std::span(names).first(count));
}

void expect_similar_reads(Keyspace& keys, const CommandSpec& spec, Args args,
                          std::string_view input) {
  std::array<std::string_view, Lookahead::kItems> words;
  const auto upcoming = [&](size_t position) {
    return std::span(words).first(resp::upcoming_keys(input, position, words));
  };
  const int key_at = spec.key_count_at != 0 ? spec.key_count_at + 1 : spec.keys.first;
  if (key_at > 0 && has_many_keys(keys)) keys.expect(upcoming(static_cast<size_t>(key_at)));
  if (key_at != 1 || !ends_with_only_member(spec, args)) return;
  if (const auto record = record_with_many_members(keys, qualify(keys.database(), args[1]))) {
    Elements(keys, record->value).expect(upcoming(args.size() - 1));
  }
}

const BatchCommand* Lookahead::next_command(BatchReader& reader) {
  const auto* command = reader.next(item_) ? std::get_if<BatchCommand>(&item_) : nullptr;
  return command != nullptr && command->args.size() >= 2 ? command : nullptr;
}

void Lookahead::expect_keys(BatchReader reader, Keyspace& keys) {
  if (!has_many_keys(keys)) return;
  std::array<std::string_view, kItems> names;
  size_t count = 0;
  const auto add = [&](Args args) {
    if (args.size() < 2) return;
    if (count == names.size()) keys.expect(std::span(names).first(std::exchange(count, 0)));
    names[count++] = args[1];
  };
  for (size_t i = 0; i < kItems && reader.next(item_); ++i) {
    if (const auto* command = std::get_if<BatchCommand>(&item_)) add(command->args);
    const auto* transaction = std::get_if<BatchTransaction>(&item_);
    if (transaction == nullptr) continue;
    if (transaction->commands.size() > kItems) break;
    std::ranges::for_each(transaction->commands, add);
  }
  keys.expect(std::span(names).first(count));
}

void Lookahead::expect_members(BatchReader reader, Keyspace& keys, std::string_view key) {
  using enum storage::ValueType;
  const std::optional<storage::Record> record = record_with_many_members(keys, key);
  if (!record) return;
  const storage::ValueType type = record->header.type;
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
