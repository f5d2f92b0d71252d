// Stream: the value of a stream key. An entry has an id that is greater than those before it, and
// fields with values. Entries are always rows of their own: nearly all streams are large, and an
// entry is written once. The key's row only changes with the stream, not with what groups read.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "state/collection/body.h"
#include "state/collection/edit.h"
#include "state/collection/stream_blocks.h"
#include "state/collection/stream_id.h"

namespace kvorum::command {

//   rest = first:id last:id max-deleted:id added:varint era:varint groups:varint groups-made:varint
//          [blocks]
//   body = 'e' era:u32be id -> words:varint (field value)*   packed strings
//        | blocks, see stream_blocks.h
//        | groups, see stream_group.h
//        | producers, see stream_producers.h
//
// Rows before `first` and of earlier eras do not exist for readers. They are about to be removed.
// An era ends when the ids begin again from a lower one (XSETID), or all entries are removed.
class Stream {
 public:
  // For reads. `stored` is the value of the key's row; empty for a key that does not exist.
  Stream(Keyspace& keys, std::string_view stored);

  struct Head {
    uint64_t length = 0;
    StreamId first;        // 0-0 if there are no entries
    StreamId last;         // the greatest id that was ever added, or what XSETID set
    StreamId max_deleted;  // by XDEL
    uint64_t added = 0;    // entries, since the stream exists
    uint32_t era = 0;
    uint64_t groups = 0;
    uint32_t groups_made = 0;  // numbers the groups
    StreamBlocks::State blocks;
  };
  const Head& head() const { return head_; }
  uint64_t length() const { return head_.length; }
  // The id of the newest entry. There must be one.
  StreamId top();
  bool contains(StreamId id);
  // The size of an entry's fields; 0 if it does not exist.
  uint64_t bytes_of(StreamId id);
  // The number of entries from one id to another, which is not included.
  uint64_t count_between(StreamId from, StreamId end);
  // The id that follows the oldest `entries`, which must not be all. nullopt: the view is lost.
  std::optional<StreamId> id_after(uint64_t entries);

  // The entries from one id to another, both included, until `visit` returns false. `fields` are
  // as in a row.
  using Visit = FunctionRef<bool(StreamId id, std::string_view fields)>;
  void for_each(StreamId from, StreamId to, const Visit& visit);
  void for_each_back(StreamId from, StreamId to, const Visit& visit);

  // Only if the key exists.
  Body& body() { return *body_; }

 protected:
  NumberBytes era_row() const { return NumberBytes::u32_be(head_.era); }
  Joined entry_row(StreamId id) const { return Joined(era_row(), row_of(id)); }

  Keyspace& keys_;
  Head head_;
  std::optional<Body> body_;
};

// How many of the oldest entries to remove.
struct StreamTrim {
  std::optional<uint64_t> length_max;
  std::optional<StreamId> id_min;
  bool approximate = false;  // only whole blocks, so that most calls remove nothing
  uint64_t removed_max = 0;  // 0: no limit
};

// Writes a stream, but tells of no changes. For the changes of commands, see StreamEdit.
class StreamWriter : public Stream {
 public:
  // `stored` is empty for a new stream.
  StreamWriter(Keyspace& keys, std::string_view stored);

  // `id` must be greater than the last one. `fields` are names and values.
  void put(StreamId id, std::span<const std::string_view> fields);
  // `last` must not be lower than an entry.
  void put_ids(StreamId last, uint64_t added, StreamId max_deleted);

  // For groups: the number of the next one.
  uint32_t add_group();
  void remove_group();

  // What the key's row must hold.
  std::string stored() const;

 protected:
  StreamBlocks blocks() { return {*this, head_.blocks}; }
};

// For writes. Tells of each change. Call finish() at the end. An empty stream is not removed.
class StreamEdit : public StreamWriter {
 public:
  StreamEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record);

  // See put().
  void add(StreamId id, std::span<const std::string_view> fields);
  // Returns whether the entry existed.
  bool remove(StreamId id);
  // Returns how many entries it removed. See SizeLimits::trimmed_entries_max.
  uint64_t trim(const StreamTrim& rule);
  // The same, but skips the entries after `last` and those that `may_remove` refuses. As in Redis,
  // it is never approximate.
  uint64_t trim_if(const StreamTrim& rule, StreamId last,
                   const FunctionRef<bool(StreamId)>& may_remove);
  // `last` must not be lower than an entry.
  void set_ids(StreamId last, std::optional<uint64_t> added, std::optional<StreamId> max_deleted);
  void tell(const EventKind& event) { edit_.tell(event, std::nullopt); }

  void finish();

 private:
  struct Cut {
    uint64_t entries = 0;
    StreamId first;  // the first entry that remains, if any does
  };
  std::optional<Cut> find_cut_from_end(const StreamTrim& rule);
  Cut find_cut(const StreamTrim& rule, uint64_t most);
  void remove_before(const Cut& cut);
  void remove_all();

  const std::string_view key_;
  CollectionEdit edit_;
};

}  // namespace kvorum::command
