#include "node/recovery/force_new_cluster.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <memory>
#include <utility>

#include "base/logger.h"
#include "config/read_file.h"
#include "node/folder/data_folder.h"
#include "node/folder/stored_state.h"
#include "node/recovery/takeover_plan.h"
#include "peer/network.h"
#include "raft/configuration.h"
#include "replica/entry_execution.h"
#include "server/commands/command_rows.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kSilenceTimeout{1000};
// Whatever the other members have received, their logs end before the new cluster's begins. So they
// follow its leader, and replace their state with a snapshot.
constexpr uint64_t kTermsSkipped = uint64_t{1} << 20;
constexpr uint64_t kIndexesSkipped = uint64_t{1} << 40;
// More than a cluster can have.
constexpr size_t kLineageMembersMax = 64;

// The end of the log.
struct LogEnd {
  raft::EntryId last;
  UnixMillis stamp = 0;
  raft::Configuration configuration;  // the newest, committed or not
};

LogEnd end_of(const storage::AppliedState& applied, const storage::WalRecovery& log) {
  LogEnd end{applied.applied, applied.stamp, *applied.configuration};
  for (const raft::EntryPtr& entry : log.entries) {
    if (entry->id.index <= applied.applied.index) continue;
    end.last = entry->id;
    end.stamp = entry->stamp;
    if (entry->kind != raft::EntryKind::kConfiguration) continue;
    raft::Configuration configuration;
    if (raft::decode(entry->data, configuration)) end.configuration = std::move(configuration);
  }
  return end;
}

// A member that still runs would continue the old cluster, or could do so together with this one.
Status require_silence(const std::vector<raft::Member>& others) {
  for (const raft::Member& member : others) {
    if (member.peer_address.empty()) continue;
    if (!peer::is_node_at(member.peer_address, kSilenceTimeout)) continue;
    return fail(
        "a node still runs at {1}, the address of member {0}. If a majority of the members can run "
        "with their data, start them instead: nothing is lost then. Otherwise let the one with the "
        "highest last_index in RAFT STATUS go on, and stop all others first, also empty ones",
        member.id, member.peer_address);
  }
  return ok();
}

SurvivorReport report_on(const DataFolder& folder, const InspectedState& stored,
                         const LogEnd& end) {
  SurvivorReport report{folder.node(),
                        folder.cluster(),
                        end.last.index,
                        std::max(stored.log.hard_state.commit, stored.checkpoint.applied.index),
                        {}};
  std::ranges::copy_if(end.configuration.members, std::back_inserter(report.others),
                       [&](const raft::Member& member) { return member.id != folder.node(); });
  return report;
}

// The first entry of the new cluster. No log has it, so the state is never that of an empty log.
raft::EntryPtr founding_entry(const StoredState& stored, const LogEnd& end,
                              const TakeoverPlan& plan) {
  const raft::Term term = std::max(stored.recovery.hard_state.term, end.last.term).next();
  auto entry = std::make_shared<raft::Entry>();
  entry->id = {term, end.last.index.next()};
  if (plan.kept.size() > 1) entry->id = {term + kTermsSkipped, end.last.index + kIndexesSkipped};
  entry->kind = raft::EntryKind::kConfiguration;
  entry->stamp = end.stamp;
  entry->data = raft::encode(after_takeover(end.configuration, plan));
  return entry;
}

// Executes the whole log with the revisions that its clients saw, and closes the store. The log
// may have uncommitted entries, so the folder leaves its cluster first.
Result<storage::AppliedState> leave_with_log(DataFolder& folder, StoredState stored,
                                             const LogEnd& end, const command::CommandTable& table,
                                             const TakeoverPlan& plan, RevisionsUsed used) {
  std::vector<raft::EntryPtr>& entries = stored.recovery.entries;
  entries.push_back(founding_entry(stored, end, plan));
  storage::AppliedState expected = stored.store->applied_state();
  expected.stamp = end.stamp;
  Status ready = replica::check_executable(table, entries);
  if (ready) ready = check_new_history(expected, used);
  if (ready) ready = folder.begin_new_cluster();
  if (!ready) return tl::unexpected(ready.error());
  replica::execute_entries(table, entries, *stored.store->new_writer());
  Result<storage::AppliedState> state = stored.store->checkpoint();
  if (!state) return fail("{}. Make room, then run this again", state.error().message);
  return state;
}

struct Survivor {
  DataFolder folder;
  SurvivorReport report;
};

Result<Survivor> open_survivor(const Config& config) {
  Result<DataFolder> folder = DataFolder::open_existing(config.node.data_dir);
  if (!folder) return tl::unexpected(folder.error());
  const Result<InspectedState> stored = inspect_stored_state(*folder);
  if (!stored) return tl::unexpected(stored.error());
  const LogEnd end = end_of(stored->checkpoint, stored->log);
  if (end.configuration.voters.empty()) {
    return fail("the node in {} was never a member of a cluster: there is nothing to go on with",
                folder->path());
  }
  SurvivorReport report = report_on(*folder, *stored, end);
  if (Status silent = require_silence(report.others); !silent) {
    return tl::unexpected(silent.error());
  }
  return Survivor{std::move(*folder), std::move(report)};
}

// Those that this takeover gives up, and those of earlier ones while an invitation stays short.
// The former configuration would not do: a repeated attempt no longer has it.
std::vector<raft::NodeId> newest_removed(const raft::Configuration& after) {
  const size_t room = kLineageMembersMax - std::min(kLineageMembersMax, after.members.size());
  const auto count = static_cast<ptrdiff_t>(std::min(room, after.removed.size()));
  return {after.removed.end() - count, after.removed.end()};
}

Status take_over(DataFolder& folder, const Config& config, const TakeoverPlan& plan) {
  Result<StoredState> stored = open_stored_state(folder, config);
  if (!stored) return tl::unexpected(stored.error());
  const LogEnd end = end_of(stored->store->applied_state(), stored->recovery);
  command::CommandTable table;
  add_all_rows(table);
  const auto state = leave_with_log(folder, std::move(*stored), end, table, plan, std::nullopt);
  if (!state) return tl::unexpected(state.error());
  const EventId last_id = std::max(state->history.last, EventId{state->revision, 0});
  const Lineage lineage{state->applied.index, last_id,   end.stamp,
                        folder.node(),        plan.kept, newest_removed(*state->configuration)};
  if (Status noted = folder.note_lineage(lineage); !noted) return noted;
  const auto begun = begin_cluster(folder, config, *state, *state->configuration, std::nullopt);
  if (!begun) return tl::unexpected(begun.error());
  log_warning(
      "this node has taken over from cluster {}, with everything up to event {} at Unix time "
      "{} ms. Later writes are lost",
      plan.cluster, folder.lineage()->last_id, folder.lineage()->last_time);
  return ok();
}

}  // namespace

bool has_made_promise(const std::string& data_folder) {
  std::error_code error;
  return std::filesystem::exists(promise_path(data_folder), error);
}

Status finish_takeover(const Config& config) {
  const std::string path = takeover_path(config.node.data_dir);
  std::error_code error;
  if (!std::filesystem::exists(path, error)) return ok();
  Result<DataFolder> folder = DataFolder::open_existing(config.node.data_dir);
  if (!folder) return tl::unexpected(folder.error());
  const Result<std::string> text = config::read_file(path);
  if (!text) return tl::unexpected(text.error());
  const std::optional<TakeoverPlan> plan = TakeoverPlan::parse(*text);
  if (!plan) return fail("{} is damaged: remove it, and use 'kvorum force-new-cluster'", path);
  // Otherwise only this file was left to remove.
  if (folder->unfinished() || folder->cluster() == plan->cluster) {
    const Status taken = take_over(*folder, config, *plan);
    if (!taken && folder->unfinished()) return fail("taking over: {}", taken.error().message);
    if (!taken) log_error("the takeover has changed no data: {}", taken.error().message);
  }
  std::filesystem::remove(path, error);
  if (error) return fail("can't remove {}: {}", path, error.message());
  return storage::sync_path(folder->path());
}

std::string SurvivorReport::text() const {
  std::string text = fmt::format(
      "Node {} of cluster {} has everything up to entry {} of the log.\n", node, cluster, last);
  if (last > committed) {
    text += fmt::format(
        "It can't know whether entries {} to {} were acknowledged to clients. They are kept.\n",
        committed.next(), last);
  }
  if (others.empty()) return text + "It has no other members.\n";
  text +=
      "Writes that were acknowledged while this node was down or behind are lost, unless one of "
      "these members can be started again:\n";
  for (const raft::Member& member : others) {
    text += fmt::format("  node {} at {}\n", member.id, member.peer_address);
  }
  return text;
}

Result<SurvivorReport> examine_survivor(const Config& config) {
  Result<Survivor> survivor = open_survivor(config);
  if (!survivor) return tl::unexpected(survivor.error());
  return std::move(survivor->report);
}

Result<std::string> force_new_cluster(const Config& config, const command::CommandTable& table,
                                      RevisionsUsed used) {
  Result<Survivor> survivor = open_survivor(config);
  if (!survivor) return tl::unexpected(survivor.error());
  DataFolder& folder = survivor->folder;
  const TakeoverPlan alone{folder.cluster(), folder.node(), "", {folder.node()}};
  Result<StoredState> stored = open_stored_state(folder, config);
  if (!stored) return tl::unexpected(stored.error());
  const LogEnd end = end_of(stored->store->applied_state(), stored->recovery);
  const auto state = leave_with_log(folder, std::move(*stored), end, table, alone, used);
  if (!state) return tl::unexpected(state.error());
  Result<std::string> history = begin_cluster(folder, config, *state, *state->configuration, used);
  if (!history) return history;
  return fmt::format(
      "{}Node {} is now the only member of the new cluster {}. Start it as before.\n"
      "The other members rejoin with empty data folders and --join.\n{}",
      survivor->report.text(), folder.node(), folder.cluster(), *history);
}

}  // namespace kvorum::server
