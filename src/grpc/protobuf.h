// Reads and writes the fields of protobuf messages by their numbers, without generated code. This
// is the boundary to protozero and its exceptions. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/function_ref.h"

namespace kvorum::grpc {

// A field that points into its message.
struct Field {
  enum class Wire : uint8_t { kNumber, kBytes, kFixed };

  uint32_t tag = 0;
  Wire wire = Wire::kNumber;
  int64_t number = 0;           // of a varint
  std::string_view bytes = {};  // of a string, or of a nested message
};

// Visits the fields in their order. False if the message is malformed, or `visit` returns false.
[[nodiscard]] bool for_each_field(std::string_view message, FunctionRef<bool(const Field&)> visit);
// The same for the bytes of a repeated field with packed varints.
[[nodiscard]] bool for_each_packed(std::string_view bytes, FunctionRef<void(int64_t)> visit);

// Appends fields to a string that it does not own. As in proto3, it leaves out zeros and empty
// strings.
class MessageWriter {
 public:
  explicit MessageWriter(std::string& out) : out_(out) {}

  MessageWriter& number(uint32_t tag, int64_t value);
  // An element of a repeated number, or a member of a oneof. It is written even if it is zero.
  MessageWriter& element(uint32_t tag, int64_t value);
  MessageWriter& flag(uint32_t tag, bool value) { return number(tag, value ? 1 : 0); }
  MessageWriter& bytes(uint32_t tag, std::string_view value);
  // A nested message, or an element of a repeated string. It is written even if it is empty.
  MessageWriter& nested(uint32_t tag, std::string_view content);
  // The same, but the caller appends the content.
  MessageWriter& begin_nested(uint32_t tag, size_t content_bytes);

  // How much these functions append.
  static size_t number_size(uint32_t tag, int64_t value);
  static size_t bytes_size(uint32_t tag, size_t value_bytes) {
    return value_bytes == 0 ? 0 : nested_size(tag, value_bytes);
  }
  static size_t nested_size(uint32_t tag, size_t content_bytes);

 private:
  std::string& out_;
};

}  // namespace kvorum::grpc
