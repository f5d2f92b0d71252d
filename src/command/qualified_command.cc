#include "command/qualified_command.h"

#include <algorithm>

#include "command/table.h"

namespace kvorum::command {
namespace {

bool runs_on_data(const CommandSpec& spec) {
  return std::holds_alternative<Read>(spec.handler) || std::holds_alternative<Write>(spec.handler);
}

}  // namespace

bool has_qualified_keys(const CommandSpec& spec) {
  return runs_on_data(spec) || spec.name == "watch";
}

std::vector<size_t> key_positions(const CommandSpec& spec, Args args) {
  // Keys are found by their place, because other arguments may have the same text.
  const auto place = [](std::string_view arg) {
    return std::pair(reinterpret_cast<uintptr_t>(arg.data()), arg.size());
  };
  std::vector<std::string_view> keys = keys_of(spec, args);
  std::ranges::sort(keys, {}, place);
  std::vector<size_t> positions;
  positions.reserve(keys.size());
  for (size_t i = 1; i < args.size(); ++i) {
    if (std::ranges::binary_search(keys, place(args[i]), {}, place)) positions.push_back(i);
  }
  return positions;
}

std::vector<std::string_view> shown_command(const CommandSpec& spec, Args args) {
  std::vector<std::string_view> shown(args.begin(), args.end());
  if (!has_qualified_keys(spec) || std::ranges::none_of(args, is_qualified)) return shown;
  const QualifiedKey name = split_key(args[0]);
  shown[0] = name.key;
  for (const size_t at : key_positions(spec, args)) {
    // In an entry with plain keys (plain_keys.h), a key may only look as if it were qualified.
    const auto [database, key] = split_key(args[at]);
    const bool in_place = database == name.database || !runs_on_data(spec);
    if (in_place && is_well_formed(args[at])) shown[at] = key;
  }
  return shown;
}

Args QualifiedCommand::set(const CommandSpec& spec, Args args, uint32_t database) {
  if (database == 0 && std::ranges::none_of(args, is_qualified)) return args;
  if (!has_qualified_keys(spec)) return args;
  const std::vector<size_t> keys = key_positions(spec, args);
  args_.assign(args.begin(), args.end());
  changed_.clear();
  changed_.reserve(keys.size() + 1);
  const auto change = [&](std::string_view& arg) {
    arg = changed_.emplace_back(qualify(database, arg));
  };
  if (database != 0 && runs_on_data(spec)) change(args_[0]);
  for (const size_t at : keys) change(args_[at]);
  return args_;
}

}  // namespace kvorum::command
