// Holds: decides about a command that cannot begin, because it needs a read point or room among the
// writes in flight. It waits (Waits), unless it has waited too long; then it is answered. Used by
// the loop's thread only.
#pragma once

#include <optional>

#include "server/client/dispatch/answers.h"
#include "server/client/read_rules.h"
#include "server/client/waiting/waits.h"

namespace kvorum::server {

class Holds {
 public:
  Holds(const NodeServices& node, Waits& waits, Answers& answers)
      : node_(node), waits_(waits), answers_(answers) {}

  // nullopt if the session's consistency level lets the command read the store now.
  std::optional<Verdict> before_read(Session& session, const Call& call);
  Verdict until_read_point(Session& session, const Call& call);
  Verdict until_room(Session& session, const Call& call);

 private:
  bool times_out(Session& session, const Call& call);

  const NodeServices& node_;
  Waits& waits_;
  Answers& answers_;
};

}  // namespace kvorum::server
