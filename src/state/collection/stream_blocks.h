// StreamBlocks: where Redis would end the nodes of a stream, because a trim with `~` only removes
// whole nodes. Blocks hold no entries, and can only make a trim remove less than it may. Entries
// from below level 10 belong to no block, and are trimmed in hundreds.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/joined.h"
#include "state/collection/stream_id.h"

namespace kvorum::command {

class Stream;

//   blocks = open:block open-entries:varint oldest-end:id oldest-entries:varint
//   block  = first:id last:id added:varint bytes:varint names:u32be
//   body   = 'b' era:u32be last -> block               the closed blocks, from `oldest-end` on
class StreamBlocks {
 public:
  // Entries that were removed still count here.
  struct Block {
    StreamId first = {};
    StreamId last = {};
    uint64_t added = 0;
    uint64_t bytes = 0;  // of Redis' listpack
    uint32_t names = 0;  // a hash of the first entry's field names, which Redis stores only once
  };
  // A part of the stream's head, so that most commands need no row of a block.
  struct State {
    Block open;                   // gets the next entry, if that fits
    uint64_t open_entries = 0;    // 0: no block is open
    StreamId oldest_end;          // `last` of the oldest closed block; 0-0: there is none
    uint64_t oldest_entries = 0;  // of that block; 0: not counted

    bool has_closed() const { return oldest_end != StreamId{}; }
    bool empty() const { return open_entries == 0 && !has_closed(); }
    static State read(ByteReader& reader);
    void write(ByteWriter& writer) const;
  };

  StreamBlocks(Stream& stream, State& state) : stream_(stream), state_(state) {}

  // Call this before the head counts the entry.
  void add(StreamId id, std::span<const std::string_view> fields);
  // Call these after the head has changed. `many`: rows are removed later, in steps.
  void removed(StreamId id);
  void removed_oldest(bool many);

  // How many of the oldest `entries` form whole blocks that end before `id_min`.
  uint64_t whole(uint64_t entries, std::optional<StreamId> id_min);

 private:
  Joined row(StreamId last) const;
  std::optional<Block> closed_from(StreamId id);
  std::optional<Block> closed_before(StreamId id);
  uint64_t entries_in(StreamId first, StreamId last, uint64_t most);
  void close(const Block& block);
  void erase(const Block& block);
  void reopen();

  Stream& stream_;
  State& state_;
};

}  // namespace kvorum::command
