// What the files of stream commands share.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "command/families.h"
#include "state/collection/stream.h"
#include "state/collection/stream_group.h"

namespace kvorum::command {

// The stream at a key, which is empty if there is no such key. nullopt: an error reply was written.
std::optional<Stream> find_stream(Keyspace& keys, std::string_view key, ReplyWriter& reply);

// The number of the consumer with this name, which is created if necessary. It was seen now.
uint32_t open_consumer(Keyspace& keys, StreamEdit& stream, StreamGroup& group,
                       std::string_view name);

// A name in an error message. As in Redis, it ends at the first zero byte.
inline std::string_view printed_name(std::string_view name) {
  return name.substr(0, name.find('\0'));
}
void write_no_group(std::string_view group, std::string_view key, ReplyWriter& reply);

// An array whose length is not known before its end.
class GrowingArray {
 public:
  explicit GrowingArray(ReplyWriter& reply)
      : reply_(reply), elements_(text_, reply.protocol(), reply.buffer_bytes_max()) {}

  // For the next element.
  ReplyWriter& add() {
    ++count_;
    return elements_;
  }
  uint64_t count() const { return count_; }
  void finish();
  // As a map, if each element is written as a key and a value.
  void finish_map();

 private:
  void write_elements();

  ReplyWriter& reply_;
  std::string text_;
  ReplyWriter elements_;
  uint64_t count_ = 0;
};

void write_entry(StreamId id, std::string_view fields, ReplyWriter& reply);

// These write an error if they return nullopt.
std::optional<StreamId> parse_id(std::string_view text, ReplyWriter& reply);
// Every argument from `first` on.
std::optional<std::vector<StreamId>> parse_ids(Args args, size_t first, ReplyWriter& reply);
// The ends of a range: `-`, `+`, and ids that are excluded because of a `(`.
std::optional<StreamId> parse_start(std::string_view text, ReplyWriter& reply);
std::optional<StreamId> parse_end(std::string_view text, ReplyWriter& reply);

}  // namespace kvorum::command
