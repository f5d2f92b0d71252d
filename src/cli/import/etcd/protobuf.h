// Builds protobuf messages and reads their fields by number, without generated code. This is the
// boundary to protozero and its exceptions. Any thread.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"

namespace kvorum::import::etcd {

struct Field {
  uint32_t tag = 0;
  std::variant<int64_t, std::string_view> value;
};

std::string encode_message(std::initializer_list<Field> fields);

// Points into the bytes that it was parsed from. A missing field is zero or empty.
class Message {
 public:
  static Result<Message> parse(std::string_view bytes);

  int64_t number(uint32_t tag) const;
  std::string_view bytes(uint32_t tag) const;
  std::vector<std::string_view> repeated(uint32_t tag) const;

 private:
  std::vector<Field> fields_;
};

}  // namespace kvorum::import::etcd
