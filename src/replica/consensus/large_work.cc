#include "replica/consensus/large_work.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "raft/configuration.h"
#include "replica/stage_messages.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<> kBusyNote{"busy"};
constexpr std::chrono::milliseconds kBusyNotePeriod{250};
// How long a note, or a piece of a message, shows that the work goes on.
constexpr std::chrono::milliseconds kBusyFor{750};
// Work that ends sooner is ordinary, and excuses nothing.
constexpr std::chrono::milliseconds kUnexcused{100};
// Large work must not keep requests from ever timing out. After this time, it is only excused
// while entries get applied, as in a bulk load, and one tick in kSlowdown counts.
constexpr std::chrono::milliseconds kExcusedMax{120'000};
constexpr uint64_t kSlowdown = 32;
constexpr std::chrono::milliseconds kSamplePeriod{100};
// A thread that uses less than this part of a processor is taken to hang.
constexpr int kWorkingShare = 32;
// A disk that takes longer for each MiB of a large entry is taken to stall.
constexpr std::chrono::milliseconds kWritingOneMiB{125};
constexpr std::chrono::seconds kUpToDateFor{1};

}  // namespace

void LargeWork::receiving() {
  if (ticks_.now() >= piece_until_tick_) receiving_from_tick_ = ticks_.after(kUnexcused);
  piece_until_tick_ = ticks_.after(kUnexcused);
  if (ticks_.now() >= receiving_from_tick_ || ticks_.now() < receiving_until_tick_) {
    receiving_until_tick_ = ticks_.after(kBusyFor);
  }
}

void LargeWork::logging(const raft::PersistRequest& request) {
  for (const raft::EntryPtr& entry : request.entries) {
    if (entry->bytes() < kLargeEntryBytes) continue;
    const auto mebibytes = static_cast<int64_t>(entry->bytes() >> 20);
    if (ticks_.now() >= logging_until_tick_) logging_from_tick_ = ticks_.after(kUnexcused);
    logging_ = request.token;
    logging_until_tick_ = std::max(logging_until_tick_, ticks_.after(mebibytes * kWritingOneMiB));
  }
}

void LargeWork::persisted(raft::WriteToken token) {
  if (token >= logging_) logging_until_tick_ = 0;
}

// Nobody waits for a learner.
void LargeWork::heard(raft::NodeId from, const Note& note) {
  if (!kBusyNote.read(note)) return;
  const bool leads = core_.role() == raft::Role::kLeader;
  if (leads ? raft::is_voter(core_.configuration(), from) : from == core_.leader()) {
    heard_until_tick_ = ticks_.after(kBusyFor);
  }
}

void LargeWork::tick() {
  const uint64_t now = ticks_.now();
  const uint64_t before = std::exchange(last_tick_, now);
  // The applier and the log writer share a thread.
  const bool log_waits = executes() || (now >= logging_from_tick_ && now < logging_until_tick_);
  const bool here = log_waits || now < receiving_until_tick_;
  if (!here && now >= heard_until_tick_) {
    recently_excused_ticks_ -= std::min(recently_excused_ticks_, now - before);
    return;
  }
  uint64_t excused = now - before;
  if (recently_excused_ticks_ < ticks_.of(kExcusedMax)) {
    recently_excused_ticks_ += excused;
    if (log_waits) core_.excuse_disk();
    if (here) stay_ready();
  } else if (now - applied_tick_ < ticks_.of(kExcusedMax)) {
    excused -= now / kSlowdown - before / kSlowdown;
    // By now, entries that keep arriving may hide a disk that stalls, or a node that falls behind.
    if (executes_) core_.excuse_disk();
  } else {
    return;
  }
  excused_ticks_ += excused;
  state_.excused_ns.fetch_add((ticks_.due_at(now) - ticks_.due_at(now - excused)).count());
  if (here || core_.role() == raft::Role::kLeader) tell();
}

// Whether the applier has worked on the same entry for a whole period, or waited for a write-back
// that makes progress.
bool LargeWork::executes() {
  if (ticks_.now() <= sample_.tick + ticks_.of(kSamplePeriod)) return executes_;
  const Sample before =
      std::exchange(sample_, {ticks_.now(), state_.applied_index.load(),
                              state_.executing.processor_time(), state_.store_steps.load()});
  if (sample_.applied != before.applied) applied_tick_ = sample_.tick;
  const Monotonic elapsed = ticks_.due_at(sample_.tick) - ticks_.due_at(before.tick);
  executes_ = before.applied == sample_.applied && before.processor_time &&
              sample_.processor_time &&
              (*sample_.processor_time - *before.processor_time >= elapsed / kWorkingShare ||
               sample_.store_steps != before.store_steps);
  return executes_;
}

// A follower tells its leader, which tells all.
void LargeWork::tell() {
  if (ticks_.now() < next_note_tick_) return;
  next_note_tick_ = ticks_.after(kBusyNotePeriod);
  const bool leads = core_.role() == raft::Role::kLeader;
  for (const raft::Member& member : core_.configuration().members) {
    if (member.id == self_ || (!leads && member.id != core_.leader())) continue;
    peers_.tell(member.id, kBusyNote());
  }
}

// Only for a node that was up to date when the work began.
void LargeWork::stay_ready() {
  const Monotonic now = ticks_.due_at(ticks_.now());
  const Monotonic last(std::max(state_.up_to_date_ns.load(), state_.occupied_ns.load()));
  if (core_.leader() != raft::kNoNode && last.count() != 0 && now - last < kUpToDateFor) {
    state_.occupied_ns.store(now.count());
  }
}

}  // namespace kvorum::replica
