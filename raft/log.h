// RaftLog: the tail of the log in memory, and up to where it is written, durable, committed,
// emitted (handed out to be applied) and applied. Owned by the core.
//
// Invariants: base <= applied <= emitted <= min(committed, persisted), persisted < unwritten,
// committed <= last, unwritten <= last + 1. Entries up to `committed` never change.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "raft/types.h"

namespace kvorum::raft {

class RaftLog {
 public:
  // Starts empty; everything up to `base` is durable, committed and applied.
  RaftLog(EntryId base, UnixMillis base_stamp);

  // The entry before the first in memory.
  EntryId base() const { return base_; }
  Index first_index() const { return base_.index.next(); }
  Index last_index() const { return base_.index + entries_.size(); }
  EntryId last() const { return entries_.empty() ? base_ : entries_.back()->id; }
  UnixMillis last_stamp() const { return entries_.empty() ? base_stamp_ : entries_.back()->stamp; }
  Index committed() const { return committed_; }
  Index persisted() const { return persisted_; }
  Index emitted() const { return emitted_; }
  Index applied() const { return applied_; }
  size_t bytes() const { return bytes_; }
  size_t uncommitted_bytes() const { return uncommitted_bytes_; }
  size_t unapplied_bytes() const { return unapplied_bytes_; }

  // Empty if `index` is compacted or past the end.
  std::optional<Term> term_at(Index index) const;
  bool contains(EntryId id) const { return term_at(id.index) == id.term; }
  UnixMillis stamp_before(Index index) const;
  // `index` must be in memory.
  const EntryPtr& at(Index index) const;
  // The first index in memory from which all entries up to `index` have the same term.
  Index first_of_term_at(Index index) const;
  // The last index before `before` whose term is at most `term`, or the base if there is none.
  Index last_at_most(Term term, Index before) const;
  // Entries starting at `from`: at least one, then as many as fit into `bytes_max`.
  std::vector<EntryPtr> slice(Index from, size_t bytes_max) const;

  void append(EntryPtr entry);
  // Marks everything in memory as durable, because it was read from disk.
  void set_recovered();
  // Removes the entries from `index` on. None of them may be committed.
  void truncate_from(Index index);

  bool has_unwritten() const { return unwritten_ <= last_index(); }
  Index last_written() const { return unwritten_.prev(); }
  // All entries that have not been handed out to be written yet.
  std::vector<EntryPtr> take_unwritten();
  void set_persisted(Index index);
  void commit_to(Index index);

  bool has_emittable() const { return emitted_ < emittable(); }
  // Returns entries that are committed and durable here, in order, each once. Limited like slice().
  std::vector<EntryPtr> take_emittable(size_t bytes_max);
  void set_applied(Index index);

  // Maximum number of bytes to keep, depending on the position of the first entry in memory.
  struct Tail {
    Index checkpoint;
    size_t soft_max = 0;  // up to the checkpoint
    size_t hard_max = 0;  // after the checkpoint
    // The first entry that a peer which answers still lacks. From here on, two entries that are
    // large compared with the limits do not count. Otherwise each could cost that peer a snapshot.
    std::optional<Index> awaited_from = {};
    Index everywhere = {};  // only a new member could need the entries up to this one
  };
  // Drops applied entries from the front.
  void compact(const Tail& tail);
  // Starts a new log after a snapshot.
  void reset(EntryId base, UnixMillis base_stamp);

  void check_invariants() const;

 private:
  Index emittable() const { return std::min(committed_, persisted_); }
  std::vector<EntryPtr> copy(Index from, Index end) const;
  Index end_of_slice(Index from, Index last, size_t bytes_max) const;

  std::deque<EntryPtr> entries_;  // entries_[i] has index base_.index + 1 + i
  EntryId base_;
  UnixMillis base_stamp_;
  Index unwritten_;  // the first index not yet handed out to be written
  Index persisted_;
  Index committed_;
  Index emitted_;
  Index applied_;
  size_t bytes_ = 0;
  // The largest entry that was appended since the previous one was removed; 0 bytes: none.
  Index largest_index_;
  size_t largest_bytes_ = 0;
  size_t uncommitted_bytes_ = 0;  // of (committed_, last]
  size_t unapplied_bytes_ = 0;    // of (applied_, committed_]
};

}  // namespace kvorum::raft
