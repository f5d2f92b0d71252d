#include "cli/maintenance/archive/restore_moment.h"

#include <algorithm>

#include "base/time_text.h"
#include "cli/deadline.h"
#include "cli/maintenance/archive/copies.h"
#include "cli/maintenance/archive/replay.h"
#include "cli/maintenance/verify.h"
#include "cli/subcommands.h"
#include "node/recovery/restore.h"
#include "state/mvcc/rows.h"

namespace kvorum::maintenance::archive {
namespace {

// The archive knows revisions that the restored state does not. The new ones must be above them.
Result<server::RevisionsUsed> revisions_used(const std::vector<Strand>& strands,
                                             server::RevisionsUsed given) {
  uint64_t highest = 0;
  for (const Strand& strand : strands) {
    if (strand.head) highest = std::max(highest, strand.head->revision);
    if (strand.copied) highest = std::max(highest, strand.copied->revision_seen);
  }
  if (given) return std::max(*given, highest);
  if (highest < SystemClock().wall_ms() * 1000) return given;
  return fail(
      "new event ids and fencing tokens are taken from the clock, but the archive has reached "
      "revision {}, which is ahead of it. Correct the clock, or give --revision-above with a "
      "number "
      "that no revision has ever exceeded",
      highest);
}

// Reading the log is much faster than executing it, so most refusals come at once.
Status check_route(const Strand& strand, const Base& base, const Moment& moment) {
  if (moment.kind == Moment::Kind::kEvent) return ok();
  // Only a replay can name the last event before a hole.
  if (moment.kind == Moment::Kind::kEnd && has_hole(strand)) return ok();
  for (Route route(strand, base, moment);;) {
    const auto entry = route.next();
    if (!entry) return route.refusal(entry.error(), std::nullopt);
    if (!*entry) return ok();
  }
}

// Returns a line for the operator.
Result<std::string> roll_forward(const Strand& strand, const Base& base, const Moment& moment,
                                 storage::Store& store) {
  const cli::Deadline began = cli::now();
  Route route(strand, base, moment);
  if (Status replayed = replay(route, store, {}); !replayed) {
    return tl::unexpected(replayed.error());
  }
  const std::chrono::duration<double> elapsed = cli::now() - began;
  const storage::AppliedState state = store.applied_state();
  const std::unique_ptr<storage::Reader> reader = store.new_reader();
  const command::mvcc::State etcd = command::mvcc::State::read(reader->begin());
  reader->end();
  const bool names_end = moment.kind == Moment::Kind::kEnd && strand.head;
  return fmt::format(
      "replayed {} revisions of cluster {} in {:.2f} s, up to {}{}: the last event is {}{}\n",
      state.revision - base.backup.revision, strand.cluster, elapsed.count(), moment.text(),
      names_end ? " at " + time_text(std::max(strand.head->time, state.stamp)) : "",
      state.history.last,
      etcd.has_changes() ? fmt::format(", and the last etcd revision is {}", etcd.revision) : "");
}

}  // namespace

Result<std::string> restore_moment(const std::string& archive, const Moment& moment,
                                   const Config& config, server::RevisionsUsed used) {
  const auto strands = read_restorable_strands(archive);
  if (!strands) return tl::unexpected(strands.error());
  const Result<Starts> starts = find_starts(*strands, moment);
  if (!starts) return tl::unexpected(starts.error());
  const Result<server::RevisionsUsed> above = revisions_used(*strands, used);
  if (!above) return tl::unexpected(above.error());
  if (moment.kind == Moment::Kind::kEnd) report_early_end(*strands, *starts->strand);
  for (size_t number = 0;; ++number) {
    const Base& base = *starts->bases[number];
    if (Status open = check_route(*starts->strand, base, moment); !open) {
      return tl::unexpected(open.error());
    }
    std::optional<Result<std::string>> rolled;
    Result<std::string> report =
        server::restore_backup(base.folder, config, *above, [&](storage::Store& store) {
          rolled = roll_forward(*starts->strand, base, moment, store);
          return *rolled ? ok() : tl::unexpected(rolled->error());
        });
    if (report) return rolled->value() + *report;
    if (rolled || number + 1 == starts->bases.size() || verify_backup(base.backup)) return report;
    cli::report(report.error().message + ". The base backup before it is tried");
  }
}

}  // namespace kvorum::maintenance::archive
