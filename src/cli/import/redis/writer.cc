#include "cli/import/redis/writer.h"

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

}  // namespace

Status Writer::check_database(uint64_t db) {
  const auto count = target_.database_count();
  if (!count) return tl::unexpected(count.error());
  if (db >= *count) return fail("the source uses database {}; raise server.databases", db);
  return ok();
}

void Writer::add(uint64_t db, Request request, size_t extra_bytes) {
  if (status_) status_ = check_database(db);
  if (!status_) return;
  bytes_ += request_bytes(request) + extra_bytes;
  changes_.push_back({db, std::move(request), position_});
  if (changes_.size() >= kBatchRequestsMax || bytes_ >= kBatchBytesMax) write_collected();
}

void Writer::write_collected() {
  if (status_ && !changes_.empty()) {
    changes_.back().after = position_;
    status_ = write(changes_);
  }
  changes_.clear();
  bytes_ = 0;
}

Status Writer::flush() {
  write_collected();
  if (status_ && target_.position() != position_.text()) {
    const auto written = target_.write({}, position_.text());
    if (!written) status_ = tl::unexpected(written.error());
  }
  return status_;
}

Status Writer::write(std::span<const Change> changes) {
  Requests requests;
  std::vector<const Change*> origins;
  uint64_t db = target_.db();
  for (const Change& change : changes) {
    if (change.db != db) requests.push_back({"SELECT", std::to_string(change.db)});
    db = change.db;
    requests.push_back(change.request);
    origins.resize(requests.size(), &change);
  }
  Position after = changes.back().after;
  // We may die before we see a refusal. If there is none, flush() withdraws the request for repair.
  after.needs_repair = true;
  auto refusals = target_.try_write(requests, after.text());
  if (!refusals) return tl::unexpected(refusals.error());
  if (target_.reply_lost()) position_.needs_repair = has_lost_replies_ = true;
  if (!*refusals && changes.size() > 1) {
    const size_t half = changes.size() / 2;
    return write(changes.first(half)).and_then([&] { return write(changes.subspan(half)); });
  }
  if (!*refusals) refusals->emplace(1, Refusal{0, "too much for one transaction"});
  for (const Refusal& refusal : **refusals) {
    const Change& change = *origins[refusal.index];
    refuse(key_label(change.db, subject_of(change.request)),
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
