// StreamProducers: the messages that each producer has recently added to a stream, so that XADD can
// recognize a repetition. A message is forgotten after some time, or when its producer has too
// many newer ones. Later additions remove the rows of expired messages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "state/collection/stream.h"

namespace kvorum::command {

// Both parts are digests of a fixed length.
struct ProducedMessage {
  std::string producer;
  std::string message;
};

//   body = 'i' -> seconds messages-max producers messages added duplicates era   varints
//        | 'j' era:u32be row                              an era ends when the limits change
//   row  = 'c' producer -> messages:varint
//        | 'm' producer message -> time:varint id
//        | 'o' producer number:u64be -> message           number: `added` at that time
//        | 't' number:u64be -> time:varint producer
class StreamProducers {
 public:
  struct Limits {
    uint64_t seconds = 100;
    uint64_t messages_max = 100;  // of each producer
    bool operator==(const Limits&) const = default;
  };
  struct Counts {
    uint64_t producers = 0;
    uint64_t messages = 0;
    uint64_t added = 0;  // since the stream exists, like the next
    uint64_t duplicates = 0;
  };

  StreamProducers(Keyspace& keys, Stream& stream);

  // False: the stream has had neither producers nor limits.
  bool used() const { return used_; }
  const Limits& limits() const { return limits_; }
  // A change forgets all messages.
  void set_limits(const Limits& limits);
  // Without expired messages. nullopt: the read has used up its steps.
  std::optional<Counts> counts();

  // The entry of a message that is remembered. The call then counts as a duplicate.
  std::optional<StreamId> repeat(const ProducedMessage& produced);
  // For a message that repeat() has not found.
  void remember(const ProducedMessage& produced, StreamId id);

 private:
  Joined row(char part, std::string_view first = {}, std::string_view second = {}) const;
  bool is_expired(UnixMillis time) const;
  // The oldest first, until `visit` returns false.
  void for_each_expired(const FunctionRef<bool(const std::string& producer)>& visit);
  uint64_t messages_of(std::string_view producer);
  void forget_oldest_of(std::string_view producer);
  void save();

  Keyspace& keys_;
  Body& body_;
  bool used_ = false;
  Limits limits_;
  Counts counts_;
  uint32_t era_ = 0;
};

}  // namespace kvorum::command
