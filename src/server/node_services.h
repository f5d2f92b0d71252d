// NodeServices: what commands that concern the node itself can access. These are references,
// because the Node owns everything and outlives every loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/published.h"
#include "command/acl/stored_users.h"
#include "command/table.h"
#include "config/runtime_settings.h"
#include "raft/types.h"
#include "replica/node_state.h"
#include "server/awaited_moves.h"
#include "server/client_memory.h"
#include "server/diagnostics.h"
#include "server/failed_logins.h"
#include "server/settings_progress.h"
#include "storage/store/store.h"

namespace kvorum::command {
struct AuditRecord;
}  // namespace kvorum::command

namespace kvorum::net {
class Socket;
}  // namespace kvorum::net

namespace kvorum::replica {
class ArchiveFeed;
class BackupWriter;
class RaftStage;
class Snapshotter;
}  // namespace kvorum::replica

namespace kvorum::server {

class DumpSaver;
class LongReads;
class LoopGroup;
class PeerServices;
class RdbExporter;
struct Topology;

// This node's identity.
struct NodeIdentity {
  raft::NodeId node;
  std::string cluster;  // 32 hexadecimal digits
  std::string run_id;   // 40 hexadecimal digits, new at every start, as in Redis
  UnixMillis started_at = 0;
  uint64_t run = 0;  // random, new at every start
};

enum class ShutdownMode : uint8_t { kCheckpoint, kNoCheckpoint, kSave };
// Whether a node in place of Redis writes the dump then. nullopt: it does if it has save points.
inline std::optional<bool> saves_dump(ShutdownMode mode) {
  if (mode == ShutdownMode::kCheckpoint) return std::nullopt;
  return mode == ShutdownMode::kSave;
}

struct NodeServices {
  const Clock& clock;
  replica::NodeState& state;
  const command::CommandTable& table;
  // Commands that replace those of the same name if they are about the history of changes.
  const command::CommandTable& history_table;
  RuntimeSettings& settings;
  storage::Store& store;
  replica::RaftStage& raft;
  replica::Snapshotter& snapshotter;
  PeerServices& peers;
  LoopGroup& loops;
  LongReads& long_reads;
  const NodeIdentity& identity;
  // Starts an orderly shutdown of the process and returns immediately.
  std::function<void(ShutdownMode)> shutdown;
  FailedLogins failed_logins;

  ClientMemory client_memory{};
  AwaitedMoves awaited_moves{};
  SettingsProgress settings_progress{};
  // From acl.file. Set before the loops start.
  command::acl::StoredUsers initial_users{};
  // Set before the loops start.
  std::vector<std::string> registry_prefixes{};  // of the keys that are never evicted
  RdbExporter* rdb_exporter = nullptr;
  DumpSaver* dump_saver = nullptr;  // null unless the node keeps Redis' files
  replica::ArchiveFeed* archive_feed = nullptr;
  replica::BackupWriter* backup_writer = nullptr;
  // Any thread; never waits for the disk. Empty without an audit log.
  std::function<void(command::AuditRecord)> audit{};
  bool audits_keys = false;
  // Any thread. A command with Needs::kAllWrites has got no read point. May be empty.
  std::function<void(const command::CommandSpec&)> copy_refused{};
  // Any thread. Passes a connection on to the Consul port. Empty without that port.
  std::function<void(net::Socket&&)> serve_consul{};

  // Any thread. Never null once the loops run.
  std::shared_ptr<const Topology> topology() const { return latest_topology.load(); }
  void publish_topology(std::shared_ptr<const Topology> now) {
    latest_topology.store(std::move(now));
  }
  Published<Topology> latest_topology{};

  // CLIENT PAUSE: until when (monotonic; 0 if not paused), and whether only writes are paused.
  std::atomic<int64_t> paused_until_ns{0};
  std::atomic<bool> pause_writes_only{false};
  // The number of connections that have sent MONITOR, on all loops.
  std::atomic<uint32_t> monitors{0};
  // Used only by loop 0's thread.
  Diagnostics diagnostics{};
};

}  // namespace kvorum::server
