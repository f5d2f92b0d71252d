#include "replica/consensus/read_polls.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<std::string, raft::Index> kPollNote{"poll"};
constexpr NoteType<std::string, raft::Index> kVisibleNote{"visible"};
// Ordinary entries are applied sooner.
constexpr std::chrono::milliseconds kUnpolledWait{20};
constexpr std::chrono::milliseconds kPollTimeout{500};
constexpr std::chrono::milliseconds kPolledWaitMax{5000};

}  // namespace

void ReadPolls::granted(uint32_t loop, uint64_t context, raft::Index index) {
  if (index.value() > state_.applied_index.load()) {
    reads_.push_back({loop, context, index, ticks_.now()});
  }
}

raft::Index ReadPolls::visible(raft::Index known_configuration) const {
  if (std::max(highest_configuration_, core_.configuration_index()) > known_configuration) {
    return raft::Index(UINT64_MAX);
  }
  return std::max(recovered_, raft::Index(state_.visible_index.load()));
}

void ReadPolls::advance() {
  highest_configuration_ = std::max(highest_configuration_, core_.configuration_index());
  if (poll_ && ticks_.now() > poll_->began_tick + ticks_.of(kPollTimeout)) {
    reads_.insert(reads_.begin(), poll_->reads.begin(), poll_->reads.end());
    poll_.reset();
  }
  if (reads_.empty()) return;
  const raft::Index applied(state_.applied_index.load());
  std::erase_if(reads_, [&](const Read& read) {
    return read.index <= applied || ticks_.now() > read.granted_tick + ticks_.of(kPolledWaitMax);
  });
  if (poll_ || reads_.empty()) return;
  const bool waited = ticks_.now() > reads_.front().granted_tick + ticks_.of(kUnpolledWait);
  // Otherwise the members are not known for certain.
  const bool settled = core_.configuration_index() <= applied &&
                       raft::find_member(core_.configuration().members, self_) != nullptr;
  if ((!waited && stalled_at_ != applied) || !settled) return;
  stalled_at_ = applied;
  begin();
}

void ReadPolls::begin() {
  poll_ = Poll{.name = fmt::format("{}-{}", incarnation_, ++polls_),
               .began_tick = ticks_.now(),
               .reads = std::exchange(reads_, {}),
               .silent = {},
               .visible = {}};
  for (const raft::Member& member : core_.configuration().members) {
    poll_->silent.push_back(member.id);
    if (member.id == self_) continue;
    peers_.tell(member.id, kPollNote(poll_->name, core_.configuration_index()));
  }
  answered(self_, visible(core_.configuration_index()));
}

void ReadPolls::heard(raft::NodeId from, const Note& note) {
  if (const auto poll = kPollNote.read(note)) {
    const auto& [name, configuration] = *poll;
    peers_.tell(from, kVisibleNote(name, visible(configuration)));
  } else if (const auto answer = kVisibleNote.read(note)) {
    const auto& [name, index] = *answer;
    if (poll_ && name == poll_->name) answered(from, index);
  }
}

// Visible indexes only grow, so another poll would not help the reads that still have to wait.
void ReadPolls::answered(raft::NodeId from, raft::Index visible) {
  if (!poll_ || std::erase(poll_->silent, from) == 0) return;
  poll_->visible = std::max(poll_->visible, visible);
  if (!poll_->silent.empty()) return;
  for (const Read& read : poll_->reads) {
    if (poll_->visible >= read.index) continue;
    clients_.read_granted(read.loop, read.context, true, poll_->visible);
  }
  poll_.reset();
}

}  // namespace kvorum::replica
