#include "command/database.h"

#include <algorithm>

#include "base/bytes.h"
#include "command/table.h"

namespace kvorum::command {
namespace {

constexpr size_t kNumberBytes = 4;

}  // namespace

std::string qualify(uint32_t database, std::string_view key) {
  if (database == 0 && !is_qualified(key)) return std::string(key);
  std::string qualified(kDatabaseMarker);
  qualified.reserve(kDatabaseMarker.size() + kNumberBytes + key.size());
  ByteWriter writer(qualified);
  writer.u32_be(database);
  writer.raw(key);
  return qualified;
}

QualifiedKey split_key(std::string_view qualified) {
  constexpr size_t kFront = kDatabaseMarker.size() + kNumberBytes;
  if (!is_qualified(qualified) || qualified.size() < kFront) return {0, qualified};
  return {get_u32_be(qualified.data() + kDatabaseMarker.size()), qualified.substr(kFront)};
}

Args QualifiedCommand::set(const CommandSpec& spec, Args args, uint32_t database) {
  if (database == 0 && std::ranges::none_of(args, is_qualified)) return args;
  const bool on_data =
      std::holds_alternative<Read>(spec.handler) || std::holds_alternative<Write>(spec.handler);
  if (!on_data && spec.name != "watch") return args;
  // Keys are found by their place, because other arguments may have the same text.
  const auto place = [](std::string_view arg) {
    return std::pair(reinterpret_cast<uintptr_t>(arg.data()), arg.size());
  };
  std::vector<std::string_view> keys = keys_of(spec, args);
  std::ranges::sort(keys, {}, place);
  args_.assign(args.begin(), args.end());
  changed_.clear();
  changed_.reserve(keys.size() + 1);
  const auto change = [&](std::string_view& arg) {
    arg = changed_.emplace_back(qualify(database, arg));
  };
  if (database != 0 && on_data) change(args_[0]);
  for (size_t i = 1; i < args.size(); ++i) {
    if (std::ranges::binary_search(keys, place(args[i]), {}, place)) change(args_[i]);
  }
  return args_;
}

}  // namespace kvorum::command
