// The parsers of src/http accept any input, and what they return survives a round trip.

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/glob.h"
#include "http/conditions.h"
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
  const Query query{{input, input}};
  CHECK(parse_query(format_query(query)) == query);
  (void)path_argument(input);
  CHECK(path_argument("/kv/+" + escaped) == "+q=" + input);
  const LiteralPrefix prefix = literal_prefix(prefix_pattern(input));
  CHECK(prefix.is_prefix() && prefix.text == input);
}

void check_text(const std::string& input) {
  using Json = nlohmann::json;
  const Json repaired =
      Json::parse(Json(input).dump(-1, ' ', false, Json::error_handler_t::replace));
  CHECK(is_utf8(input) == (repaired == input));
  const Json text = Json::parse(json_text(input));
  CHECK(is_utf8(input) ? text == input : text.at("base64") == encode_base64(input));
  CHECK(parse_basic("Basic " + encode_base64("u:" + input)).value().password == input);
  if (is_host_and_port(input)) CHECK(is_utf8(input) && input.find('/') == std::string::npos);
}

void check_tags(const std::string& input) {
  const auto tags = EntityTags::parse(input);
  if (!tags) return;
  CHECK(!tags->match_weakly(""));
  if (tags->any) return;
  const EntityTags longer = EntityTags::parse(R"(W/"7-1", )" + input).value();
  CHECK(longer.match_weakly("7-1") && longer.strong == tags->strong);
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
  kvorum::http::check_text(input);
  kvorum::http::check_tags(input);
  return 0;
}
