// StringValue: reads a string, or parts of it, however it is stored. Since feature level 7, a long
// string has the stored type kChunkedString. Its key's row holds a head, and its bytes are chunks
// in element rows. Missing chunks, and what is missing at the end of a chunk, are zeros.
//
//   head    = body:id size:varint chunk_bits:u8 last_delta:id snapshot:id delta_bytes:varint note
//   id      = revision:varint change:varint
//   row key = body:id number:u32be
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/event_id.h"
#include "base/joined.h"
#include "storage/store/store.h"

namespace kvorum::command {

// A longer string gets chunks when a part of it changes. They are small, because each change copies
// one.
inline constexpr uint64_t kPatchedRowBytesMax = 2048;
inline constexpr uint8_t kPatchedChunkBits = 10;
// A longer string gets chunks even if it is written as a whole. They are larger, because it is
// likely to be read and replaced as a whole too.
inline constexpr uint64_t kWholeRowBytesMax = 1 << 20;
inline constexpr uint8_t kWholeChunkBits = 14;

// Whether a record, as it is stored, is that of a string.
inline bool holds_string(const storage::Record& stored) {
  return stored.header.type == storage::ValueType::kString ||
         stored.header.type == storage::kChunkedString;
}

struct StringHead {
  EventId body = {};
  uint64_t size = 0;
  uint8_t chunk_bits = kPatchedChunkBits;
  // For the history (history_values.h).
  EventId last_delta = {};   // equals `snapshot` if no delta came after that
  EventId snapshot = {};     // deltas up to this one do not depend on the stored string
  uint64_t delta_bytes = 0;  // what the later ones weigh
  // What the last change knew about the string, to save later commands from reading it.
  std::string note = {};

  static StringHead decode(std::string_view stored);
  void encode(std::string& out) const;
  // No event up to this one is rebuilt from the stored string.
  void end_deltas(EventId id);
  uint64_t chunk_bytes() const { return uint64_t{1} << chunk_bits; }
  // What the keys of all chunks begin with.
  std::string prefix() const;
  // The key of the chunk that holds this byte.
  Joined row(uint64_t offset) const;
};

// Bytes that replace those at an offset.
struct StringPatch {
  uint64_t offset = 0;
  std::string_view bytes;
};

bool is_all_zeros(std::string_view chunk);

class StringValue {
 public:
  // `stored` is a string's record as it is stored. A missing one is empty. Unless the string has
  // chunks, this object is only valid as long as the record.
  StringValue(storage::View& view, const std::optional<storage::Record>& stored);

  // As commands see it: the type is kString.
  const std::optional<storage::KeyHeader>& header() const { return header_; }
  bool exists() const { return header_.has_value(); }
  uint64_t size() const { return head_ ? head_->size : plain_.size(); }
  const std::optional<StringHead>& head() const { return head_; }
  std::string_view note() const { return head_ ? std::string_view(head_->note) : ""; }

  // Bytes after the end are zeros.
  void read(uint64_t offset, std::span<char> into) const;
  // The bytes [begin, end), which must exist. The result may point into `buffer`.
  std::string_view range(uint64_t begin, uint64_t end, std::string& buffer) const;
  std::string_view whole(std::string& buffer) const { return range(0, size(), buffer); }
  // The same in consecutive pieces, until `visit` returns false. It must not use the view.
  using Visit = std::function<bool(uint64_t offset, std::string_view piece)>;
  void for_each_piece(uint64_t begin, uint64_t end, const Visit& visit) const;
  void append_to(std::string& out) const;

 private:
  void append_range(uint64_t begin, uint64_t end, std::string& out) const;

  storage::View* view_;
  std::optional<storage::KeyHeader> header_;
  std::string_view plain_;
  std::optional<StringHead> head_;
};

}  // namespace kvorum::command
