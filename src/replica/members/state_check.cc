#include "replica/members/state_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/splitmix64.h"
#include "command/batch.h"
#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

constexpr uint64_t kComparedBytes = 1 << 20;
// Pause between slices, so that comparing much data takes hours instead of keeping all disks busy.
constexpr uint64_t kPauseTicks = 10;
// How long to wait for answers. A member of version 1.0 does not answer during a checkpoint.
constexpr uint64_t kAnswerTicks = 200;
constexpr uint32_t kSilencesMax = 5;
// A busy member is asked again after this time, for up to 40 seconds.
constexpr uint64_t kExcusedTicks = 20;
constexpr uint32_t kExcusesMax = 200;
// Delay after an election, or after a member was linked again. By then the members answer.
constexpr uint64_t kSoonTicks = 200;

uint64_t combine(uint64_t sum, uint64_t hash) {
  uint64_t state = sum ^ hash;
  return splitmix64(state);
}

std::string listed(const StateHashes& hashes) {
  std::string text;
  for (const auto& [member, hash] : hashes) text += fmt::format(" {}={:016x}", member, hash);
  return text;
}

}  // namespace

Judgement judge(const StateHashes& hashes, size_t members) {
  std::map<uint64_t, size_t> holders;
  for (const auto& [member, hash] : hashes) ++holders[hash];
  if (holders.size() <= 1) return {};
  const auto most =
      std::ranges::max_element(holders, {}, [](const auto& each) { return each.second; });
  Judgement judgement{.equal = false};
  if (most->second * 2 <= members) return judgement;
  for (const auto& [member, hash] : hashes) {
    if (hash != most->first) judgement.wrong.push_back(member);
  }
  return judgement;
}

// Replicas may have copied a wrong state, so the others must have a majority for the same hash.
Judgement judge(const StateHashes& hashes, const raft::Configuration& configuration) {
  const auto is_replica = [&](raft::NodeId id) { return raft::is_replica(configuration, id); };
  StateHashes of_others = hashes;
  const size_t replicas =
      std::erase_if(of_others, [&](const auto& each) { return is_replica(each.first); });
  const auto others = static_cast<size_t>(
      std::ranges::count(configuration.members, false,
                         [&](const raft::Member& member) { return is_replica(member.id); }));
  Judgement judgement = judge(hashes, others + replicas);
  std::erase_if(of_others,
                [&](const auto& each) { return raft::contains(judgement.wrong, each.first); });
  if (of_others.size() * 2 <= others) judgement.wrong.clear();
  return judgement;
}

uint64_t StateCheck::request() {
  if (!pass_ || !pass_->asked_for) begin(true);
  return pass_->number;
}

void StateCheck::reported(raft::NodeId member, raft::Index index, uint64_t hash) {
  if (pass_ && pass_->slice && pass_->slice->entry.index == index) {
    pass_->slice->hashes[member] = hash;
  }
}

void StateCheck::excuse(raft::NodeId member, raft::Index index) {
  if (pass_ && pass_->slice && pass_->slice->entry.index == index) {
    pass_->slice->busy.push_back(member);
  }
}

void StateCheck::reported_here(raft::Index index, uint64_t hash, std::string next) {
  reported(core_.status().id, index, hash);
  if (pass_ && pass_->slice && pass_->slice->entry.index == index) {
    pass_->slice->next = std::move(next);
  }
}

raft::Index StateCheck::equal_at(raft::NodeId member) const {
  auto found = equal_at_.find(member);
  return found == equal_at_.end() ? raft::Index() : found->second;
}

void StateCheck::advance(uint64_t tick, UnixMillis now) {
  tick_ = tick;
  const bool led = std::exchange(leads_, core_.role() == raft::Role::kLeader);
  if (!leads_) return interrupt();
  if (!led) begin_soon();
  if (!core_.leader_ready()) return;
  if (!pass_ && is_due()) begin(false);
  if (!pass_) return;
  if (pass_->slice) return look(tick);
  if (tick >= pass_->next_tick) propose(tick, now);
}

bool StateCheck::is_due() const {
  return interval_ticks_ != 0 && tick_ >= due_tick_ && core_.configuration().members.size() > 1;
}

void StateCheck::set_interval(uint64_t ticks) {
  interval_ticks_ = ticks;
  due_tick_ = std::min(due_tick_, tick_ + ticks);
}

void StateCheck::begin_soon() {
  due_tick_ = tick_ + kSoonTicks;
}

void StateCheck::begin(bool asked_for) {
  pass_ = Pass{.number = ++last_pass_, .asked_for = asked_for};
  due_tick_ = tick_ + interval_ticks_;
}

void StateCheck::propose(uint64_t tick, UnixMillis now) {
  command::BatchBuilder batch;
  batch.add_check(pass_->from, kComparedBytes);
  auto entry = core_.propose(batch.take(), now);
  if (entry) pass_->slice = Slice{.entry = *entry, .deadline_tick = tick + kAnswerTicks};
}

// The active members that have not answered yet. A replica that has missed a slice is left out.
std::vector<raft::NodeId> StateCheck::awaited() const {
  const raft::CoreStatus status = core_.status();
  const StateHashes& hashes = pass_->slice->hashes;
  std::vector<raft::NodeId> awaited;
  if (!pass_->slice->next) awaited.push_back(status.id);
  for (const raft::PeerStatus& member : status.progress) {
    const bool left_out = raft::is_replica(status.configuration, member.id) && pass_->members &&
                          !raft::contains(*pass_->members, member.id);
    if (!left_out && member.recently_active && !member.snapshot_pending &&
        !hashes.contains(member.id)) {
      awaited.push_back(member.id);
    }
  }
  return awaited;
}

void StateCheck::look(uint64_t tick) {
  // This node proposed the check as the leader of an earlier term, so it may never be committed.
  if (pass_->slice->entry.term != core_.term()) return interrupt();
  std::vector<raft::NodeId> silent = awaited();
  const auto is_busy = [this](raft::NodeId id) {
    return raft::contains(pass_->slice->busy, id) && !raft::is_replica(core_.configuration(), id);
  };
  if (std::ranges::any_of(silent, is_busy) && pass_->excuses < kExcusesMax) {
    ++pass_->excuses;
    pass_->next_tick = tick + kExcusedTicks;
    return pass_->slice.reset();
  }
  if (!silent.empty() && tick < pass_->slice->deadline_tick) return;
  std::erase_if(silent,
                [this](raft::NodeId id) { return raft::is_replica(core_.configuration(), id); });
  const Slice slice = *std::exchange(pass_->slice, std::nullopt);
  if (silent.empty()) return conclude(slice);
  if (++pass_->silences < kSilencesMax) return;  // The slice is compared again.
  std::string text = "TRYAGAIN no word in time from";
  for (raft::NodeId member : silent) text += fmt::format(" {}", member);
  if (!pass_->asked_for) begin_soon();
  end(false, std::move(text));
}

void StateCheck::conclude(const Slice& slice) {
  const Judgement judgement = judge(slice.hashes, core_.configuration());
  if (judgement.equal) return go_on(slice);
  if (pass_->suspects != judgement.wrong) {
    pass_->suspects = judgement.wrong;
    return;  // Compare again: one difference is not enough to replace a member's data.
  }
  const std::string found = fmt::format("index {}{}", slice.entry.index, listed(slice.hashes));
  if (judgement.wrong.empty()) {
    const std::string text = fmt::format(
        "the members' states differ, and no majority can say who is right ({}): find out whose "
        "data "
        "are wrong, remove that member, and let it join again with an empty folder",
        found);
    log_error("{}", text);
    equal_at_.clear();
    return end(false, "ERR " + text);
  }
  for (raft::NodeId member : judgement.wrong) {
    log_error("node {} has another state than the majority: {}. It is rebuilt", member, found);
    equal_at_.erase(member);
    accuse_(member, found);
  }
  end(false, "ERR the members' states differ, those in the minority are rebuilt: " + found);
}

void StateCheck::go_on(const Slice& slice) {
  Pass& pass = *pass_;
  pass.suspects.reset();
  pass.silences = pass.excuses = 0;
  pass.sum = combine(pass.sum, slice.hashes.begin()->second);
  std::vector<raft::NodeId> members;
  for (const auto& [member, hash] : slice.hashes) {
    if (!pass.members || raft::contains(*pass.members, member)) members.push_back(member);
  }
  pass.members = std::move(members);
  pass.from = *slice.next;
  if (!pass.asked_for) pass.next_tick = tick_ + kPauseTicks;
  if (!pass.from.empty()) return;
  StateHashes sums;
  for (raft::NodeId member : *pass.members) {
    equal_at_[member] = slice.entry.index;
    sums[member] = pass.sum;
  }
  end(true, fmt::format("index {}{}", slice.entry.index, listed(sums)));
}

void StateCheck::interrupt() {
  if (pass_) end(false, "TRYAGAIN leadership was lost meanwhile");
}

void StateCheck::end(bool equal, std::string text) {
  outcome_ = {pass_->number, equal, std::move(text)};
  pass_.reset();
}

}  // namespace kvorum::replica
