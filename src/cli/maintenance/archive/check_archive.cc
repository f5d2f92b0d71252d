#include "cli/maintenance/archive/check_archive.h"

#include <algorithm>

#include "base/time_text.h"
#include "cli/maintenance/archive/copies.h"
#include "cli/maintenance/archive/log_files.h"
#include "cli/maintenance/etcd_contents.h"
#include "cli/maintenance/verify.h"

namespace kvorum::maintenance::archive {
namespace {

// From a base backup to the next one, or to the head. Returns whether the log gets there.
// Retention may have removed older files before they were copied, which is no damage.
Result<bool> check_log_after(const Strand& strand, size_t base) {
  const bool newest = base + 1 == strand.bases.size();
  LogReader reader(strand, strand.bases[base].backup.last);
  for (raft::Index at = strand.bases[base].backup.last.index;
       newest || at < strand.bases[base + 1].backup.last.index;) {
    const auto entry = reader.next();
    if (!entry && strand.copied && !newest && reader.failure() != LogReader::Failure::kDamage) {
      return false;
    }
    if (!entry) return tl::unexpected(entry.error());
    if (!*entry) break;
    at = (*entry)->id.index;
  }
  return true;
}

// Returns false if the copy lacks more than a finished copy of a live archive can.
bool check_copied(const Strand& strand, const Copied& copied, bool newest) {
  for (const fs::path& base : copied.partial_bases) {
    fmt::print("  {}: only partly copied\n", base.filename().string());
  }
  if (copied.ends_early) fmt::print("  the end of the log is only partly copied\n");
  if (!newest || (!copied.has_hole && !lacks_newest_base(strand))) return true;
  fmt::print("  DAMAGED: this copy is unfinished: copy the archive again\n");
  return false;
}

bool check_strand(const Strand& strand, bool newest) {
  fmt::print("{}\n", strand.folder.filename().string());
  bool intact = !strand.copied || check_copied(strand, *strand.copied, newest);
  const auto tell_damage = [&intact](const Error& error) {
    intact = false;
    fmt::print("  DAMAGED: {}\n", error.message);
  };
  for (const UnreadableBase& base : strand.unreadable_bases) tell_damage(base.error);
  const replica::Backup* first = nullptr;  // the oldest from which the head can be reached
  for (size_t number = 0; number < strand.bases.size(); ++number) {
    const Base& base = strand.bases[number];
    const VerifiedStore store = verify_backup(base.backup);
    fmt::print("  {}: {} keys at revision {}{}\n", base.folder.filename().string(),
               base.backup.keys, base.backup.revision,
               store ? and_etcd_state((*store)->view()) : "");
    if (!store) {
      tell_damage(store.error());
    } else if (first == nullptr) {
      first = &base.backup;
    }
    if (const Result<bool> log = check_log_after(strand, number); !log) {
      tell_damage(log.error());
      first = nullptr;
    } else if (!*log) {
      fmt::print("  the log up to the next base backup is only partly copied\n");
      first = nullptr;
    }
  }
  if (strand.bases.empty()) {
    // A strand that was given up before it held anything is no loss. A copy may have been
    // made before the first base backup of a strand.
    intact &= strand.copied || (!newest && strand.head && strand.head->last_header == 0);
    fmt::print("  {}restores nothing, because it has no base backup\n", intact ? "" : "DAMAGED: ");
  } else if (first != nullptr) {
    fmt::print("  {}restores {} to {}, revisions {} to {}\n", intact ? "" : "still ",
               time_text(first->taken_ms), time_text(std::max(first->taken_ms, strand.head->time)),
               first->revision, std::max(first->revision, strand.head->revision));
  }
  return intact;
}

}  // namespace

Result<bool> check_archive(const fs::path& folder) {
  const auto strands = read_restorable_strands(folder);
  if (!strands) return tl::unexpected(strands.error());
  if (strands->empty()) return fail("nothing was archived in {} yet", folder.string());
  const Strand* last = nullptr;  // with a base backup
  for (const Strand& strand : *strands) {
    if (!strand.bases.empty()) last = &strand;
  }
  bool intact = last != nullptr;
  for (const Strand& strand : *strands) {
    intact &= check_strand(strand, &strand == &strands->back() || &strand == last);
  }
  return intact;
}

}  // namespace kvorum::maintenance::archive
