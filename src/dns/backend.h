// Backend: what the DNS thread needs from its node. No call may block.
#pragma once

#include <string>
#include <string_view>

#include "base/clock.h"
#include "net/fd.h"

namespace kvorum::dns {

class Backend {
 public:
  virtual ~Backend() = default;
  // Serves `socket` as a RESP client, or closes it.
  virtual void accept(net::Fd socket) = 0;
  virtual std::string password() const = 0;
  // Whether the node has heard from a leader recently enough to answer.
  virtual bool fresh(Monotonic now) const = 0;
  virtual void warn(std::string_view message) = 0;
};

}  // namespace kvorum::dns
