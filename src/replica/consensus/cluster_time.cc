#include "replica/consensus/cluster_time.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<UnixMillis> kTimeNote{"time"};
constexpr NoteType<UnixMillis> kClockNote{"clock"};

constexpr Monotonic kTellTimeEvery = std::chrono::seconds(1);
// A new leader waits for these notes, and one may be lost. So they are repeated soon at first, then
// less often.
constexpr Monotonic kTellFirst = std::chrono::milliseconds(100);
// A new leader waits this long for the clocks of the voters beyond a majority.
constexpr Monotonic kSilentAfter = std::chrono::milliseconds(500);

// The largest corrections, as fractions of the time that has passed. A lock must not expire
// noticeably early, so the time runs at most 1 % fast. It does less harm if a lock expires late.
constexpr int64_t kFasterPart = 100;
constexpr int64_t kSlowerPart = 10;

// Notes take about this long, so a smaller difference means nothing.
constexpr int64_t kJitterUs = 20'000;

// Steering takes 100 times as long as the lag. Beyond this, absolute deadlines would be wrong for
// hours, so a restart of all nodes corrects the time at once.
constexpr uint64_t kKeptLagMsMax = 60'000;
constexpr uint64_t kKeptLagMsMin = 100;  // good clocks differ by less

// Keeps every sum in microseconds within 64 bits, and far below the latest timestamp that followers
// accept.
constexpr UnixMillis kLatest = INT64_MAX / 8000;

int64_t to_us(Monotonic time) {
  return time.count() / 1000;
}

}  // namespace

ClusterTime::ClusterTime(const raft::Core& core, const Clock& clock, PublishedTime& published,
                         Tell tell)
    : core_(core),
      clock_(clock),
      published_(published),
      tell_(std::move(tell)),
      offset_us_(stamped_us() - to_us(clock.monotonic())),
      steered_(clock.monotonic()) {
  published_.set(offset_us_, steered_);
}

void ClusterTime::advance() {
  const Monotonic now = clock_.monotonic();
  if (core_.role() == raft::Role::kLeader) lead();
  if (now - told_ >= std::clamp((now - led_since_) / 2, kTellFirst, kTellTimeEvery)) tell_others();
  if (known_) publish_lag();
}

void ClusterTime::publish_lag() {
  const UnixMillis wall = clock_.wall_ms();
  const uint64_t lag = wall - std::min(wall, now());
  published_.set_lag_ms(lag >= kKeptLagMsMin && lag <= kKeptLagMsMax ? lag : 0);
}

// A leader that has restarted should jump by how long it was down. If it also made up for an
// earlier lag, keys would expire early.
int64_t ClusterTime::own_wall_us() const {
  const bool leader_knows = core_.role() == raft::Role::kLeader ? known_ : follows_;
  const uint64_t wall = clock_.wall_us();
  return static_cast<int64_t>(wall -
                              (leader_knows ? 0 : std::min(wall, published_.lag_ms() * 1000)));
}

void ClusterTime::leader_changed() {
  wall_offsets_us_.clear();
  follows_ = false;
  published_.leader_lost(clock_.monotonic());
  if (std::exchange(term_, core_.term()) != core_.term()) published_.new_term();
  led_since_ = clock_.monotonic();
  if (core_.role() == raft::Role::kLeader) lead();
  tell_others();
}

void ClusterTime::tell_others() {
  told_ = clock_.monotonic();
  if (core_.role() == raft::Role::kLeader) {
    // Otherwise the next leader would take this leader's guess for the cluster time, and could only
    // correct it gradually.
    if (!known_) return;
    for (const raft::Member& member : core_.configuration().members) {
      if (member.id != core_.leader()) tell(member.id);
    }
  } else if (core_.leader() != raft::kNoNode) {
    tell_(core_.leader(), kClockNote(static_cast<UnixMillis>(own_wall_us() / 1000)));
  }
}

void ClusterTime::tell(raft::NodeId member) {
  if (known_) tell_(member, kTimeNote(now()));
}

void ClusterTime::heard(raft::NodeId from, const Note& note) {
  if (const auto time = kTimeNote.read(note); time && from == core_.leader())
    follow(std::get<0>(*time));
  const auto clock = kClockNote.read(note);
  if (!clock || std::get<0>(*clock) > kLatest) return;
  wall_offsets_us_[from] =
      static_cast<int64_t>(std::get<0>(*clock)) * 1000 - to_us(clock_.monotonic());
  if (!known_ && core_.role() == raft::Role::kLeader) lead();
}

// A note may be late, so it only proves that at least this much time has passed. If it shows
// clearly less than this node's estimate, the leader is slowing the time down.
void ClusterTime::follow(UnixMillis leaders_time) {
  if (leaders_time > kLatest) return;
  const Monotonic now = clock_.monotonic();
  const int64_t target = static_cast<int64_t>(leaders_time) * 1000;
  published_.set_told(leaders_time);
  if (target > now_us(now)) {
    jump(target, now);
  } else {
    steer(std::min(target + kJitterUs, now_us(now)), now);
  }
  known_ = follows_ = true;
}

void ClusterTime::lead() {
  agree();
  if (known_) published_.lead();
}

void ClusterTime::agree() {
  const Monotonic now = clock_.monotonic();
  // A leader of a version without cluster time stamped entries with its own clock.
  if (stamped_us() > now_us(now)) jump(stamped_us(), now);
  const int64_t agreed = agreed_us();
  if (agreed == 0) return;
  if (!known_ && agreed > now_us(now)) {
    jump(agreed, now);
  } else {
    steer(agreed, now);
  }
  // A clock that is still unknown may show that more time has passed, because one of the others may
  // be slow.
  if (known_ || !knows_clocks(now)) return;
  known_ = true;
  tell_others();
}

// Returns whether all voters' clocks are known, or at least all that will ever be sent.
bool ClusterTime::knows_clocks(Monotonic now) const {
  const std::vector<raft::NodeId>& voters = core_.configuration().voters;
  return now - led_since_ >= kSilentAfter ||
         std::ranges::all_of(voters, [&](raft::NodeId id) { return wall_us_of(id, now) > 0; });
}

int64_t ClusterTime::stamped_us() const {
  return static_cast<int64_t>(core_.last_stamp()) * 1000;
}

// The latest time that the clocks of a majority of the voters have reached; 0 while too few are
// known.
int64_t ClusterTime::agreed_us() const {
  const Monotonic now = clock_.monotonic();
  return static_cast<int64_t>(raft::quorum_value(core_.configuration(), [&](raft::NodeId voter) {
    return static_cast<uint64_t>(std::max<int64_t>(wall_us_of(voter, now), 0));
  }));
}

int64_t ClusterTime::wall_us_of(raft::NodeId voter, Monotonic now) const {
  if (voter == core_.leader()) return own_wall_us();
  const auto told = wall_offsets_us_.find(voter);
  return told == wall_offsets_us_.end() ? 0 : to_us(now) + told->second;
}

void ClusterTime::steer(int64_t target_us, Monotonic now) {
  const int64_t passed = to_us(now - std::exchange(steered_, now));
  const int64_t missing = target_us - now_us(now);
  offset_us_ += std::clamp(missing, -passed / kSlowerPart, passed / kFasterPart);
  published_.set(offset_us_, now);
}

void ClusterTime::jump(int64_t target_us, Monotonic now) {
  steered_ = now;
  offset_us_ = target_us - to_us(now);
  published_.set(offset_us_, now);
}

}  // namespace kvorum::replica
