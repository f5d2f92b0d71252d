#include "command/introspection/key_specs.h"

#include <algorithm>
#include <charconv>

#include "base/split.h"
#include "command/parse.h"
#include "command/table.h"

namespace kvorum::command {

namespace {

// For rows that do not say how they use their keys.
std::string_view default_flags(const CommandSpec& spec) {
  if (spec.name == "watch") return "RO";  // it reveals no value
  return (spec.flags & kFlagWrite) != 0 ? "RW access update" : "RO access";
}

// Makes a group of keys contain all keys from its first argument on.
void extend(KeySpec& key, const CommandSpec& spec) {
  key.counted = key.first == spec.key_count_at;
  key.step = std::max(spec.keys.step, 1);
  if (key.counted) return;
  key.last = spec.keys.last < 0 ? spec.keys.last : spec.keys.last - key.first;
}

// For SET, DELEX and BITFIELD, whose options decide.
std::string_view variable_flags(const CommandSpec& spec, Args args) {
  const auto has = [args](size_t from, std::string_view option) {
    return std::ranges::any_of(args.subspan(from),
                               [option](auto arg) { return is_word(arg, option); });
  };
  if (spec.name == "delex") return args.size() > 2 ? "RW delete" : "RM delete";
  if (spec.name == "set") {
    if (has(3, "get") || has(3, "ifeq")) return "RW access update";
    return has(3, "ifne") || has(3, "ifdeq") || has(3, "ifdne") ? "RW update" : "OW update";
  }
  return has(2, "set") || has(2, "incrby") ? "RW access update" : "RO access";
}

}  // namespace

std::vector<KeySpec> key_specs_of(const CommandSpec& spec) {
  std::vector<KeySpec> specs;
  if (!spec.key_keyword.empty()) {
    specs.push_back({spec.key_flags, spec.key_keyword_from, -1, 1, spec.key_keyword, 2});
    return specs;
  }
  if (spec.keys.first == 0 && spec.key_count_at == 0) return specs;
  const std::string_view flags = spec.key_flags.empty() ? default_flags(spec) : spec.key_flags;
  if (flags.find('@') == std::string_view::npos) {
    specs.push_back({flags, spec.keys.first != 0 ? spec.keys.first : spec.key_count_at});
    extend(specs.back(), spec);
    return specs;
  }
  for (std::string_view part : split(flags, ';')) {
    const size_t at = part.find('@');
    KeySpec key{part.substr(0, at)};
    if (at != std::string_view::npos) {
      const std::string_view place = part.substr(at + 1);
      const size_t colon = place.find(':');
      const size_t number_at = colon == std::string_view::npos ? 0 : colon + 1;
      key.keyword = place.substr(0, number_at > 0 ? colon : 0);
      std::from_chars(place.data() + number_at, place.data() + place.size(), key.first);
    }
    specs.push_back(key);
  }
  if (specs.back().keyword.empty()) extend(specs.back(), spec);
  return specs;
}

std::vector<FlaggedKey> flagged_keys_of(const CommandSpec& spec, Args args) {
  const std::vector<KeySpec> specs = key_specs_of(spec);
  std::vector<FlaggedKey> keys;
  for (std::string_view key : keys_of(spec, args)) {
    // The last spec is for all remaining keys.
    const std::string_view flags =
        specs.empty() ? default_flags(spec) : specs[std::min(keys.size(), specs.size() - 1)].flags;
    keys.push_back({key, flags.ends_with("variable_flags") ? variable_flags(spec, args) : flags});
  }
  return keys;
}

}  // namespace kvorum::command
