#include "config/yaml_secret.h"

#include <algorithm>
#include <array>

namespace kvorum::config {

namespace {

using Finding = std::optional<Misreading>;
using enum Misreading::Kind;

constexpr std::string_view kYamlSpace = " \t\r\n";
// These leave the text as it is.
constexpr std::array<std::string_view, 4> kHarmlessTags = {"!!str", "!!int", "!!float", "!!bool"};

std::string_view from_first_not_of(std::string_view text, std::string_view skipped) {
  return text.substr(std::min(text.find_first_not_of(skipped), text.size()));
}

// `typed` begins at the opening quote.
Finding check_quoted(std::string_view typed, size_t name_column) {
  // Those that CONFIG REWRITE and other programs write, and that nobody types by accident.
  constexpr std::string_view kDeliberateEscapes = "\\\"/xuU\r\n";
  const char mark = typed[0];
  Finding finding;
  for (size_t at = 1; at < typed.size(); ++at) {
    const std::string_view after = typed.substr(at + 1);
    if (typed[at] == '\n') {
      const size_t indent = after.find_first_not_of(' ');
      if (indent <= name_column) break;
    } else if (mark == '"' && typed[at] == '\\' && !after.empty()) {
      if (kDeliberateEscapes.find(after[0]) == std::string_view::npos) {
        finding = {kControlCharacter, "has a backslash that YAML reads as an escape"};
      }
      ++at;
    } else if (mark == '\'' && typed[at] == mark && after.starts_with(mark)) {
      ++at;
    } else if (typed[at] == mark) {
      if (after.starts_with('#')) return {{kLoss, "continues after its closing quote"}};
      return finding;
    }
  }
  return {{kLoss, "has no closing quote"}};
}

Finding check_plain(std::string_view typed, std::string_view value) {
  const std::string_view line = typed.substr(0, typed.find('\n'));
  const size_t comment = std::min(line.find(" #"), line.find("\t#"));
  const size_t length = line.substr(0, comment).find_last_not_of(kYamlSpace) + 1;
  if (length < value.size()) return {{kDoubt, "continues on the next line"}};
  if (length > value.size()) {
    const char next = from_first_not_of(line.substr(value.size()), kYamlSpace)[0];
    if (next == ',' || next == '}') return std::nullopt;
    return {{kLoss, "has characters that YAML drops"}};
  }
  if (comment == std::string_view::npos) return std::nullopt;
  // "one #two" looks like a password. "one # two", "one  #two" and "one #two three" do not.
  const std::string_view words = line.substr(0, line.find_last_not_of(kYamlSpace) + 1);
  const bool one_word = comment == length && line[comment] == ' ' &&
                        words.find_first_of(kYamlSpace, comment + 1) == std::string_view::npos;
  return {{one_word ? kLoss : kDoubt, "ends before the #, which begins a comment"}};
}

}  // namespace

// YAML 1.2, 5.2: the first bytes tell the encoding.
std::string as_parser_counts(std::string_view text) {
  using namespace std::string_view_literals;
  if (text.starts_with("\xef\xbb\xbf")) return std::string(text.substr(3));
  if (text.size() < 4) return std::string(text);
  const bool big_endian = text[0] == '\0' || text.starts_with("\xfe\xff");
  if (!big_endian && text[1] != '\0' && !text.starts_with("\xff\xfe")) return std::string(text);
  const size_t width = text.substr(big_endian ? 0 : 2, 2) == "\0\0"sv ? 4 : 2;
  std::string narrow;
  for (size_t at = 0; at + width <= text.size(); at += width) {
    uint32_t unit = 0;
    for (size_t i = 0; i < width; ++i) {
      unit = unit << 8 | static_cast<unsigned char>(text[at + (big_endian ? i : width - 1 - i)]);
    }
    const bool surrogate = unit >= 0xd800 && unit < 0xe000;
    if (unit < 0x80) {
      narrow += static_cast<char>(unit);
    } else if (unit != 0xfeff || at != 0) {
      narrow.append(unit < 0x800 || surrogate ? 2 : unit < 0x10000 ? 3 : 4, 'x');
    }
  }
  return narrow;
}

Finding find_misreading(std::string_view text, size_t position, size_t name_column,
                        std::string_view value) {
  constexpr Misreading kAnchor{kLoss, "begins with &, which YAML reads as an anchor"};
  std::string_view typed = text.substr(std::min(position, text.size()));
  bool unused_anchor = false;
  while (typed.starts_with('!') || typed.starts_with('&')) {
    const std::string_view word = typed.substr(0, typed.find_first_of(kYamlSpace));
    if (word[0] == '&') {
      unused_anchor = text.find(std::string("*").append(word.substr(1))) == std::string_view::npos;
    } else if (std::ranges::count(kHarmlessTags, word) == 0) {
      return {{kLoss, "begins with !, which YAML reads as a tag"}};
    }
    typed = from_first_not_of(typed.substr(word.size()), kYamlSpace);
  }
  if (value.empty() && !typed.starts_with("\"\"") && !typed.starts_with("''")) {
    return {{kLoss, "is read by YAML as empty"}};
  }
  if (typed.starts_with('"') || typed.starts_with('\'')) return check_quoted(typed, name_column);
  if (typed.starts_with('|') || typed.starts_with('>')) {
    if (!value.ends_with('\n')) return std::nullopt;
    return {{kControlCharacter, "is a block, to which YAML adds a line break"}};
  }
  return unused_anchor ? kAnchor : check_plain(typed, value);
}

}  // namespace kvorum::config
