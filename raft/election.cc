// Terms, roles, votes.
#include <algorithm>

#include "base/check.h"
#include "base/splitmix64.h"
#include "raft/core_impl.h"

namespace kvorum::raft {

uint64_t Core::Impl::random() {
  return splitmix64(random_state_);
}

void Core::Impl::reset_election_timer() {
  timer_tick_ = now_;
  timeout_ticks_ = options_.election_timeout_ticks +
                   static_cast<uint32_t>(random() % options_.election_timeout_ticks);
}

// True also while the removal of this node is not known to be committed: its log may be the only
// one that the remaining voters would elect (dissertation, 4.2.2). It does not count its own vote
// then.
bool Core::Impl::eligible() const {
  return configurations_.has_voter(options_.id) && log_.last_index() >= options_.cluster_begins_at;
}

// A node whose disk stalls does not run, because its vote for itself would not become durable.
bool Core::Impl::promotable() const {
  return eligible() && !restoring_ && !disk_stalls();
}

// True while a leader may rely on this node for its lease. This depends only on time: learning of a
// higher term or restarting does not release the node.
bool Core::Impl::defends_leader() const {
  return role_ == Role::kLeader || now_ < defends_until_tick_;
}

// The first tick after an append may come immediately, so only one tick less is guaranteed.
uint64_t Core::Impl::defends_ms() const {
  return uint64_t{options_.election_timeout_ticks - 1} * options_.tick_ms;
}

bool Core::Impl::refuses_to_listen(const Envelope& envelope) const {
  const auto* request = std::get_if<VoteRequest>(&envelope.message);
  if (request == nullptr || !defends_leader()) return false;
  return request->pre_vote || !request->transfer;
}

void Core::Impl::become_follower(Term term, NodeId leader) {
  CHECK(term >= term_, "term {} after {}", term, term_);
  if (role_ != Role::kFollower) reset_election_timer();
  bool leader_changed = term > term_ || leader_ != leader;
  if (term > term_) {
    term_ = term;
    vote_ = kNoNode;
    withheld_vote_to_ = kNoNode;
  }
  role_ = Role::kFollower;
  leader_ = leader;
  votes_.clear();
  if (leader_changed) leave_leader();
}

// Resets the state shared with the previous leader, or with the followers if this node led.
void Core::Impl::leave_leader() {
  lead_ = Lead{};
  snapshot_peers_.clear();
  matched_ = acknowledged_ = Index{};
  leader_round_ = acknowledged_round_ = 0;
  lose_placed_reads();
}

void Core::Impl::pre_campaign() {
  reset_election_timer();
  role_ = Role::kPreCandidate;
  leader_ = kNoNode;
  leave_leader();
  votes_.clear();
  ask_for_votes();
  record_vote(options_.id, true);
}

void Core::Impl::ask_for_votes() {
  const bool pre_vote = role_ == Role::kPreCandidate;
  for (NodeId id : others(configuration(), options_.id)) {
    if (is_voter(configuration(), id) && !has_answered(id)) {
      send(id, VoteRequest{.pre_vote = pre_vote,
                           .last = log_.last(),
                           .transfer = !pre_vote && campaign_transfer_});
    }
  }
}

void Core::Impl::campaign(bool transfer) {
  reset_election_timer();
  ++term_;
  vote_ = options_.id;
  withheld_vote_to_ = kNoNode;
  role_ = Role::kCandidate;
  leader_ = kNoNode;
  leave_leader();
  votes_.clear();
  campaign_transfer_ = transfer;
  campaign_announced_ = false;
}

// Waits until the vote for itself and the log described by the request are durable. Otherwise this
// node could crash and run in the same term again with a different log.
void Core::Impl::announce_campaign() {
  campaign_announced_ = true;
  ask_for_votes();
  record_vote(options_.id, true);
}

bool Core::Impl::has_answered(NodeId voter) const {
  auto same = [&](const VoteOf& vote) { return vote.voter == voter; };
  return std::any_of(votes_.begin(), votes_.end(), same);
}

void Core::Impl::record_vote(NodeId voter, bool granted) {
  if (has_answered(voter)) return;
  votes_.push_back({voter, granted});
  switch (tally()) {
    case VoteOutcome::kOpen:
      return;
    case VoteOutcome::kLost:
      return become_follower(term_, kNoNode);
    case VoteOutcome::kWon:
      return role_ == Role::kPreCandidate ? campaign(false) : become_leader();
  }
}

VoteOutcome Core::Impl::tally() const {
  return count_votes(configuration(), [&](NodeId id) {
    for (const VoteOf& vote : votes_) {
      if (vote.voter == id) return vote.granted ? Vote::kGranted : Vote::kDenied;
    }
    return Vote::kPending;
  });
}

void Core::Impl::become_leader() {
  CHECK(role_ == Role::kCandidate && vote_ == options_.id && vote_durable());
  role_ = Role::kLeader;
  leader_ = options_.id;
  votes_.clear();
  lead_ = Lead{};
  reset_peers();
  lead_.heartbeat_tick = now_;
  append_as_leader(EntryKind::kNoop, {}, 0);
  start_round();
}

// Two nodes with equal logs that start an election at the same time would both win the pre-vote,
// then split the votes and wait for another timeout. So the node with the higher id ignores the
// other's first request. It answers the next one, in case it cannot win itself.
bool Core::Impl::goes_before(NodeId other, EntryId last) const {
  return role_ == Role::kPreCandidate && last == log_.last() && options_.id > other &&
         now_ - timer_tick_ < options_.heartbeat_interval_ticks;
}

void Core::Impl::on_pre_vote_request(NodeId from, Term term, const VoteRequest& request) {
  if (goes_before(from, request.last)) return;
  bool granted = term >= term_ && request.last >= log_.last();
  // Sent in the candidate's term so that it counts there, or in this node's own term if that is
  // higher.
  send_as(std::max(term, term_), from, VoteReply{.pre_vote = true, .granted = granted});
  if (request.last < log_.last()) stand_soon();
}

// Called when a node that cannot win against this node's log runs for election and there is no
// leader here either. Waits a random part of half a timeout, because other nodes may react the same
// way. If this node has just voted, its candidate gets a full timeout.
void Core::Impl::stand_soon() {
  const uint64_t waited = now_ - timer_tick_;
  if (role_ != Role::kFollower || waited < options_.election_timeout_ticks) return;
  const uint32_t half = std::max(options_.election_timeout_ticks / 2, 1u);
  timeout_ticks_ =
      static_cast<uint32_t>(std::min<uint64_t>(timeout_ticks_, waited + 1 + random() % half));
}

void Core::Impl::on_vote_request(NodeId from, const VoteRequest& request) {
  bool free = vote_ == from || (vote_ == kNoNode && leader_ == kNoNode);
  // Raft paper, 5.4.1: compares the terms of the last entries first, then the log lengths.
  if (!free || request.last < log_.last()) {
    send(from, VoteReply{.pre_vote = false, .granted = false});
    return;
  }
  if (role_ == Role::kPreCandidate) become_follower(term_, kNoNode);
  vote_ = from;
  withheld_vote_to_ = from;
  reset_election_timer();
  release_withheld();
}

void Core::Impl::on_vote_reply(NodeId from, const VoteReply& reply) {
  bool awaited = reply.pre_vote ? role_ == Role::kPreCandidate
                                : role_ == Role::kCandidate && campaign_announced_;
  if (awaited) record_vote(from, reply.granted);
}

void Core::Impl::on_timeout_now(NodeId from) {
  if (role_ == Role::kFollower && from == leader_ && promotable()) campaign(true);
}

}  // namespace kvorum::raft
