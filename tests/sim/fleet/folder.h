// Folder: the data folder of a machine in a fleet. Its state is the list of the writes that it has
// applied. Every change is durable at once.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "identity/actions.h"
#include "tests/sim/world.h"

namespace kvorum::sim::fleet {

// An entry that no client has asked for, such as one that removes expired keys.
inline constexpr uint64_t kMaintenance = 0;
using Writes = std::vector<uint64_t>;

struct Folder {
  std::optional<identity::Identity> identity;
  std::map<identity::Save::File, std::string> files;
  Time promised_at = 0;
  raft::HardState hard_state;
  raft::SnapshotMeta applied;
  Writes writes;
  std::vector<raft::EntryPtr> log;  // after `applied`

  void append(const std::vector<raft::EntryPtr>& entries) {
    if (entries.empty()) return;
    std::erase_if(log, [&](const auto& each) { return each->id.index >= entries[0]->id.index; });
    log.insert(log.end(), entries.begin(), entries.end());
  }

  void apply(const raft::Entry& entry) {
    if (entry.kind == raft::EntryKind::kCommands) writes.push_back(std::stoull(entry.data));
    if (entry.kind == raft::EntryKind::kConfiguration) {
      CHECK(raft::decode(entry.data, applied.configuration));
    }
    applied.last = entry.id;
    applied.stamp = entry.stamp;
    std::erase_if(log, [this](const auto& each) { return each->id.index <= applied.last.index; });
  }

  bool has_data() const { return applied.last.index != raft::Index(); }
  std::string cluster() const { return identity ? identity->lineage.cluster : ""; }
  raft::NodeId node() const { return identity ? identity->node : raft::kNoNode; }
};

}  // namespace kvorum::sim::fleet
