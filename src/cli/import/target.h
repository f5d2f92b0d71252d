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
#include "cli/import/database_map.h"
#include "cli/import/known_own_keys.h"
#include "cli/import/requests.h"

namespace kvorum::import {

// Until the import is finished, each database of its map has this key, which keeps other imports
// out. An import of the whole source has it in database 0, and in those of a final Footprint.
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

// Where a source has data, by its own numbers.
struct Footprint {
  std::set<uint64_t> databases{};
  bool has_functions = true;
  bool is_final = false;  // it will write nowhere else
};

struct Claim {
  std::string source;  // identifies the import, so it includes the map
  DatabaseMap map{};
  ExistingData existing = ExistingData::kRefuse;
  bool repairs = false;
  Footprint footprint{};
  std::string remedies{};  // for a target that is not empty
};

// Both are empty if there is none.
struct UnfinishedImport {
  std::string source;
  std::string position;
};

class Target {
 public:
  // `db` is the lowest target of the map. `patience` is how long the cluster may be unavailable.
  Target(client::Remote client, uint64_t db, cli::Millis patience);

  // Takes over an unfinished import of the source, or starts a new one. With kDelete, nothing
  // changes before clear_if_replacing().
  Status claim(Claim claim);
  const DatabaseMap& map() const { return claim_.map; }
  KnownOwnKeys& own_keys() { return own_keys_; }
  // Whether own keys are left out of this database of the source.
  bool spares_own_keys_of(uint64_t source_db) const {
    return source_db == 0 || map().target_of(source_db) == 0U;
  }
  bool has_state_key(uint64_t db) const;
  // If claim() has failed because another import is unfinished: the position of that one.
  const std::string& other_position() const { return other_position_; }
  // A source calls this once it has proved usable, before it reads or writes keys of the target.
  // Only the first call has an effect.
  Status clear_if_replacing();
  // The import whose state key is in that database, if the user may select it.
  Result<UnfinishedImport> unfinished_in(uint64_t db);
  // Removes the state key.
  Status release();
  // Discards an exchange that has broken off halfway. The next call connects again.
  void disconnect() { client_.disconnect(); }

  // What the last write() stored, in this process or an earlier one. Empty in a new import.
  const std::string& position() const { return position_; }

  // Executes the requests and stores the position, atomically. They start in db(),
  // and may contain SELECT. Requests that kvorum refuses are returned, and the others take
  // effect. If reply_lost() is true afterwards, errors of execution are missing.
  Result<std::vector<Refusal>> write(const Requests& requests, const std::string& position);
  // The same, but if the transaction as a whole is too large, it changes and returns nothing.
  Result<std::optional<std::vector<Refusal>>> try_write(const Requests& requests,
                                                        const std::string& position);
  bool reply_lost() const { return reply_lost_; }
  // Deletes everything that was imported, and stores an empty position.
  Status clear();

  // Sends read-only requests as a pipeline, starting in db().
  Result<Replies> read(const Requests& requests);
  ReadPipeline reader() { return std::bind_front(&Target::read, this); }
  // Visits all keys of a database except the state key, in portions. `visit` may read and write.
  using VisitKeys = std::function<Status(const std::vector<std::string>& keys)>;
  Status scan(uint64_t db, const VisitKeys& visit);
  uint64_t db() const { return db_; }
  // Fail if the user cannot select such a database. Only the first call sends requests.
  Status check_database(uint64_t db);
  Status check_databases(const std::set<uint64_t>& databases);
  // The databases of the map that the user can select, and that have keys.
  Result<std::set<uint64_t>> used_databases();

 private:
  // The value of the state key; empty if there is none.
  using State = std::string;
  using States = std::vector<State>;  // for each of homes_

  Status claim_now();
  Status try_claim();
  Status refuse_for(const UnfinishedImport& other, uint64_t db);
  Status check_existing_data();
  Status check_empty(uint64_t db);
  Status not_empty(const std::string& finding) const;
  Status probe_databases();
  Requests clearing_requests() const;
  State next_state(const std::string& position);
  client::Expected<Replies> exchange(std::string_view requests, size_t count);
  Status pause_after(const client::Error& error, cli::Deadline deadline) const;
  // Opens a transaction that depends on the state keys, and returns their values.
  Result<States> begin();
  // The replies to each GET among the requests.
  Result<States> read_states(const Requests& requests);
  // Repeats `requests` for each of homes_, and ends in db().
  Requests in_each_home(const Requests& requests) const;
  // The replies to the requests, then the reply to EXEC; none if it committed but they were lost.
  Result<Replies> commit(const Requests& requests, const State& next);
  Status commit_without_errors(const Requests& requests, const State& next);

  client::Remote client_;
  uint64_t db_;
  std::vector<uint64_t> homes_{db_};  // the databases with the state key, ascending
  cli::Millis patience_;
  // By database, whether the user may select it. Empty: not known yet.
  std::vector<bool> permitted_;
  std::string absence_;  // the error for the first database that does not exist
  uint64_t request_bytes_max_ = uint64_t{64} << 20;
  bool claim_deferred_ = false;
  bool reply_lost_ = false;
  bool overtaken_ = false;  // the last commit found an unexpected state
  std::string owner_;       // random, for this process
  uint64_t sequence_ = 0;
  Claim claim_;
  KnownOwnKeys own_keys_;
  std::string position_;
  std::string other_position_;
  States states_;
};

}  // namespace kvorum::import
