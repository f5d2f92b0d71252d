// Backend: what the etcd port needs from its node. It is called on the port's thread, and must not
// block.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "etcd/commands.h"
#include "etcd/messages.h"
#include "frontend/etcd/link.h"
#include "net/address.h"

namespace kvorum::etcd {

// The client that a link represents.
struct Client {
  net::Endpoints endpoints;
  std::string user = {};  // empty: it has no token
  std::string token = {};
};

class Backend {
 public:
  enum class Reads : uint8_t { kLinearizable, kLocal };

  // For Status and Alarm.
  struct Health {
    uint64_t leader = 0;  // 0: none
    uint64_t commit_index = 0;
    uint64_t applied_index = 0;
    bool lacks_space = false;
    bool is_damaged = false;
    bool is_learner = false;
  };

  virtual ~Backend() = default;

  // The node treats the link as if that client had connected and logged in.
  virtual std::unique_ptr<Link> link_for(const Client& client, Reads reads) = 0;
  // A link that may do everything. Its reads are local.
  virtual std::unique_ptr<Link> own_link() = 0;

  // A local read finds at least this revision. It may be 0 after a start.
  virtual int64_t revision() const = 0;
  // While this is true, the port's loop must be woken whenever revision() has risen.
  virtual void set_watching(bool watching) = 0;
  // Changes whenever a client may have lost its access.
  virtual uint64_t access_version() const = 0;

  // False until the node serves clients.
  virtual bool is_ready() const = 0;
  // False once the node has been without a leader for longer than an election takes.
  virtual bool has_leader() const = 0;
  virtual Header header(int64_t revision) const = 0;
  virtual Health health() const = 0;
  // Nothing while the node does not know its address.
  virtual std::optional<Announcement> announcement() const = 0;
};

}  // namespace kvorum::etcd
