#include "cli/maintenance/archive/inspector.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "cli/maintenance/archive/log_files.h"
#include "cli/maintenance/verify.h"

namespace kvorum::maintenance::archive {
namespace {

// After a start, a long log is read over several inspections, the newest files first.
constexpr uint64_t kInspectedLogBytesMax = 256 << 20;
constexpr uint32_t kRereadPauseMax = 256;  // in inspections

}  // namespace

Findings Inspector::inspect(const fs::path& current, const std::string& cluster,
                            const std::stop_token& stop) {
  stop_ = stop;
  auto before = std::tuple(round_.damaged, expected_, last_current_);
  if (Findings found = inspect_once(current, cluster); found.news.empty()) return found;
  // One failed read is no damage: only what a second inspection finds too counts.
  std::tie(round_.damaged, expected_, last_current_) = std::move(before);
  return inspect_once(current, cluster);
}

Findings Inspector::inspect_once(const fs::path& current, const std::string& cluster) {
  auto strands = read_strands(current.parent_path());
  if (!strands) {
    round_.findings = {};
    if (round_.damaged.insert(current.parent_path()).second) {
      round_.findings.news.push_back(strands.error().message);
    }
    return round_.findings;
  }
  last_ = std::exchange(round_, {});
  std::ranges::reverse(*strands);
  for (const Strand& strand : *strands) {
    if (strand.folder == current) {
      inspect_current(strand);
    } else if (strand.cluster == cluster) {
      inspect_bases(strand, false);
      if (!strand.head) note_damage(strand.folder / "head", strand.head.error().message);
      if (strand.head && !strand.bases.empty()) inspect_log(strand);
    }
  }
  return round_.findings;
}

void Inspector::forget_removed() {
  std::erase_if(expected_, [](const fs::path& base) {
    std::error_code error;
    return !fs::exists(base, error);
  });
}

Result<Inspector::Stamp> Inspector::stamp_of(const fs::path& path, uint64_t last_entry) {
  std::error_code error;
  Stamp stamp{fs::file_size(path, error), {}, last_entry};
  if (!error) stamp.modified = fs::last_write_time(path, error);
  if (error) return fail("can't read {}: {}", path.string(), error.message());
  return stamp;
}

Status Inspector::judge(const fs::path& path, const Stamp& stamp, FunctionRef<Status()> read) {
  const auto known = last_.files.find(path);
  const bool same = known != last_.files.end() && known->second.stamp == stamp;
  Verdict verdict = same ? known->second : Verdict{stamp, ok()};
  if (!same || (!verdict.intact && verdict.waited++ >= verdict.pause)) {
    Status intact = stop_.stop_requested() ? ok() : read();
    if (!stop_.stop_requested()) {
      const uint32_t pause = same ? std::clamp(2 * verdict.pause, 1U, kRereadPauseMax) : 0;
      verdict = {stamp, std::move(intact), pause};
    } else if (!same) {
      return ok();
    }
  }
  round_.files[path] = verdict;
  return verdict.intact;
}

void Inspector::inspect_current(const Strand& strand) {
  // The archiver replaces the head every second.
  if (!strand.head) return;
  Findings& found = round_.findings;
  const size_t news_before = found.news.size();
  const Base* const base = inspect_bases(strand, true);
  const std::optional<uint64_t> intact_after = inspect_log(strand);
  found.log_is_broken =
      !intact_after || (base != nullptr && base->backup.last.index.value() < *intact_after);
  found.restores_end = base != nullptr && !found.log_is_broken;
  // Old damage must not cause a base backup at every start: each one displaces an older one.
  const bool seen_before = std::exchange(last_current_, strand.folder) == strand.folder;
  found.needs_base = base == nullptr || base != &strand.bases.back() ||
                     (seen_before && found.news.size() > news_before);
}

const Base* Inspector::inspect_bases(const Strand& strand, bool current) {
  for (const UnreadableBase& base : strand.unreadable_bases) {
    note_damage(base.error.message, base.error.message);
  }
  std::erase_if(expected_, [&](const fs::path& base) {
    if (base.parent_path() != strand.folder) return false;
    if (std::error_code error; !fs::exists(base, error)) {
      note_damage(base, base.string() + " is gone");
    }
    return true;
  });
  const Base* newest = nullptr;
  for (const Base& base : strand.bases) {
    if (const Status intact = inspect_base(base, current && &base == &strand.bases.back())) {
      expect(base.folder);
      newest = &base;
    } else {
      note_damage(base.folder, intact.error().message);
      round_.findings.damaged_bases.insert(base.folder);
    }
  }
  return newest;
}

// Reading all base backups at each start could take hours, so older ones are read once they change.
Status Inspector::inspect_base(const Base& base, bool newest) {
  for (const storage::CopiedFile& file : base.backup.files) {
    const fs::path path = fs::path(base.backup.store) / file.name;
    const Result<Stamp> stamp = stamp_of(path, 0);
    if (!stamp) return tl::unexpected(stamp.error());
    Status intact = judge(path, *stamp, [&]() -> Status {
      if (stamp->bytes != file.bytes) {
        return fail("{} has {} bytes instead of {}", path.string(), stamp->bytes, file.bytes);
      }
      if (!newest && !last_.files.contains(path)) return ok();
      return compare_with_manifest(base.backup.store, file, stop_);
    });
    if (!intact) return intact;
  }
  return ok();
}

std::optional<uint64_t> Inspector::inspect_log(const Strand& strand) {
  const Head& head = *strand.head;
  // The newest file always counts: the entries that follow can only be reached through it.
  uint64_t needed_after = head.file - 1;
  if (!strand.bases.empty()) {
    needed_after = std::min(needed_after, strand.bases.front().backup.last.index.value());
  }
  uint64_t intact_after = 0;
  for (uint64_t last = head.last.index.value(); last > needed_after;) {
    const auto later = std::ranges::upper_bound(strand.files, last);
    const uint64_t file = later == strand.files.begin() ? needed_after + 1 : *std::prev(later);
    if (const Status intact = inspect_log_file(strand, file, last); !intact) {
      note_damage(log_path(strand.folder, file), intact.error().message);
      intact_after = std::max(intact_after, last);
    }
    last = std::max<uint64_t>(file, 1) - 1;
  }
  if (intact_after >= head.file) return std::nullopt;
  return intact_after;
}

Status Inspector::inspect_log_file(const Strand& strand, uint64_t file, uint64_t last_entry) {
  const fs::path path = log_path(strand.folder, file);
  const Result<Stamp> stamp = stamp_of(path, last_entry);
  if (!stamp) return check_entries(strand, file, last_entry);
  if (round_.log_bytes_read >= kInspectedLogBytesMax && !last_.files.contains(path)) return ok();
  return judge(path, *stamp, [&] {
    round_.log_bytes_read += stamp->bytes;
    return check_entries(strand, file, last_entry);
  });
}

void Inspector::note_damage(const std::string& place, const std::string& message) {
  round_.damaged.insert(place);
  if (!last_.damaged.contains(place)) round_.findings.news.push_back(message);
}

}  // namespace kvorum::maintenance::archive
