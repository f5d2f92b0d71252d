// The JSON of Consul's API: bodies of requests, and strings for replies. Any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/json_scanner.h"
#include "base/result.h"

namespace kvorum::consul {

using Json = nlohmann::json;

// Refuses deep nesting. The error is the body of a reply with status 400.
Result<Json> parse_json(std::string_view text);
// Bytes that are not UTF-8 become U+FFFD, here and in append_quoted().
std::string text_of(const Json& value);
void append_quoted(std::string& out, std::string_view text);

// For ?pretty. It takes the pieces of a text that has no blanks outside of its strings.
class Indenter {
 public:
  void append(std::string& out, std::string_view json);

 private:
  JsonScanner scanner_;
  size_t depth_ = 0;
  bool opened_ = false;
};

// Reads the fields of an object. As in Consul, names match in any letter case and with
// underscores, and null counts as missing. A field of the wrong type reads as missing, and the
// first one sets `error` to the body of a reply with status 400.
class Fields {
 public:
  Fields(const Json& object, std::string& error);

  const Json* find(std::string_view name) const;
  bool is_null(std::string_view name) const;
  std::string text(std::string_view name) const;
  // A null element is an empty text.
  std::vector<std::string> texts(std::string_view name) const;
  bool flag(std::string_view name) const;
  std::optional<uint64_t> number(std::string_view name,
                                 uint64_t most = std::numeric_limits<uint64_t>::max()) const;
  // A text such as "10s", or a number of nanoseconds. An empty text counts as missing.
  std::optional<std::chrono::nanoseconds> duration(std::string_view name) const;
  void reject(std::string_view name, std::string_view expected) const;

 private:
  const Json& object_;
  std::string& error_;
};

}  // namespace kvorum::consul
