#include "replica/slow_note.h"

#include <fmt/format.h>

#include <algorithm>

#include "command/parse.h"
#include "command/qualified_command.h"
#include "config/options.h"

namespace kvorum::replica {

std::vector<std::string> shortened(command::Args args) {
  constexpr size_t kArgsMax = 32;
  constexpr size_t kArgBytesMax = 128;
  std::vector<std::string> kept;
  kept.reserve(std::min(args.size(), kArgsMax));
  for (std::string_view arg : args) {
    if (args.size() > kArgsMax && kept.size() == kArgsMax - 1) {
      kept.push_back(fmt::format("... ({} more arguments)", args.size() - kArgsMax + 1));
      break;
    }
    if (arg.size() > kArgBytesMax) {
      kept.push_back(fmt::format("{}... ({} more bytes)", arg.substr(0, kArgBytesMax),
                                 arg.size() - kArgBytesMax));
    } else {
      kept.emplace_back(arg);
    }
  }
  return kept;
}

std::vector<std::string_view> redacted(const command::CommandSpec& spec, command::Args args) {
  const auto is_secret = [&](size_t i) {
    if (spec.name == "migrate") {
      return command::is_word(args[i - 1], "auth") || command::is_word(args[i - 2], "auth2");
    }
    if (spec.name != "config|set" || i % 2 == 0) return spec.name == "acl|setuser";
    const config::Option* option = config::find_directive(args[i - 1]);
    return option != nullptr && option->value.is_secret;
  };
  std::vector<std::string_view> shown = command::shown_command(spec, args);
  for (size_t i = 2; i < args.size(); ++i) {
    if (is_secret(i)) shown[i] = "(redacted)";
  }
  return shown;
}

SlowNote slow_command(const command::CommandSpec& spec, command::Args args, UnixMillis at,
                      Monotonic elapsed, std::string_view address, std::string_view client_name) {
  bool fast = (spec.flags & command::kFlagFast) != 0;
  SlowNote note{fast ? kEventFastCommand : kEventCommand, at, elapsed};
  // Such commands contain passwords, or run other commands that are recorded themselves.
  if ((spec.flags & command::kFlagNoSlowlog) != 0) return note;
  note.args = shortened(redacted(spec, args));
  note.address = address;
  note.client_name = shortened_name(client_name);
  return note;
}

}  // namespace kvorum::replica
