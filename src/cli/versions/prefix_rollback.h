// `kvorum rollback --prefix`: brings all keys with a prefix back to an id, in one transaction.
// That transaction begins with CHECKALL, so it only runs on the keys that it was planned for.
#pragma once

#include <string>
#include <vector>

#include "base/event_id.h"
#include "cli/deadline.h"
#include "client/remote.h"

namespace kvorum::cli {

struct PrefixRollback {
  std::string prefix;
  EventId id;                     // stands for the end of its transaction
  std::vector<std::string> kept;  // keys that stay as they are
  bool dry_run = false;
  Millis patience{0};  // for nodes that fail
};

// Prints the commands and a summary. After a failure nothing has changed, unless it says so.
Status roll_back_prefix(client::Remote& client, const PrefixRollback& rollback);

}  // namespace kvorum::cli
