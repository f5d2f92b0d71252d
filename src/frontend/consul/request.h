// Request: what is common to all requests of Consul's API, parsed. No I/O; any thread.
// net::HttpParser has limited its size.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/mirror.h"
#include "net/http_parser.h"

namespace kvorum::consul {

// Consul's indexes begin at 1, and revisions at 0.
constexpr uint64_t index_of(uint64_t revision) {
  return revision + 1;
}

// As Go writes it, such as "1m30s" or "250ms".
std::string format_duration(std::chrono::nanoseconds time);

// token = [user ":"] password
struct Token {
  auto operator<=>(const Token&) const = default;

  std::string user = "default";
  std::string password{};
  bool given = false;
};

struct Request {
  // The error is the body of a reply with status 400.
  static Result<Request> parse(net::HttpRequest http);

  bool has(std::string_view name) const { return parameters.contains(name); }
  // The first value, or an empty text.
  std::string_view get(std::string_view name) const;
  std::vector<std::string_view> all(std::string_view name) const;
  // These routes describe the agent itself, so Consul ignores parameters such as ?dc there.
  bool is_for_agent() const { return path.starts_with("/v1/agent/"); }
  // Where Consul redirects a path that has "//".
  std::string url_with_single_slashes() const;

  std::string_view method;
  std::string path;
  std::multimap<std::string, std::string, std::less<>> parameters;
  std::string body;
  Token token;
  bool wants_text = false;  // by its header Accept
  client::Freshness consistency = client::Freshness::kLease;
  std::optional<std::chrono::nanoseconds> max_stale;
  uint64_t index = 0;  // of a blocking query
  std::chrono::milliseconds wait = std::chrono::minutes(5);
};

}  // namespace kvorum::consul
