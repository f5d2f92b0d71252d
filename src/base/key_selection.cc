#include "base/key_selection.h"

#include <algorithm>
#include <utility>

namespace kvorum {
namespace {

// The first name after all that begin with `prefix`; empty if there is none.
std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xff')) prefix.pop_back();
  if (!prefix.empty()) prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

void append_bound(std::string& text, std::string_view bound) {
  for (const char byte : bound) {
    if (byte == '\\' || byte == ',' || byte == ']') text += '\\';
    text += byte;
  }
}

}  // namespace

bool is_range(std::string_view text) {
  if (!text.starts_with('[') || !text.ends_with(')')) return false;
  if (text.find('\\') == std::string_view::npos) return text.find(']') == std::string_view::npos;
  size_t at = 1;
  for (; at + 1 < text.size(); at += text[at] == '\\' ? 2U : 1U) {
    if (text[at] == ']') return false;
  }
  return at + 1 == text.size();
}

Result<KeyBounds> parse_range(std::string_view text) {
  KeyBounds bounds;
  size_t commas = 0;
  std::string_view rest = is_range(text) ? text.substr(1, text.size() - 2) : "";
  while (!rest.empty()) {
    if (rest.front() == ',') {
      ++commas;
      rest.remove_prefix(1);
      continue;
    }
    if (rest.front() == '\\') rest.remove_prefix(1);
    const auto* const end = std::find_if(rest.begin() + 1, rest.end(),
                                         [](char byte) { return byte == ',' || byte == '\\'; });
    (commas == 0 ? bounds.from : bounds.to).append(rest.begin(), end);
    rest = {end, rest.end()};
  }
  if (commas == 1) return bounds;
  return fail("a range is [<from>,<to>) with one comma: write a comma in a key as \\,");
}

std::string range_text(const KeyBounds& bounds) {
  std::string text = "[";
  append_bound(text, bounds.from);
  text += ',';
  append_bound(text, bounds.to);
  return text + ')';
}

Result<KeySelection> KeySelection::parse(std::string_view text) {
  if (!is_range(text)) return of_glob(text);
  Result<KeyBounds> bounds = parse_range(text);
  if (!bounds) return tl::unexpected(bounds.error());
  KeySelection selection;
  selection.bounds_ = std::move(*bounds);
  return selection;
}

KeySelection KeySelection::of_glob(std::string_view pattern) {
  const LiteralPrefix prefix = literal_prefix(pattern);
  KeySelection selection;
  selection.bounds_ = {prefix.text,
                       prefix.is_literal() ? prefix.text + '\0' : end_of_prefix(prefix.text)};
  selection.glob_.emplace(pattern);
  return selection;
}

}  // namespace kvorum
