// Peers that need entries which have left the leader's memory. They get a snapshot, and then what
// was written meanwhile, from the log's files.

#include <algorithm>
#include <utility>

#include "raft/core_impl.h"

namespace kvorum::raft {
namespace {

// The files are kept for a peer that is silent for up to so many election timeouts.
constexpr uint64_t kSilentTimeoutsMax = 100;

}  // namespace

void Core::Impl::catch_up(Progress& peer) {
  // Nothing is read or taken for a peer that does not answer.
  if (!recently_active(peer) || peer.probe_sent) return;
  if (peer.needed_from == Index{} || peer.next < peer.needed_from) {
    peer.await_snapshot(log_.first_index());
    snapshot_peers_.push_back(peer.id);
  } else if (!peer.awaits_files && has_window(peer)) {
    peer.awaits_files = true;
    lead_.log_reads.push_back({peer.id, peer.next.prev(), log_.base()});
  }
}

void Core::Impl::snapshot_sent(NodeId id, EntryId last, bool delivered) {
  Progress* peer = role_ == Role::kLeader ? find_peer(id) : nullptr;
  if (peer == nullptr || peer->state != ReplicationState::kSnapshot) return;
  // The match index advances only when the peer itself confirms what arrived.
  peer->probe_from(delivered ? std::min(last.index, log_.last_index()).next() : Index{});
  peer->needed_from = delivered ? peer->next : Index{};
  // After a failure, wait until the next heartbeat is answered.
  peer->probe_sent = !delivered;
  if (delivered) {
    peer->last_sent = last;
    send_heartbeat(*peer);
  }
  lead_.peers_stale = true;
}

void Core::Impl::snapshot_impossible(NodeId id) {
  Progress* peer = role_ == Role::kLeader ? find_peer(id) : nullptr;
  if (peer == nullptr || peer->state != ReplicationState::kSnapshot) return;
  // The first configuration is in no entry.
  if (peer->next <= std::max(peer->gone_from_files, Index(1))) return snapshot_sent(id, {}, false);
  peer->probe_from(peer->next);
  peer->needed_from = peer->next;
  lead_.peers_stale = true;
}

void Core::Impl::keep_files_for(NodeId id) {
  Progress* peer = role_ == Role::kLeader ? find_peer(id) : nullptr;
  if (peer == nullptr) return;
  peer->needs_files_until_tick = now_ + kSilentTimeoutsMax * options_.election_timeout_ticks;
  if (peer->needed_from == Index{} && peer->match > peer->gone_from_files) {
    peer->needed_from = peer->match.next();
  }
}

// Committed entries are the same in every term, so a late answer is as good as any.
void Core::Impl::log_read(NodeId id, EntryId after, std::vector<EntryPtr> entries) {
  Progress* peer = role_ == Role::kLeader ? find_peer(id) : nullptr;
  if (peer == nullptr || !std::exchange(peer->awaits_files, false)) return;
  lead_.peers_stale = true;
  if (peer->state == ReplicationState::kSnapshot || peer->next != after.index.next()) return;
  if (entries.empty()) {
    peer->needed_from = Index{};
    peer->gone_from_files = peer->next;
    return;
  }
  // The logs nearly always agree here, so a probe would only take time.
  peer->state = ReplicationState::kReplicate;
  peer->probe_sent = false;
  for (auto begin = entries.begin(); begin != entries.end();) {
    auto end = begin + 1;
    for (size_t bytes = (*begin)->bytes(); end != entries.end(); ++end) {
      bytes += (*end)->bytes();
      if (bytes > options_.append_bytes_max) break;
    }
    peer->next = send_entries(*peer, after, {begin, end}).next();
    if (peer->is_stalled()) return;
    after = peer->last_sent;
    begin = end;
  }
}

std::optional<Index> Core::Impl::needed_from() const {
  std::optional<Index> first;
  for (const Progress& peer : lead_.peers) {
    const bool gone =
        now_ - peer.contact_tick > kSilentTimeoutsMax * options_.election_timeout_ticks;
    if (peer.needed_from == Index{} || gone) continue;
    first = std::min(first.value_or(peer.needed_from), peer.needed_from);
  }
  return first;
}

}  // namespace kvorum::raft
