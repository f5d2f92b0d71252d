#include "cli/import/etcd/live_source.h"

#include <algorithm>
#include <sstream>
#include <thread>

#include "cli/import/etcd/versioned_target.h"
#include "cli/subcommands.h"

namespace kvorum::import::etcd {

namespace {

constexpr cli::Millis kHeartbeatInterval{500};
// etcd serves watches that are behind every 100 ms.
constexpr cli::Millis kWatchWait{250};
constexpr int kPassAttemptsMax = 5;

}  // namespace

std::optional<LiveSource::Position> LiveSource::Position::parse(const std::string& text) {
  Position position;
  std::istringstream in(text);
  if (in >> position.cluster_id >> position.revision >> position.keys) return position;
  return std::nullopt;
}

std::string LiveSource::Position::text() const {
  return fmt::format("{} {} {}", cluster_id, revision, keys);
}

Status LiveSource::Position::check_precedes(const Head& head) const {
  if (head.cluster_id == cluster_id && head.revision >= revision) return ok();
  return fail("etcd was replaced or restored during the import; start again with --replace");
}

Status LiveSource::transfer(Target& target, Progress& progress, Report& report) {
  position_ = Position::parse(make_mirror(target, versioned_, progress, report)->position());
  while (true) {
    const std::unique_ptr<Mirror> mirror = make_mirror(target, versioned_, progress, report);
    if (position_) mirror->set_origin(position_->text());
    Status status = position_ ? ok() : copy(*mirror);
    if (status) status = verify_early(*mirror, progress);
    if (status) status = follow(*mirror, progress);
    cluster_.end_watch();
    if (status || !is_compacted(status.error())) return status;
    progress.show("compacted", "etcd no longer has the revision that is needed; copying again");
    position_.reset();
    is_verified_ = is_following_ = false;
  }
}

Status LiveSource::verify_early(Mirror& mirror, Progress& progress) {
  if (!verifies_early_ || progress.stop_requested()) return ok();
  Status status = catch_up(mirror, progress);
  cluster_.end_watch();
  if (!status) return status;
  status = mirror.verify(cluster_.at(position_->revision));
  is_verified_ = status.has_value();
  // Otherwise each new copy could be compacted during its comparison.
  if (!status && is_compacted(status.error())) verifies_early_ = false;
  return status;
}

Status LiveSource::verify(Target& target, Progress& progress, Report& report) {
  if (is_verified_ && cluster_.count_keys(position_->revision) == versioned_->last_reply().keys) {
    return ok();
  }
  return run_pass(&Mirror::verify, target, progress, report);
}

Status LiveSource::finish(Target& target, Progress& progress, Report& report) {
  if (versioned_ == nullptr) return run_pass(&Mirror::finish, target, progress, report);
  // Clients take their revisions along, so even the expiry of a lease during the comparison counts.
  const auto has_moved_on = [this] {
    return cluster_.head().map([this](Head head) { return head.revision > position_->revision; });
  };
  Status finished =
      has_moved_on()
          .and_then([&](bool moved) { return moved ? transfer(target, progress, report) : ok(); })
          .and_then([&] { return run_pass(&Mirror::finish, target, progress, report); });
  if (finished && has_moved_on().value_or(false)) {
    cli::report(fmt::format(
        "etcd has changed after revision {}, and kvorum lacks those changes; before clients that "
        "have seen them connect, send RAFT IMPORT JUMP",
        position_->revision));
  }
  return finished;
}

Status LiveSource::run_pass(Status (Mirror::*pass)(View&), Target& target, Progress& progress,
                            Report& report) {
  for (int attempt = 0; attempt < kPassAttemptsMax; ++attempt) {
    const std::unique_ptr<Mirror> mirror = make_mirror(target, versioned_, progress, report);
    mirror->set_origin(position_->text());
    Status status = (*mirror.*pass)(cluster_.at(position_->revision));
    if (status || !is_compacted(status.error())) return status;
    status = transfer(target, progress, report);
    if (!status) return status;
  }
  return fail("etcd compacts faster than its keys can be read; make it keep more history");
}

Status LiveSource::copy(Mirror& mirror) {
  std::string stored_position = mirror.position();
  const auto head = cluster_.head();
  if (!head) return tl::unexpected(head.error());
  if (stored_position.starts_with(kNoRevision)) stored_position.erase(0, kNoRevision.size());
  if (const auto origin = Position::parse(stored_position)) {
    if (Status same = origin->check_precedes(*head); !same) return same;
  }
  mirror.set_origin(Position{head->cluster_id, head->revision, 0}.text());
  const auto keys = mirror.copy(cluster_.at(head->revision));
  if (!keys) return tl::unexpected(keys.error());
  position_ = Position{head->cluster_id, head->revision, *keys};
  return mirror.commit(position_->text());
}

Status LiveSource::follow(Mirror& mirror, Progress& progress) {
  is_following_ = true;
  while (!once_ && !progress.stop_requested()) {
    if (const auto silent = step(mirror, progress); !silent) return tl::unexpected(silent.error());
  }
  return catch_up(mirror, progress);
}

Status LiveSource::catch_up(Mirror& mirror, Progress& progress) {
  if (Status status = heartbeat(); !status) return status;
  const int64_t goal = newest_revision_;
  cli::Deadline give_up = cli::now() + timeout_;
  while (position_->revision < goal) {
    const auto silent = step(mirror, progress);
    if (!silent) return tl::unexpected(silent.error());
    if (!*silent) {
      give_up = cli::now() + timeout_;
    } else if (cli::now() >= give_up) {
      return fail("etcd's watch did not reach revision {}; run the import again", goal);
    } else if (Status status = skip_if_unchanged(goal); !status) {
      return status;
    }
  }
  return ok();
}

Result<bool> LiveSource::step(Mirror& mirror, Progress& progress) {
  if (!cluster_.watching() || cli::now() >= next_heartbeat_) {
    if (Status status = heartbeat(); !status) return tl::unexpected(status.error());
  }
  const cli::Deadline end = cli::now() + kWatchWait;
  auto changes = cluster_.changes(end);
  const bool silent = changes && changes->empty();
  if (changes) abandon_watch_ = cli::kNever;
  while (changes && !changes->empty()) {
    if (Status status = apply(*changes, mirror); !status) return tl::unexpected(status.error());
    if (cli::now() >= end) break;
    changes = cluster_.changes(cli::now());
  }
  Status status = mirror.empty() ? ok() : mirror.commit(position_->text());
  if (status && !changes) status = recover_watch(changes.error(), progress);
  if (!status) return tl::unexpected(status.error());
  // Revisions outside the prefix never arrive.
  const int64_t lag = silent && cluster_.has_prefix() ? 0 : newest_revision_ - position_->revision;
  const auto shown_lag = static_cast<uint64_t>(std::max<int64_t>(lag, 0));
  if (changes && is_following_) progress.following(changes_, shown_lag, "revisions");
  if (!is_following_) progress.show("catching up", fmt::format("lag {} revisions", shown_lag));
  return silent;
}

Status LiveSource::apply(Page changes, Mirror& mirror) {
  const int64_t applied = position_->revision;
  for (const KeyValue& change : changes) {
    if (change.revision <= applied) continue;
    if (change.revision > position_->revision + 1) is_verified_ = false;
    // An etcd transaction is one revision, so a batch may end only between revisions.
    if (change.revision != position_->revision && mirror.full()) {
      if (Status status = mirror.commit(position_->text()); !status) return status;
    }
    if (Status status = mirror.add(change); !status) return status;
    if (change.version == 0) --position_->keys;
    if (change.version == 1) ++position_->keys;
    position_->revision = change.revision;
    ++changes_;
  }
  return ok();
}

Status LiveSource::heartbeat() {
  const auto head = cluster_.head();
  if (!head) return tl::unexpected(head.error());
  if (Status same = position_->check_precedes(*head); !same) return same;
  newest_revision_ = head->revision;
  next_heartbeat_ = cli::now() + kHeartbeatInterval;
  // The watch repeats our last revision. If it began at the next one, and etcd had compacted
  // exactly there, it would omit the deletions of that revision without an error.
  if (!cluster_.watching()) cluster_.start_watch(position_->revision);
  return ok();
}

Status LiveSource::recover_watch(const Error& error, Progress& progress) {
  if (is_compacted(error) || cli::now() >= abandon_watch_) return tl::unexpected(error);
  abandon_watch_ = std::min<cli::Deadline>(abandon_watch_, cli::now() + timeout_);
  progress.show("reconnecting", error.message);
  cluster_.end_watch();
  std::this_thread::sleep_for(kWatchWait);
  return ok();
}

// A silent watch may be complete or merely slow, and in older versions of etcd the answer to a
// progress request can overtake events. The keys tell: none may be newer, and none may be gone.
Status LiveSource::skip_if_unchanged(int64_t revision) {
  uint64_t keys = 0;
  int64_t last_change = 0;
  Status status = cluster_.at(revision).scan([&](Page page) {
    keys += page.size();
    for (const KeyValue& pair : page) last_change = std::max(last_change, pair.revision);
    return ok();
  });
  if (status && keys == position_->keys && last_change <= position_->revision) {
    position_->revision = revision;
  }
  return status;
}

}  // namespace kvorum::import::etcd
