// Turns the JSON of a request into protobuf, by protobuf's JSON mapping. Any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/json_scanner.h"
#include "base/result.h"
#include "etcd/requests.h"
#include "etcd/schema.h"
#include "grpc/status.h"

namespace kvorum::etcd::gateway {

// Of one request. Base64 and the names of the fields make it longer than its protobuf.
inline constexpr size_t kJsonBytesMax = 2 * kMessageBytesMax;

inline constexpr std::string_view kJsonBlanks = " \t\r\n";

inline bool is_blank_json(std::string_view json) {
  return json.find_first_not_of(kJsonBlanks) == std::string_view::npos;
}

// A field has its own name, or that name in camel case. Unknown fields and nulls are skipped, and
// a blank text is an empty message.
tl::expected<std::string, grpc::Status> to_protobuf(std::string_view json,
                                                    const schema::Message& message);

// Finds the ends of the objects in a stream, and looks at each byte once.
class JsonSplitter {
 public:
  // See grpc::ExchangeHandler::measure_message. What is no object ends after its first byte.
  size_t measure(std::string_view input);

 private:
  JsonScanner scanner_;
  size_t scanned_ = 0;
  size_t depth_ = 0;
};

}  // namespace kvorum::etcd::gateway
