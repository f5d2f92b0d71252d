// The value of a key's row, if the key holds a collection. A small collection is stored there
// completely. The elements of a large one have rows of their own, which form its body.
//
//   stored = 0 content                        defined by each type
//          | 1 body-id count:varint rest      `rest` is defined by each type
//   body-id = revision:varint number:varint   the bodies that a revision creates are numbered
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/event_id.h"
#include "base/joined.h"

namespace kvorum::command {

// A collection becomes large when it exceeds one of these limits, and stays large. Changing one
// element of a small collection rewrites all of it.
inline constexpr uint64_t kSmallElementsMax = 128;
inline constexpr size_t kSmallBytesMax = 2048;

inline constexpr char kSmall = 0;
inline constexpr char kLarge = 1;

// The content of every small collection begins with the number of its elements, in one byte.
inline constexpr size_t kSmallCountEnd = 2;
// Only elements follow these bytes.
inline constexpr size_t kSmallHeadBytesMax = 12;

struct LargeCollection {
  EventId body;
  uint64_t count = 0;
  std::string_view rest;
};

// nullopt for a small collection.
std::optional<LargeCollection> read_large(std::string_view stored);
// The number of elements.
uint64_t count_of_stored(std::string_view stored);
// The result has room for `more_bytes` of `rest`.
std::string write_large(const LargeCollection& collection, size_t more_bytes = 0);

// No body id is the beginning of another one, and none begins with a zero byte.
inline NumberBytes body_id_bytes(EventId body) {
  return NumberBytes::varints(body.revision, body.change);
}
void append_body_id(std::string& out, EventId body);

// Element rows that belong to no key begin with this: scripts and users. No varint is so long.
inline constexpr std::string_view kAfterBodies = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";

}  // namespace kvorum::command
