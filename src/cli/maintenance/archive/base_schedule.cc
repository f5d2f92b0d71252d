#include "cli/maintenance/archive/base_schedule.h"

#include <algorithm>

#include "cli/maintenance/archive/bases.h"
#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::maintenance::archive {
namespace {

constexpr cli::Millis kScheduleStep{100};
// Each attempt costs a node a checkpoint, so the pause doubles with each failure.
constexpr cli::Millis kBaseRetryFirst{500};
constexpr cli::Millis kBaseRetryMax = std::chrono::minutes(10);
constexpr cli::Millis kBaseSilenceMax = std::chrono::seconds(15);
constexpr cli::Millis kInspectionPauseMin{2000};
constexpr cli::Millis kInspectionPauseMax = std::chrono::minutes(1);
// Inspections, and base backups that replace damaged ones, pause this much longer than they took.
constexpr int kPausePerWork = 5;

cli::Deadline first_due(const Strand& strand, cli::Millis every) {
  if (strand.bases.empty()) return cli::now();
  const UnixMillis now = SystemClock().wall_ms();
  const cli::Millis age(now - std::min(now, strand.bases.back().backup.taken_ms));
  return cli::now() + every - std::min(age, every);
}

}  // namespace

BaseSchedule::BaseSchedule(const ArchivePlan& plan, const Strand& strand,
                           std::vector<NodeLink>& links, NodeWatch& nodes, Inspector& inspector)
    : plan_(plan),
      folder_(strand.folder),
      cluster_(strand.cluster),
      links_(links),
      nodes_(nodes),
      inspector_(inspector),
      restores_end_(!strand.bases.empty()),
      thread_([this, due = first_due(strand, plan.every)](const std::stop_token& stop) {
        run(due, stop);
      }) {}

void BaseSchedule::run(cli::Deadline due, const std::stop_token& stop) {
  cli::Millis retry = kBaseRetryFirst;
  cli::Deadline rested{0};
  for (size_t attempt = 0; !stop.stop_requested();) {
    if (cli::now() >= inspection_due_) inspect(stop);
    if (log_is_broken()) return;
    if (needs_base_ && attempt == 0) due = std::min(due, rested);
    if (cli::now() < due || !choose_base_node(nodes_.sightings(), cluster_, attempt)) {
      cli::wait_readable({}, cli::now() + kScheduleStep);
      continue;
    }
    const cli::Deadline began = cli::now();
    due = began + plan_.every;
    const Status taken = take_one(attempt, stop);
    if (taken || stop.stop_requested()) {
      rested =
          cli::now() + std::min<Monotonic>(kPausePerWork * (cli::now() - began), kBaseRetryMax);
      attempt = 0;
      retry = kBaseRetryFirst;
      continue;
    }
    cli::report("no base backup was taken, and it is tried again: " + taken.error().message);
    ++attempt;
    due = cli::now() + retry;
    retry = std::min({2 * retry, plan_.every, kBaseRetryMax});
  }
}

Status BaseSchedule::take_one(size_t attempt, const std::stop_token& stop) {
  const std::optional<size_t> node = choose_base_node(nodes_.sightings(), cluster_, attempt);
  if (!node) return fail("no node is up to date");
  const Result<Base> base = take_base(links_[*node], folder_, [&] {
    const cli::Deadline heard = nodes_.sightings()[*node].answered_at;
    return !stop.stop_requested() && cli::now() - heard < kBaseSilenceMax;
  });
  if (!base) return tl::unexpected(base.error());
  needs_base_ = false;
  inspector_.expect(base->folder);
  news_.store(true);
  const Findings found = inspect(stop);
  (void)cli::print_line(fmt::format("verified {}: {} keys{}", base->folder.string(),
                                    base->backup.keys, base->etcd_state));
  if (!found.restores_end) return ok();
  // The backup is good, so the next one is not due any earlier.
  if (Status removed =
          remove_old_bases(base->folder, found.damaged_bases, plan_.keep, plan_.every / 2);
      !removed) {
    cli::report(removed.error().message);
  }
  inspector_.forget_removed();
  inspector_.expect(base->folder);
  return ok();
}

Findings BaseSchedule::inspect(const std::stop_token& stop) {
  const cli::Deadline began = cli::now();
  Findings found = inspector_.inspect(folder_, cluster_, stop);
  inspection_due_ = cli::now() + std::clamp<Monotonic>(kPausePerWork * (cli::now() - began),
                                                       kInspectionPauseMin, kInspectionPauseMax);
  for (const std::string& damage : found.news) nodes_.report_damage(damage);
  needs_base_ |= found.needs_base;
  restores_end_.store(found.restores_end);
  if (found.log_is_broken) log_is_broken_.store(true);
  return found;
}

}  // namespace kvorum::maintenance::archive
