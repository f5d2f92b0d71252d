#include "replica/members/term_history.h"

#include <algorithm>
#include <limits>

#include "base/bytes.h"
#include "state/collection/stored.h"

namespace kvorum::replica {

namespace {

// For a term whose beginning was not seen. Its first stamp stays unknown.
constexpr UnixMillis kStampNotSeen = std::numeric_limits<UnixMillis>::max();

std::string term_history_row() {
  return std::string(command::kAfterBodies).append("~terms");
}

}  // namespace

TermHistory::TermHistory(std::string_view encoded, raft::EntryId last, UnixMillis stamp)
    : last_(last), stamp_(stamp) {
  for (ByteReader in(encoded); in.ok() && !in.done();) {
    const TermStart start{
        {raft::Term(in.varint()), raft::Index(in.varint())}, in.varint(), in.varint()};
    // A term may have begun with an entry that is only partly executed.
    if (in.ok() && start.first.index <= last.index) terms_.push_back(start);
  }
  know_last_term();
}

TermHistory TermHistory::read(storage::View& view) {
  const std::string encoded(view.element(term_history_row()).value_or(""));
  return {encoded, view.applied_state().applied, view.applied_state().stamp};
}

// Terms were not recorded for a while, so the older ones cannot be used.
void TermHistory::know_last_term() {
  if (!terms_.empty() && terms_.back().first.term == last_.term) return;
  terms_.clear();
  if (last_.index != raft::Index()) terms_.push_back({last_, kStampNotSeen, 0});
}

void TermHistory::begin_term(const raft::Entry& entry) {
  if (terms_.size() == kTermsMax) terms_.erase(terms_.begin());
  terms_.push_back({entry.id, stamp_, 0});
}

bool TermHistory::advance(const raft::Entry& entry) {
  // A takeover skips indexes. Its members may have entries that the operator has given up.
  if (entry.id.index != last_.index.next()) terms_.clear();
  bool changed = terms_.empty() || entry.id.term != last_.term;
  if (changed) begin_term(entry);
  if (TermStart& term = terms_.back(); entry.stamp > stamp_ && stamp_ == term.stamp_before) {
    term.first_stamp = entry.stamp;
    changed = true;
  }
  last_ = entry.id;
  stamp_ = entry.stamp;
  return changed;
}

CommitPoint TermHistory::point() const {
  return {last_, terms_.empty() ? 0 : terms_.back().first_stamp};
}

bool TermHistory::excludes(const CommitPoint& other) const {
  const auto later = std::ranges::upper_bound(
      terms_, other.id.index, {}, [](const TermStart& start) { return start.first.index; });
  if (later == terms_.begin()) return false;
  const TermStart& own = *(later - 1);
  // Later entries of this log may have a higher term, but not a lower one.
  if (other.id.index > last_.index && other.id.term > own.first.term) return false;
  if (other.id.term != own.first.term) return true;
  return other.first_stamp != 0 && own.first_stamp != 0 && other.first_stamp != own.first_stamp;
}

std::string TermHistory::encode() const {
  std::string encoded;
  ByteWriter out(encoded);
  for (const TermStart& start : terms_) {
    out.varint(start.first.term.value());
    out.varint(start.first.index.value());
    out.varint(start.stamp_before);
    out.varint(start.first_stamp);
  }
  return encoded;
}

void record_term(storage::Transaction& transaction, const raft::Entry& entry) {
  const storage::AppliedState& state = transaction.applied_state();
  if (entry.id.term == state.applied.term && entry.stamp == state.stamp) return;
  const raft::Configuration& cluster = *state.configuration;
  if (!cluster.level.has_term_history() || cluster.members.size() <= 1) return;
  TermHistory history = TermHistory::read(transaction);
  if (history.advance(entry)) transaction.put_element(term_history_row(), history.encode());
}

}  // namespace kvorum::replica
