#include "identity/new_cluster.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "replica/members/first_write.h"

namespace kvorum::identity {

namespace {

// Whatever the other members have received, their logs end before the new cluster's begins. So they
// follow its leader, and replace their state with a snapshot.
constexpr uint64_t kTermsSkipped = uint64_t{1} << 20;
constexpr uint64_t kIndexesSkipped = uint64_t{1} << 40;
// More than a cluster can have.
constexpr size_t kRecordedMembersMax = 64;

// The first entry of the new cluster. No log has it, so the state is never that of an empty log.
raft::EntryPtr founding_entry(const LogEnd& end, const TakeoverPlan& plan,
                              const raft::Configuration& configuration) {
  auto entry = std::make_shared<raft::Entry>();
  entry->id = {end.term.next(), end.last.index.next()};
  if (plan.kept.size() > 1) {
    // This member may still wait for the snapshot of an earlier takeover, which others may get.
    const uint64_t behind =
        std::max(plan.former_begins_at, end.last.index).value() - end.last.index.value();
    const uint64_t skips = 1 + (behind + kIndexesSkipped - 1) / kIndexesSkipped;
    entry->id = {end.term.next() + skips * kTermsSkipped, end.last.index + skips * kIndexesSkipped};
  }
  entry->kind = raft::EntryKind::kConfiguration;
  entry->stamp = end.stamp;
  entry->data = raft::encode(configuration);
  return entry;
}

// Those that this takeover gives up, and those of earlier ones while an invitation stays short.
// The former configuration would not do: a repeated attempt no longer has it.
std::vector<raft::NodeId> newest_removed(const raft::Configuration& after) {
  const size_t room = kRecordedMembersMax - std::min(kRecordedMembersMax, after.members.size());
  const auto count = static_cast<ptrdiff_t>(std::min(room, after.removed.size()));
  return {after.removed.end() - count, after.removed.end()};
}

}  // namespace

LogEnd end_of_log(const raft::SnapshotMeta& checkpoint, std::span<const raft::EntryPtr> entries,
                  raft::Term term) {
  LogEnd end{checkpoint.last, checkpoint.stamp, checkpoint.configuration, term};
  for (const raft::EntryPtr& entry : entries) {
    if (entry->id.index <= checkpoint.last.index) continue;
    end.last = entry->id;
    end.stamp = entry->stamp;
    if (entry->kind != raft::EntryKind::kConfiguration) continue;
    raft::Configuration configuration;
    if (raft::decode(entry->data, configuration)) end.configuration = std::move(configuration);
  }
  end.term = std::max(term, end.last.term);
  return end;
}

bool is_due(const TakeoverPlan& plan, const Identity& identity) {
  if (identity.unfinished) return !identity.detached;
  return identity.lineage.cluster == plan.cluster;
}

Status begin_new_cluster(Survivor& survivor, Identity identity, const LogEnd& end,
                         const TakeoverPlan& plan, Origin origin, std::string random_id) {
  Lineage& lineage = identity.lineage;
  if (origin == Origin::kDetached && !(identity.unfinished && identity.detached)) {
    identity = {identity.node, {std::move(random_id)}, false, true, true};
  } else if (!identity.unfinished) {
    const Lineage former = known_lineage(identity, end.configuration);
    const UnixMillis decided_at =
        plan.decided_at == 0 ? 0 : std::max(plan.decided_at, former.decided_at + 1);
    lineage = former.descendant(std::move(random_id), decided_at);
    if (origin != Origin::kTakeover) lineage.forced_on = identity.node;
    identity.joined = identity.detached = false;
    identity.unfinished = true;
  }
  // The log may have uncommitted entries, so the folder leaves its cluster first.
  if (Status saved = survivor.save(identity); !saved) return saved;
  raft::Configuration configuration = after_takeover(end.configuration, plan);
  if (identity.detached || origin == Origin::kForcedAfterGivingUp) configuration.given_up.clear();
  const raft::EntryPtr entry = founding_entry(end, plan, configuration);
  const Result<EventId> last_id = survivor.execute_log(entry);
  if (!last_id) return tl::unexpected(last_id.error());
  if (origin == Origin::kTakeover) {
    // After the jump of an earlier attempt, only its record has the last id.
    if (!lineage.takeover) {
      lineage.takeover = {
          {}, *last_id, end.stamp, identity.node, plan.kept, newest_removed(configuration)};
    }
    lineage.takeover->begins_at = entry->id.index;
    if (Status saved = survivor.save(identity); !saved) return saved;
  }
  if (!identity.detached) {
    configuration.lineage =
        replica::WriteMark{replica::WriteMark::State::kNone}.put_on(lineage.text());
  }
  if (Status begun = survivor.begin_history(configuration); !begun) return begun;
  identity.unfinished = false;
  return survivor.save(identity);
}

}  // namespace kvorum::identity
