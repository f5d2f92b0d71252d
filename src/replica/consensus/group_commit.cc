#include "replica/consensus/group_commit.h"

#include <algorithm>
#include <utility>

#include "replica/stage_messages.h"

namespace kvorum::replica {

namespace {

constexpr std::chrono::milliseconds kGroupSyncMax{4};  // limits the waits
constexpr int64_t kAveragedSyncs = 16;
// So much work takes longer than a sync, and is better begun.
constexpr size_t kGroupWritesMax = 4 * kEntryWritesMax;
constexpr size_t kGroupBytesMax = 4 * kEntryBytesMax;
constexpr size_t kSentWritersMax = 4096;
// Waiting does not pay if members are distant, or if clients rarely write twice in a row.
constexpr uint32_t kVainWaitsMax = 4;
constexpr int64_t kPausedSyncs = 32;

}  // namespace

Monotonic average_sync(Monotonic average, Monotonic took) {
  return average + (std::min<Monotonic>(took, kGroupSyncMax) - average) / kAveragedSyncs;
}

void GroupCommit::add(uint64_t writer, size_t writes, size_t bytes) {
  if (!has_slow_disk()) return;
  waiting_.insert(writer);
  expected_.erase(writer);
  waiting_writes_ += writes;
  waiting_bytes_ += bytes;
}

std::optional<Monotonic> GroupCommit::decide(bool is_answered, Monotonic now) {
  if (sent_at_ && is_answered) expect_writers(now);
  if (waiting_.empty()) return std::nullopt;
  if (std::exchange(expected_before_, expected_.size()) > expected_.size()) returned_at_ = now;
  const bool is_full = waiting_writes_ >= kGroupWritesMax || waiting_bytes_ >= kGroupBytesMax;
  if (has_slow_disk() && !is_full && now >= paused_until_) {
    if ((sent_at_ || !expected_.empty()) && now < deadline()) {
      has_waited_ = true;
      return deadline();
    }
    if (has_waited_) judge_wait(now);
  }
  note_sent(now);
  return std::nullopt;
}

void GroupCommit::expect_writers(Monotonic now) {
  sent_at_.reset();
  expected_ = std::exchange(sent_, {});
  answered_writers_ = expected_.size();
  for (const uint64_t writer : waiting_) expected_.erase(writer);
  expected_before_ = expected_.size();
  answered_at_ = returned_at_ = now;
}

// A client's group may itself wait in the raft stage, and on a follower in that of the leader too.
Monotonic GroupCommit::deadline() const {
  const bool of_clients = writers_ == Writers::kClients;
  if (sent_at_) return *sent_at_ + (of_clients ? 4 : 3) * sync_;
  return of_clients ? std::min(answered_at_ + sync_, returned_at_ + sync_ / 4)
                    : std::min(answered_at_ + 2 * sync_, returned_at_ + sync_ / 2);
}

void GroupCommit::judge_wait(Monotonic now) {
  const size_t missing_max = writers_ == Writers::kClients ? answered_writers_ / 2 : 0;
  if (!sent_at_ && expected_.size() <= missing_max) {
    vain_waits_ -= std::min<uint32_t>(vain_waits_, 1);
  } else if (vain_waits_ < kVainWaitsMax) {
    ++vain_waits_;
  } else {
    paused_until_ = now + kPausedSyncs * sync_;
  }
}

void GroupCommit::note_sent(Monotonic now) {
  if (waiting_.empty()) return;
  if (sent_.size() > kSentWritersMax) sent_.clear();
  sent_.merge(waiting_);
  waiting_.clear();
  expected_.clear();
  waiting_writes_ = waiting_bytes_ = 0;
  has_waited_ = false;
  sent_at_ = now;
}

}  // namespace kvorum::replica
