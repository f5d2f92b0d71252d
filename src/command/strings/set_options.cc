#include "command/strings/set_options.h"

namespace kvorum::command {

namespace {

bool parse_condition(std::string_view word, SetOptions& options) {
  const SetCondition condition = condition_named(word);
  if (condition == SetCondition::kAlways) return false;
  const bool again = options.condition == condition && !compares_value(condition);
  if (options.condition != SetCondition::kAlways && !again) return false;
  options.condition = condition;
  return true;
}

}  // namespace

SetCondition condition_named(std::string_view word) {
  if (is_word(word, "nx")) return SetCondition::kIfAbsent;
  if (is_word(word, "xx")) return SetCondition::kIfPresent;
  if (is_word(word, "ifeq")) return SetCondition::kIfEqual;
  if (is_word(word, "ifne")) return SetCondition::kIfNotEqual;
  if (is_word(word, "ifdeq")) return SetCondition::kIfDigestEqual;
  if (is_word(word, "ifdne")) return SetCondition::kIfDigestNotEqual;
  return SetCondition::kAlways;
}

bool parse_time_option(std::string_view word, SetOptions& options) {
  struct Row {
    std::string_view word;
    TimeUnit unit;
    TimeBase base;
  };
  static constexpr Row kRows[] = {
      {"ex", TimeUnit::kSeconds, TimeBase::kNow},
      {"px", TimeUnit::kMilliseconds, TimeBase::kNow},
      {"exat", TimeUnit::kSeconds, TimeBase::kEpoch},
      {"pxat", TimeUnit::kMilliseconds, TimeBase::kEpoch},
  };
  for (const Row& row : kRows) {
    if (!is_word(word, row.word)) continue;
    // An option may be repeated, but not combined with another one.
    if (options.has_time && (options.unit != row.unit || options.base != row.base)) return false;
    options.has_time = true;
    options.unit = row.unit;
    options.base = row.base;
    return true;
  }
  return false;
}

std::optional<UnixMillis> deadline_in(const SetOptions& options, UnixMillis now,
                                      std::string_view command, resp::ReplyWriter& reply) {
  if (!options.has_time) return 0;
  return parse_deadline(options.time, options.unit, options.base, now, command, reply);
}

std::optional<SetOptions> parse_set_options(Args args, size_t first, SetDialect dialect) {
  SetOptions options;
  const bool set = dialect == SetDialect::kSet;
  for (size_t i = first; i < args.size(); ++i) {
    const bool has_next = i + 1 < args.size();
    const bool time_is_free = !options.keep_deadline && !options.persist;
    if (set && parse_condition(args[i], options)) {
      if (!compares_value(options.condition)) continue;
      if (!has_next) return std::nullopt;
      options.compare = args[++i];
    } else if (set && is_word(args[i], "get")) {
      options.get = true;
    } else if (set && is_word(args[i], "keepttl") && !options.has_time) {
      options.keep_deadline = true;
    } else if (!set && is_word(args[i], "persist") && !options.has_time) {
      options.persist = true;
    } else if (time_is_free && has_next && parse_time_option(args[i], options)) {
      options.time = args[++i];
    } else {
      return std::nullopt;
    }
  }
  return options;
}

}  // namespace kvorum::command
