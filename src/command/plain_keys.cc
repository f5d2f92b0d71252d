#include "command/plain_keys.h"

#include <algorithm>
#include <vector>

#include "base/feature_level.h"
#include "command/executable.h"
#include "command/qualified_command.h"
#include "state/database.h"

namespace kvorum::command {

// Versions that end at level 4 or 5 take all keys as qualified, and do not say so in their batches.
bool has_plain_keys(const BatchReader& batch, FeatureLevel level) {
  return !batch.says_qualified() && (!level.has_databases() || level.has_legacy_keys_kept());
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
