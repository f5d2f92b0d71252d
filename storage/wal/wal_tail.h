// WalTail: reads committed entries from the segments of a log that another thread is writing. It
// shares nothing with that thread but the files, and keeps none of them open. Used by one thread.
// A segment may also hold entries that were replaced later. Index and term identify an entry and
// all before it (Raft paper, 5.3), so the terms at the end of the log tell which ones count.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "storage/files/file_system.h"
#include "storage/wal/wal_format.h"

namespace kvorum::storage {

class WalTail {
 public:
  WalTail(FileSystem& files, std::string folder) : files_(files), folder_(std::move(folder)) {}

  // Returns whether it wants another entry.
  using Visit = std::function<bool(const wal::EntryRecord& entry)>;
  // Visits the entries after `after`, in order, up to `committed`. Returns false if the log does
  // not continue `after`: the next entry is gone, or it follows another one. A term of 0 in `after`
  // is not compared. After an error, a later call may succeed.
  Result<bool> read(raft::EntryId after, raft::EntryId committed, const Visit& visit);
  // As far as the last read() has shown; otherwise 0.
  raft::Term term_at(raft::Index index) const;

 private:
  // Where a frame begins. An offset of 0 stands for the segment's first frame.
  struct Position {
    uint64_t segment = 0;
    uint64_t offset = 0;
    uint64_t frame = 0;
  };
  // No record between the first mark and this one has an index above `highest`.
  struct Mark {
    Position position;
    raft::Index highest;
  };
  // Returns whether it wants another frame.
  using VisitFrame = std::function<bool(const Position& at, std::string_view records)>;

  std::string path_of(uint64_t segment) const;
  Status begin_before(raft::Index after);
  Result<raft::Index> start_of(uint64_t segment);
  Status walk(Position& position, const VisitFrame& visit);
  Result<bool> walk_segment(Position& position, const VisitFrame& visit);
  void note_frame(const Position& at, std::string_view records);
  void note_last(raft::EntryId last);
  Status visit_entries(raft::Index after, raft::Index last, const Visit& visit);

  FileSystem& files_;
  const std::string folder_;
  // What the frames from the first mark up to end_ have shown.
  std::deque<Mark> marks_;
  Position end_;
  std::vector<raft::EntryId> terms_;  // the first known entry of each term
  raft::Index floor_;                 // all later entries are in these frames
  raft::Index last_;
  raft::Index highest_;
};

}  // namespace kvorum::storage
