#include "cli/watch/environment.h"

#include <algorithm>
#include <cctype>

#include "base/glob.h"

namespace kvorum::cli {

namespace {

void add_variable(Variables& variables, std::string name, const std::string& text) {
  constexpr size_t kVariableBytesMax = 128 << 10;  // Linux starts no program with a longer one
  if (name.empty()) return;
  for (char& letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    letter = std::isalnum(byte) != 0 ? static_cast<char>(std::toupper(byte)) : '_';
  }
  if (name == "PATH" || name == "BASH_ENV" || name.starts_with("LD_")) {
    variables.left_out[name] = "could make the program run other code";
  } else if (text.find('\0') != std::string::npos) {
    variables.left_out[name] = "contains a null byte";
  } else if (name.size() + text.size() + sizeof "=" > kVariableBytesMax) {
    variables.left_out[name] = "is longer than 128 KiB";
  } else {
    variables.usable[name] = text;
  }
}

}  // namespace

Variables variables_of(const KeyValues& values, std::string_view pattern,
                       const std::string& name_prefix) {
  const size_t separator = literal_prefix(pattern).text.find_last_of("/:.");
  const size_t skipped = separator == std::string::npos ? 0 : separator + 1;
  Variables variables;
  for (const auto& [key, value] : values.keys) {
    const std::string name = name_prefix + key.substr(std::min(skipped, key.size()));
    if (value.type == "string") add_variable(variables, name, value.text);
    if (value.type == "set") {
      add_variable(variables, name, fmt::format("{}", fmt::join(value.members, ",")));
    }
    for (const auto& [field, text] : value.fields) {
      add_variable(variables, fmt::format("{}_{}", name, field), text);
    }
  }
  return variables;
}

}  // namespace kvorum::cli
