#include "cli/maintenance/archive/archiver.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/time_text.h"
#include "cli/child.h"
#include "cli/maintenance/archive/archive_lock.h"
#include "cli/maintenance/archive/base_schedule.h"
#include "cli/maintenance/archive/log_files.h"
#include "cli/maintenance/archive/node_watch.h"
#include "cli/printing.h"
#include "cli/subcommands.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance::archive {
namespace {

// The pause after the end of the log was reached, and after a failure.
constexpr cli::Millis kPollPeriod{250};
// The longest time for which entries stay unsynced while more are arriving.
constexpr cli::Millis kCommitPeriod{500};
// How often the head is written if only its time has moved.
constexpr cli::Millis kIdleCommitPeriod{1000};
// A node that was not up to date for so long may be cut off, so the others are asked.
constexpr cli::Millis kStalenessMax{2000};
// A node whose log is shorter than the archive's after this time has lost entries.
constexpr UnixMillis kShorterForMs = 5000;
// A gap is accepted once all nodes were asked so often. One of them may only have had a bad moment.
constexpr int kRoundsBeforeGap = 3;
// A node that does not answer may still have the log.
constexpr cli::Millis kAbsentNodePatience{30'000};

bool is_up_to_date(const LogBlock& block) {
  return block.staleness && *block.staleness <= kStalenessMax;
}

uint64_t header_of(std::string_view records) {
  return ByteReader(records).u64_le();
}

// The head after a block, if its records are intact and follow `head`.
std::optional<Head> head_after(Head head, const LogBlock& block, const std::string& cluster) {
  for (std::string_view rest = block.records; !rest.empty();) {
    head.last_header = header_of(rest);
    const std::optional<ArchivedEntry> entry = replica::take_archive_record(rest, cluster);
    if (!entry || entry->id.index != head.last.index.next()) return std::nullopt;
    head.last = entry->id;
    // The next entry may have the same stamp.
    head.time = std::max(head.time + 1, entry->stamp) - 1;
  }
  if (head.last == block.applied) {
    head.time = std::max(head.time, block.time);
    head.revision = block.revision;
  }
  return head;
}

struct Links {
  std::vector<NodeLink> reports;
  std::vector<NodeLink> log;
  std::vector<NodeLink> bases;
};

class Archiver {
 public:
  Archiver(const ArchivePlan& plan, Links links)
      : plan_(plan), links_(std::move(links)), lock_(plan.folder) {}

  Status run() {
    while (!stopping_ && !refused_) {
      const Result<bool> more = step();
      if (!more && !stopping_ && !refused_) complain(more.error().message);
      wait_until(cli::now() + (more && *more ? cli::Millis(0) : kPollPeriod));
    }
    if (refused_) return tl::unexpected(*refused_);
    return log_ && lock_.is_held() ? log_->commit() : ok();
  }

 private:
  // Returns whether more work is waiting.
  Result<bool> step() {
    if (!lock_.is_held()) {
      leave_strand();
      if (Status taken = lock_.take(); !taken) return tl::unexpected(taken.error());
    }
    if (!nodes_) nodes_.emplace(std::move(links_.reports), plan_.name, first_progress());
    if (bases_ && bases_->log_is_broken()) {
      leave_strand();
      gap_ = true;
    }
    const Sightings nodes = nodes_->sightings();
    if (!std::ranges::all_of(nodes, &Sighting::tried)) return false;
    if (Status answered = require_answer(nodes); !answered) return tl::unexpected(answered.error());
    if (std::string cluster = choose_cluster(nodes, cluster_); cluster != cluster_) {
      leave_strand();
      cluster_ = std::move(cluster);
      gap_ = false;
    }
    const std::optional<size_t> node = choose_node(nodes, cluster_, node_, exhausted_);
    if (!node) return end_round();
    node_ = *node;
    return log_ ? copy_log() : enter_strand();
  }

  // An earlier archiver may have died between renaming the strand or its head, and the sync.
  Status sync_names(const Strand& strand) const {
    if (Status synced = storage::sync_path(strand.folder); !synced) return synced;
    return storage::sync_path(plan_.folder);
  }

  // Lets the nodes keep the log from the first report on. Without a strand, the lag begins now.
  Progress first_progress() {
    Progress progress{.time = SystemClock().wall_ms()};
    for (const Strand& strand : read_strands(plan_.folder).value_or(std::vector<Strand>())) {
      if (!strand.head || !sync_names(strand)) continue;
      progress.cluster = cluster_ = strand.cluster;
      progress.index = strand.head->last.index;
      if (!strand.bases.empty()) progress.time = strand.head->time;
    }
    return progress;
  }

  Status require_answer(const Sightings& nodes) {
    std::string errors;
    bool refused = true;
    for (const Sighting& node : nodes) {
      if (!node.error) return ok();
      errors.append(errors.empty() ? "" : "; ").append(node.error->message);
      refused &= node.error->lacks_access();
    }
    if (refused) refused_ = Error{errors};
    return fail("no node can be read: {}", errors);
  }

  // Every node that answers was asked, and none had anything.
  Result<bool> end_round() {
    exhausted_.clear();
    if (Status committed = commit(); !committed) return tl::unexpected(committed.error());
    const size_t lacking = std::exchange(lacking_, 0);
    if (rounds_with_gap_ == 0) gap_seen_at_ = cli::now();
    rounds_with_gap_ = lacking > 0 ? rounds_with_gap_ + 1 : 0;
    if (rounds_with_gap_ == 0) return fail("the archive is falling behind: {}", node_error_);
    if (rounds_with_gap_ < kRoundsBeforeGap || !log_) return false;
    if (lacking < links_.log.size() && cli::now() - gap_seen_at_ < kAbsentNodePatience)
      return false;
    cli::report(fmt::format(
        "the archive has a gap: no node has the log after entry {} any more. The moments from {} "
        "until the next base backup can't be restored. {}",
        log_->head().last.index, time_text(log_->head().time),
        entries_were_lost_
            ? "A node has lost entries that are in the archive: was its data folder put back from "
              "an old copy? The archive still restores them"
            : "To outlast longer interruptions, raise storage.archive_log_bytes"));
    leave_strand();
    gap_ = true;
    return true;
  }

  bool try_next_node(std::string why) {
    links_.log[node_].disconnect();
    same_history_.reset();
    exhausted_.insert(node_);
    node_error_ = std::move(why);
    return true;
  }

  bool skip_stale_node() {
    return try_next_node(links_.log[node_].address() + " is not up to date with a majority");
  }

  Result<LogBlock> read_block(std::optional<raft::EntryId> after) {
    return links_.log[node_].read_log(cluster_, after, [this] {
      wait_until(cli::now());
      return !stopping_ && choose_node(nodes_->sightings(), cluster_, node_, exhausted_) == node_;
    });
  }

  // `strands` are those of the cluster. Only the nodes can tell that a folder was emptied while no
  // archiver ran.
  void notice_removed_strand(const std::vector<Strand>& strands) {
    const auto knows = [this](const Sighting& node) {
      return node.answers_for(cluster_) && node.knows_archive;
    };
    const bool first_look = !std::exchange(has_looked_, true);
    if (std::error_code error; !bases_folder_.empty() && !fs::exists(bases_folder_, error)) {
      bases_.reset();
      inspector_.forget_removed();
      nodes_->report_damage(std::exchange(bases_folder_, {}).string() + " is gone");
    } else if (first_look && strands.empty() && std::ranges::any_of(nodes_->sightings(), knows)) {
      nodes_->report_damage(
          fmt::format("{} has nothing of what was archived under the name '{}'. If this is another "
                      "archive, give it its own --name",
                      plan_.folder, plan_.name));
    }
  }

  // The newest strand of the cluster, unless it can't be continued.
  Result<std::optional<Strand>> strand_to_continue() {
    auto strands = read_strands(plan_.folder);
    if (!strands) return tl::unexpected(strands.error());
    std::erase_if(*strands, [this](const Strand& strand) { return strand.cluster != cluster_; });
    notice_removed_strand(*strands);
    if (gap_ || strands->empty()) return std::nullopt;
    Strand& newest = strands->back();
    Status intact = check_newest_file(newest);
    if (!intact || newest.bases.empty()) {
      // One failed read is no damage.
      newest = read_strand(newest.folder).value_or(newest);
      intact = check_newest_file(newest);
    }
    if (newest.bases.empty() && newest.folder != bases_folder_) {
      nodes_->report_damage(newest.folder.string() +
                            " has no base backup: it was removed, or the archiver ended before it "
                            "had taken the first. A new one is taken now");
    }
    if (intact) return std::move(newest);
    nodes_->report_damage(intact.error().message +
                          ". The archive continues with a new base backup");
    return std::nullopt;
  }

  Result<bool> enter_strand() {
    const Result<LogBlock> end = read_block(std::nullopt);
    if (!end) return try_next_node(end.error().message);
    Result<std::optional<Strand>> strand = strand_to_continue();
    if (strand && !*strand) {
      if (!is_up_to_date(*end)) return skip_stale_node();
      const Head head{end->applied, end->time, end->revision, end->applied.index.value() + 1, 0};
      // A strand that was removed gets the same name again.
      bases_.reset();
      strand = create_strand(plan_.folder, cluster_, head);
    }
    if (!strand) return tl::unexpected(strand.error());
    gap_ = false;
    same_history_.reset();
    if (Status synced = sync_names(**strand); !synced) return tl::unexpected(synced.error());
    Result<LogAppender> log = LogAppender::open(**strand);
    if (!log) return tl::unexpected(log.error());
    log_.emplace(std::move(*log));
    if (!bases_ || bases_folder_ != log_->folder()) {
      bases_.emplace(plan_, **strand, links_.bases, *nodes_, inspector_);
      bases_folder_ = log_->folder();
      (void)cli::print_line(fmt::format("archiving to {}, after entry {}", bases_folder_.string(),
                                        log_->head().last.index));
    }
    return commit().map([] { return true; });
  }

  void leave_strand() {
    bases_.reset();
    log_.reset();
    exhausted_.clear();
    lacking_ = 0;
    rounds_with_gap_ = 0;
    entries_were_lost_ = false;
  }

  // A single node that was put back from a copy of its folder gives other entries the same ids. So
  // the last entry is read once more from each new connection, if the node still has it.
  Result<LogBlock> read_after(const Head& head) {
    if (same_history_ == node_ || head.last_header == 0) return read_block(head.last);
    Result<LogBlock> again = read_block(raft::EntryId{raft::Term(), head.last.index.prev()});
    if (!again || (again->continues && again->records.empty())) return again;
    if (again->continues && header_of(again->records) != head.last_header) {
      again->continues = false;
      entries_were_lost_ = true;
      return again;
    }
    same_history_ = node_;
    return read_block(head.last);
  }

  Result<bool> copy_log() {
    const Head before = log_->head();
    const Result<LogBlock> block = read_after(before);
    if (!block) return try_next_node(block.error().message);
    const bool shorter = block->applied.index < before.last.index && is_up_to_date(*block) &&
                         block->time > before.time + kShorterForMs;
    entries_were_lost_ |= shorter;
    if (!block->continues || shorter) {
      ++lacking_;
      return try_next_node(links_.log[node_].address() + " no longer has the next entries");
    }
    const std::optional<Head> head = head_after(before, *block, cluster_);
    if (!head) return try_next_node(links_.log[node_].address() + " has sent damaged entries");
    if (block->records.empty() && !is_up_to_date(*block)) return skip_stale_node();
    exhausted_.clear();
    lacking_ = 0;
    rounds_with_gap_ = 0;
    entries_were_lost_ = false;
    const bool more = head->last.index < block->applied.index;
    if (Status stored = store(block->records, *head, more); !stored) {
      return tl::unexpected(stored.error());
    }
    return more;
  }

  Status store(std::string_view records, const Head& head, bool more) {
    if (bases_->take_news()) log_->end_file();
    if (Status appended = log_->append(records, head); !appended) return drop_log(appended);
    const cli::Millis period = more              ? kCommitPeriod
                               : records.empty() ? kIdleCommitPeriod
                                                 : cli::Millis(0);
    if (cli::now() - committed_at_ < period) return ok();
    Status committed = commit();
    if (committed && !std::exchange(complaint_, {}).empty()) cli::report("the archive continues");
    return committed;
  }

  Status commit() {
    if (!log_) return ok();
    if (Status committed = log_->commit(); !committed) return drop_log(committed);
    committed_at_ = cli::now();
    const Head& head = log_->head();
    // The lag grows while no base backup leads to the head.
    const UnixMillis time = bases_->restores_end() ? head.time : nodes_->progress().time;
    nodes_->publish({cluster_, head.last.index, time});
    return ok();
  }

  // The next step opens the strand again, at its head.
  Status drop_log(const Status& failure) {
    log_.reset();
    return fail("the archive can't be written: {}", failure.error().message);
  }

  void complain(const std::string& message) {
    // The names of temporary files differ, but the beginning and the reason stay.
    constexpr size_t kCompared = 24;
    const std::string gist = message.substr(0, kCompared) + message.substr(message.rfind(' ') + 1);
    if (std::exchange(complaint_, gist) != gist) cli::report(message);
  }

  // Ends early with a signal.
  void wait_until(cli::Deadline until) {
    if (!stopping_ && !refused_) cli::wait_readable({signals_.fd()}, until);
    while (const auto signal = signals_.next()) stopping_ |= cli::asks_to_stop(*signal);
  }

  const ArchivePlan& plan_;
  cli::Signals signals_;  // before any thread, which inherits the blocked signals
  Links links_;
  ArchiveLock lock_;
  std::optional<NodeWatch> nodes_;  // from the first time that the lock is held
  std::string cluster_;
  std::optional<LogAppender> log_;
  Inspector inspector_;
  std::optional<BaseSchedule> bases_;  // set whenever log_ is
  fs::path bases_folder_;
  bool has_looked_ = false;  // for a strand to continue
  cli::Deadline committed_at_{0};

  // A round asks the nodes in turn, until one has entries or is up to date.
  size_t node_ = 0;
  std::set<size_t> exhausted_;
  std::string node_error_ = "no node is up to date with a majority";
  size_t lacking_ = 0;  // nodes that lack the next entries
  cli::Deadline gap_seen_at_{0};
  std::optional<size_t> same_history_;  // the node whose log was last found to continue the archive
  int rounds_with_gap_ = 0;
  bool entries_were_lost_ = false;  // a node's log is shorter than the archive's, or differs
  bool gap_ = false;                // the newest strand of the cluster must not be continued

  std::string complaint_;
  std::optional<Error> refused_;
  bool stopping_ = false;
};

}  // namespace

Status run_archiver(const ArchivePlan& plan, const cli::ClientOptions& options) {
  Links links;
  for (std::vector<NodeLink>* each : {&links.reports, &links.log, &links.bases}) {
    Result<std::vector<NodeLink>> made = NodeLink::to_each(options);
    if (!made) return tl::unexpected(made.error());
    *each = std::move(*made);
  }
  if (Status made = storage::make_folder(plan.folder); !made) return made;
  if (::access(plan.folder.c_str(), R_OK | W_OK | X_OK) != 0) {
    return fail("can't write to {}: {}", plan.folder, net::errno_text(errno));
  }
  return Archiver(plan, std::move(links)).run();
}

}  // namespace kvorum::maintenance::archive
