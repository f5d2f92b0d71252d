// Responder: collects the body of one response within a limit on memory. On a member whose client
// has not sent the write, nobody wants the body, and handlers skip what only serves it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "etcd/commands.h"
#include "etcd/messages.h"
#include "grpc/protobuf.h"
#include "state/mvcc/writer.h"

namespace kvorum::command::mvcc {

// A deletion has only its key and revision.
etcd::KeyValue key_value_of(std::string_view key, const Record& record);

class Responder {
 public:
  // With `bytes_max` 0, the body is not wanted.
  Responder(Reader& reader, size_t bytes_max) : reader_(reader), bytes_max_(bytes_max) {}

  // False too once the body has become too large.
  bool is_wanted() const { return bytes_max_ > 0 && !is_too_large_; }
  void give_up() { is_too_large_ = true; }
  // Whether the body and so much more fit. If not, the body is too large from now on.
  bool has_room(size_t working_bytes = 0);

  etcd::Body& body() { return body_; }
  grpc::MessageWriter fields() { return grpc::MessageWriter(body_.literal()); }
  // Adds a key's record as the field `tag`. `key` must not point into the value of a row.
  void add(uint32_t tag, etcd::Form form, std::string_view key, const Record& record);

 private:
  Reader& reader_;
  const size_t bytes_max_;
  etcd::Body body_;
  bool is_too_large_ = false;
};

}  // namespace kvorum::command::mvcc
