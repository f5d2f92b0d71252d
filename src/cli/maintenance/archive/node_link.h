// NodeLink: a connection to one node, with the requests of RAFT ARCHIVE
// (server/commands/archive_commands.cc) and their checked replies. Used by one thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/client_options.h"
#include "replica/backup.h"

namespace kvorum::maintenance::archive {

// What an archiver tells the nodes.
struct Progress {
  std::string cluster = "none";
  raft::Index index = {};  // it has the log up to here
  UnixMillis time = 0;     // the last moment that can be restored
};

struct NodeReport {
  std::string cluster;
  bool leads = false;
  std::optional<cli::Millis> staleness;  // nothing: it was never up to date
  bool knows_archive = false;            // an archive of this name has had its log
};

// See replica::ArchiveFeed::LogPiece.
struct LogBlock {
  bool continues = true;
  raft::EntryId applied;
  uint64_t revision = 0;
  UnixMillis time = 0;
  std::optional<cli::Millis> staleness;
  std::string records;
};

// A checkpoint that a node holds open. Its files have no checksums yet.
struct OpenBase {
  uint64_t handle = 0;
  replica::Backup backup;
};

struct StoreReport {
  std::string cluster;
  std::optional<cli::Millis> staleness;
  bool damaged = false;
  bool scrub_ended = false;
  bool inconclusive = false;         // that scrub
  bool base_has_all_writes = false;  // a node of 1.1 sends whatever it has
};

class NodeLink {
 public:
  // One for each address in `options.nodes`.
  static Result<std::vector<NodeLink>> to_each(const cli::ClientOptions& options);

  const std::string& address() const { return address_; }
  void disconnect() { remote_.disconnect(); }

  // Waits as long as --timeout says. `damage_found` is 0 if none was found.
  client::Expected<NodeReport> report(const std::string& name, const Progress& progress,
                                      UnixMillis damage_found);

  // The others may take long. They ask this several times a second, and fail if it is false.
  using Patient = std::function<bool()>;
  // Without `after`, the block has no records.
  Result<LogBlock> read_log(const std::string& cluster, std::optional<raft::EntryId> after,
                            const Patient& patient);
  // With `stale`, the node does not wait until it has every acknowledged write.
  Result<OpenBase> open_base(const std::string& cluster, raft::Index at_least,
                             const Patient& patient, bool stale = false);
  Result<std::string> read_base(uint64_t handle, size_t file, uint64_t offset,
                                const Patient& patient);
  // Counts as a read, so that the node keeps the checkpoint open. Fails if it is closed.
  Status hold_base(const OpenBase& base, const Patient& patient);
  void close_base(uint64_t handle);
  // Returns the number with which store_report() asks about this scrub. 0 stands for none.
  Result<uint64_t> request_scrub(const std::string& cluster, const Patient& patient);
  Result<StoreReport> store_report(uint64_t scrub, const Patient& patient);

 private:
  NodeLink(std::string address, client::Remote remote)
      : address_(std::move(address)), remote_(std::move(remote)) {}

  Result<resp::Value> ask(cli::Request words, const Patient& patient);
  tl::unexpected<Error> give_up(std::string_view why);

  std::string address_;
  client::Remote remote_;
};

}  // namespace kvorum::maintenance::archive
