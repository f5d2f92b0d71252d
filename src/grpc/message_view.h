// MessageView: looks up the fields of a protobuf message by their numbers. It points into the
// message, and reads it again for each field, so code that must be fast uses for_each_field. Any
// thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::grpc {

class MessageView {
 public:
  static Result<MessageView> parse(std::string_view message);

  // A missing field is zero or empty. If a field is repeated, its last value counts.
  int64_t number(uint32_t tag) const;
  std::string_view bytes(uint32_t tag) const;
  std::vector<std::string_view> repeated(uint32_t tag) const;

 private:
  explicit MessageView(std::string_view message) : message_(message) {}

  std::string_view message_;  // well-formed
};

}  // namespace kvorum::grpc
