// Replication on a follower. Everything that comes from a peer is validated first.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "base/check.h"
#include "raft/configuration.h"
#include "raft/core_impl.h"

namespace kvorum::raft {
namespace {

// In microseconds, with time added, it must still fit into 64 bits. No clock gets there.
constexpr UnixMillis kStampMax = std::numeric_limits<int64_t>::max() / 4000;

// An undecodable or invalid configuration in the log would stop this node at every start.
bool is_fit(const Entry& entry) {
  if (entry.kind != EntryKind::kConfiguration) return true;
  Configuration configuration;
  return decode(entry.data, configuration) && configuration.level.is_supported() &&
         check_configuration(normalised(std::move(configuration)));
}

}  // namespace

void Core::Impl::on_append_request(NodeId from, AppendRequest& request) {
  if (!follow(from)) return;
  leader_round_ = std::max(leader_round_, request.round);
  bool heartbeat = request.entries.empty();
  // Do not add to a backlog that the state machine cannot keep up with.
  bool full = log_.unapplied_bytes() > options_.uncommitted_bytes_max;
  if (restoring_ || (full && !heartbeat)) return acknowledge();
  if (!well_formed(request)) return;
  Index last = request.previous.index + request.entries.size();
  if (request.previous.index >= log_.committed() && !log_.contains(request.previous)) {
    return reject_append(from, request);
  }
  if (contradicts_committed(request.previous) || !accept_entries(request)) return;
  matched_ = std::max(matched_, last);
  if (Index commit = std::min(request.commit, matched_); commit > log_.committed()) {
    log_.commit_to(commit);
    configurations_.commit_to(commit);
  }
  // New entries are acknowledged once they are durable. A heartbeat never waits for the disk, but
  // one that only announces the commit index needs no answer.
  if (heartbeat ? has_news() : durable_match() >= last) acknowledge();
}

// False if this term already has another leader.
bool Core::Impl::follow(NodeId from) {
  if (role_ == Role::kLeader || (leader_ != kNoNode && leader_ != from)) return false;
  if (role_ != Role::kFollower || leader_ != from) become_follower(term_, from);
  defends_until_tick_ = std::max(defends_until_tick_, now_ + options_.election_timeout_ticks);
  reset_election_timer();
  return true;
}

bool Core::Impl::well_formed(const AppendRequest& request) const {
  if (request.previous.index.value() > std::numeric_limits<uint64_t>::max() / 2) return false;
  EntryId before = request.previous;
  UnixMillis stamp = 0;
  for (const EntryPtr& entry : request.entries) {
    if (entry == nullptr || entry->id.index != before.index.next() ||
        entry->id.term < before.term || entry->id.term > term_ || entry->stamp < stamp ||
        entry->stamp > kStampMax || !is_fit(*entry)) {
      return false;
    }
    before = entry->id;
    stamp = entry->stamp;
  }
  return true;
}

// The term of a compacted entry is forgotten, but is at most that of the base.
bool Core::Impl::contradicts_committed(EntryId id) const {
  if (id.index < log_.base().index) return id.term > log_.base().term;
  return id.index <= log_.committed() && !log_.contains(id);
}

void Core::Impl::reject_append(NodeId from, const AppendRequest& request) {
  const Index rejected = request.previous.index;
  EntryId conflict{Term{}, log_.last_index().next()};
  if (auto term = log_.term_at(rejected)) {
    // The base is committed, so it matches the leader's log.
    conflict = rejected == log_.base().index ? log_.base()
                                             : EntryId{*term, log_.first_of_term_at(rejected)};
  }
  send(from, AppendReply{.accepted = false,
                         .round = request.round,
                         .match = {},
                         .rejected = rejected,
                         .conflict = conflict});
}

// Skips entries that are already here, replaces conflicting ones and appends new ones. False if the
// request contradicts committed entries or what this leader sent before, so it cannot come from a
// correct leader.
bool Core::Impl::accept_entries(AppendRequest& request) {
  std::vector<EntryPtr>& entries = request.entries;
  size_t skipped = 0;
  while (skipped < entries.size()) {
    const EntryId id = entries[skipped]->id;
    if (contradicts_committed(id)) return false;
    bool compacted = id.index < log_.base().index;
    if (!compacted && !log_.contains(id)) break;
    ++skipped;
  }
  if (skipped == entries.size()) return true;
  const Index first = entries[skipped]->id.index;
  if (first <= matched_) return false;
  if (entries[skipped]->id.term < log_.term_at(first.prev()) ||
      entries[skipped]->stamp < log_.stamp_before(first)) {
    return false;
  }
  if (first <= log_.last_index()) truncate_log(first);
  for (size_t i = skipped; i < entries.size(); ++i) append_entry(std::move(entries[i]));
  return true;
}

void Core::Impl::append_entry(EntryPtr entry) {
  const Index index = entry->id.index;
  if (entry->kind != EntryKind::kConfiguration) return log_.append(std::move(entry));
  Configuration configuration;
  CHECK(decode(entry->data, configuration), "entry {}", index);
  log_.append(std::move(entry));
  enter_configuration(index, normalised(std::move(configuration)));
}

// Up to where the log is durable and identical to the leader's. While the leader's term is not
// durable, this node could crash and then follow an older leader, so it promises nothing yet.
Index Core::Impl::durable_match() const {
  return term_durable() ? std::min(matched_, log_.persisted()) : Index{};
}

bool Core::Impl::has_news() const {
  return leader_round_ > acknowledged_round_ || durable_match() > acknowledged_;
}

void Core::Impl::acknowledge() {
  acknowledged_ = std::max(acknowledged_, durable_match());
  acknowledged_round_ = leader_round_;
  send(leader_, AppendReply{.accepted = true,
                            .round = leader_round_,
                            .match = durable_match(),
                            .rejected = {},
                            .conflict = {},
                            .defends_ms = defends_ms(),
                            .patient = is_patient()});
}

}  // namespace kvorum::raft
