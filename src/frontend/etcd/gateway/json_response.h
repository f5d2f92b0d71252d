// Turns the protobuf of a response into JSON, piece by piece. As in etcd, fields have their own
// names, 64-bit numbers are strings, and zeros are left out. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/schema.h"
#include "grpc/status.h"

namespace kvorum::etcd::gateway {

// It holds at most one field that is no message. The service has written the response, so it is
// well-formed, and the elements of a list follow each other. Unknown fields are skipped.
class ResponseWriter {
 public:
  // Both append to `out`.
  void begin(const schema::Message& message, size_t bytes, std::string& out);
  void write(std::string_view bytes, std::string& out);

  // No message is incomplete.
  bool is_done() const { return levels_.empty(); }
  size_t held_bytes() const { return partial_.size(); }

 private:
  struct Level {
    const schema::Message* message;
    uint64_t end;                         // as a position in the response
    const schema::Field* last = nullptr;  // that was written
  };

  size_t write_field(std::string_view bytes, std::string& out);
  void write_name(const schema::Field& field, std::string& out);
  void close_levels(std::string& out);

  std::vector<Level> levels_;
  uint64_t position_ = 0;
  std::string partial_;  // the beginning of a field
};

int http_status_of(grpc::Code code);
// The body of a call that has failed, and the last line of a stream that has.
std::string error_json(const grpc::Status& status);
std::string stream_error_json(const grpc::Status& status);
// Bytes that are not UTF-8 become U+FFFD.
std::string quoted_json(std::string_view text);

}  // namespace kvorum::etcd::gateway
