#include "server/client/long_reads.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/splitmix64.h"
#include "server/client/loop_group.h"
#include "server/client/transaction_reads.h"
#include "server/client_memory.h"
#include "server/command_limits.h"

namespace kvorum::server {

namespace {

// The number of connections limits the reads that wait, and this the arguments that they hold.
constexpr size_t kWaitingBytesMax = 64 << 20;

size_t bytes_of(const LongRead& read) {
  size_t bytes = sizeof(LongRead);
  for (const QueuedCommand& command : read.commands.commands) {
    bytes += sizeof(QueuedCommand);
    for (const std::string& arg : command.args) bytes += sizeof(std::string) + arg.size();
  }
  return bytes;
}

}  // namespace

LongReads::LongReads(storage::Store& store, const replica::NodeState& state, const Clock& clock,
                     const RuntimeSettings& settings, LoopGroup& loops, Waker& waker)
    : loops_(loops),
      clock_(clock),
      settings_(settings),
      reader_(store.new_long_reader(), state),
      misses_(state, loops),
      random_(clock.wall_us()),
      mailbox_(kWaitingBytesMax, waker) {}

bool LongReads::post(std::unique_ptr<LongRead>&& read) {
  const size_t bytes = bytes_of(*read);
  return mailbox_.try_post(std::move(read), bytes);
}

void LongReads::stop() {
  stopping_.store(true);
  reader_.interrupt();
}

bool LongReads::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (std::unique_ptr<LongRead>& read : inbox_) {
    if (stopping_.load()) break;
    if (read->client.expired()) continue;
    run(*read);
    // Before the reply, so that they precede those of the client's next command.
    misses_.tell();
    ClientLoop& loop = loops_.loop(read->loop);
    loop.post(std::move(read));
  }
  inbox_.clear();
  return true;
}

void LongReads::run(LongRead& read) {
  const Config& config = settings_.get();
  const Monotonic began = clock_.monotonic();
  if (began - read.since > std::chrono::milliseconds(config.server.request_timeout_ms)) {
    read.outcome = LongRead::Outcome::kOverdue;
    return;
  }
  bool unchanged = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    read.revision = view.rows().applied_state().revision;
    command::Keyspace keys(view, reader_.now(began), splitmix64(random_), misses_.begin());
    const command::ArgumentLimits limits = argument_limits(config, keys.feature_level());
    keys.set_work_limits(work_limits_of(config, keys.feature_level()));
    keys.script().user = read.account->restricted();
    unchanged = read_unless_changed(keys, read.watched, limits, read.commands, read.protocol,
                                    reply_bytes_max(config), read.protocols);
    read.hits = keys.hits();
    read.misses = keys.misses();
  });
  reader_.finish_turn();
  read.elapsed = clock_.monotonic() - began;
  read.outcome = !whole      ? LongRead::Outcome::kViewLost
                 : unchanged ? LongRead::Outcome::kRead
                             : LongRead::Outcome::kChanged;
}

}  // namespace kvorum::server
