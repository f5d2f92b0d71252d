#include "cli/maintenance/archive/copies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/time_text.h"
#include "cli/maintenance/archive/archive_lock.h"
#include "cli/maintenance/archive/log_files.h"
#include "cli/subcommands.h"
#include "config/read_file.h"

namespace kvorum::maintenance::archive {
namespace {

bool is_shorter(const fs::path& file, uint64_t bytes) {
  std::error_code error;
  return fs::file_size(file, error) < bytes || error == std::errc::no_such_file_or_directory;
}

// Whether a file of checked lines is missing, or ends before its last line does.
bool lacks_checksum(const fs::path& file) {
  const Result<std::string> text = config::read_file(file);
  if (!text) return is_shorter(file, 1);
  return text->find("\ncrc ") == std::string::npos || !text->ends_with('\n');
}

std::vector<fs::path> take_partial_bases(Strand& strand) {
  std::vector<fs::path> partial;
  std::erase_if(strand.unreadable_bases, [&partial](const UnreadableBase& base) {
    if (!lacks_checksum(base.folder / "manifest")) return false;
    partial.push_back(base.folder);
    return true;
  });
  std::erase_if(strand.bases, [&partial](const Base& base) {
    const auto is_partial = [&base](const storage::CopiedFile& file) {
      return is_shorter(fs::path(base.backup.store) / file.name, file.bytes);
    };
    if (std::ranges::none_of(base.backup.files, is_partial)) return false;
    partial.push_back(base.folder);
    return true;
  });
  std::ranges::sort(partial);
  return partial;
}

struct CopiedLog {
  Head end;
  Error obstacle;  // why it does not go on
  LogReader::Failure failure = LogReader::Failure::kDamage;
};

// An archiver only writes committed entries, so those beyond a head are as good as the others.
CopiedLog follow_log(Strand strand) {
  strand.head = fail("the log ends");
  const replica::Backup& base = strand.bases.back().backup;
  Head end{.last = base.last, .revision = base.revision};
  for (LogReader reader(strand, base.last);;) {
    const auto entry = reader.next();
    if (!entry) return {end, entry.error(), reader.failure()};
    end.last = (*entry)->id;
    // The next entry may have the same stamp.
    end.time = std::max(end.time + 1, (*entry)->stamp) - 1;
  }
}

// After a crash, an archiver removes a file beyond its head, and may put the same entries into the
// file before. A copy may still have the removed file, which then hides the longer one.
CopiedLog follow_longest_log(Strand& strand) {
  for (CopiedLog log = follow_log(strand);;) {
    Strand other = strand;
    const auto later = std::ranges::upper_bound(other.files, log.end.last.index.value() + 1);
    if (later - other.files.begin() < 2) return log;
    if (*std::prev(later) > strand.bases.back().backup.last.index.value() + 1) return log;
    other.files.erase(std::prev(later));
    CopiedLog longer = follow_log(other);
    if (longer.end.last.index <= log.end.last.index) return log;
    strand.files = std::move(other.files);
    log = std::move(longer);
  }
}

// A changed length looks like a cut, unless the head says how long the file is.
bool is_damage(const CopiedLog& log, const Strand& strand) {
  if (log.failure == LogReader::Failure::kDamage) return true;
  if (!strand.head) return false;
  const Head& head = *strand.head;
  return log.end.last.index < head.last.index && log.end.last.index.value() + 1 >= head.file &&
         !is_shorter(log_path(strand.folder, head.file), head.bytes);
}

void fit_head_to_log(Strand& strand, Copied& copied) {
  CopiedLog log = follow_longest_log(strand);
  const uint64_t next = log.end.last.index.value() + 1;
  copied.has_hole = !strand.files.empty() && strand.files.back() > next;
  copied.has_own_head = strand.head && strand.head->last == log.end.last;
  // Beyond its head, a file may have the remains of a crash.
  if (is_damage(log, strand) && (copied.has_hole || !copied.has_own_head)) {
    strand.head = tl::unexpected(log.obstacle);
    return;
  }
  copied.ends_early = copied.has_hole || log.failure == LogReader::Failure::kCut ||
                      (strand.head && strand.head->last.index > log.end.last.index);
  if (strand.head && strand.head->last.index <= log.end.last.index) {
    log.end.time = std::max(log.end.time, strand.head->time);
    log.end.revision = std::max(log.end.revision, strand.head->revision);
  }
  strand.head = log.end;
}

void read_as_copy(Strand& strand) {
  Copied copied;
  copied.partial_bases = take_partial_bases(strand);
  if (strand.head) copied.revision_seen = strand.head->revision;
  if (!strand.bases.empty() && (strand.head || lacks_checksum(strand.folder / "head"))) {
    fit_head_to_log(strand, copied);
  }
  strand.copied = std::move(copied);
}

// The latest time that a strand shows, as the name of a base backup, because a partial one has
// nothing else. Empty if it shows none.
fs::path latest_trace(Strand strand) {
  UnixMillis time = strand.head ? strand.head->time : 0;
  for (const Base& base : strand.bases) time = std::max(time, base.backup.taken_ms);
  strand.head = fail("the log ends");
  bool stamped = false;
  for (auto file = strand.files.rbegin(); file != strand.files.rend() && !stamped; ++file) {
    LogReader reader(strand, {raft::Term(), raft::Index(*file - 1)});
    for (auto entry = reader.next(); entry && *entry; entry = reader.next()) {
      stamped |= (*entry)->stamp != 0;
      time = std::max(time, (*entry)->stamp);
    }
  }
  fs::path latest = time == 0 ? fs::path() : base_path({}, time);
  for (const UnreadableBase& base : strand.unreadable_bases) {
    latest = std::max(latest, base.folder.filename());
  }
  return latest;
}

// An archiver that has lost its folder counts from 1 again, while the copy keeps the old strands.
void order_by_contents(std::vector<Strand>& strands) {
  std::multimap<fs::path, Strand> ordered;
  fs::path place;  // a strand without a trace stays behind the one before it
  for (Strand& strand : strands) {
    if (fs::path trace = latest_trace(strand); !trace.empty()) place = std::move(trace);
    ordered.emplace(place, std::move(strand));
  }
  strands.clear();
  for (auto& [trace, strand] : ordered) {
    strand.number = strands.size() + 1;
    strands.push_back(std::move(strand));
  }
}

}  // namespace

Result<std::vector<Strand>> read_restorable_strands(const fs::path& folder) {
  Result<std::vector<Strand>> strands = read_strands(folder);
  if (!strands || strands->empty()) return strands;
  const bool is_one_strand = strands->front().folder == folder;
  if (is_copy(is_one_strand ? folder / ".." : folder)) {
    order_by_contents(*strands);
    std::ranges::for_each(*strands, read_as_copy);
  }
  return strands;
}

void report_early_end(const std::vector<Strand>& strands, const Strand& last) {
  if (!last.copied || !last.head) return;
  if (!last.copied->ends_early && !lacks_newest_base(last) &&
      last.number == strands.back().number) {
    return;
  }
  cli::report(fmt::format(
      "warning: this copy is complete up to {}, and has only parts of what was archived later. If "
      "its source still exists, copy it again for the later writes",
      time_text(std::max(last.head->time, last.bases.back().backup.taken_ms))));
}

}  // namespace kvorum::maintenance::archive
