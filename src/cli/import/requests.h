// The requests and replies that an import exchanges with its source and its target.
#pragma once

#include <functional>
#include <vector>

#include "base/result.h"
#include "client/fetch.h"

namespace kvorum::import {

using client::Request;
using Requests = std::vector<Request>;
using Replies = std::vector<resp::Value>;

// Sends read-only requests to one side, as a pipeline.
using ReadPipeline = std::function<Result<Replies>(const Requests&)>;

inline Status expect_no_error(const Replies& replies) {
  for (const resp::Value& reply : replies) {
    if (reply.is_error()) return fail("kvorum replied: {}", reply.text);
  }
  return ok();
}

}  // namespace kvorum::import
