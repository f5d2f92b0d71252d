// The transaction of a session, from MULTI to the reply of EXEC.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "command/executor.h"
#include "server/session/tracking_state.h"

namespace kvorum::server {

struct QueuedCommand {
  const command::CommandSpec* spec = nullptr;
  std::vector<std::string> args;

  std::vector<std::string_view> views() const { return {args.begin(), args.end()}; }
};

// The values that a transaction handles besides those in its arguments. Only for transactions that
// write.
struct HandledByTransaction {
  uint64_t bytes = 0;
  uint64_t returned = 0;  // the part of `bytes` that is only returned
};

// MULTI … EXEC.
struct QueuedTransaction {
  bool open = false;
  bool broken = false;   // a command was refused when it was queued, so EXEC aborts
  bool dropped = false;  // it took too much memory (MemoryShare), so it is broken and keeps nothing
  bool logs_in = false;
  std::vector<QueuedCommand> commands;
  // Selected within the transaction, which comes into effect when it runs.
  std::optional<uint32_t> database = std::nullopt;
  size_t bytes = 0;
  // Determined when EXEC arrives, which may then have to wait.
  std::optional<HandledByTransaction> handled;
};

// An EXEC whose commands on data are done or in flight. Its local commands run one after the other.
// All of them write to the same reply.
struct RunningTransaction {
  std::vector<QueuedCommand> commands;
  size_t next = 0;
  std::vector<std::string> data_replies;  // of the commands on data, in order
  bool cut = false;                       // some of them are errors, because they were too long
  size_t next_data_reply = 0;
  std::vector<EventId> data_seen;  // the last change that each of them saw
  // The replies of its local commands, if those have already run (RequestQueue).
  std::vector<std::string> local_replies;
  size_t next_local_reply = 0;
  std::string reply;
  WriteReference write;  // the transaction's own write; 0 if it only reads
  command::ScriptTrace scripts;
  command::ReachedRevision reached;
  std::vector<std::shared_ptr<const void>> expected_reads;  // see ExpectedReads

  // `data_replies` come from one view.
  void note_read_at(uint64_t revision) {
    data_seen.assign(data_replies.size(), last_change_of(revision));
    reached = {revision};
  }
};

}  // namespace kvorum::server
