// Backend: what the DNS thread needs from its node. Only serial_offset() may block, briefly.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "client/login_link.h"

namespace kvorum::dns {

class Backend {
 public:
  virtual ~Backend() = default;
  // As dns.user, or as the node itself if that is empty. `name` appears in CLIENT LIST.
  virtual client::LocalAccess own_access(const std::string& name) = 0;
  // At which clients reach this node.
  virtual std::string own_host() const = 0;
  // Whether the node has heard from a leader recently enough to answer.
  virtual bool fresh(Monotonic now) const = 0;
  // What this cluster adds to a revision to get a serial. Known once the node serves reads.
  virtual uint32_t serial_offset() const = 0;
  // The node's revision, if it has everything that was committed before `time`.
  virtual std::optional<uint64_t> revision_after(Monotonic time) const = 0;
  // The keys are loaded, or cannot be until an operator acts.
  virtual void end_loading(bool is_loaded) = 0;
  virtual void warn(std::string_view message) = 0;
};

}  // namespace kvorum::dns
