#include "server/client/write_load.h"

#include <array>
#include <variant>

#include "base/feature_level.h"
#include "command/handled_value.h"
#include "command/parse.h"
#include "state/keyspace.h"

namespace kvorum::server {

namespace {

// Since kAnySize, they only touch the chunks of a string that they change.
constexpr std::array<std::string_view, 4> kEditsOfStrings{"append", "setrange", "setbit",
                                                          "bitfield"};
// Brief, although Redis does not call them fast. Removing a large value is left to due work.
constexpr std::array<std::string_view, 5> kOtherBriefWrites{"set", "setex", "psetex", "mset",
                                                            "del"};

bool is_one_of(const command::CommandSpec& spec, std::span<const std::string_view> names) {
  return std::ranges::find(names, spec.name) != names.end();
}

bool has_load(const command::CommandSpec& spec, command::Args args, uint32_t level) {
  const auto& write = std::get<command::Write>(spec.handler);
  if (write.returns != nullptr) return true;
  if (write.handles == nullptr || (level >= kAnySize && is_one_of(spec, kEditsOfStrings)))
    return false;
  return write.handles(args).has_value();
}

// With `~`, XADD removes a limited number of entries, unless LIMIT says otherwise.
bool may_trim_much(command::Args args) {
  const size_t at = command::is_word(args[2], "nomkstream") ? 3 : 2;
  if (!command::is_word(args[at], "maxlen") && !command::is_word(args[at], "minid")) return false;
  return at + 3 >= args.size() || args[at + 1] != "~" || command::is_word(args[at + 3], "limit");
}

}  // namespace

WriteLoad write_load(const command::CommandSpec& spec, command::Args args,
                     command::Keyspace& keys) {
  if (!has_load(spec, args, keys.feature_level())) return {};
  const auto& write = std::get<command::Write>(spec.handler);
  return {.handled = command::handled_bytes(write, keys, args),
          .returned = write.returns != nullptr ? write.returns(keys, args) : 0};
}

WriteLoad write_load(const command::CommandSpec& spec, command::Args args, LocalReader& reader,
                     Monotonic now) {
  WriteLoad load;
  if (!has_load(spec, args, reader.feature_level())) return load;
  // An estimate from a view that was lost will do.
  static_cast<void>(reader.look([&](const command::DataView& view) {
    command::Keyspace keys(view, reader.now(now), 0);
    load = write_load(spec, args, keys);
  }));
  return load;
}

bool is_brief(const command::CommandSpec& spec, command::Args args) {
  if (spec.group == "stream")
    return spec.name == "xadd" ? !may_trim_much(args) : spec.name == "xack";
  return has_flag(spec, command::kFlagFast | command::kFlagPops) ||
         is_one_of(spec, kOtherBriefWrites) || is_one_of(spec, kEditsOfStrings);
}

}  // namespace kvorum::server
