#include "node/recovery/force_new_cluster.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <utility>

#include "node/folder/data_folder.h"
#include "node/folder/stored_state.h"
#include "peer/network.h"
#include "raft/configuration.h"
#include "replica/entry_execution.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kSilenceTimeout{1000};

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

// All other members of `before` are recorded as removed, so that no late request adds one again.
raft::Configuration alone(const raft::Configuration& before, raft::NodeId self) {
  raft::Configuration configuration;
  configuration.voters = {self};
  configuration.removed = before.removed;
  configuration.level = before.level;
  for (const raft::Member& member : before.members) {
    if (member.id == self) {
      configuration.members = {member};
    } else if (!raft::contains(configuration.removed, member.id)) {
      configuration.removed.push_back(member.id);
    }
  }
  if (configuration.members.empty()) configuration.members = {{self, "", ""}};
  if (configuration.removed.size() > raft::kRemovedRemembered) {
    configuration.removed.erase(configuration.removed.begin(),
                                configuration.removed.end() - raft::kRemovedRemembered);
  }
  return configuration;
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

SurvivorReport report_on(const DataFolder& folder, const StoredState& stored, const LogEnd& end) {
  SurvivorReport report{
      folder.node(),
      folder.cluster(),
      end.last.index,
      std::max(stored.recovery.hard_state.commit, stored.store->applied_state().applied.index),
      {}};
  std::ranges::copy_if(end.configuration.members, std::back_inserter(report.others),
                       [&](const raft::Member& member) { return member.id != folder.node(); });
  return report;
}

// The first entry of the new cluster. No log has it, so the state is never that of an empty log.
raft::EntryPtr founding_entry(const DataFolder& folder, const StoredState& stored,
                              const LogEnd& end) {
  const raft::Term term = std::max(stored.recovery.hard_state.term, end.last.term).next();
  auto entry = std::make_shared<raft::Entry>();
  entry->id = {term, end.last.index.next()};
  entry->kind = raft::EntryKind::kConfiguration;
  entry->stamp = end.stamp;
  entry->data = raft::encode(alone(end.configuration, folder.node()));
  return entry;
}

// Executes the whole log with the revisions that its clients saw, and closes the store. The log
// may have uncommitted entries, so the folder leaves its cluster first.
Result<storage::AppliedState> leave_with_log(DataFolder& folder, StoredState stored,
                                             const LogEnd& end, const command::CommandTable& table,
                                             RevisionsUsed used) {
  std::vector<raft::EntryPtr>& entries = stored.recovery.entries;
  entries.push_back(founding_entry(folder, stored, end));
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
  StoredState stored;
  LogEnd end;
  SurvivorReport report;
};

Result<Survivor> open_survivor(const Config& config) {
  Result<DataFolder> folder = DataFolder::open_existing(config.node.data_dir);
  if (!folder) return tl::unexpected(folder.error());
  Result<StoredState> stored = open_stored_state(*folder, config);
  if (!stored) return tl::unexpected(stored.error());
  LogEnd end = end_of(stored->store->applied_state(), stored->recovery);
  if (end.configuration.voters.empty()) {
    return fail("the node in {} was never a member of a cluster: there is nothing to go on with",
                folder->path());
  }
  SurvivorReport report = report_on(*folder, *stored, end);
  if (Status silent = require_silence(report.others); !silent) {
    return tl::unexpected(silent.error());
  }
  return Survivor{std::move(*folder), std::move(*stored), std::move(end), std::move(report)};
}

}  // namespace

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
  const auto state =
      leave_with_log(folder, std::move(survivor->stored), survivor->end, table, used);
  if (!state) return tl::unexpected(state.error());
  Result<std::string> history = begin_cluster(folder, config, *state, *state->configuration, used);
  if (!history) return history;
  return fmt::format(
      "{}Node {} is now the only member of the new cluster {}. Start it as before.\n"
      "The other members rejoin with empty data folders and --join.\n{}",
      survivor->report.text(), folder.node(), folder.cluster(), *history);
}

}  // namespace kvorum::server
