#include "script/program.h"

#include <algorithm>

#include "base/letter_case.h"
#include "command/parse.h"

namespace kvorum::script {
namespace {

constexpr std::string_view kSpaces = " \t\r";

// Removes the first word from `text`, and the separators after it.
std::string_view take_word(std::string_view& text, std::string_view separators) {
  const std::string_view word = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(separators, word.size())));
  return word;
}

// What follows `key`, without quotes.
std::string_view value_after(std::string_view key, std::string_view option) {
  option.remove_prefix(key.size());
  const bool quoted = option.size() >= 2 && option.front() == option.back() &&
                      (option.front() == '"' || option.front() == '\'');
  return quoted ? option.substr(1, option.size() - 2) : option;
}

Result<Shebang> parse_script_line(std::string_view line, std::string_view body) {
  constexpr std::string_view kKey = "flags=";
  const std::string_view engine = take_word(line, kSpaces);
  if (engine != "#!lua") return fail("ERR Unexpected engine in script shebang: {}", engine);
  uint32_t flags = 0;
  while (!line.empty()) {
    const std::string_view option = take_word(line, kSpaces);
    if (!option.starts_with(kKey)) return fail("ERR Unknown lua shebang option: {}", option);
    for (std::string_view names = value_after(kKey, option); !names.empty();) {
      const std::string_view name = take_word(names, ",");
      if (flag_named(name) == 0) return fail("ERR Unexpected flag in script shebang: {}", name);
      flags |= flag_named(name);
    }
  }
  return Shebang{.body = body, .flags = flags};
}

Result<Shebang> parse_library_line(std::string_view line, std::string_view body) {
  constexpr std::string_view kKey = "name=";
  const std::string_view engine = take_word(line, kSpaces).substr(2);
  std::optional<std::string_view> name;
  while (!line.empty()) {
    const std::string_view option = take_word(line, kSpaces);
    if (!command::is_word(option.substr(0, kKey.size()), kKey)) {
      return fail("ERR Invalid metadata value given: {}", option);
    }
    if (name) return fail("ERR Invalid metadata value, name argument was given multiple times");
    name = value_after(kKey, option);
  }
  if (!name) return fail("ERR Library name was not given");
  if (!is_valid_name(*name)) return fail("{}", kInvalidName);
  if (!command::is_word(engine, "lua")) return fail("ERR Engine '{}' not found", engine);
  return Shebang{.body = body, .name = *name};
}

}  // namespace

uint32_t flag_named(std::string_view name) {
  for (size_t bit = 0; bit < kFlagNames.size(); ++bit) {
    if (command::is_word(name, kFlagNames[bit])) return 1U << bit;
  }
  return 0;
}

const Function* Program::find(std::string_view function) const {
  const auto found = std::ranges::find_if(functions, [function](const Function& each) {
    return std::ranges::equal(each.name, function, {}, lower_letter, lower_letter);
  });
  return found == functions.end() ? nullptr : &*found;
}

Result<Shebang> parse_shebang(ProgramKind kind, std::string_view source) {
  const bool is_script = kind == ProgramKind::kScript;
  if (!source.starts_with("#!")) {
    if (is_script) return Shebang{.body = source};
    return fail("ERR Missing library metadata");
  }
  const size_t end = source.find('\n');
  if (end == std::string_view::npos) {
    return fail("ERR Invalid {}", is_script ? "script shebang" : "library metadata");
  }
  const auto parse = is_script ? parse_script_line : parse_library_line;
  return parse(source.substr(0, end), source.substr(end));
}

bool is_valid_name(std::string_view name) {
  constexpr size_t kNameBytesMax = 256;
  const auto is_allowed = [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z');
  };
  return !name.empty() && name.size() <= kNameBytesMax &&
         std::ranges::all_of(name, is_allowed, lower_letter);
}

}  // namespace kvorum::script
