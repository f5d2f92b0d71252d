#include "node/recovery/force_new_cluster.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/damage.h"
#include "base/logger.h"
#include "config/read_file.h"
#include "identity/cluster_id.h"
#include "identity/new_cluster.h"
#include "identity/other_clusters.h"
#include "node/folder/damage_note.h"
#include "node/folder/data_folder.h"
#include "node/folder/plain_file.h"
#include "node/folder/stored_state.h"
#include "node/peers/generated_secret.h"
#include "peer/network.h"
#include "replica/entry_execution.h"
#include "server/commands/command_rows.h"
#include "storage/store/frozen_store.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kSilenceTimeout{1000};

using identity::LogEnd;
using identity::Origin;
using identity::TakeoverPlan;

// A member that still runs would continue the old cluster, or could do so together with this one.
Status require_silence(const std::vector<raft::Member>& others) {
  for (const raft::Member& member : others) {
    if (member.peer_address.empty()) continue;
    if (!peer::is_node_at(member.peer_address, kSilenceTimeout)) continue;
    return fail(
        "a node still runs at {1}, the address of member {0}. If a majority of the members can run "
        "with their data, start them instead: nothing is lost then. Otherwise let the one with the "
        "highest last_index in RAFT STATUS go on, and stop all others first, also empty ones. For "
        "a "
        "drill, or to read this folder beside a running cluster, add --detached",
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

class LeavingFolder final : public identity::Survivor {
 public:
  LeavingFolder(DataFolder& folder, const Config& config, const command::CommandTable& table,
                RevisionsUsed used)
      : folder_(folder), config_(config), table_(table), used_(used) {}

  // Returns a message for the operator.
  Result<std::string> leave(const TakeoverPlan& plan, Origin origin) {
    Result<StoredState> stored = open_stored_state(folder_, config_);
    if (!stored) return tl::unexpected(stored.error());
    stored_ = std::move(*stored);
    storage::AppliedState expected = stored_.store->applied_state();
    const LogEnd end = end_of(expected, stored_.recovery);
    expected.stamp = end.stamp;
    Status done = replica::check_executable(table_, stored_.recovery.entries);
    if (done) done = check_new_history(expected, used_);
    if (done) {
      const std::string id = origin == Origin::kDetached
                                 ? identity::copy_id(random_u64(), SystemClock().wall_ms())
                                 : random_hex(identity::kClusterDigits);
      done = identity::begin_new_cluster(*this, folder_.identity(), end, plan, origin, id);
    }
    return done.map([this] { return message_; });
  }

 private:
  Status save(const identity::Identity& identity) override {
    // A copy must not have the key to the cluster that it was made from.
    if (Status s = identity.detached ? remove_if_there(kept_secret_path(folder_.path())) : ok(); !s)
      return s;
    if (Status saved = folder_.save_identity(identity); !saved) return saved;
    return remove_if_there(path_of(folder_.path(), identity::Save::File::kStopped));
  }

  // Closes the store and the log.
  Result<EventId> execute_log(raft::EntryPtr last) override {
    StoredState stored = std::move(stored_);
    stored.recovery.entries.push_back(std::move(last));
    replica::execute_entries(table_, stored.recovery.entries, *stored.store->new_writer());
    Result<storage::AppliedState> state = stored.store->checkpoint();
    if (!state) return fail("{}. Make room, then run this again", state.error().message);
    state_ = std::move(*state);
    return std::max(state_.history.last, EventId{state_.revision, 0});
  }

  Status begin_history(const raft::Configuration& configuration) override {
    return begin_cluster(folder_, config_, state_, configuration, used_)
        .map([this](const std::string& message) { message_ = message; });
  }

  DataFolder& folder_;
  const Config& config_;
  const command::CommandTable& table_;
  const RevisionsUsed used_;
  StoredState stored_;
  storage::AppliedState state_;  // after the whole log
  std::string message_;
};

struct Survivor {
  DataFolder folder;
  SurvivorReport report;
  Origin origin;
};

Origin origin_for(const DataFolder& folder, Kinship kinship) {
  const identity::Identity& own = folder.identity();
  if (kinship == Kinship::kDetached || (own.unfinished && own.detached)) return Origin::kDetached;
  const Result<std::string> stopped =
      config::read_file(path_of(folder.path(), identity::Save::File::kStopped));
  return identity::says_given_up(stopped.value_or("")) ? Origin::kForcedAfterGivingUp
                                                       : Origin::kForced;
}

Result<Survivor> open_survivor(const Config& config, Kinship kinship) {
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
  const Origin origin = origin_for(*folder, kinship);
  report.detached = origin == Origin::kDetached;
  if (Status silent = origin == Origin::kForced ? require_silence(report.others) : ok(); !silent) {
    return tl::unexpected(silent.error());
  }
  return Survivor{std::move(*folder), std::move(report), origin};
}

// The other members would refuse a damaged snapshot, and none of them could lead instead. With the
// damage known, the next takeover chooses another member.
Status require_intact(const DataFolder& folder, const Config& config) {
  const auto store =
      storage::FrozenStore::open_verified(folder.store_path(), cache_bytes_of(config));
  if (store || !reports_damage(store.error().message)) return ok();
  if (Status noted = set_damage_known(folder, true); !noted) return noted;
  return fail("{}. Repeat the takeover, which then chooses another member",
              without_advice(store.error().message));
}

std::string what_follows(Origin origin, const TakeoverPlan& plan) {
  if (origin == Origin::kDetached) {
    return "It is related to no other cluster, and contacts none. Start it at addresses that "
           "neither clients nor members of another cluster use.\n";
  }
  return fmt::format(
      "Start it as before.\n{}\nThe other members rejoin with empty data folders and --join.\n",
      plan.decided_at != 0
          ? "It stops the old cluster as soon as they meet. If you go on with the old cluster "
            "after all, do not start this node."
          : "Its folder had the file 'stopped', so it might not stop the old cluster. Make sure "
            "that clients write to only one cluster.");
}

Status take_over(DataFolder& folder, const Config& config, const TakeoverPlan& plan) {
  if (plan.kept.size() > 1 && !folder.identity().unfinished) {
    if (Status intact = require_intact(folder, config); !intact) return intact;
  }
  command::CommandTable table;
  add_all_rows(table);
  const auto left =
      LeavingFolder(folder, config, table, std::nullopt).leave(plan, Origin::kTakeover);
  if (!left) return tl::unexpected(left.error());
  const identity::TakeoverRecord& record = *folder.identity().lineage.takeover;
  log_warning(
      "this node has taken over from cluster {}, with everything up to event {} at Unix time "
      "{} ms. Later writes are lost",
      plan.cluster, record.last_id, record.last_time);
  return ok();
}

}  // namespace

Status finish_takeover(const Config& config) {
  const std::string path = path_of(config.node.data_dir, identity::Save::File::kPlan);
  if (!path_exists(path)) return ok();
  Result<DataFolder> folder = DataFolder::open_existing(config.node.data_dir);
  if (!folder) return tl::unexpected(folder.error());
  const Result<std::string> text = config::read_file(path);
  if (!text) return tl::unexpected(text.error());
  const std::optional<TakeoverPlan> plan = TakeoverPlan::parse(*text);
  if (!plan) return fail("{} is damaged: remove it, and use 'kvorum force-new-cluster'", path);
  // Otherwise only this file was left to remove.
  if (identity::is_due(*plan, folder->identity())) {
    const Status taken = take_over(*folder, config, *plan);
    if (!taken && folder->identity().unfinished)
      return fail("taking over: {}", taken.error().message);
    if (!taken) log_error("the takeover has changed no data: {}", taken.error().message);
  }
  if (Status removed = remove_if_there(path); !removed) return removed;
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
  if (detached) return text + "It leaves that cluster, which goes on without it.\n";
  if (others.empty()) return text + "It has no other members.\n";
  text +=
      "Writes that were acknowledged while this node was down or behind are lost, unless one of "
      "these members can be started again:\n";
  for (const raft::Member& member : others) {
    text += fmt::format("  node {} at {}\n", member.id, member.peer_address);
  }
  return text;
}

Result<SurvivorReport> examine_survivor(const Config& config, Kinship kinship) {
  Result<Survivor> survivor = open_survivor(config, kinship);
  if (!survivor) return tl::unexpected(survivor.error());
  return std::move(survivor->report);
}

Result<std::string> force_new_cluster(const Config& config, const command::CommandTable& table,
                                      RevisionsUsed used, Kinship kinship) {
  Result<Survivor> survivor = open_survivor(config, kinship);
  if (!survivor) return tl::unexpected(survivor.error());
  DataFolder& folder = survivor->folder;
  TakeoverPlan alone{folder.cluster(), folder.node(), "", {folder.node()}};
  // The folder knows of a cluster with newer data, which must not be stopped for this one.
  if (!path_exists(path_of(folder.path(), identity::Save::File::kStopped))) {
    alone.decided_at = SystemClock().wall_ms();
  }
  Result<std::string> history =
      LeavingFolder(folder, config, table, used).leave(alone, survivor->origin);
  if (!history) return history;
  return fmt::format("{}Node {} is now the only member of the new cluster {}. {}{}",
                     survivor->report.text(), folder.node(), folder.cluster(),
                     what_follows(survivor->origin, alone), *history);
}

}  // namespace kvorum::server
