#include "command/plain_keys.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "base/feature_level.h"
#include "command/executable.h"
#include "command/qualified_command.h"
#include "state/database.h"

namespace kvorum::command {

std::string batch_for_level(const CommandTable& table, std::string data, FeatureLevel level) {
  if (level.has_work_limits()) return data;
  BatchReader reader(data);
  if (!reader.says_qualified()) return data;
  const bool plain = !level.has_databases();
  const auto words_of = [&](const std::vector<std::string_view>& args) {
    const CommandSpec* spec = find_loggable(table, args);
    return plain && spec != nullptr ? shown_command(*spec, args) : args;
  };
  BatchBuilder batch(reader.value_bytes_max());
  batch.omit_key_form();
  for (BatchItem item; reader.next(item);) {
    if (const auto* command = std::get_if<BatchCommand>(&item)) {
      batch.add(words_of(command->args));
      continue;
    }
    const auto& transaction = std::get<BatchTransaction>(item);
    std::vector<Watched> watches;
    watches.reserve(transaction.watches.size());
    for (const auto& [key, modified, since] : transaction.watches) {
      watches.push_back({std::string(plain ? shown_key(key) : key), modified, since});
    }
    std::vector<std::vector<std::string>> commands;
    for (const std::vector<std::string_view>& args : transaction.commands) {
      const std::vector<std::string_view> words = words_of(args);
      commands.emplace_back(words.begin(), words.end());
    }
    batch.add_transaction(watches, commands);
  }
  CHECK(reader.ok());
  return batch.take();
}

// Versions that end at level 4 or 5 take all keys as qualified, and do not say so in their batches.
bool has_plain_keys(const BatchReader& batch, FeatureLevel level) {
  return !batch.says_qualified() && (!level.has_databases() || level.has_early_keys_kept());
}

void qualify_keys(const CommandTable& table, BatchItem& item, std::deque<std::string>& keys) {
  if (!keys.empty()) keys.clear();
  const auto qualify_key = [&keys](std::string_view& key) {
    if (is_qualified(key)) key = keys.emplace_back(qualify(0, key));
  };
  const auto qualify_command = [&](std::vector<std::string_view>& args) {
    // A command that names its database has qualified keys.
    if (std::ranges::none_of(args, is_qualified) || is_qualified(args[0])) return;
    const CommandSpec* spec = find_loggable(table, args);
    if (spec == nullptr) return;
    for (const size_t at : key_positions(*spec, args)) qualify_key(args[at]);
  };
  if (auto* command = std::get_if<BatchCommand>(&item)) {
    qualify_command(command->args);
  } else if (auto* transaction = std::get_if<BatchTransaction>(&item)) {
    for (auto& watch : transaction->watches) qualify_key(watch.key);
    for (auto& args : transaction->commands) qualify_command(args);
  }
}

}  // namespace kvorum::command
