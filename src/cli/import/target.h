// Target: the kvorum cluster that an import writes to. One thread at a time.
// Each write is a transaction that also replaces the state key, which holds the position in the
// source, and that commits only if the state key is unchanged. So a write takes effect exactly once
// across fail-overs and restarts, and an importer stops as soon as another one takes over.
// Calls retry while the cluster is unavailable. A failure is final and should end the import.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cli/client_options.h"

namespace kvorum::import {

using cli::Request;
using Requests = std::vector<Request>;
using Replies = std::vector<resp::Value>;

// Lives in the database given by --db until the import is finished.
inline constexpr std::string_view kStateKey = "__kvorum_import__";

// A source should write when it has collected this much.
inline constexpr size_t kBatchRequestsMax = 1000;
inline constexpr size_t kBatchBytesMax = size_t{1} << 20;

size_t request_bytes(const Request& request);

struct Refusal {
  size_t index;  // of the request
  std::string error;
};

// What a new import does if the target is not empty. kDelete also discards an unfinished import.
enum class ExistingData : uint8_t { kRefuse, kDelete, kKeep };

class Target {
 public:
  // `patience` is how long the cluster may be unavailable.
  Target(client::Remote client, uint64_t db, cli::Millis patience);

  // Takes over an unfinished import of `source`, or starts a new one. With kDelete, nothing
  // changes before clear_if_replacing().
  Status claim(const std::string& source, bool all_databases, ExistingData existing);
  // If claim() has failed because another import is unfinished: the position of that one.
  const std::string& other_position() const { return other_position_; }
  // A source calls this once it has proved usable, before it reads or writes keys of the target.
  // Only the first call has an effect.
  Status clear_if_replacing();
  // The source of the import whose state key is in that database; empty if there is none.
  Result<std::string> unfinished_source(uint64_t db);
  // Removes the state key.
  Status release();
  // Discards an exchange that has broken off halfway. The next call connects again.
  void disconnect() { client_.disconnect(); }

  // What the last write() stored, in this process or an earlier one. Empty in a new import.
  const std::string& position() const { return position_; }

  // Executes the requests and stores the position, atomically. They start in the database given by
  // --db and may contain SELECT. Requests that kvorum refuses are returned, and the others take
  // effect. If reply_lost() is true afterwards, errors of execution are missing.
  Result<std::vector<Refusal>> write(const Requests& requests, const std::string& position);
  // The same, but if the transaction as a whole is too large, it changes and returns nothing.
  Result<std::optional<std::vector<Refusal>>> try_write(const Requests& requests,
                                                        const std::string& position);
  bool reply_lost() const { return reply_lost_; }
  // Deletes everything that was imported, and stores an empty position.
  Status clear();

  // Sends read-only requests as a pipeline, starting in the database given by --db.
  Result<Replies> read(const Requests& requests);
  // Visits all keys of a database except the state key, in portions. `visit` may read and write.
  using VisitKeys = std::function<Status(const std::vector<std::string>& keys)>;
  Status scan(uint64_t db, const VisitKeys& visit);
  uint64_t db() const { return db_; }
  // Fail if the user cannot select such a database. Only the first call sends requests.
  Status check_database(uint64_t db);
  Status check_databases(const std::set<uint64_t>& databases);
  // The databases that the user can select, and that have keys.
  Result<std::set<uint64_t>> used_databases();

 private:
  // The value of the state key; empty if there is none.
  using State = std::string;

  Status claim_now(ExistingData existing);
  Status try_claim(ExistingData existing);
  Result<bool> is_empty();
  Status probe_databases();
  Requests clearing_requests() const;
  State next_state(const std::string& position);
  client::Expected<Replies> exchange(std::string_view requests, size_t count);
  Status pause_after(const client::Error& error, cli::Deadline deadline) const;
  // Opens a transaction that depends on the state key, and returns the key's value.
  Result<State> begin();
  // The replies to the requests, then the reply to EXEC; none if it committed but they were lost.
  Result<Replies> commit(const Requests& requests, const State& next);
  Status commit_without_errors(const Requests& requests, const State& next);

  client::Remote client_;
  uint64_t db_;
  cli::Millis patience_;
  // By database, whether the user may select it. Empty: not known yet.
  std::vector<bool> permitted_;
  std::string absence_;  // the error for the first database that does not exist
  uint64_t request_bytes_max_ = uint64_t{64} << 20;
  bool all_databases_ = false;
  bool claim_deferred_ = false;
  bool reply_lost_ = false;
  bool overtaken_ = false;  // the last commit found an unexpected state
  std::string owner_;       // random, for this process
  uint64_t sequence_ = 0;
  std::string source_;
  std::string position_;
  std::string other_position_;
  State state_;
};

}  // namespace kvorum::import
