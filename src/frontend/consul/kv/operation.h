// KvOperation: one step of a transaction, parsed. A write to /v1/kv is a transaction of one step.
// No I/O; any thread. Errors are the bodies of replies with status 400.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "frontend/consul/request.h"

namespace kvorum::consul {

struct KvOperation {
  // For a PUT or DELETE.
  static Result<KvOperation> of(const Request& request, std::string_view name);
  bool writes() const;

  std::string verb;  // the script reports an unknown one
  std::string name;
  std::string value;
  std::string session;
  uint64_t flags = 0;
  uint64_t index = 0;
};

// net::HttpParser has limited the size of the body.
Result<std::vector<KvOperation>> parse_transaction(std::string_view body);

}  // namespace kvorum::consul
