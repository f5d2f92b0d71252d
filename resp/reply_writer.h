// ReplyWriter: appends replies to a buffer it does not own, in the connection's protocol. Types
// that RESP2 lacks are converted as in Redis: a map to a flat array, a double to a bulk string, a
// boolean to an integer, a null to a null bulk string.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>

#include "resp/protocol.h"

namespace kvorum::resp {

class ReplyWriter {
 public:
  static constexpr size_t kUnbounded = std::numeric_limits<size_t>::max();

  // A string that would make the buffer longer than `buffer_bytes_max` is omitted. After that,
  // nothing but an error is written beyond this size.
  ReplyWriter(std::string& out, Protocol protocol, size_t buffer_bytes_max = kUnbounded)
      : out_(out), protocol_(protocol), buffer_bytes_max_(buffer_bytes_max) {}

  Protocol protocol() const { return protocol_; }
  std::string& buffer() { return out_; }
  size_t buffer_bytes_max() const { return buffer_bytes_max_; }
  size_t room() const { return buffer_bytes_max_ - std::min(out_.size(), buffer_bytes_max_); }
  // True if something was omitted, so the output is not a valid reply.
  bool incomplete() const { return incomplete_; }
  void leave_out() { incomplete_ = true; }
  // Makes room for so many more bytes, unless nothing is wanted at all.
  void reserve(size_t bytes) {
    if (buffer_bytes_max_ == 0) return;
    buffer_bytes_max_ = std::max(buffer_bytes_max_, out_.size() + bytes);
  }

  // No more than about so many bytes will follow, so the buffer need not grow much beyond that.
  void expect_at_most(size_t bytes) {
    expected_bytes_max_ = out_.size() + std::min(bytes, kUnbounded - out_.size());
  }

  // For a reply whose size alone matters: from now on, bulk() counts its text instead of copying
  // it.
  void count_strings() { counts_strings_ = true; }
  size_t counted_bytes() const { return counted_bytes_; }

  void ok() { out_.append("+OK\r\n"); }
  // `text` must not contain CR or LF.
  void simple(std::string_view text);
  // An array of simple strings, the reply of HELP subcommands.
  void simple_lines(std::span<const std::string_view> lines);
  // `-text`. The error word comes first ("ERR …", "WRONGTYPE …"); CR and LF become spaces.
  void error(std::string_view text);
  void integer(int64_t value);
  void bulk(std::string_view bytes);
  // A bulk string in pieces: append exactly `size` bytes to buffer(), then call end_bulk(). False:
  // it is omitted, so do neither.
  [[nodiscard]] bool begin_bulk(size_t size);
  void end_bulk() { out_.append("\r\n", 2); }
  void null();
  // RESP2 distinguishes a null array (`*-1`) from a null bulk string; RESP3 does not.
  void null_array();
  // These write a header. The caller then writes that many elements (for a map: pairs).
  void array(size_t elements);
  void map(size_t pairs);
  void set(size_t elements);
  // A push in RESP3, an array in RESP2.
  void push(size_t elements);
  // See real_text.h.
  void real(double value);
  void boolean(bool value);
  void big_number(std::string_view digits);
  // `format` is three characters ("txt", "mkd"); a bulk string in RESP2.
  void verbatim(std::string_view format, std::string_view text);
  // `reply` must be a complete reply.
  void raw(std::string_view reply) {
    if (take_room(reply.size())) out_.append(reply);
  }
  // Puts a few bytes, which `write` gives to another writer, before those from `position` on.
  template <class Write>
  void insert(size_t position, const Write& write) {
    std::string piece;
    ReplyWriter writer(piece, protocol_);
    write(writer);
    if (take_room(piece.size())) out_.insert(position, piece);
  }

 private:
  void header(char type, int64_t value);
  void announce(char type, size_t count, size_t elements_each = 1);
  void grow_for_announced();
  void grow_near_limit();
  bool is_spent() const { return incomplete_ && out_.size() > buffer_bytes_max_; }
  bool has_room(size_t bytes) {
    const bool room = bytes <= buffer_bytes_max_ && out_.size() <= buffer_bytes_max_ - bytes;
    if (!room) leave_out();
    return room;
  }
  // The same for bytes that are about to be appended.
  bool take_room(size_t bytes) {
    if (!has_room(bytes)) return false;
    if (out_.size() + bytes > out_.capacity()) [[unlikely]]
      grow_near_limit();
    return true;
  }

  std::string& out_;
  const Protocol protocol_;
  size_t buffer_bytes_max_;
  size_t expected_bytes_max_ = kUnbounded;
  bool incomplete_ = false;
  bool counts_strings_ = false;
  size_t counted_bytes_ = 0;
  size_t announced_ = 0;  // elements, by all headers so far
  size_t strings_ = 0;    // that were written
};

}  // namespace kvorum::resp
