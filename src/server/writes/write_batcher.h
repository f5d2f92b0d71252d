// WriteBatcher: collects the writes that a client loop reads from all its connections in one turn.
// They travel as one batch and become one log entry. Reads may ride between them. It remembers
// which connection waits for which reply, and delivers outcomes in the order in which the batches
// were sent.
#pragma once

#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/feature_level.h"
#include "base/function_ref.h"
#include "command/acl/caller.h"
#include "command/batch.h"
#include "command/executable.h"
#include "raft/limits.h"
#include "replica/consensus/group_commit.h"
#include "replica/stage_messages.h"
#include "server/session/session.h"
#include "server/session/tracking_state.h"
#include "server/writes/batch_timing.h"

namespace kvorum::replica {
class RaftStage;
}  // namespace kvorum::replica

namespace kvorum::server {

// The maximum size of one write. It leaves room in the entry for the writes that were added before
// it in the same turn.
inline constexpr size_t kWriteBytesMax = raft::kEntryDataBytesMax - (size_t{1} << 20);
inline constexpr std::string_view kTooLongToWrite =
    "ERR the write is too long to be replicated; nothing was written";

inline constexpr std::string_view kWithdrawnReply =
    "-TRYAGAIN the connection ended before there was a leader; nothing was written\r\n";

// For the reply to a transaction.
inline bool has_run(const WriteReply& reply) {
  return !reply.bytes.starts_with('-') && !command::is_null_reply(reply.bytes);
}
// Whether the rest of the target's chain was not executed, although its batch was.
inline bool breaks_chain(const WriteTarget& target, const WriteReply& reply) {
  return target.may_block &&
         (command::is_null_reply(reply.bytes) || reply.bytes == kWithdrawnReply);
}

class WriteBatcher {
 public:
  // `value_bytes_max` becomes part of the entries, so that every node applies the same limit. A
  // batch that reaches `entry_bytes_max` is sent immediately. Beyond `in_flight_bytes_max`, the
  // loop accepts no more writes from its sockets.
  WriteBatcher(uint32_t loop, replica::RaftStage& raft, size_t entry_bytes_max,
               size_t in_flight_bytes_max, uint64_t value_bytes_max);

  bool congested() const { return in_flight_bytes_ + building_.bytes() > in_flight_bytes_max_; }
  // Whether a write may be added now that handles this many bytes of values besides its arguments
  // (command::Write). Only few of these may be in flight at once, because each takes long and
  // delays all later writes.
  bool has_room_for(uint64_t handled_bytes) const {
    const uint64_t sum = handled_in_flight_ + handled_building_;
    return handled_bytes == 0 || sum == 0 || sum + handled_bytes <= kHandledBytesMax;
  }
  // Whether a write that was answered with an error may still be executed.
  bool has_open_outcome() const { return last_failed_; }

  void set_work_limits(const command::WorkLimits& limits) { work_limits_ = limits; }
  void set_value_bytes_max(uint64_t bytes);
  void set_reply_bytes_max(size_t bytes) { reply_bytes_max_ = bytes; }  // see ReplyBuffer
  // For the next write: see ScriptTrace::with_arguments.
  void want_script_arguments() { script_arguments_ = true; }
  // For the next write: see Account::permissions.
  void restrict_scripts(std::string_view permissions) { building_.restrict_scripts(permissions); }
  // For the next write, after restrict_scripts(): see logged_author().
  void sign(std::string_view author) {
    if (!author.empty()) building_.sign(author);
  }
  // For the next write, which otherwise counts as the node's own: see caller_of(). `caller` must
  // stay valid until that write is added.
  void set_caller(std::string_view caller) { caller_ = caller; }
  // The users against which all further writes were checked (command/acl/user_versions.h).
  void set_users_version(std::optional<uint64_t> version);
  void add(const WriteTarget& target, resp::Protocol protocol, command::Args args,
           uint64_t handled_bytes = 0);
  // `protocols` has the protocol of each command's reply. If it is empty, all of them use
  // `protocol`.
  void add_transaction(const WriteTarget& target, resp::Protocol protocol,
                       std::span<const command::Watched> watches,
                       std::span<const std::vector<std::string>> commands,
                       std::vector<resp::Protocol> protocols, uint64_t handled_bytes = 0);
  // Adds a read behind the writes so far. The caller adds its commands to the result.
  command::Riders& add_rider(const WriteTarget& target, command::Rider rider);
  // The weight of all riders in flight.
  uint64_t riding_bytes() const { return riding_in_flight_ + riding_building_; }
  // Call this at the end of every turn. Sends the batch if it is time (BatchTiming, GroupCommit).
  // Returns when the next turn is needed at the latest; 0: at once.
  [[nodiscard]] Monotonic finish_turn(bool leads);
  // Sends the batch immediately.
  void flush();

  // The place of the next write that is added.
  WriteReference next() const { return {first_sent_ + sent_.size(), targets_.size()}; }
  // Takes back a write in flight, unless it is executed first. Its outcome is delivered as usual,
  // with kWithdrawnReply if this has worked. If that is certain, `unsent` is called before, on any
  // thread.
  void withdraw(WriteReference write, std::function<void()> unsent = {});
  // The same for all writes of a session that has left whose purpose is their reply, such as LPOP.
  void withdraw_pops(uint64_t session_id);

  // The session that waits for an item of a batch in flight.
  const WriteTarget& target(uint64_t batch, size_t item) const;
  void for_each_in_flight(const FunctionRef<void(const WriteTarget&, WriteReference)>& visit) const;
  // How long ago a batch in flight was sent.
  Monotonic age(uint64_t batch) const {
    return clock_.monotonic() - sent_.at(batch - first_sent_).sent_at;
  }

  // If a connection has no writes in flight, all its writes are at or before this one.
  WriteReference answered() const { return {first_sent_ - 1, std::numeric_limits<size_t>::max()}; }

  // Records an outcome. Then calls `deliver` for the items and riders of each finished batch,
  // unless an earlier batch holds it back.
  using Deliver = std::function<void(const WriteTarget&, const WriteReply&)>;
  void complete(replica::BatchOutcome outcome, const Deliver& deliver);

 private:
  struct SentBatch {
    std::vector<WriteTarget> targets;
    size_t bytes = 0;
    uint64_t handled_bytes = 0;
    bool answered = false;
    replica::BatchOutcome outcome;
    Monotonic sent_at{0};
    std::shared_ptr<const command::Riders> riders = {};
    std::vector<WriteTarget> rider_targets = {};
    uint64_t riding_bytes = 0;
  };

  static constexpr uint64_t kHandledBytesMax = 8 << 20;

  void mark(const WriteTarget& target);
  void note(const WriteTarget& target, resp::Protocol protocol, uint64_t handled_bytes);
  std::string take_batch();
  static void deliver_all(const std::shared_ptr<SentBatch>& batch, const Deliver& deliver);

  const uint32_t loop_;
  replica::RaftStage& raft_;
  const Clock& clock_;
  const size_t entry_bytes_max_;
  const size_t in_flight_bytes_max_;

  uint64_t value_bytes_max_;
  command::WorkLimits work_limits_;
  std::optional<uint64_t> users_version_;
  std::string_view caller_ = command::acl::kNodeAsCaller;
  command::BatchBuilder building_;
  std::vector<WriteTarget> targets_;
  std::vector<resp::Protocol> protocols_;
  command::CommandProtocols command_protocols_;
  bool any_resp3_ = false;
  bool script_arguments_ = false;
  size_t reply_bytes_max_ = resp::ReplyWriter::kUnbounded;
  uint64_t handled_building_ = 0;
  size_t size_factor_ = 1;
  std::shared_ptr<command::Riders> riders_;  // null if there are none
  std::vector<WriteTarget> rider_targets_;
  uint64_t riding_building_ = 0;
  BatchTiming timing_;
  replica::GroupCommit group_{replica::GroupCommit::Writers::kClients};

  std::deque<SentBatch> sent_;
  uint64_t first_sent_ = 1;  // the number of sent_.front()
  size_t in_flight_bytes_ = 0;
  uint64_t handled_in_flight_ = 0;
  uint64_t riding_in_flight_ = 0;
  bool last_failed_ = false;  // the batch that was answered last
};

}  // namespace kvorum::server
