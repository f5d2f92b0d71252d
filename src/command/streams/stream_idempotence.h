// XADD's options IDMP and IDMPAUTO, which add a message only once. XCFGSET sets their limits.
#pragma once

#include <optional>
#include <string_view>

#include "command/spec.h"
#include "state/collection/stream_producers.h"

namespace kvorum::command {

struct Idempotence {
  std::string_view producer;
  std::string_view message;  // empty: the fields identify it, in any order
};

// Whether `rest` begins with one of the options and its arguments.
bool is_idempotence_option(Args rest);
// Parses the option at `i`, and moves `i` to its last argument. False: an error reply was written.
bool parse_idempotence(Args args, size_t& i, std::optional<Idempotence>& option,
                       resp::ReplyWriter& reply);

ProducedMessage produced_message(const Idempotence& option, Args fields);

}  // namespace kvorum::command
