// FETCH and FETCHALL: their requests, and their replies as pages. A page refers to the reply that
// it was parsed from. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "resp/reply_parser.h"

namespace kvorum::client {

using Request = std::vector<std::string>;

inline Request fetch(const std::string& key) {
  return {"FETCH", key};
}
// Without a count, the reply has all keys that match.
Request fetch_all(const std::string& pattern, std::optional<size_t> count = std::nullopt,
                  const std::optional<std::string>& after_key = std::nullopt);

// A page of this size is within the limits of all clients here.
inline constexpr size_t kPageBytesMax = (8 << 20) - (128 << 10);
// Adds limits to a FETCHALL. Values that exceed one come as null, and only an empty page is the
// last.
Request limited(Request fetch_all, size_t page_bytes_max, size_t value_bytes_max);

struct Entry {
  const std::string& key;
  const std::string& type;  // as TYPE names it
  const std::string& id;    // of the key's last change
  int64_t ttl_ms;           // negative: none
  // The text of a string, or the elements of a set or hash. Null for other types.
  const resp::Value& value;
  std::string_view created = {};  // the id of its creation; only WITHCREATED
};

// An element of the value of a hash's entry.
struct Field {
  explicit Field(const resp::Value& element)
      : name(element.elements[0].text),
        value(element.elements[1].text),
        ttl_ms(element.elements[2].integer) {}

  const std::string& name;
  const std::string& value;
  int64_t ttl_ms;  // negative: none
};

struct Page {
  static Result<Page> parse(const resp::Value& reply);

  std::string id;  // a watch after this id gets exactly the changes that the page lacks
  std::vector<Entry> entries;
};

}  // namespace kvorum::client
