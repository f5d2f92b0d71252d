#include "frontend/http/request_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdint>

#include "base/letter_case.h"
#include "base/percent_escapes.h"
#include "base/split.h"
#include "net/base64.h"

namespace kvorum::http {

namespace {

bool is_alphanumeric_or(char c, std::string_view others) {
  return std::isalnum(static_cast<uint8_t>(c)) != 0 || others.find(c) != std::string_view::npos;
}

std::string encode_escapes(std::string_view bytes) {
  return percent_escaped(bytes, [](char c) { return is_alphanumeric_or(c, "-._/"); });
}

}  // namespace

std::optional<std::string> decode_escapes(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  return strictly_percent_decoded(spaced);
}

std::optional<Credentials> parse_basic(std::string_view header) {
  if (lower_case(take_until(header, ' ')) != "basic") return std::nullopt;
  const std::string pair = net::decode_base64(header).value_or("");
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

}  // namespace kvorum::http
