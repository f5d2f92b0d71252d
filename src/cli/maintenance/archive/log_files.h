// Reads and extends the log of a strand (layout.h). Each object is used by one thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cli/maintenance/archive/layout.h"
#include "replica/archive_record.h"
#include "storage/files/file_system.h"

namespace kvorum::maintenance::archive {

using replica::ArchivedEntry;

class LogReader {
 public:
  // The strand must outlive the reader. A term of 0 in `after` is not compared.
  LogReader(const Strand& strand, raft::EntryId after) : strand_(strand), last_(after) {}

  // The next entry, valid until the next call; nothing at the head. Fails at a gap or damage.
  Result<std::optional<ArchivedEntry>> next();

  enum class Failure : uint8_t {
    kDamage,   // or a failed read
    kCut,      // a file ends within a record
    kMissing,  // no file has the next entry
  };
  // Why next() has failed.
  Failure failure() const { return failure_; }

 private:
  Status load_next_file();

  const Strand& strand_;
  raft::EntryId last_;
  std::optional<uint64_t> file_;
  std::string content_;
  std::string_view rest_;
  Failure failure_ = Failure::kDamage;
};

// After an error it must not be used again. A new one continues at the head.
class LogAppender {
 public:
  // Removes what lies beyond the strand's head, which must be readable.
  static Result<LogAppender> open(const Strand& strand);

  const fs::path& folder() const { return folder_; }
  // With what is not committed yet.
  const Head& head() const { return head_; }

  // `end` is the head after these records, apart from its file and bytes.
  Status append(std::string_view records, const Head& end);
  // The next records begin a new file, so that older ones can be removed.
  void end_file() { file_ended_ = true; }
  // Makes everything durable, and visible to readers.
  Status commit();

 private:
  explicit LogAppender(const Strand& strand);
  Status open_file();
  Status require_whole_file() const;

  fs::path folder_;
  std::string cluster_;
  Head head_;
  Head committed_;
  std::unique_ptr<storage::FileSystem> files_;
  std::unique_ptr<storage::File> file_;
  bool file_ended_ = false;
};

// Fails unless the entries from `first` to `last` can be read.
Status check_entries(const Strand& strand, uint64_t first, uint64_t last);
// Fails if the newest log file does not lead to the head.
Status check_newest_file(const Strand& strand);

}  // namespace kvorum::maintenance::archive
