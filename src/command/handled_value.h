// Some writes return or rewrite a whole value although their arguments are short, such as APPEND or
// COPY. A few bytes of input can make every member write a value of the maximum size, which takes
// as long as many other writes. Rows declare such a value in Write::handles.
#pragma once

#include <cstdint>
#include <optional>

#include "command/spec.h"
#include "state/keyspace.h"

namespace kvorum::command {

// INCRBYFLOAT refuses longer numbers (real.cc).
inline constexpr uint64_t kNumberBytesMax = 5120;

// For Write::handles: the value at args[1].
std::optional<HandledValue> handled_value(Args args);
// The values at these keys, of which there is at least one.
HandledValue handled_values(Args keys);

// The current size of the value that a call handles, or more if the call takes longer than this
// size suggests. 0 if it handles none.
uint64_t handled_bytes(const Write& write, Keyspace& keys, Args args);

// For Write::returns: the value at a key, if it has this type. It does not count as an access.
std::optional<storage::Record> peek_value(Keyspace& keys, std::string_view key,
                                          storage::ValueType type);

// The error of a write that did not remove anything, because its reply might not arrive.
inline constexpr std::string_view kNotReturned =
    "TRYAGAIN the replies to other writes leave no room for these elements, so they were not "
    "removed";

// For writes that remove what they return, such as LPOP: the reply is all that is left of it, so it
// must arrive. Call this before removing so many bytes of elements. Then the reply has room for
// them, no matter what others return in the same log entry. False: an error was written,
// because that exceeds SizeLimits::reply_bytes_max, or what the client's node can hold. That node
// takes one element of any size, or nobody could remove it from a queue.
[[nodiscard]] bool may_return(Keyspace& keys, uint64_t bytes, resp::ReplyWriter& reply,
                              uint64_t elements = 1);

// Limits how much one command reads from keys that it names (BITOP, PFMERGE) to
// SizeLimits::read_bytes_max.
class ReadAllowance {
 public:
  explicit ReadAllowance(const Keyspace& keys);
  // Call this for each value. False: an error reply was written.
  [[nodiscard]] bool take(uint64_t value_bytes, resp::ReplyWriter& reply);

 private:
  const uint64_t bytes_max_;
  uint64_t bytes_ = 0;
};

}  // namespace kvorum::command
