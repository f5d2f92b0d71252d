#include "cli/import/redis/writer.h"

#include "base/parse_number.h"
#include "cli/import/redis/contents.h"
#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::import::redis {

namespace {

// Usually the key; for a library, the first line of its code.
std::string subject_of(const Request& request) {
  if (request[0] == "FUNCTION") return request.back().substr(0, request.back().find('\n'));
  return request[request.size() > 1 ? 1 : 0];
}

// The databases that a command names besides the selected one. Redis logs only valid commands.
std::set<uint64_t> databases_named_by(const Request& request) {
  std::set<uint64_t> databases;
  size_t first = request.size();
  if (request[0] == "SWAPDB") first = 1;
  if (request[0] == "MOVE") first = 2;
  if (request[0] == "COPY") first = 3;
  for (size_t i = first; i < request.size(); ++i) {
    if (const auto number = parse_number<uint64_t>(request[i])) databases.insert(*number);
  }
  return databases;
}

}  // namespace

void Writer::add(uint64_t db, Request request, size_t extra_bytes) {
  const std::set<uint64_t> named = databases_named_by(request);
  if (status_) status_ = target_.check_database(map().target_of(db).value());
  if (status_) status_ = target_.check_databases(named);
  KnownOwnKeys& own = target_.own_keys();
  if (!status_ || (target_.spares_own_keys_of(db) && !own.spare(request))) return;
  // It carries the target's own keys into a database where they do not belong.
  if (request[0] == "SWAPDB" && named.contains(0) && own.target_has_some()) {
    position_.needs_repair = true;
  }
  bytes_ += request_bytes(request) + extra_bytes;
  changes_.push_back({db, std::move(request), position_});
  if (bytes_ >= kBatchBytesMax || (!writes_behind_ && changes_.size() >= kBatchRequestsMax)) {
    write_collected();
  }
}

void Writer::add_function(Request command) {
  if (map().is_whole()) return add(0, std::move(command));
  if (change_libraries(command, libraries_)) return;
  refuse("functions", "with --map, only FUNCTION LOAD, DELETE and FLUSH are replayed");
}

bool Writer::is_state_key(uint64_t db, std::string_view key) const {
  return key == kStateKey && target_.has_state_key(map().target_of(db).value());
}

void Writer::write_collected() {
  await_outcome();
  if (status_ && !changes_.empty()) {
    changes_.back().after = position_;
    outcome_ = std::async(writes_behind_ ? std::launch::async : std::launch::deferred,
                          [&target = target_, changes = std::move(changes_)]() mutable {
                            Outcome outcome;
                            outcome.status = write(target, changes, outcome);
                            return outcome;
                          });
  }
  if (!writes_behind_) await_outcome();
  changes_.clear();
  bytes_ = 0;
}

void Writer::await_outcome() {
  if (!outcome_.valid()) return;
  const Outcome outcome = outcome_.get();
  if (status_) status_ = outcome.status;
  if (outcome.reply_lost) position_.needs_repair = has_lost_replies_ = true;
  for (const auto& [name, reason] : outcome.refusals) refuse(name, reason);
}

Status Writer::flush() {
  writes_behind_ = false;
  write_collected();
  if (status_ && target_.position() != position_.text()) {
    const auto written = target_.write({}, position_.text());
    if (!written) status_ = tl::unexpected(written.error());
  }
  return status_;
}

Status Writer::write(Target& target, std::span<Change> changes, Outcome& outcome) {
  Requests requests;
  std::vector<Change*> origins;
  uint64_t db = target.db();
  for (Change& change : changes) {
    const uint64_t needed = target.map().target_of(change.db).value();
    if (needed != db) requests.push_back({"SELECT", std::to_string(needed)});
    db = needed;
    requests.push_back(std::move(change.request));  // lent until the transaction has ended
    origins.resize(requests.size(), &change);
  }
  Position after = changes.back().after;
  // We may die before we see a refusal. If there is none, flush() withdraws the request for repair.
  after.needs_repair = true;
  auto refusals = target.try_write(requests, after.text());
  // A SELECT comes before the request of its change, so that is assigned last.
  for (size_t i = 0; i < requests.size(); ++i) origins[i]->request = std::move(requests[i]);
  if (!refusals) return tl::unexpected(refusals.error());
  outcome.reply_lost |= target.reply_lost();
  if (!*refusals && changes.size() > 1) {
    const size_t half = changes.size() / 2;
    return write(target, changes.first(half), outcome).and_then([&] {
      return write(target, changes.subspan(half), outcome);
    });
  }
  if (!*refusals) refusals->emplace(1, Refusal{0, "too much for one transaction"});
  for (const Refusal& refusal : **refusals) {
    const Change& change = *origins[refusal.index];
    outcome.refusals.emplace_back(key_label(change.db, subject_of(change.request)),
                                  change.request[0] + ": " + refusal.error);
  }
  return ok();
}

void Writer::refuse(const std::string& name, const std::string& reason) {
  position_.needs_repair = true;
  if (report_ != nullptr) return report_->not_copied(name, reason);
  if (name == last_refused_) return;
  last_refused_ = name;
  cli::report(cli::printable(fmt::format("will be tried again at the end: {}: {}", name, reason)));
}

}  // namespace kvorum::import::redis
