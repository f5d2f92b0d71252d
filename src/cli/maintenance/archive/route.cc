#include "cli/maintenance/archive/route.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/time_text.h"

namespace kvorum::maintenance::archive {
namespace {

bool leads_to(const replica::Backup& base, const Moment& moment) {
  if (moment.kind == Moment::Kind::kEnd) return true;
  if (moment.kind == Moment::Kind::kTime) return base.taken_ms <= moment.last_time();
  return moment.before ? base.revision < moment.id.revision : base.revision <= moment.id.revision;
}

std::vector<const Base*> bases_for(const Strand& strand, const Moment& moment) {
  std::vector<const Base*> bases;
  for (const Base& base : strand.bases) {
    if (leads_to(base.backup, moment)) bases.insert(bases.begin(), &base);
  }
  // A backup at the event's revision may also have later changes that made no event: of users,
  // scripts or consumer groups.
  std::stable_partition(bases.begin(), bases.end(), [&moment](const Base* base) {
    return moment.kind != Moment::Kind::kEvent || base->backup.revision != moment.id.revision;
  });
  return bases;
}

// The greater, the better.
std::pair<bool, uint64_t> rank_of(const Starts& starts, const Moment& moment) {
  const Strand& strand = *starts.strand;
  const replica::Backup& base = starts.bases.front()->backup;
  if (moment.kind == Moment::Kind::kEnd) {
    return {false, std::max(base.taken_ms, strand.head ? strand.head->time : 0)};
  }
  return {is_known_to_reach(strand, moment),
          moment.kind == Moment::Kind::kTime ? base.taken_ms : base.revision};
}

tl::unexpected<Error> begins_later(const std::vector<Strand>& strands, const Moment& moment) {
  for (const Strand& strand : strands) {
    if (!strand.unreadable_bases.empty())
      return tl::unexpected(strand.unreadable_bases.front().error);
    if (strand.bases.empty()) continue;
    const replica::Backup& first = strand.bases.front().backup;
    return fail("the archive does not reach back to {}: it begins at {}, after revision {}",
                moment.text(), time_text(first.taken_ms), first.revision);
  }
  if (!strands.empty() && strands.front().copied) {
    return fail("this copy of an archive has no whole base backup yet: copy the archive again");
  }
  return fail("the archive has no base backup yet");
}

// An earlier end must not pass for that of the archive.
Status require_last(const std::vector<Strand>& strands, const Strand& chosen, UnixMillis end) {
  for (const Strand& strand : strands) {
    if (strand.number > chosen.number && has_hole(strand)) {
      return fail(
          "the archive ends in {}, where a log file or a base backup is missing. Copy it again. "
          "For the end before that, give the folder {}",
          strand.folder.string(), chosen.folder.string());
    }
    if (!strand.bases.empty() || strand.number < chosen.number) continue;
    if (strand.copied && strand.unreadable_bases.empty()) continue;  // see report_early_end()
    if (strand.head && strand.head->time <= end) continue;
    return fail(
        "the archive ends in {}, which has no usable base backup. For the end before that, give "
        "the folder {}",
        strand.folder.string(), chosen.folder.string());
  }
  return ok();
}

// Without its head, only a replay can tell which revisions the copy of a strand reaches.
bool may_reach(const Strand& strand, const Moment& moment) {
  return moment.kind == Moment::Kind::kEvent && strand.head && strand.copied &&
         !strand.copied->has_own_head;
}

uint64_t percent_between(uint64_t from, uint64_t at, uint64_t to) {
  if (at >= to) return 100;
  if (at <= from) return 0;
  return static_cast<uint64_t>(100 * static_cast<double>(at - from) /
                               static_cast<double>(to - from));
}

}  // namespace

bool is_known_to_reach(const Strand& strand, const Moment& moment) {
  if (!strand.head || moment.kind == Moment::Kind::kEnd) return false;
  if (moment.kind == Moment::Kind::kTime) return moment.last_time() <= strand.head->time;
  return moment.id.revision <= strand.head->revision;
}

Result<Starts> find_starts(const std::vector<Strand>& strands, const Moment& moment) {
  Starts best;
  std::set<std::string> clusters;
  std::string folders;
  Head reached;          // the end of the last strand with the moment
  bool overlap = false;  // as after a single node was put back from a copy
  for (const Strand& strand : strands) {
    Starts starts{&strand, bases_for(strand, moment)};
    if (starts.bases.empty()) continue;
    if (is_known_to_reach(strand, moment) || may_reach(strand, moment)) {
      clusters.insert(strand.cluster);
      const replica::Backup& first = strand.bases.front().backup;
      overlap |= moment.kind == Moment::Kind::kEvent &&
                 (first.revision < reached.revision ||
                  (strand.copied && first.last.index < reached.last.index));
      reached = *strand.head;
      folders += "\n  " + strand.folder.string();
    }
    if (best.strand == nullptr || rank_of(starts, moment) >= rank_of(best, moment)) {
      best = std::move(starts);
    }
  }
  if (best.strand == nullptr) return begins_later(strands, moment);
  if (clusters.size() > 1 || overlap) {
    return fail("several {} {}have {}. Instead of the archive, give one of these folders:{}",
                clusters.size() > 1 ? "clusters" : "histories", best.strand->copied ? "may " : "",
                moment.text(), folders);
  }
  if (moment.kind != Moment::Kind::kEnd) return best;
  return require_last(strands, *best.strand, rank_of(best, moment).second).map([&] {
    return best;
  });
}

Result<std::optional<ArchivedEntry>> Route::next() {
  Result<std::optional<ArchivedEntry>> entry = reader_.next();
  if (!entry) return entry;
  const bool by_time = goal_.kind == Moment::Kind::kTime;
  if (*entry) {
    if (by_time && (*entry)->stamp > goal_.last_time()) return std::nullopt;
    // The next entry may have the same stamp.
    complete_to_ = std::max<UnixMillis>((*entry)->stamp, 1) - 1;
    return entry;
  }
  complete_to_ = std::max(complete_to_, strand_.head->time);
  if (goal_.kind == Moment::Kind::kEnd && has_hole(strand_)) {
    return fail("{} lacks the entries after {}: a log file is missing or was cut",
                strand_.folder.string(), strand_.head->last.index);
  }
  if (goal_.kind == Moment::Kind::kEnd || (by_time && goal_.last_time() <= complete_to_)) {
    return std::nullopt;
  }
  return fail("the log in {} ends before it", strand_.folder.string());
}

tl::unexpected<Error> Route::refusal(const Error& why, std::optional<EventId> last) const {
  std::vector<std::string> ways;
  if (complete_to_ >= base_.backup.taken_ms) ways.push_back(flag_ + time_text(complete_to_));
  if (last && last->revision > base_.backup.revision) ways.push_back(flag_ + last->to_string());
  if (ways.empty()) ways.push_back("the base backup " + base_.folder.string());
  return fail("can't reach {}: {}. The last moment before it that can be restored: {}",
              goal_.text(), why.message, fmt::join(ways, " or "));
}

uint64_t Route::percent(const storage::AppliedState& state) const {
  const replica::Backup& base = base_.backup;
  if (goal_.kind == Moment::Kind::kEvent) {
    return percent_between(base.revision, state.revision, goal_.id.revision);
  }
  if (goal_.kind == Moment::Kind::kTime) {
    return percent_between(base.taken_ms, state.stamp, goal_.time);
  }
  const raft::Index end = strand_.head ? strand_.head->last.index : raft::Index();
  return percent_between(base.last.index.value(), state.applied.index.value(), end.value());
}

}  // namespace kvorum::maintenance::archive
