// Inspector: finds missing and damaged files in an archive that is being written. It remembers what
// it has read, and reads a file again if its size or modification time has changed, or if it
// seemed damaged. Used by one thread at a time, which must be the one that adds and removes base
// backups.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "cli/maintenance/archive/layout.h"

namespace kvorum::maintenance::archive {

struct Findings {
  std::vector<std::string> news;  // damage that the last inspection did not find
  std::set<fs::path> damaged_bases;

  // About the strand that is being written:
  bool restores_end = false;  // the log leads from an intact base backup to the head
  bool needs_base = false;
  bool log_is_broken = false;  // after its newest intact base backup, so it must not be continued
};

class Inspector {
 public:
  // Inspects the strands of `cluster`. `current` is the one that is being written.
  Findings inspect(const fs::path& current, const std::string& cluster,
                   const std::stop_token& stop);

  // From now on, it is damage if this base backup disappears.
  void expect(const fs::path& base) { expected_.insert(base); }
  // Call this after base backups were removed on purpose.
  void forget_removed();

 private:
  struct Stamp {
    uint64_t bytes = 0;
    fs::file_time_type modified;
    uint64_t last_entry = 0;  // that a log file must have
    bool operator==(const Stamp&) const = default;
  };
  struct Verdict {
    Stamp stamp;
    Status intact;
    // A failure may pass, so the file is read again, after twice as many inspections each time.
    uint32_t pause = 0;
    uint32_t waited = 0;
  };
  // What one inspection has seen.
  struct Round {
    std::map<fs::path, Verdict> files;
    std::set<std::string> damaged;
    uint64_t log_bytes_read = 0;
    Findings findings;
  };

  static Result<Stamp> stamp_of(const fs::path& path, uint64_t last_entry);
  Findings inspect_once(const fs::path& current, const std::string& cluster);
  // Calls `read` unless the last verdict on the file still holds.
  Status judge(const fs::path& path, const Stamp& stamp, FunctionRef<Status()> read);
  void inspect_current(const Strand& strand);
  // Returns the newest intact base backup, or null.
  const Base* inspect_bases(const Strand& strand, bool current);
  Status inspect_base(const Base& base, bool newest);
  // Returns the entry after which the log is intact up to the head. Nothing: its end is damaged.
  std::optional<uint64_t> inspect_log(const Strand& strand);
  Status inspect_log_file(const Strand& strand, uint64_t file, uint64_t last_entry);
  void note_damage(const std::string& place, const std::string& message);

  Round last_;
  Round round_;
  std::stop_token stop_;
  std::set<fs::path> expected_;
  fs::path last_current_;
};

}  // namespace kvorum::maintenance::archive
