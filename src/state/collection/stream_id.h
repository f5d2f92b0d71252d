// StreamId: the id of an entry of a stream, `<ms>-<seq>`. Parses ids as Redis does.
#pragma once

#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/joined.h"

namespace kvorum::command {

struct StreamId {
  uint64_t ms = 0;  // Unix time in milliseconds, unless the client chose the id
  uint64_t seq = 0;

  constexpr auto operator<=>(const StreamId&) const = default;
  // nullopt: there is none.
  std::optional<StreamId> next() const;
  std::optional<StreamId> previous() const;
  std::string to_string() const;
};

inline constexpr StreamId kStreamIdMax{std::numeric_limits<uint64_t>::max(),
                                       std::numeric_limits<uint64_t>::max()};

// 16 bytes that sort like the ids.
inline constexpr size_t kStreamIdBytes = 16;
inline Joined row_of(StreamId id) {
  return Joined(NumberBytes::u64_be(id.ms), NumberBytes::u64_be(id.seq));
}
StreamId stream_id_in(std::string_view row);

//   id = ms:varint seq:varint
StreamId read_stream_id(ByteReader& reader);
void write_stream_id(ByteWriter& writer, StreamId id);

// `missing_seq` is used if the text only consists of the milliseconds.
std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t missing_seq = 0);
// The milliseconds of "<ms>-*".
std::optional<uint64_t> parse_partial_stream_id(std::string_view text);

}  // namespace kvorum::command
