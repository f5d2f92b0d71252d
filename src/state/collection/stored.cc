#include "state/collection/stored.h"

#include "base/bytes.h"
#include "base/check.h"

namespace kvorum::command {

void append_body_id(std::string& out, EventId body) {
  out.append(body_id_bytes(body));
}

std::optional<LargeCollection> read_large(std::string_view stored) {
  if (stored.empty() || stored.front() != kLarge) return std::nullopt;
  ByteReader reader(stored.substr(1));
  LargeCollection collection;
  collection.body.revision = reader.varint();
  collection.body.change = static_cast<uint32_t>(reader.varint());
  collection.count = reader.varint();
  CHECK(reader.ok(), "a large collection without a body");
  collection.rest = reader.rest();
  return collection;
}

uint64_t count_of_stored(std::string_view stored) {
  const std::optional<LargeCollection> large = read_large(stored);
  return large ? large->count : static_cast<uint8_t>(stored.at(kSmallCountEnd - 1));
}

std::string write_large(const LargeCollection& collection, size_t more_bytes) {
  std::string stored(1, kLarge);
  append_body_id(stored, collection.body);
  ByteWriter writer(stored);
  writer.varint(collection.count);
  stored.reserve(stored.size() + collection.rest.size() + more_bytes);
  writer.raw(collection.rest);
  return stored;
}

}  // namespace kvorum::command
