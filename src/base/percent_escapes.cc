#include "base/percent_escapes.h"

#include <charconv>

namespace kvorum {

namespace {

constexpr size_t kEscapeBytes = 3;

// The byte of the escape at the start of `text`.
std::optional<char> leading_escape(std::string_view text) {
  if (text.size() < kEscapeBytes || text[0] != '%') return std::nullopt;
  const char* const end = text.data() + kEscapeBytes;
  uint8_t byte = 0;
  if (std::from_chars(text.data() + 1, end, byte, 16).ptr != end) return std::nullopt;
  return static_cast<char>(byte);
}

}  // namespace

std::string percent_escaped(std::string_view bytes, FunctionRef<bool(char)> is_plain,
                            HexDigits digits) {
  const char* const hex = digits == HexDigits::kUpper ? "0123456789ABCDEF" : "0123456789abcdef";
  std::string text;
  for (const char c : bytes) {
    const auto byte = static_cast<uint8_t>(c);
    if (is_plain(c)) {
      text += c;
    } else {
      text += {'%', hex[byte >> 4], hex[byte & 0xf]};
    }
  }
  return text;
}

std::string percent_decoded(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    const std::optional<char> escaped = leading_escape(text);
    bytes += escaped.value_or(text[0]);
    text.remove_prefix(escaped ? kEscapeBytes : 1);
  }
  return bytes;
}

std::optional<std::string> strictly_percent_decoded(std::string_view text) {
  for (size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%', at + 1)) {
    if (!leading_escape(text.substr(at))) return std::nullopt;
  }
  return percent_decoded(text);
}

}  // namespace kvorum
