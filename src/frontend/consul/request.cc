#include "frontend/consul/request.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "base/parse_number.h"
#include "base/percent_escapes.h"
#include "base/split.h"
#include "base/time_text.h"
#include "frontend/http/request_text.h"

namespace kvorum::consul {

namespace {

constexpr std::chrono::milliseconds kWaitMax = std::chrono::minutes(10);

Token token_of(const net::HttpRequest& http, std::string_view parameter) {
  std::string_view text = parameter.empty() ? http.header("x-consul-token") : parameter;
  if (text.empty()) {
    std::string_view authorization = http.header("authorization");
    if (const auto basic = http::parse_basic(authorization)) {
      return {basic->user, basic->password, true};
    }
    if (lower_case(take_until(authorization, ' ')) == "bearer") {
      text = without_blanks(authorization);
    }
  }
  Token token{.given = !text.empty()};
  if (text.find(':') != std::string_view::npos) token.user = take_until(text, ':');
  token.password = text;
  return token;
}

Status read_consistency(Request& request) {
  if (request.has("stale")) request.consistency = client::Freshness::kEventual;
  if (const std::string_view text = request.get("max_stale"); !text.empty()) {
    request.max_stale = parse_duration(text);
    if (!request.max_stale) return fail("Invalid max_stale value; write it as 5s");
    request.consistency = client::Freshness::kEventual;
  }
  if (!request.has("consistent")) return ok();
  if (request.consistency == client::Freshness::kEventual) {
    return fail("Cannot specify ?stale with ?consistent, conflicting semantics.");
  }
  request.consistency = client::Freshness::kLinearizable;
  return ok();
}

Status read_blocking(Request& request) {
  if (const std::string_view text = request.get("wait"); !text.empty()) {
    // A client that subtracts the time that has passed can send a negative one.
    const bool is_negative = text.starts_with('-');
    const auto wait = parse_duration(text.substr(is_negative ? 1 : 0));
    if (!wait) return fail("Invalid wait time");
    if (wait->count() > 0 && !is_negative) {
      request.wait = std::min(std::chrono::ceil<std::chrono::milliseconds>(*wait), kWaitMax);
    }
  }
  if (const std::string_view text = request.get("index"); !text.empty()) {
    const auto index = parse_number<uint64_t>(text);
    if (!index) return fail("Invalid index");
    request.index = *index;
  }
  return ok();
}

std::string escaped_for_location(std::string_view text) {
  return percent_escaped(text, [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return (byte < 0x80 && std::isalnum(byte) != 0) || c == '/';
  });
}

}  // namespace

std::string format_duration(std::chrono::nanoseconds time) {
  const auto in = [](std::chrono::nanoseconds part, double unit) {
    return static_cast<double>(part.count()) / unit;
  };
  using namespace std::chrono_literals;
  if (time > 0ns && time < 1us) return fmt::format("{}ns", time.count());
  if (time > 0ns && time < 1ms) return fmt::format("{}µs", in(time, 1e3));
  if (time > 0ns && time < 1s) return fmt::format("{}ms", in(time, 1e6));
  std::string text;
  if (time >= 1h) text += fmt::format("{}h", time / 1h);
  if (time >= 1min) text += fmt::format("{}m", time % 1h / 1min);
  text += fmt::format("{:.9f}", in(time % 1min, 1e9));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text + 's';
}

Result<Request> Request::parse(net::HttpRequest http) {
  const auto bad_escape = [] { return fail("Invalid escape in the URL; write % as %25"); };
  Request request;
  request.method = http.method;
  request.body = std::move(http.body);
  std::optional<std::string> path = strictly_percent_decoded(http.path);
  if (!path) return bad_escape();
  request.path = std::move(*path);
  for (std::string_view query = http.query; !query.empty();) {
    std::string_view pair = take_until(query, '&');
    auto name = http::decode_escapes(take_until(pair, '='));
    auto value = http::decode_escapes(pair);
    if (!name || !value) return bad_escape();
    request.parameters.emplace(std::move(*name), std::move(*value));
  }
  request.wants_text = http.header("accept").starts_with("text/plain");
  request.token = token_of(http, request.get("token"));
  // Some clients add their default parameters to every request. They matter only in queries.
  const bool is_query = request.method == "GET" && !request.is_for_agent();
  for (const Status& valid : {read_consistency(request), read_blocking(request)}) {
    if (!valid && is_query) return tl::unexpected(valid.error());
  }
  return request;
}

std::string_view Request::get(std::string_view name) const {
  const auto [first, end] = parameters.equal_range(name);
  return first == end ? std::string_view() : first->second;
}

std::vector<std::string_view> Request::all(std::string_view name) const {
  std::vector<std::string_view> values;
  for (auto [each, end] = parameters.equal_range(name); each != end; ++each) {
    values.emplace_back(each->second);
  }
  return values;
}

std::string Request::url_with_single_slashes() const {
  std::string url = escaped_for_location(path);
  const auto are_slashes = [](char a, char b) { return a == '/' && b == '/'; };
  url.erase(std::unique(url.begin(), url.end(), are_slashes), url.end());
  char mark = '?';
  for (const auto& [name, value] : parameters) {
    url += fmt::format("{}{}={}", std::exchange(mark, '&'), escaped_for_location(name),
                       escaped_for_location(value));
  }
  return url;
}

}  // namespace kvorum::consul
