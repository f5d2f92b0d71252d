// Request: a message that has arrived at a DNS port.
#pragma once

#include <optional>
#include <string_view>

#include "base/clock.h"
#include "net/address.h"
#include "net/reply_body.h"

namespace kvorum::dns {

struct Request {
  std::string_view bytes;
  const net::SocketAddress& peer;
  bool tcp = false;
  Monotonic arrived{0};
  unsigned deferrals = 0;
  std::optional<uint16_t> update_code{};  // the outcome, once the update has been executed
  net::ReplyBody* body = nullptr;         // if the reply is appended to its text: counts a transfer
};

}  // namespace kvorum::dns
