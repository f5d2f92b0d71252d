// The options of SET, GETEX and their relatives, which share a grammar.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "command/parse.h"
#include "command/spec.h"

namespace kvorum::command {

enum class SetCondition : uint8_t {
  kAlways,
  kIfAbsent,
  kIfPresent,
  kIfEqual,
  kIfNotEqual,
  kIfDigestEqual,
  kIfDigestNotEqual
};

// kAlways if the word is not a condition.
SetCondition condition_named(std::string_view word);
constexpr bool compares_digest(SetCondition condition) {
  return condition == SetCondition::kIfDigestEqual || condition == SetCondition::kIfDigestNotEqual;
}
// Such a condition has an argument: a string or its digest.
constexpr bool compares_value(SetCondition condition) {
  return condition == SetCondition::kIfEqual || condition == SetCondition::kIfNotEqual ||
         compares_digest(condition);
}
// For the conditions that compare nothing.
constexpr bool existence_allows(SetCondition condition, bool exists) {
  return condition != (exists ? SetCondition::kIfAbsent : SetCondition::kIfPresent);
}

struct SetOptions {
  SetCondition condition = SetCondition::kAlways;
  std::string_view compare;  // the condition's argument
  bool get = false;
  bool keep_deadline = false;
  bool persist = false;
  bool has_time = false;
  std::string_view time;
  TimeUnit unit = TimeUnit::kSeconds;
  TimeBase base = TimeBase::kNow;
};

enum class SetDialect : uint8_t { kSet, kGetEx };

// Parses args[first…]. nullopt for a syntax error; writes no reply.
std::optional<SetOptions> parse_set_options(Args args, size_t first, SetDialect dialect);
// True if `word` is EX, PX, EXAT or PXAT, and `options` has none of the others. Does not set
// `time`.
bool parse_time_option(std::string_view word, SetOptions& options);
// 0 if the options have no time. nullopt: an error reply was written.
std::optional<UnixMillis> deadline_in(const SetOptions& options, UnixMillis now,
                                      std::string_view command, resp::ReplyWriter& reply);

}  // namespace kvorum::command
