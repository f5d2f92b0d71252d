// CountedStrings: strings of a reply that begins with their number, which is only known at the end.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "resp/reply_writer.h"

namespace kvorum::command {

class CountedStrings {
 public:
  explicit CountedStrings(resp::ReplyWriter& reply)
      : reply_(reply), writer_(strings_, reply.protocol(), reply.room()) {}
  CountedStrings(const CountedStrings&) = delete;
  CountedStrings& operator=(const CountedStrings&) = delete;

  // False: the reply has become too long.
  bool add(std::string_view text) {
    writer_.bulk(text);
    ++count_;
    return !writer_.incomplete();
  }

  // For an element that is not a string: the caller writes it.
  resp::ReplyWriter& next() {
    ++count_;
    return writer_;
  }

  void write_array() {
    reply_.array(count_);
    finish();
  }
  void write_set() {
    reply_.set(count_);
    finish();
  }

 private:
  void finish() { writer_.incomplete() ? reply_.leave_out() : reply_.raw(strings_); }

  resp::ReplyWriter& reply_;
  std::string strings_;
  resp::ReplyWriter writer_;
  size_t count_ = 0;
};

}  // namespace kvorum::command
