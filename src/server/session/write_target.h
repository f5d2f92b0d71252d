// What a client loop remembers about each command in a batch, and what it gets back (WriteBatcher).
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "command/executor.h"
#include "server/session/tracking_state.h"

namespace kvorum::server {

// The session that waits for one item or rider of a batch. Its id shows whether it still exists.
struct WriteTarget {
  uint32_t slot = 0;
  uint64_t session_id = 0;
  bool silent = false;       // CLIENT REPLY OFF or SKIP: the reply is dropped
  bool transaction = false;  // an EXEC
  const command::CommandSpec* spec = nullptr;
  uint64_t blocked = 0;        // not 0: a try of a write that waits (BlockedWrites)
  uint64_t migration = 0;      // not 0: the removal of a key by MIGRATE (Migrations)
  uint64_t script = 0;         // not 0: the script that it runs (WritingScripts)
  bool changes_users = false;  // its reply is that of a local command (Users)
  bool own = false;            // no client has sent it (OwnWrites)
  bool pops = false;           // a transaction that contains a pop
  bool brief = false;          // see command::is_brief()
  uint64_t request = 0;        // not 0: its number in the session's RequestQueue
  size_t depth = 0;            // how many requests of the session are in batches before it
  bool chained = false;        // it belongs to the session's PopChain
  bool may_block = false;      // and is one of its pops
  uint64_t riding_bytes = 0;   // not 0: it is a rider of this weight (Pipelining)
};

struct WriteReply {
  std::string_view bytes;
  const std::string* buffer = nullptr;  // for a write that has not failed: its batch's replies
  // True if `bytes` is an error for the whole batch: nothing was executed, or the outcome is
  // unknown.
  bool failed = false;
  bool timed_out = false;  // it has failed because its time was over
  // For a transaction: where each command's reply ends, counted from the start of `bytes`.
  std::vector<size_t> element_ends;
  // For a transaction: how many changes it had made after each command.
  std::vector<uint64_t> element_changes;
  Monotonic elapsed{0};  // how long it took to execute
  WriteReference write;
  command::ReachedRevision reached;               // revision 0 if unknown
  const command::ScriptTrace* scripts = nullptr;  // null if it ran none
  // Only for a rider. Its `write` is empty.
  const command::Riders* riders = nullptr;
  size_t rider = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
  raft::Index unexecuted_at;          // see replica::BatchOutcome
  std::shared_ptr<const void> owner;  // of everything that this points to
};

}  // namespace kvorum::server
