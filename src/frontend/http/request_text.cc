#include "frontend/http/request_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdint>

#include "base/letter_case.h"
#include "base/percent_escapes.h"

namespace kvorum::http {

namespace {

constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

bool is_alphanumeric_or(char c, std::string_view others) {
  return std::isalnum(static_cast<uint8_t>(c)) != 0 || others.find(c) != std::string_view::npos;
}

std::string encode_escapes(std::string_view bytes) {
  return percent_escaped(bytes, [](char c) { return is_alphanumeric_or(c, "-._/"); });
}

}  // namespace

std::optional<std::string> decode_base64(std::string_view text) {
  while (text.ends_with('=')) text.remove_suffix(1);
  std::string bytes;
  size_t bits = 0;
  int count = 0;
  for (char c : text) {
    const size_t digit = kBase64Digits.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = (bits << 6 | digit) & 0xffff;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes.push_back(static_cast<char>(bits >> count));
  }
  return bytes;
}

std::optional<std::string> decode_escapes(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  return strictly_percent_decoded(spaced);
}

std::optional<Credentials> parse_basic(std::string_view header) {
  if (lower_case(take_until(header, ' ')) != "basic") return std::nullopt;
  const std::string pair = decode_base64(header).value_or("");
  const size_t colon = pair.find(':');
  if (colon == std::string::npos) return std::nullopt;
  return Credentials{colon == 0 ? "default" : pair.substr(0, colon), pair.substr(colon + 1)};
}

std::optional<Query> parse_query(std::string_view text) {
  Query query;
  while (!text.empty()) {
    std::string_view pair = take_until(text, '&');
    const auto name = decode_escapes(take_until(pair, '='));
    const auto value = decode_escapes(pair);
    if (!name || !value || !query.emplace(*name, *value).second) return std::nullopt;
  }
  return query;
}

std::string format_query(const Query& query) {
  std::string text;
  for (const auto& [name, value] : query) {
    if (!text.empty()) text += '&';
    text += fmt::format("{}={}", encode_escapes(name), encode_escapes(value));
  }
  return text;
}

std::optional<std::string> parameter(const Query& query, const std::string& name) {
  const auto found = query.find(name);
  if (found == query.end()) return std::nullopt;
  return found->second;
}

std::optional<std::string> path_argument(std::string_view path) {
  const size_t slash = path.find('/', 1);
  if (slash == std::string_view::npos || slash + 1 == path.size()) return std::nullopt;
  return strictly_percent_decoded(path.substr(slash + 1));
}

// RFC 3629 excludes overlong forms and surrogates.
std::string encode_base64(std::string_view bytes) {
  std::string text;
  size_t bits = 0;
  int count = 0;
  for (char c : bytes) {
    bits = (bits << 8 | static_cast<uint8_t>(c)) & 0xffff;
    for (count += 8; count >= 6; count -= 6) text += kBase64Digits[bits >> (count - 6) & 0x3f];
  }
  if (count > 0) text += kBase64Digits[bits << (6 - count) & 0x3f];
  while (text.size() % 4 != 0) text += '=';
  return text;
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(kSpace)));
  return text.substr(0, text.find_last_not_of(kSpace) + 1);
}

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view first = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), first.size() + 1));
  return first;
}

}  // namespace kvorum::http
