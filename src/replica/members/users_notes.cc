#include "replica/members/users_notes.h"

#include <algorithm>
#include <chrono>

#include "raft/configuration.h"

namespace kvorum::replica {
namespace {

constexpr NoteType<uint64_t> kUsersNote{"users"};
constexpr std::chrono::milliseconds kTellUsersEvery{500};

}  // namespace

// A member only tells what it has applied, so the note of a former leader is true too.
void UsersNotes::heard(const Note& note) {
  if (const auto users = kUsersNote.read(note)) heard_ = std::max(heard_, std::get<0>(*users));
}

void UsersNotes::linked(raft::NodeId member) {
  if (core_.role() == raft::Role::kLeader) tell(member, state_.users.applied_version.load());
}

// Without a leader, nobody could bring this node up to date, and EVENTUAL reads must go on.
void UsersNotes::advance() {
  const bool leads = core_.role() == raft::Role::kLeader;
  const bool follows = !leads && core_.leader() != raft::kNoNode;
  state_.users.leaders_version.store(follows ? heard_ : 0, std::memory_order_relaxed);
  const uint64_t version = state_.users.applied_version.load(std::memory_order_relaxed);
  if (!leads || (version == told_ && ticks_.now() < repeat_tick_)) return;
  told_ = version;
  repeat_tick_ = ticks_.after(kTellUsersEvery);
  for (const raft::NodeId member : raft::others(core_.configuration(), core_.leader())) {
    tell(member, version);
  }
}

void UsersNotes::tell(raft::NodeId member, uint64_t version) {
  if (version == 0) return;
  peers_.tell(member, kUsersNote(version));
}

}  // namespace kvorum::replica
