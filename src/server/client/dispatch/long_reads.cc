#include "server/client/dispatch/long_reads.h"

#include <chrono>
#include <string>

#include "base/overflow.h"
#include "base/splitmix64.h"
#include "base/stage_thread.h"
#include "server/client/dispatch/transaction_reads.h"
#include "server/client_memory.h"
#include "server/command_limits.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

namespace {

// The number of connections limits the reads that wait, and this the arguments that they hold.
constexpr size_t kWaitingBytesMax = 64 << 20;
constexpr uint64_t kAffordableBytesMin = 4 << 20;
constexpr std::string_view kNoMemoryForReply =
    "OOM the node has no memory left for this reply, and its disks are full: read less at once";

size_t bytes_of(const LongRead& read) {
  size_t bytes = sizeof(LongRead);
  for (const QueuedCommand& command : read.commands.commands) {
    bytes += sizeof(QueuedCommand);
    for (const std::string& arg : command.args) bytes += sizeof(std::string) + arg.size();
  }
  return bytes;
}

}  // namespace

class LongReads::Worker final : public Stage {
 public:
  Worker(LongReads& pool, storage::Store& store, replica::NodeState& state, const Clock& clock,
         const RuntimeSettings& settings, replica::ClientGateway& loops)
      : pool_(pool),
        clock_(clock),
        settings_(settings),
        reader_(store.new_long_reader(), state),
        misses_(state, loops),
        uses_(state.key_uses),
        random_(clock.wall_us() + pool.workers_.size()) {
    thread_.host(*this);
  }

  StageThread& thread() { return thread_; }
  void interrupt() { reader_.interrupt(); }
  bool drain() override;

 private:
  void run(LongRead& read);

  LongReads& pool_;
  const Clock& clock_;
  SettingsView settings_;
  LocalReader reader_;
  MissNotices misses_;
  command::KeyUses& uses_;
  uint64_t random_;
  StageThread thread_{"long-reads", Pace::kEqual, Stack::kDeep};
};

LongReads::LongReads(storage::Store& store, replica::NodeState& state, const Clock& clock,
                     const RuntimeSettings& settings, replica::ClientGateway& loops,
                     uint32_t threads) {
  while (workers_.size() < threads) {
    workers_.push_back(std::make_unique<Worker>(*this, store, state, clock, settings, loops));
  }
}

LongReads::~LongReads() {
  for (const auto& worker : workers_) worker->thread().stop();
}

void LongReads::start() {
  for (const auto& worker : workers_) worker->thread().start();
}

void LongReads::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  for (const auto& worker : workers_) worker->interrupt();
  for (const auto& worker : workers_) worker->thread().stop();
}

bool LongReads::post(std::unique_ptr<LongRead>&& read) {
  const size_t bytes = bytes_of(*read);
  {
    const std::lock_guard lock(mutex_);
    if (!waiting_.empty() && waiting_bytes_ + bytes > kWaitingBytesMax) return false;
    waiting_.emplace_back(std::move(read), bytes);
    waiting_bytes_ += bytes;
  }
  for (const auto& worker : workers_) worker->thread().waker().wake();
  return true;
}

std::unique_ptr<LongRead> LongReads::take() {
  const std::lock_guard lock(mutex_);
  if (stopping_ || waiting_.empty()) return nullptr;
  std::unique_ptr<LongRead> read = std::move(waiting_.front().first);
  waiting_bytes_ -= waiting_.front().second;
  waiting_.pop_front();
  return read;
}

bool LongReads::Worker::drain() {
  std::unique_ptr<LongRead> read = pool_.take();
  if (read == nullptr) return false;
  if (read->client.expired()) return true;
  run(*read);
  // Before the reply, so that they precede those of the client's next command.
  misses_.tell();
  LoopMailbox& loop = *read->loop;
  loop.post_read(std::move(read));
  return true;
}

void LongReads::Worker::run(LongRead& read) {
  const Config& config = settings_.get();
  const Monotonic began = clock_.monotonic();
  if (began - read.since > std::chrono::milliseconds(config.server.request_timeout_ms)) {
    read.outcome = LongRead::Outcome::kOverdue;
    return;
  }
  // A read holds at most three times its reply. Unlike a write, it can be refused for that.
  const uint64_t affordable = std::max(overflow::room_bytes() / 3, kAffordableBytesMin);
  const size_t bytes_max = std::min<uint64_t>(reply_bytes_max(config), affordable);
  const std::string_view too_long = bytes_max == affordable ? kNoMemoryForReply : kReplyTooLong;
  bool unchanged = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    read.revision = view.rows().applied_state().revision;
    command::Keyspace keys(view, reader_.now(began), splitmix64(random_), misses_.begin());
    const command::ArgumentLimits limits = argument_limits(config, keys.feature_level());
    keys.set_work_limits(work_limits_of(config, keys.feature_level()));
    keys.set_uses(&uses_, read.touches);
    keys.script().user = read.account->in_scripts();
    unchanged = read_unless_changed(keys, read.watched, limits, read.commands, read.protocol,
                                    bytes_max, read.protocols, too_long);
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
