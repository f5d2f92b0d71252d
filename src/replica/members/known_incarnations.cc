#include "replica/members/known_incarnations.h"

#include <fmt/format.h>

#include <algorithm>

namespace kvorum::replica {

namespace {

constexpr NoteType<uint64_t, uint64_t, raft::Term, raft::Index> kIncarnationNote{"run"};
constexpr size_t kSeriesMax = 128;  // fits into the 4 KiB that each release reads of <data>/run

}  // namespace

std::string explain_old_folder(raft::NodeId node) {
  return fmt::format(
      "the cluster remembers more about node {0} than its data folder does: the folder was put "
      "back from an older copy, or a second node runs on a copy of it. Votes and writes that the "
      "cluster relies on may be missing here, so this node stops. Remove it from the cluster (RAFT "
      "REMOVE {0}), then start it with an empty data folder and --join",
      node);
}

// A full series keeps its oldest numbers: those of another copy lie just above `executed`.
Incarnation Incarnation::next(uint64_t executed, uint64_t step) const {
  const uint64_t last = std::max(number, executed);
  Incarnation begun{last + step, last, series};
  std::erase_if(begun.series, [executed](uint64_t each) { return each < executed; });
  if (begun.series.size() < 2) begun.series.assign(1, last);
  if (begun.series.back() == last && begun.series.size() < kSeriesMax) {
    begun.series.push_back(begun.number);
  }
  return begun;
}

bool KnownIncarnations::forgotten(uint64_t number) const {
  if (number > own_.previous) return number != own_.number;
  const auto above = std::ranges::lower_bound(own_.series, number);
  return above != own_.series.begin() && above != own_.series.end() && *above != number;
}

bool is_incarnation_note(const Note& words) {
  return kIncarnationNote.read(words).has_value();
}

Note KnownIncarnations::note_for(raft::NodeId peer, raft::Term term,
                                 raft::Index acknowledged) const {
  const auto known = newest_.find(peer);
  return kIncarnationNote(own_.number, known == newest_.end() ? 0 : known->second, term,
                          acknowledged);
}

std::string KnownIncarnations::why_end(const Note& note, raft::Term term, raft::Index last) const {
  const auto fields = kIncarnationNote.read(note);
  if (!fields) return {};
  const auto [number, known, leads_in, acknowledged] = *fields;
  // A follower acknowledges nothing before the leader's term is durable, and within that term it
  // never drops what it acknowledged.
  const bool lost_term = acknowledged > raft::Index() && leads_in > term;
  const bool lost_entries = leads_in == term && acknowledged > last;
  return forgotten(known) || lost_term || lost_entries ? explain_old_folder(self_) : std::string();
}

bool KnownIncarnations::learn(const storage::Proposer& proposer) {
  uint64_t& newest = newest_[proposer.node];
  if (proposer.incarnation <= newest) return false;
  newest = proposer.incarnation;
  return true;
}

}  // namespace kvorum::replica
