// OwnWrites: the writes that the port makes without a client. It announces the member's URLs, and
// compacts revisions that have become old. For the port's thread.
#pragma once

#include <memory>

#include "frontend/etcd/context.h"

namespace kvorum::etcd {

class OwnWrites {
 public:
  explicit OwnWrites(Context& context) : context_(context), link_(context.backend.own_link()) {}

  // Call this regularly while the node has a leader.
  void tick();

 private:
  void announce(const Announcement& own);
  void compact_old_revisions();

  Context& context_;
  const std::unique_ptr<Link> link_;
  QueryHandle query_;
  std::optional<std::string> announced_;
  Monotonic announces_at_{0};
  Monotonic compacts_at_{0};
};

}  // namespace kvorum::etcd
