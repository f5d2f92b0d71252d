// The parsers of src/frontend/http accept any input, and what they return survives a round trip.
// Requests are framed in the same way however they arrive, and a body is never taken for a request.

#include <fmt/format.h>
#include <utf8cpp/utf8.h>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/glob.h"
#include "base/letter_case.h"
#include "client/event.h"
#include "frontend/http/conditions.h"
#include "frontend/http/cross_site.h"
#include "frontend/http/json.h"
#include "frontend/http/request_text.h"
#include "net/base64.h"
#include "net/http_parser.h"

namespace kvorum::http {
namespace {

class UnlimitedPort final : public net::MemoryHolders {
  std::vector<Holder> holders() const override { return {}; }
  std::optional<std::string> evict(uint64_t) override { return std::nullopt; }
};

void check_json(const std::string& input) {
  const std::vector<Command> expected{Command{input}};
  CHECK(parse_commands(fmt::format("[[{}]]", json_string(input))) == expected);
  if (const auto commands = parse_commands(input)) {
    for (const Command& command : *commands) CHECK(!command.empty());
  }
  resp::ReplyParser parser;
  parser.feed(input);
  if (const auto reply = parser.next(); reply && *reply) {
    UnlimitedPort port;
    net::ReplyBody body(port);
    append_json(body, **reply);
    std::string json;
    while (body.size() > 0) json += body.take_piece();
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
  const LiteralPrefix prefix = literal_prefix(client::prefix_pattern(input));
  CHECK(prefix.is_prefix() && prefix.text == input);
}

void check_text(const std::string& input) {
  using Json = nlohmann::json;
  const Json repaired =
      Json::parse(Json(input).dump(-1, ' ', false, Json::error_handler_t::replace));
  CHECK(utf8::is_valid(input) == (repaired == input));
  const Json text = Json::parse(json_text(input));
  CHECK(utf8::is_valid(input) ? text == input : text.at("base64") == net::encode_base64(input));
  CHECK(parse_basic("Basic " + net::encode_base64("u:" + input)).value().password == input);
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

struct Framed {
  std::vector<std::string> requests;  // everything about each, and last the error if there is one
  std::vector<std::string> bodies;

  bool operator==(const Framed&) const = default;
};

// Parses `input` as a connection does that receives `step` bytes at a time.
Framed frame(std::string_view input, size_t step) {
  using Progress = net::HttpParser::Progress;
  net::HttpParser parser;
  Framed framed;
  for (size_t used = 0, arrived = 0;;) {
    used += parser.parse(input.substr(used, arrived - used));
    CHECK(used <= arrived);
    if (parser.progress() == Progress::kFailed) {
      CHECK(parser.error().status >= 400);
      framed.requests.push_back(std::to_string(parser.error().status));
      return framed;
    }
    if (parser.progress() != Progress::kComplete) {
      CHECK(arrived - used <= net::HttpParser::kHeadBytesMax + 1);
      if (arrived == input.size()) return framed;
      arrived = std::min(input.size(), arrived + step);
      continue;
    }
    const net::HttpRequest& request = parser.request();
    CHECK(!request.headers.contains("content-length") ||
          !request.headers.contains("transfer-encoding"));
    std::string text = fmt::format("{} {} {} {} {}", used, request.method, request.path,
                                   request.query, parser.framing().keep_alive);
    for (const auto& [name, value] : request.headers) text += fmt::format(" {}:{}", name, value);
    CHECK(text.find_first_of(std::string_view("\r\n\0", 3)) == std::string::npos);
    framed.requests.push_back(text);
    framed.bodies.push_back(request.body);
    parser.reset();
  }
}

void check_framing(const std::string& input) {
  const Framed whole = frame(input, input.size());
  CHECK(frame(input, 1) == whole && frame(input, 7) == whole);
  if (input.empty() || input.size() > net::HttpParser::kBodyBytesMax) return;
  constexpr std::string_view kMethods[] = {"GET", "HEAD", "OPTIONS", "PUT", "DELETE"};
  const std::string carried = fmt::format(
      "{0} / HTTP/1.1\r\nContent-Length: {1}\r\n\r\n{2}"
      "{0} / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n{1:x}\r\n{2}\r\n0\r\n\r\n",
      kMethods[input.size() % std::size(kMethods)], input.size(), input);
  const Framed both = frame(carried, 13);
  CHECK(both.requests.size() == 2 && both.bodies == std::vector<std::string>(2, input));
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
  kvorum::http::check_framing(input);
  return 0;
}
