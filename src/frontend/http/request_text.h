// Parsers for the untrusted parts of a request that net::HttpParser leaves as text.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::http {

struct Credentials {
  std::string user;
  std::string password;
};

// header = "Basic " base64(user ":" password). An empty user means "default".
std::optional<Credentials> parse_basic(std::string_view header);

// query = name "=" value {"&" name "=" value}, with %xx for any byte and + for a space.
// Fails if an escape is malformed or a name is repeated.
using Query = std::map<std::string, std::string>;
std::optional<Query> parse_query(std::string_view text);
std::string format_query(const Query& query);
std::optional<std::string> parameter(const Query& query, const std::string& name);

// path = "/" route "/" argument, with %xx for any byte. Fails if the argument is empty.
std::optional<std::string> path_argument(std::string_view path);

// For a name or a value of a query.
std::optional<std::string> decode_escapes(std::string_view text);

}  // namespace kvorum::http
