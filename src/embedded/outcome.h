// Outcome: how an operation has ended, in the terms of the C API.
#pragma once

#include <kvorum/kvorum_c.h>

#include <functional>
#include <string>
#include <string_view>

#include "resp/reply_parser.h"

namespace kvorum::embedded {

struct Outcome {
  int code = KVORUM_OK;
  resp::Value reply = {};
  bool ok() const { return code == KVORUM_OK; }
};

// Gets an outcome once. It may run on a thread of the node, so it must not block.
using Done = std::function<void(Outcome)>;

Outcome failure(int code, std::string message);
Outcome outcome_of(resp::Value reply);

resp::Value text_value(std::string_view text);
resp::Value integer_value(uint64_t number);

}  // namespace kvorum::embedded
