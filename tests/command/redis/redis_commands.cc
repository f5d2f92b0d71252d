#include "redis_commands.h"

#include <algorithm>

namespace kvorum::command::testing {
namespace {

constexpr std::string_view kIntegers[] = {
    "0",
    "1",
    "-1",
    "2",
    "3",
    "5",
    "-3",
    "-5",
    "10",
    "100",
    "9223372036854775807",
    "-9223372036854775808",
    "9223372036854775808",
    "9223372036854775",
    "abc",
    "1.5",
    "+1",
    "01",
    "-0",
    "",
    " 1",
    "1 ",
    "0x1",
    "1e3",
    "--1",
    "-",
};
constexpr std::string_view kReals[] = {
    "1",   "-1",  "0.1",  "-0.1", "3.0e3", "1e-5", "1e17", "-1e17",  "123456789.123456789",
    "inf", "nan", "-inf", "abc",  "",      " 1",   "0x10", "1e5000", "1e-5000",
    ".5",  "5.",  "+2",   "-0",   "1e19",  "0.3",
};
constexpr std::string_view kWords[] = {
    "NX",      "xx",      "GET",       "EX",     "px",          "EXAT",         "PXAT",
    "KEEPTTL", "PERSIST", "REPLACE",   "ABSTTL", "IDLETIME",    "FREQ",         "DB",
    "GT",      "LT",      "LEN",       "IDX",    "MINMATCHLEN", "WITHMATCHLEN", "ASYNC",
    "SYNC",    "MATCH",   "COUNT",     "TYPE",   "SAMPLES",     "foo",          "",
    "0",       "1",       "ENCODING2", "RANK",   "MAXLEN",      "before",       "LEFT",
};
constexpr std::string_view kBitOffsets[] = {
    "0",  "1",  "7",   "8",   "30", "64", "100",        "-1",          "4294967296",
    "#0", "#1", "#10", "#-1", "#",  "",   "4294967296", "#4294967296", "9223372036854775807",
};
constexpr std::string_view kFieldTypes[] = {
    "u1",  "i1",  "u7",  "i8",  "u8", "i9", "u31", "i32", "u63",
    "i63", "i64", "u64", "i65", "u0", "I8", "8",   "",    "i",
};
// Redis 7.0 and 7.2 print these scores, and sums of them, in the same way.
constexpr std::string_view kScores[] = {"0",   "1",    "2",   "3",    "4",   "5",   "-1",   "-7",
                                        "2.5", "0.25", "100", "-inf", "inf", "1e3", "0x10", "+6"};
constexpr std::string_view kScoreLimits[] = {
    "-inf", "+inf", "inf", "0", "1",  "(1", "2", "(2",  "3",    "(3",    "4",   "5",    "(5",
    "2.5",  "100",  "",    "(", " 1", "1 ", "x", "nan", "(inf", "(-inf", "0x2", "1e999"};
constexpr std::string_view kMemberLimits[] = {"-",   "+",   "[e1", "(e1", "[e3", "(e3", "[e5",
                                              "(e5", "[e7", "[",   "(",   "[a",  "(zz", "e1",
                                              "",    "-1",  "+x",  "[e",  "(e9"};
constexpr std::string_view kDegrees[] = {"0",   "1",  "-1", "2.5", "13.361389", "38.115556",
                                         "60",  "-7", "85", "90",  "-179",      "-85.05112878",
                                         "180", "x"};
constexpr std::string_view kRadii[] = {"0",    "1",    "50",    "300", "1500",
                                       "4000", "9000", "30000", "-1"};
constexpr std::string_view kUnits[] = {"m", "km", "KM", "km", "mi", "ft", "km", "x"};
constexpr std::string_view kSortedSetWords[] = {
    "NX",    "XX",  "gt",    "LT",         "ch",         "INCR",     "WITHSCORES", "BYSCORE",
    "bylex", "REV", "LIMIT", "WITHSCORES", "MIN",        "max",      "SUM",        "WEIGHTS",
    "COUNT", "REV", "",      "0",          "WITHSCORES", "AGGREGATE"};
constexpr std::string_view kSortWords[] = {"ASC", "desc",   "ALPHA",  "alpha", "BY", "GET",
                                           "w_*", "h_*->f", "nosort", "LIMIT", "0",  "1",
                                           "2",   "#",      "STORE",  "w_*->", "-1", ""};
constexpr std::string_view kGlobs[] = {"*",  "k*", "k?", "k[0-3]", "k[^1]", "[ke]1", "k1",
                                       "e*", "",   "*1", "k\\1",   "[",     "k[",    "nope*"};

struct PlaceholderValues {
  char placeholder;
  std::span<const std::string_view> values;
};
constexpr PlaceholderValues kValues[] = {
    {'i', kIntegers},     {'f', kReals},          {'w', kWords},   {'g', kGlobs},
    {'o', kBitOffsets},   {'T', kFieldTypes},     {'q', kScores},  {'Q', kScoreLimits},
    {'Y', kMemberLimits}, {'Z', kSortedSetWords}, {'c', kDegrees}, {'r', kRadii},
    {'u', kUnits},        {'S', kSortWords},
};

// Numbered names. Now and then the name of another kind, so that keys have unexpected types.
struct PlaceholderNames {
  char placeholder;
  std::string_view prefix;
  uint64_t count;
  char other = 0;
};
constexpr PlaceholderNames kNames[] = {
    {'k', "k", 8},      {'h', "h", 4, 'k'}, {'t', "t", 4, 'k'}, {'x', "x", 3, 'k'},
    {'l', "l", 4, 'k'}, {'z', "z", 4, 'k'}, {'y', "y", 3},      {'P', "p", 3, 'z'},
    {'N', "n", 3},      {'n', "", 3},       {'O', "o", 3},
};

}  // namespace

Words RedisCommands::command() {
  Words args;
  for (const std::string& word : words(any(redis_templates()))) {
    args.push_back(word.starts_with('$') && word.size() > 1 ? fill(word[1]) : word);
  }
  // Sometimes the wrong number of arguments.
  if (below(25) == 0) args.pop_back();
  if (below(40) == 0) args.push_back(value());
  if (args.empty()) args.push_back("GET");
  return args;
}

std::string RedisCommands::value() {
  switch (below(4)) {
    case 0:
      return any(kIntegers);
    case 1:
      return any(kReals);
    case 2: {
      std::string text(below(60), '\0');
      for (char& c : text) c = static_cast<char>('a' + below(3));
      return text;
    }
    default: {
      std::string bytes(below(8), '\0');
      for (char& c : bytes) c = static_cast<char>(below(256));
      return bytes;
    }
  }
}

std::string RedisCommands::any(std::span<const std::string_view> list) {
  return std::string(list[below(list.size())]);
}

std::string RedisCommands::stream_id() {
  static constexpr std::string_view kUnusual[] = {"-", "+", "abc", "1-", "-1", "1-*", "(2", "0-0"};
  if (below(12) == 0) return any(kUnusual);
  const std::string ms = std::to_string(below(40));
  return below(2) == 0 ? ms : ms + "-" + std::to_string(below(3));
}

std::string RedisCommands::fill(char placeholder) {
  const auto* names = std::ranges::find(kNames, placeholder, &PlaceholderNames::placeholder);
  if (names != std::end(kNames)) {
    if (names->other != 0 && below(20) == 0) return fill(names->other);
    return std::string(names->prefix) + std::to_string(below(names->count));
  }
  const auto* list = std::ranges::find(kValues, placeholder, &PlaceholderValues::placeholder);
  if (list != std::end(kValues)) return any(list->values);
  switch (placeholder) {
    case 'e':
      return below(5) == 0 ? value() : "e" + std::to_string(below(8));
    case 'j':
      return stream_id();
    case 'W':
      return "w_" + fill('e');
    case 'H':
      return "h_" + fill('e');
    case 's':
      return std::to_string(100'000 + 1000 * below(3));
    case 'a':
      return std::to_string(4'000'000'000 + below(4));
    case 'm':
      return std::to_string(4'000'000'000'000 + 500 * below(8));
    case 'p':
      return std::to_string(1 + below(1000));
    default:
      return value();
  }
}

}  // namespace kvorum::command::testing
