// TermHistory: where each of the latest terms began in the committed log. It outlives the log's
// entries, so a node can tell whether an entry that another member has committed is one of its own.
// Pure. The replicated state has one, and the raft stage another that is ahead of it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::replica {

// The last entry that a member knows to be committed.
struct CommitPoint {
  raft::EntryId id = {};
  // A voter that has forgotten its vote can help two leaders to the same term. They differ in the
  // first time that they have put on an entry. 0: unknown.
  UnixMillis first_stamp = 0;
};

class TermHistory {
 public:
  static constexpr size_t kTermsMax = 256;

  TermHistory() = default;
  // `encoded` comes from encode(), or is empty. The log is committed up to `last`, with `stamp`.
  TermHistory(std::string_view encoded, raft::EntryId last, UnixMillis stamp);
  static TermHistory read(storage::View& view);

  // Takes the next committed entry. Returns whether encode() has changed.
  bool advance(const raft::Entry& entry);
  CommitPoint point() const;
  // Whether the other member has committed an entry that this log does not have and can never get.
  // False if that cannot be known.
  bool excludes(const CommitPoint& other) const;

  //   history = (term first_index stamp_before first_stamp)*      varints, oldest term first
  std::string encode() const;

 private:
  struct TermStart {
    raft::EntryId first;  // for the oldest term, only the first entry that is known
    UnixMillis stamp_before = 0;
    UnixMillis first_stamp = 0;
  };

  void begin_term(const raft::Entry& entry);
  void know_last_term();

  std::vector<TermStart> terms_;  // without gaps, up to the term of `last_`
  raft::EntryId last_;
  UnixMillis stamp_ = 0;
};

// Updates the history in the replicated state. Call this before `entry` is executed.
void record_term(storage::Transaction& transaction, const raft::Entry& entry);

}  // namespace kvorum::replica
