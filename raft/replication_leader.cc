// Replication on the leader: rounds, sending to peers, their answers, the commit index.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/core_impl.h"

namespace kvorum::raft {
namespace {

// One day in ticks of 10 ms. Limits what a peer can claim, so that sums do not overflow.
constexpr uint64_t kPromisedTicksMax = 8'640'000;

}  // namespace

EntryId Core::Impl::append_as_leader(EntryKind kind, std::string data, UnixMillis stamp) {
  auto entry = std::make_shared<Entry>();
  entry->id = {term_, log_.last_index().next()};
  entry->kind = kind;
  entry->stamp = std::max(stamp, log_.last_stamp());
  entry->data = std::move(data);
  EntryId id = entry->id;
  log_.append(std::move(entry));
  lead_.peers_stale = true;
  return id;
}

Progress* Core::Impl::find_peer(NodeId id) {
  for (Progress& peer : lead_.peers) {
    if (peer.id == id) return &peer;
  }
  return nullptr;
}

const Progress* Core::Impl::find_peer(NodeId id) const {
  return const_cast<Impl*>(this)->find_peer(id);
}

// Keeps the progress of members that stay.
void Core::Impl::reset_peers() {
  std::vector<Progress> peers;
  for (NodeId id : others(configuration(), options_.id)) {
    if (Progress* known = find_peer(id)) {
      peers.push_back(std::move(*known));
      continue;
    }
    Progress peer;
    peer.id = id;
    peer.since_tick = peer.contact_tick = now_;
    peer.probe_from(log_.last_index().next());
    peers.push_back(std::move(peer));
  }
  lead_.peers = std::move(peers);
  lead_.peers_stale = true;
}

void Core::Impl::count_round() {
  ++lead_.round;
  if (lead_.rounds.empty() || lead_.rounds.back().tick != now_) {
    lead_.rounds.push_back({lead_.round, now_});
  }
  while (now_ - lead_.rounds.front().tick > options_.election_timeout_ticks) {
    lead_.rounds.pop_front();
  }
}

void Core::Impl::start_round() {
  count_round();
  for (Progress& peer : lead_.peers) send_heartbeat(peer);
}

// Only asks whether the voters still follow this leader: every log agrees on index 0.
void Core::Impl::call_roll() {
  count_round();
  for (const Progress& peer : lead_.peers) {
    if (is_voter(configuration(), peer.id)) ask(peer.id, EntryId{});
  }
}

void Core::Impl::ask(NodeId peer, EntryId previous) {
  send(peer,
       AppendRequest{
           .previous = previous, .commit = log_.committed(), .entries = {}, .round = lead_.round});
}

std::optional<uint64_t> Core::Impl::tick_of_round(uint64_t round) const {
  for (auto it = lead_.rounds.rbegin(); it != lead_.rounds.rend(); ++it) {
    if (it->first_round <= round) return it->tick;
  }
  return std::nullopt;
}

// Names the entry before the next one to be sent, so that a lost append shows up as a refusal. For
// a peer that receives a snapshot it names index 0, on which all logs agree.
void Core::Impl::send_heartbeat(Progress& peer) {
  EntryId previous;
  std::optional<Term> term = log_.term_at(peer.next.prev());
  if (!term && peer.last_sent.index == peer.next.prev()) term = peer.last_sent.term;
  if (peer.state != ReplicationState::kSnapshot && term) previous = {*term, peer.next.prev()};
  peer.sent = std::max(peer.sent, previous.index);
  if (peer.state == ReplicationState::kReplicate) peer.commit_sent = log_.committed();
  ask(peer.id, previous);
}

bool Core::Impl::recently_active(const Progress& peer) const {
  return peer.acked_round > 0 && now_ - peer.contact_tick < options_.election_timeout_ticks;
}

bool Core::Impl::recently_active(NodeId member) const {
  const Progress* peer = find_peer(member);
  return peer != nullptr && recently_active(*peer);
}

void Core::Impl::feed_all() {
  if (!lead_.peers_stale) return;
  lead_.peers_stale = false;
  for (Progress& peer : lead_.peers) feed(peer);
}

void Core::Impl::feed(Progress& peer) {
  if (peer.state == ReplicationState::kSnapshot) return;
  if (peer.next < log_.first_index()) return catch_up(peer);
  if (peer.state == ReplicationState::kProbe) {
    if (!peer.probe_sent && peer.next <= log_.last_index()) {
      peer.probed = send_entries(peer);
      peer.probe_sent = true;
    }
    return;
  }
  while (peer.next <= log_.last_index() && has_window(peer)) {
    if (is_paced(peer)) break;
    peer.next = send_entries(peer).next();
    if (peer.next > log_.last_index()) peer.fed_tick = now_;
  }
  const bool caught_up = peer.next > log_.last_index() && peer.match >= log_.base().index;
  if (caught_up && now_ >= peer.needs_files_until_tick) peer.needed_from = Index{};
  peer.waits_for_tick = is_paced(peer) || may_wait_for_commit(peer);
  if (peer.commit_sent < log_.committed() && !peer.waits_for_tick) send_heartbeat(peer);
}

bool Core::Impl::has_window(const Progress& peer) const {
  return !peer.inflight.full(peer.is_stalled() ? 1 : options_.inflight_appends_max,
                             options_.inflight_bytes_max);
}

// Small appends would use up the window to a distant peer in a fraction of a round trip, and later
// entries would have to wait for the rest of it.
bool Core::Impl::is_paced(const Progress& peer) const {
  return peer.inflight.appends() >= options_.eager_appends_max && peer.fed_tick == now_;
}

// Another append is likely to come soon, and to bring the commit index with it.
bool Core::Impl::may_wait_for_commit(const Progress& peer) const {
  constexpr uint32_t kBusyAppends = 8;
  return peer.patient && peer.fed_tick == now_ && peer.recent_appends >= kBusyAppends;
}

UnixMillis Core::Impl::lacks_since(const Progress& peer) const {
  if (peer.match >= log_.last_index()) return 0;
  if (peer.match >= log_.base().index) return log_.at(peer.match.next())->stamp;
  return peer.lacks_since != 0 ? peer.lacks_since : log_.stamp_before(log_.first_index());
}

// At every tick.
void Core::Impl::look_at_peers() {
  Index everywhere = log_.committed();
  for (Progress& peer : lead_.peers) {
    peer.lacks_since = lacks_since(peer);
    peer.recent_appends /= 2;
    lead_.peers_stale |= std::exchange(peer.waits_for_tick, false);
    everywhere = std::min(everywhere, peer.match);
  }
  note_everywhere(everywhere);
}

std::optional<Index> Core::Impl::awaited_from() const {
  std::optional<Index> first;
  for (const Progress& peer : lead_.peers) {
    if (peer.state != ReplicationState::kReplicate || !recently_active(peer)) continue;
    first = std::min(first.value_or(peer.match.next()), peer.match.next());
  }
  return first;
}

// Returns the index of the last entry sent.
Index Core::Impl::send_entries(Progress& peer) {
  return send_entries(peer, {*log_.term_at(peer.next.prev()), peer.next.prev()},
                      log_.slice(peer.next, options_.append_bytes_max));
}

Index Core::Impl::send_entries(Progress& peer, EntryId previous, std::vector<EntryPtr> entries) {
  AppendRequest request{.previous = previous,
                        .commit = log_.committed(),
                        .entries = std::move(entries),
                        .round = lead_.round};
  size_t bytes = 0;
  for (const EntryPtr& entry : request.entries) bytes += entry->bytes();
  peer.last_sent = request.entries.back()->id;
  const Index last = peer.last_sent.index;
  if (peer.state == ReplicationState::kReplicate) peer.inflight.add(last, bytes);
  peer.sent = std::max(peer.sent, last);
  peer.commit_sent = request.commit;
  ++peer.recent_appends;
  send(peer.id, std::move(request));
  return last;
}

void Core::Impl::on_append_reply(NodeId from, const AppendReply& reply) {
  Progress* peer = role_ == Role::kLeader ? find_peer(from) : nullptr;
  if (peer == nullptr || reply.round > lead_.round) return;
  peer->contact_tick = now_;
  peer->patient = reply.patient;
  if (reply.round > peer->acked_round) {
    peer->acked_round = reply.round;
    if (auto tick = tick_of_round(reply.round)) peer->acked_tick = *tick;
    grant_acknowledged_reads();
  }
  extend_lease(*peer, reply);
  if (reply.accepted) {
    on_accepted(*peer, std::min(reply.match, peer->sent));
  } else {
    on_rejected(*peer, reply);
  }
}

// Dissertation, 6.4.1. The lease counts from when the acknowledged round was sent. The voter
// received it later, so it keeps its promise for longer. Members running a version that promises
// nothing give no lease. One tick is added because a promise is one tick shorter than the timeout
// it is based on.
void Core::Impl::extend_lease(Progress& peer, const AppendReply& reply) {
  const std::optional<uint64_t> sent = tick_of_round(reply.round);
  if (!reply.accepted || reply.defends_ms == 0 || !sent) return;
  const uint64_t promised =
      std::min<uint64_t>(reply.defends_ms / options_.tick_ms + 1, kPromisedTicksMax);
  const uint64_t lease = promised * options_.lease_ticks / options_.election_timeout_ticks;
  peer.leased_until_tick = std::max(peer.leased_until_tick, *sent + lease);
}

void Core::Impl::on_accepted(Progress& peer, Index match) {
  bool news = peer.acknowledge(match);
  bool fed_by_snapshot = peer.state == ReplicationState::kSnapshot;
  if (peer.next < log_.first_index()) {
    peer.probe_sent = false;
  } else if (peer.state == ReplicationState::kProbe ||
             (fed_by_snapshot && peer.match.next() >= log_.first_index())) {
    peer.replicate();
  }
  lead_.peers_stale = true;
  if (!news) return;
  if (peer.id == lead_.transfer_target) drive_transfer();
  advance_commit();
}

// Dissertation, 3.5: skips a whole conflicting term at a time.
void Core::Impl::on_rejected(Progress& peer, const AppendReply& reply) {
  if (peer.state == ReplicationState::kSnapshot || reply.rejected <= peer.match) return;
  bool current = peer.state == ReplicationState::kProbe ? reply.rejected == peer.next.prev()
                                                        : reply.rejected < peer.next;
  if (!current) return;
  if (peer.state == ReplicationState::kReplicate) ++peer.setbacks;
  Index from = std::min(reply.conflict.index, reply.rejected);
  if (reply.conflict.term > Term{}) {
    // The logs differ after this index: all later terms here are newer than any term there.
    Index last = log_.last_at_most(reply.conflict.term, reply.rejected);
    bool same_term = log_.term_at(last) == reply.conflict.term;
    from = same_term ? last.next() : std::min(from, last.next());
  }
  peer.probe_from(from);
  lead_.peers_stale = true;
}

void Core::Impl::advance_commit() {
  Index index(quorum_value(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return log_.persisted().value();
    const Progress* peer = find_peer(id);
    return peer == nullptr ? 0 : peer->match.value();
  }));
  // Raft paper, 5.4.2: only an entry of the leader's own term commits by counting.
  if (index <= log_.committed() || log_.term_at(index) != term_) return;
  log_.commit_to(index);
  configurations_.commit_to(index);
  lead_.ready = true;
  lead_.peers_stale = true;
  leave_joint_if_committed();
  step_down_if_removed();
}

void Core::Impl::check_quorum() {
  uint64_t heard = quorum_value(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return now_;
    const Progress* peer = find_peer(id);
    return peer == nullptr ? 0 : std::max(peer->acked_tick.value_or(0), peer->since_tick);
  });
  if (now_ - heard >= options_.election_timeout_ticks) become_follower(term_, kNoNode);
}

uint32_t Core::Impl::lease_ticks_left() const {
  if (!leader_ready() || lead_.lease_forfeited || lead_.transfer_target != kNoNode ||
      options_.lease_ticks == 0 || !is_voter(configuration(), options_.id)) {
    return 0;
  }
  const uint64_t until = quorum_value(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return now_ + options_.lease_ticks;
    const Progress* peer = find_peer(id);
    return peer == nullptr ? 0 : peer->leased_until_tick;
  });
  return until <= now_ ? 0 : static_cast<uint32_t>(until - now_);
}

}  // namespace kvorum::raft
