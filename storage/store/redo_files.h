// RedoFiles: the rows that changed since the last checkpoint, in a chain of files that a start
// loads instead of executing the log again. They only save time: the log keeps its entries until
// the next checkpoint, and whatever is missing or damaged here is replayed. See README.md.
//
// Any thread may call these functions. A thread of this class writes and removes the files.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "storage/store/redo_file.h"

namespace kvorum::storage {

class RedoFiles final : private Stage {
 public:
  explicit RedoFiles(WorkingSet& set) : set_(set) {}

  // See Store for these three. Without open(), the others do nothing.
  void open(const std::string& folder, const FunctionRef<bool(raft::EntryId)>& is_logged);
  bool extend();
  void drop();
  void note_checkpoint(const AppliedState& state);
  // Removes all files. Call it before the last write-back.
  void close();
  uint64_t bytes() const { return bytes_.load(); }

 private:
  // Of a state in the log: its index, and the executed items of the next entry.
  using Place = std::pair<uint64_t, uint64_t>;
  struct File {
    std::string path;
    Place end;
    RedoSize size;
  };

  struct Cut {};
  struct Drop {};
  struct Checkpointed {
    Place place;
  };
  struct Changed {
    Place from;
    Place to;
    bool is_written_back = false;
    std::unique_ptr<ChangeSet> changes;  // null if too many others were waiting
  };
  using Message = std::variant<Cut, Drop, Checkpointed, Changed>;

  static Place place_of(const AppliedState& state);
  void receive(std::unique_ptr<ChangeSet> changes);
  bool drain() override;
  void save(Changed changed);
  bool try_write(const ChangeSet& changes);
  void add(File file);
  void remove_up_to(Place end);
  void break_chain();

  WorkingSet& set_;
  std::atomic<bool> open_{false};
  std::atomic<bool> cut_asked_{false};
  std::atomic<bool> start_is_quick_{true};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<int> change_sets_{0};  // that were received and still exist
  StageThread thread_{"redo", Pace::kPolite};
  Mailbox<Message> mailbox_{kUnboundedMailbox, thread_.waker()};

  // The rest belongs to the thread.
  std::vector<Message> inbox_;
  std::string folder_;
  std::deque<File> files_;
  uint64_t rows_ = 0;
  uint64_t next_number_ = 1;
  Place checkpointed_;
  Place gap_end_;          // the files lead on from a checkpoint at or after this
  Place saved_;            // the end of the last ChangeSet, whether or not it has a file
  bool broken_ = false;    // a ChangeSet since the last write-back has no file
  bool extended_ = false;  // one has
};

}  // namespace kvorum::storage
