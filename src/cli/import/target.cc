//   state = owner "-" sequence "\n" source "\n" position
#include "cli/import/target.h"

#include <algorithm>
#include <random>
#include <utility>

#include "base/parse_number.h"
#include "cli/subcommands.h"
#include "command/parse.h"
#include "resp/request_writer.h"
#include "state/database.h"

namespace kvorum::import {
namespace {

constexpr cli::Millis kTargetRetryPause{200};
// Longer than a node's default request timeout, after which it replies with an error.
constexpr cli::Millis kTargetReplyTimeout{20000};
constexpr int kClaimAttemptsMax = 10;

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

Status expect_no_error(const Replies& replies) {
  const auto error = std::ranges::find_if(replies, &resp::Value::is_error);
  if (error != replies.end()) return fail("kvorum replied: {}", error->text);
  return ok();
}

std::string source_in(const std::string& state) {
  const size_t start = state.find('\n') + 1;
  return state.substr(start, state.find('\n', start) - start);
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

Status Target::claim(const std::string& source, bool all_databases, ExistingData existing) {
  source_ = source;
  all_databases_ = all_databases;
  // Without permission for CONFIG, the default limit is assumed.
  const auto limit = read({{"CONFIG", "GET", "proto-max-bulk-len"}});
  if (!limit) return tl::unexpected(limit.error());
  if (const Replies& pair = limit->front().elements; pair.size() == 2) {
    // A node shows a higher value as it was given, but applies only this much.
    constexpr uint64_t kAppliedBytesMax = 1 << 30;
    const uint64_t shown = parse_number<uint64_t>(pair[1].text).value_or(request_bytes_max_);
    request_bytes_max_ = std::min(shown, kAppliedBytesMax);
  }
  claim_deferred_ = existing == ExistingData::kDelete;
  return claim_deferred_ ? ok() : claim_now(existing);
}

Status Target::clear_if_replacing() {
  if (!claim_deferred_) return ok();
  Status claimed = claim_now(ExistingData::kDelete);
  claim_deferred_ = !claimed;
  return claimed;
}

Result<std::string> Target::unfinished_source(uint64_t db) {
  const auto found = read({{"SELECT", std::to_string(db)}, {"GET", std::string(kStateKey)}});
  return found.and_then(expect_no_error).map([&] { return source_in(found->back().text); });
}

Status Target::claim_now(ExistingData existing) {
  // The last write of an importer that was killed may still be on its way.
  for (int attempt = 1;; ++attempt) {
    overtaken_ = false;
    Status claimed = try_claim(existing);
    if (claimed || !overtaken_ || attempt == kClaimAttemptsMax) return claimed;
  }
}

Status Target::try_claim(ExistingData existing) {
  const auto found = read({{"GET", std::string(kStateKey)}});
  if (Status valid = found.and_then(expect_no_error); !valid) return valid;
  state_ = found->front().text;
  if (existing == ExistingData::kDelete) return clear();
  const std::string rest = state_.substr(state_.find('\n') + 1);
  if (rest.starts_with(source_ + "\n")) {
    position_ = rest.substr(source_.size() + 1);
    cli::report("resuming an unfinished import");
    return commit_without_errors({}, next_state(position_));
  }
  position_.clear();
  if (!state_.empty()) {
    other_position_ = rest.substr(rest.find('\n') + 1);
    return fail(
        "an import of {} is unfinished; repeat its command, or delete all data with --replace",
        source_in(state_));
  }
  const Result<bool> empty = is_empty();
  if (!empty) return tl::unexpected(empty.error());
  if (!*empty && existing == ExistingData::kRefuse) {
    return fail(
        "the target is not empty; add --replace to delete its data first, or --merge to add a file "
        "to them");
  }
  return commit_without_errors({}, next_state(position_));
}

Result<bool> Target::is_empty() {
  if (all_databases_) {
    const auto used = used_databases();
    if (!used) return tl::unexpected(used.error());
    if (!used->empty()) return false;
  }
  const auto replies = read({all_databases_ ? Request{"FUNCTION", "LIST"} : Request{"DBSIZE"}});
  return replies.and_then(expect_no_error).map([&] {
    return replies->front().integer == 0 && replies->front().elements.empty();
  });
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
        "the source uses database {}, but kvorum has at most {}; in Redis, move those keys to a "
        "database below that with SWAPDB or MOVE",
        db, command::kDatabasesMax);
  }
  if (db < permitted_.size()) {
    if (permitted_[db]) return ok();
    return fail("the source uses database {}; allow the user to select it in kvorum", db);
  }
  if (absence_ == command::errors::kNoDatabase) {
    return fail("the source uses database {}; raise server.databases", db);
  }
  return fail("the source uses database {}; kvorum replied: {}", db, absence_);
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
      if (!permitted_[db]) continue;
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
  if (all_databases_) return {{"FLUSHALL"}, {"FUNCTION", "FLUSH"}};
  return {{"FLUSHDB"}};
}

Status Target::clear() {
  position_.clear();
  return commit_without_errors(clearing_requests(), next_state(position_));
}

Status Target::release() {
  return claim_deferred_ ? ok() : commit_without_errors({}, State());
}

Target::State Target::next_state(const std::string& position) {
  return fmt::format("{}-{}\n{}\n{}", owner_, ++sequence_, source_, position);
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
Result<Target::State> Target::begin() {
  const std::string key(kStateKey);
  const auto replies = read({{"WATCH", key}, {"GET", key}, {"MULTI"}});
  return replies.and_then(expect_no_error).map([&] { return (*replies)[1].text; });
}

Result<Replies> Target::commit(const Requests& requests, const State& next) {
  // The state key is absent while the requests run, so SWAPDB cannot move it.
  Requests end{{"SELECT", std::to_string(db_)}};
  if (!next.empty()) end.push_back({"SET", std::string(kStateKey), next});
  end.push_back({"EXEC"});
  std::string transaction = resp::encode_request({"DEL", std::string(kStateKey)});
  for (const Request& request : requests) resp::append_request(transaction, request);
  transaction += encoded(end);

  const cli::Deadline deadline = cli::now() + patience_;
  for (bool sent = false;; sent = true) {
    const Result<State> found = begin();
    if (!found) return tl::unexpected(found.error());
    if (*found != state_) {
      client_.disconnect();  // discards the transaction
      overtaken_ = !sent || *found != next;
      if (overtaken_) return fail("another importer has taken over, or {} was changed", kStateKey);
      state_ = next;
      return Replies();
    }
    auto replies = exchange(transaction, 1 + requests.size() + end.size());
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
      results.erase(results.begin());
      state_ = next;
    }
    replies->erase(replies->begin());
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
      if (db != db_ || key.text != kStateKey) keys.push_back(key.text);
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
