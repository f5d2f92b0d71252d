#include "cli/import/target.h"

#include <algorithm>
#include <random>
#include <utility>

#include "cli/subcommands.h"
#include "command/parse.h"
#include "resp/request_writer.h"
#include "state/database.h"

namespace kvorum::import {
namespace {

constexpr cli::Millis kTargetRetryPause{200};
// Longer than a node's default request timeout, after which it replies with an error.
constexpr cli::Millis kTargetReplyTimeout{20000};

bool ends_import(const resp::Value& reply) {
  if (!reply.is_error()) return false;
  const client::ErrorKind kind = client::classify(reply.text).kind;
  return kind == client::ErrorKind::kOutOfSpace || kind == client::ErrorKind::kDenied;
}

std::string encoded(const Requests& requests) {
  std::string bytes;
  for (const Request& request : requests) resp::append_request(bytes, request);
  return bytes;
}

}  // namespace

size_t request_bytes(const Request& request) {
  constexpr size_t kFramingBytes = 16;
  size_t bytes = 0;
  for (const std::string& word : request) bytes += kFramingBytes + word.size();
  return bytes;
}

Target::Target(client::Remote client, uint64_t db, cli::Millis patience)
    : client_(std::move(client)), db_(db), patience_(patience) {
  std::random_device random;
  owner_ = fmt::format("{:08x}{:08x}", random(), random());
}

bool Target::has_state_key(uint64_t db) const {
  return std::ranges::binary_search(homes_, db);
}

Requests Target::in_each_home(const Requests& requests) const {
  if (homes_.size() == 1) return requests;
  Requests all;
  for (const uint64_t db : homes_) {
    all.push_back({"SELECT", std::to_string(db)});
    all.insert(all.end(), requests.begin(), requests.end());
  }
  all.push_back({"SELECT", std::to_string(db_)});
  return all;
}

// Selects one database after the other, up to the first that does not exist.
Status Target::probe_databases() {
  if (!permitted_.empty()) return ok();
  std::vector<bool> permitted;
  while (permitted.size() < command::kDatabasesMax && absence_.empty()) {
    Requests requests(
        std::clamp<size_t>(permitted.size(), command::kLowDatabases + 1, kBatchRequestsMax));
    for (size_t i = 0; i < requests.size(); ++i) {
      requests[i] = {"SELECT", std::to_string(permitted.size() + i)};
    }
    const auto replies = read(requests);
    if (!replies) return tl::unexpected(replies.error());
    for (const resp::Value& reply : *replies) {
      if (reply.is_error() && !reply.text.starts_with("NOPERM")) {
        absence_ = reply.text;
        break;
      }
      permitted.push_back(!reply.is_error());
    }
  }
  permitted_ = std::move(permitted);
  return ok();
}

Status Target::check_database(uint64_t db) {
  if (Status probed = probe_databases(); !probed) return probed;
  if (db >= command::kDatabasesMax) {
    return fail(
        "the source uses database {}, but kvorum has at most {}; give it a lower number with "
        "SWAPDB there, or with the flag --map of kvorum import",
        db, command::kDatabasesMax);
  }
  const std::string_view needs = map().is_whole() ? "the source uses" : "the import needs";
  if (db < permitted_.size()) {
    if (permitted_[db]) return ok();
    return fail("{} database {}; allow the user to select it in kvorum", needs, db);
  }
  if (absence_ == command::errors::kNoDatabase) {
    return fail("{} database {}; raise server.databases", needs, db);
  }
  return fail("{} database {}; kvorum replied: {}", needs, db, absence_);
}

Status Target::check_databases(const std::set<uint64_t>& databases) {
  for (const uint64_t db : databases) {
    if (Status usable = check_database(db); !usable) return usable;
  }
  return ok();
}

Result<std::set<uint64_t>> Target::used_databases() {
  if (Status probed = probe_databases(); !probed) return tl::unexpected(probed.error());
  std::set<uint64_t> used;
  for (uint64_t db = 0; db < permitted_.size();) {
    std::vector<uint64_t> asked;
    Requests requests;
    for (; db < permitted_.size() && requests.size() < kBatchRequestsMax; ++db) {
      if (!permitted_[db] || !map().source_of(db)) continue;
      asked.push_back(db);
      requests.push_back({"SELECT", std::to_string(db)});
      requests.push_back({"DBSIZE"});
    }
    const auto replies = read(requests);
    const Status valid = replies.and_then(expect_no_error);
    if (!valid) return tl::unexpected(valid.error());
    for (size_t i = 0; i < asked.size(); ++i) {
      if ((*replies)[2 * i + 1].integer != 0) used.insert(asked[i]);
    }
  }
  return used;
}

Requests Target::clearing_requests() const {
  if (map().is_whole()) return {{"FLUSHALL"}, {"FUNCTION", "FLUSH"}};
  return in_each_home({{"FLUSHDB"}});
}

Status Target::clear() {
  position_.clear();
  return commit_without_errors(clearing_requests(), next_state(position_));
}

Status Target::release() {
  return claim_deferred_ ? ok() : commit_without_errors({}, State());
}

Target::State Target::next_state(const std::string& position) {
  return fmt::format("{}-{}\n{}\n{}", owner_, ++sequence_, claim_.source, position);
}

Result<std::vector<Refusal>> Target::write(const Requests& requests, const std::string& position) {
  auto written = try_write(requests, position);
  if (!written) return tl::unexpected(written.error());
  if (*written) return std::move(**written);
  const Status skipped = commit_without_errors({}, next_state(position));
  if (!skipped) return tl::unexpected(skipped.error());
  position_ = position;
  std::vector<Refusal> refusals;
  for (size_t i = 0; i < requests.size(); ++i) {
    refusals.push_back({i, "too much for one transaction; raise storage.max_value_bytes"});
  }
  return refusals;
}

Result<std::optional<std::vector<Refusal>>> Target::try_write(const Requests& requests,
                                                              const std::string& position) {
  std::vector<Refusal> refusals;
  Requests accepted;  // only after a refusal
  const auto refuse = [&](size_t index, const std::string& error) {
    if (refusals.empty()) accepted = requests;
    refusals.push_back({index, error});
    accepted[index] = {"PING"};  // keeps the indexes of the others
  };
  for (size_t i = 0; i < requests.size(); ++i) {
    // The node would close the connection.
    if (request_bytes(requests[i]) >= request_bytes_max_) {
      refuse(i, "larger than server.max_bulk_bytes");
    }
  }
  while (true) {
    const Requests& sent = refusals.empty() ? requests : accepted;
    const auto replies = commit(sent, next_state(position));
    if (!replies) return tl::unexpected(replies.error());
    reply_lost_ = replies->empty();
    if (reply_lost_) break;
    const bool aborted = replies->back().is_error();
    const Replies& results = aborted ? *replies : replies->back().elements;
    const size_t refused_before = refusals.size();
    for (size_t i = 0; i < std::min(requests.size(), results.size()); ++i) {
      if (!results[i].is_error()) continue;
      if (aborted && (sent[i][0] == "PING" || sent[i][0] == "SELECT")) return std::nullopt;
      refuse(i, results[i].text);
    }
    if (!aborted) break;
    if (refusals.size() == refused_before) return std::nullopt;
  }
  position_ = position;
  return refusals;
}

Status Target::commit_without_errors(const Requests& requests, const State& next) {
  const auto replies = commit(requests, next);
  if (Status queued = replies.and_then(expect_no_error); !queued) return queued;
  return replies->empty() ? ok() : expect_no_error(replies->back().elements);
}

// MULTI is confirmed before any write is sent. If it failed, the writes would run unguarded.
Result<Target::States> Target::begin() {
  const std::string key(kStateKey);
  Requests requests = in_each_home({{"WATCH", key}, {"GET", key}});
  requests.push_back({"MULTI"});
  return read_states(requests);
}

Result<Target::States> Target::read_states(const Requests& requests) {
  const auto replies = read(requests);
  return replies.and_then(expect_no_error).map([&] {
    States states;
    for (size_t i = 0; i < requests.size(); ++i) {
      if (requests[i][0] == "GET") states.push_back((*replies)[i].text);
    }
    return states;
  });
}

Result<Replies> Target::commit(const Requests& requests, const State& next) {
  // The state key is absent while the requests run, so SWAPDB cannot move it.
  const Requests start = in_each_home({{"DEL", std::string(kStateKey)}});
  Requests end;
  if (!next.empty()) end = in_each_home({{"SET", std::string(kStateKey), next}});
  end.insert(end.begin(), Request{"SELECT", std::to_string(db_)});
  end.push_back({"EXEC"});
  const States next_states(homes_.size(), next);
  std::string transaction = encoded(start);
  for (const Request& request : requests) resp::append_request(transaction, request);
  transaction += encoded(end);

  const cli::Deadline deadline = cli::now() + patience_;
  for (bool sent = false;; sent = true) {
    const Result<States> found = begin();
    if (!found) return tl::unexpected(found.error());
    if (*found != states_) {
      client_.disconnect();  // discards the transaction
      overtaken_ = !sent || *found != next_states;
      if (overtaken_) return fail("another importer has taken over, or {} was changed", kStateKey);
      states_ = next_states;
      return Replies();
    }
    auto replies = exchange(transaction, start.size() + requests.size() + end.size());
    if (!replies) {
      const Status paused = pause_after(replies.error(), deadline);
      if (!paused) return tl::unexpected(paused.error());
      continue;
    }
    for (const resp::Value& reply : *replies) {
      if (ends_import(reply)) return fail("kvorum replied: {}", reply.text);
    }
    if (replies->back().is_null()) continue;  // perhaps an earlier attempt has just committed
    if (Replies& results = replies->back().elements; !results.empty()) {
      results.erase(results.begin(), results.begin() + std::ssize(start));
      states_ = next_states;
    }
    replies->erase(replies->begin(), replies->begin() + std::ssize(start));
    return replies;
  }
}

Result<Replies> Target::read(const Requests& requests) {
  Requests pipeline{{"CLIENT", "CONSISTENCY", "LINEARIZABLE"}, {"SELECT", std::to_string(db_)}};
  const auto prefix = std::ssize(pipeline);
  pipeline.insert(pipeline.end(), requests.begin(), requests.end());
  const cli::Deadline deadline = cli::now() + patience_;
  while (true) {
    auto replies =
        client_.connect().and_then([&] { return exchange(encoded(pipeline), pipeline.size()); });
    const Status usable = replies ? expect_no_error({replies->begin(), replies->begin() + prefix})
                                  : pause_after(replies.error(), deadline);
    if (!usable) return tl::unexpected(usable.error());
    if (!replies) continue;
    replies->erase(replies->begin(), replies->begin() + prefix);
    return replies;
  }
}

Status Target::scan(uint64_t db, const VisitKeys& visit) {
  std::string cursor = "0";
  do {
    const auto replies = read({{"SELECT", std::to_string(db)}, {"SCAN", cursor, "COUNT", "500"}});
    if (Status valid = replies.and_then(expect_no_error); !valid) return valid;
    const Replies& page = replies->back().elements;
    if (page.size() != 2) return fail("kvorum sent an unexpected reply to SCAN");
    cursor = page[0].text;
    std::vector<std::string> keys;
    for (const resp::Value& key : page[1].elements) {
      if (key.text != kStateKey || !has_state_key(db)) keys.push_back(key.text);
    }
    if (keys.empty()) continue;
    if (Status visited = visit(keys); !visited) return visited;
  } while (cursor != "0");
  return ok();
}

// Never connects, because a new connection would not be inside the transaction.
client::Expected<Replies> Target::exchange(std::string_view requests, size_t count) {
  // Each part has the time limit of one request.
  for (size_t at = 0; at < requests.size(); at += kBatchBytesMax / 4) {
    const auto sent = client_.send_encoded(requests.substr(at, kBatchBytesMax / 4));
    if (!sent) return tl::unexpected(sent.error());
  }
  Replies replies;
  replies.reserve(count);
  while (replies.size() < count) {
    auto reply = client_.receive(cli::now() + kTargetReplyTimeout);
    if (!reply) return tl::unexpected(reply.error());
    if (!*reply) {
      client_.disconnect();
      return tl::unexpected(client::Error{
          {"no reply in time"}, client::ErrorKind::kNodeFailed, client::Written::kMaybe});
    }
    if ((*reply)->is_error() && client::classify((*reply)->text).is_temporary()) {
      client_.disconnect();
      return tl::unexpected(client::classify((*reply)->text));
    }
    replies.push_back(std::move(**reply));
  }
  return replies;
}

Status Target::pause_after(const client::Error& error, cli::Deadline deadline) const {
  if (error.kind == client::ErrorKind::kRejected || cli::now() >= deadline) {
    return fail("the target is unavailable: {}", error.message);
  }
  cli::report("waiting for the target: " + error.message);
  cli::wait_readable({}, cli::now() + kTargetRetryPause);
  return ok();
}

}  // namespace kvorum::import
