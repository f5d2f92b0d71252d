// What the client loops of different members tell each other.
//
//   query = loop number words        as `words`
//   words  = (length:varint bytes)*
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace kvorum::server {

// The numbers are part of the peer protocol.
enum class NoteKind : uint8_t {
  kLink,       // a packet of the LoopChannel's own ReliableLink, which carries the next two
  kWaiters,    // see WaiterExchange
  kRedirects,  // see TrackingRedirects
  kMessages,   // a packet of the MessageMesh, whose links also order what they carry
  kQuestion,   // a query. It is not sent again, because a late CLIENT KILL would do harm
  kAnswer,
  kReads = 8,  // see command::KeyUses. It is not sent again
};

// A longer note takes the bulk connection.
inline constexpr size_t kOrderedNoteBytesMax = 64 << 10;

struct Note {
  NoteKind kind = NoteKind::kLink;
  std::string body;
};

inline std::string pack_words(const std::vector<std::string>& words) {
  std::string packed;
  for (const std::string& word : words) ByteWriter(packed).string(word);
  return packed;
}

// Empty if they are malformed.
inline std::vector<std::string> unpack_words(std::string_view packed) {
  std::vector<std::string> words;
  ByteReader reader(packed);
  while (reader.ok() && !reader.done()) words.emplace_back(reader.string());
  if (!reader.ok()) words.clear();
  return words;
}

}  // namespace kvorum::server
