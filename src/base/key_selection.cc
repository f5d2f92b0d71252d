#include "base/key_selection.h"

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
  size_t at = 1;
  for (; at + 1 < text.size(); at += text[at] == '\\' ? 2U : 1U) {
    if (text[at] == ']') return false;
  }
  return at + 1 == text.size();
}

Result<KeyBounds> parse_range(std::string_view text) {
  KeyBounds bounds;
  size_t commas = 0;
  const bool framed = is_range(text);
  for (size_t at = 1; framed && at + 1 < text.size(); ++at) {
    if (text[at] == ',') {
      ++commas;
      continue;
    }
    if (text[at] == '\\') ++at;
    (commas == 0 ? bounds.from : bounds.to) += text[at];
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
