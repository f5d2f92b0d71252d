// The parsers of src/http accept any input, and what they return survives a round trip.

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "http/cross_site.h"
#include "http/json.h"
#include "http/request_text.h"

namespace kvorum::http {
namespace {

void check_json(const std::string& input) {
  const std::vector<Command> expected{Command{input}};
  CHECK(parse_commands(fmt::format("[[{}]]", json_string(input))) == expected);
  if (const auto commands = parse_commands(input)) {
    for (const Command& command : *commands) CHECK(!command.empty());
  }
  resp::ReplyParser parser;
  parser.feed(input);
  if (const auto reply = parser.next(); reply && *reply) {
    std::string json;
    append_json(json, **reply);
    CHECK(nlohmann::json::accept(json), "{}", json);
  }
}

void check_query(const std::string& input) {
  (void)parse_query(input);
  std::string escaped = "q=";
  for (char c : input) escaped += fmt::format("%{:02x}", static_cast<uint8_t>(c));
  CHECK(parse_query(escaped).value().at("q") == input);
}

void check_headers(const std::string& input) {
  if (const auto given = parse_basic(input)) {
    CHECK(!given->user.empty() && given->user.find(':') == std::string::npos);
  }
  if (is_own_host(input, {}) && !lower_case(input).starts_with("localhost")) {
    CHECK(lower_case(input).find_first_not_of("0123456789abcdef.:[]") == std::string::npos);
  }
  CHECK(!is_own_host(input + ".example:80", {}));
}

}  // namespace
}  // namespace kvorum::http

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(data, data + size);
  kvorum::http::check_json(input);
  kvorum::http::check_query(input);
  kvorum::http::check_headers(input);
  return 0;
}
