// DataFolder: a node's folder on disk, and the node's identity. Only one process at a time can use
// it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/feature_level.h"
#include "base/result.h"
#include "identity/actions.h"
#include "net/fd.h"
#include "raft/types.h"
#include "replica/members/known_incarnations.h"

namespace kvorum::server {

//   <data>/LOCK       held with flock while a node runs; contains the process id
//   <data>/identity   checked lines (base/checked_lines.h): format, node, began, and those of
//                     identity::Lineage. Written last: without it the folder is incomplete, and no
//                     node starts on it
//   <data>/takeover   checked lines, only while this node takes over: identity/takeover_plan.h
//   <data>/follows    checked lines, if any: the takeover that the node has promised to follow
//   <data>/run        checked lines: the number of the node's incarnation, and its series
//   <data>/session    the same number in the format of older versions, to make a downgrade possible
//   <data>/secret     checked lines, if any: node/peers/generated_secret.h
//   <data>/committed  only on a member of a cluster: commit_note.h
//   <data>/audit-position   how far the audit log is complete: node/audit/audit_writer.cc
//   <data>/diverged   text, only while the state must be replaced: how it differs from the others'
//   <data>/damaged, <data>/damage-known   text, only while the store is damaged: damage_note.h
//   <data>/stopped    text, only if the node founded a second cluster by mistake, its cluster
//                     was given up, or the folder is an old copy: why it must not run
//   <data>/promise    checked lines: for how long a run may have promised to defend a leader
//   <data>/lag        checked lines, if any: by how much the cluster time was behind the clock
//   <data>/key-uses   if a database has an eviction policy: stored_key_uses.h; it may be removed
//   <data>/loading    empty, from before `identity` until the files of Redis are loaded
//   <data>/redis-files   checked lines, in place of Redis: server/rdb/redis_files_record.h
//   <data>/configured-users   text, if any: server/settings/earlier_reports.cc
//   <data>/wal/       the write-ahead log
//   <data>/store/     the state machine
//   <data>/store.damaged/   the store that the last rebuild replaced; it may be removed
//   <data>/redo/      files that shorten the replay of the log; they may be removed
class DataFolder {
 public:
  // Returns the cluster that a new node joins, or nothing if it founds one. Called if the folder
  // has no identity yet.
  using ClusterToJoin = std::function<Result<std::optional<std::string>>()>;
  // Creates the folder and a new identity if there is none. Without `join`, the node forms a new
  // cluster. Fails if another process uses the folder, which the error names, if the content is not
  // a kvorum folder, or if it is from a newer version.
  static Result<DataFolder> open(const std::string& path, const ClusterToJoin& join = {});
  // For tools: the folder of a node that was started before, even if its identity is unfinished.
  static Result<DataFolder> open_existing(const std::string& path);
  // For tools: a folder for a node of a new cluster. It is created if it is missing, and must be
  // empty. No node starts on it before save_identity().
  static Result<DataFolder> make(const std::string& path);
  // For tools: reads and verifies the small files. Takes no lock and changes nothing.
  static Result<DataFolder> inspect(const std::string& path);
  // Whether open() would accept what is in the folder. It may be missing, or in use.
  static Status check(const std::string& path);

  DataFolder(DataFolder&&) = default;
  DataFolder& operator=(DataFolder&&) = default;
  ~DataFolder();

  const identity::Identity& identity() const { return identity_; }
  // While it is unfinished, no node starts on the folder, so its content can be changed.
  Status save_identity(identity::Identity identity);
  // From feature level 11 on, only the identity's format keeps version 1.0 from starting on the
  // folder (storage/store/stored_level.h). True: that format is new, so the identity must be saved.
  bool adopt_level(FeatureLevel level);
  bool lacks_level(FeatureLevel level) const;
  // Adopts and saves. Other threads may read the identity meanwhile.
  Status note_level(FeatureLevel level);
  // What identity::Core begins with.
  identity::Stored stored_identity() const;

  const std::string& path() const { return path_; }
  std::string wal_path() const { return path_ + "/wal"; }
  std::string store_path() const { return path_ + "/store"; }
  raft::NodeId node() const { return identity_.node; }
  const std::string& cluster() const { return identity_.lineage.cluster; }
  // Begins a new incarnation and stores its number durably. The number is above `least` and above
  // all earlier numbers of this folder. A copy of the folder gets a different one.
  Result<replica::Incarnation> begin_incarnation(uint64_t least);
  // For how many milliseconds an earlier run may have promised to defend a leader; 0 if unknown. A
  // run must store a longer promise before it makes it (raft::Recovered::defends_ms).
  Result<uint64_t> promised_ms() const;
  Status note_promise(uint64_t ms) const;
  // See replica::PublishedTime; 0 if the file is missing or damaged.
  uint64_t time_lag_ms() const;
  Status note_time_lag(uint64_t ms) const;
  // Whether the node was created to join a cluster, not to form one.
  bool joined() const { return identity_.joined; }
  // Whether this object created the identity.
  bool is_new() const { return is_new_; }
  // How this node's state was found to differ from the majority's; empty if it was not, or if it
  // has been replaced since.
  const std::string& divergence() const { return divergence_; }
  std::string divergence_path() const { return path_ + "/diverged"; }
  Status set_divergence(const std::string& how);

 private:
  static constexpr std::string_view kFormat = "1";
  static constexpr std::string_view kLevel11Format = "1-at-feature-level-11";
  // Marks the identity while its folder is being changed. Older versions do not know this format,
  // so they refuse the folder too.
  static constexpr std::string_view kUnfinishedFormat = "1-unfinished";

  DataFolder(std::string path, net::Fd lock) : path_(std::move(path)), lock_(std::move(lock)) {}

  static Result<DataFolder> lock(const std::string& path);
  Status read_identity(const std::string& text);
  Status write_identity() const;
  Result<replica::Incarnation> last_incarnation() const;
  Status make_identity(const ClusterToJoin& join);

  std::string path_;
  net::Fd lock_;
  identity::Identity identity_;
  bool is_new_ = false;
  bool has_level_11_ = false;
  std::string divergence_;
  std::string why_stopped_;
};

// Where a data folder has that file.
std::string path_of(const std::string& folder, identity::Save::File file);

inline std::string loading_path(const std::string& folder) {
  return folder + "/loading";
}

// A random number from the operating system.
uint64_t random_u64();
// `digits` random hexadecimal digits, at most 64.
std::string random_hex(size_t digits);

}  // namespace kvorum::server
