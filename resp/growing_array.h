// GrowingArray: an array in a reply whose length is not known before its end. The elements go
// straight into the reply, and the header is put before them at the end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "resp/reply_writer.h"

namespace kvorum::resp {

class GrowingArray {
 public:
  explicit GrowingArray(ReplyWriter& reply) : reply_(reply), begin_(reply.buffer().size()) {}

  // For the next element.
  ReplyWriter& add() {
    ++count_;
    return reply_;
  }
  // False: the reply has become too long.
  bool add(std::string_view text) {
    add().bulk(text);
    return !reply_.incomplete();
  }
  uint64_t count() const { return count_; }

  void finish() {
    reply_.insert(begin_, [this](ReplyWriter& header) { header.array(count_); });
  }
  void finish_set() {
    reply_.insert(begin_, [this](ReplyWriter& header) { header.set(count_); });
  }
  // As a map, if each element is written as a key and a value.
  void finish_map() {
    reply_.insert(begin_, [this](ReplyWriter& header) { header.map(count_); });
  }
  // As the reply of a scan: the cursor, and then the array.
  void finish_page(std::string_view cursor) {
    reply_.insert(begin_, [this, cursor](ReplyWriter& header) {
      header.array(2);
      header.bulk(cursor);
      header.array(count_);
    });
  }

 private:
  ReplyWriter& reply_;
  const size_t begin_;
  uint64_t count_ = 0;
};

}  // namespace kvorum::resp
