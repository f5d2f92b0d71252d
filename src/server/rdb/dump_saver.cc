#include "server/rdb/dump_saver.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "server/rdb/rdb_conversion.h"

namespace kvorum::server {
namespace {

// A file with a part of the data must not replace one that has all of them.
Status check_data_are_whole(const replica::NodeState& state) {
  if (state.joining() || state.rebuild_from.load() != 0) {
    return fail("this node has not received the cluster's data yet");
  }
  if (state.read_only.load() || state.scrub.damaged.load()) {
    return fail("this node's store is damaged: ask another node, or use 'kvorum salvage'");
  }
  return ok();
}

}  // namespace

DumpSaver::DumpSaver(RedisFiles& files, storage::Store& store, RuntimeSettings& settings,
                     replica::NodeState& state, const Clock& clock)
    : files_(files), store_(store), settings_(settings), state_(state), clock_(clock) {
  saved_unix_s_.store(clock_.wall_ms() / 1000);
  thread_.host(*this);
}

DumpSaver::~DumpSaver() {
  stop();
}

void DumpSaver::start() {
  dumped_.changes.store(state_.changes.load() - (files_.may_have_old_dump() ? 1 : 0));
  dumped_.revision.store(files_.dump_revision().value_or(0));
  schedule_.begin(clock_.monotonic(), changes_since_dump() > 0);
  started_.store(true);
  thread_.start();
}

void DumpSaver::look() {
  if (is_started() && !looks_.exchange(true)) mailbox_.post([this] { follow_schedule(); });
}

void DumpSaver::stop() {
  stopping_.store(true);
  thread_.stop();
}

Status DumpSaver::finish(std::optional<bool> saves) {
  if (!is_started()) return ok();
  Status status = write_last_files(saves, [] { return true; });
  if (status && changes_since(rewritten_) > 0) status = files_.remove_own_aof();
  if (changes_since_dump() == 0) static_cast<void>(files_.note_complete());
  return is_forced_.load() ? ok() : status;
}

// Redis' append-only file is current after any shutdown, and without one it would start empty.
Status DumpSaver::write_last_files(std::optional<bool> saves, const IsWanted& is_wanted) {
  if (state_.joining()) return ok();
  const std::shared_ptr<const Config> config = settings_.snapshot();
  const bool needs_aof =
      config->redis.appendonly && (changes_since(rewritten_) > 0 || !files_.has_own_aof());
  const bool needs_dump = saves.value_or(!config::save_points_of(*config).empty()) &&
                          (changes_since_dump() > 0 || !files_.has_own_dump());
  const Status aof = needs_aof ? write_aof(is_wanted) : ok();
  const Status dump = needs_dump ? write_dump(is_wanted) : ok();
  return aof ? dump : aof;
}

void DumpSaver::prepare_finish(std::optional<bool> saves, Done done) {
  requests_.fetch_add(1);
  mailbox_.post([this, saves, done = std::move(done)] {
    const Status written = write_last_files(saves, [this] { return !stopping_.load(); });
    requests_.fetch_sub(1);
    done(written);
  });
}

// `done` is empty for a save in the background.
void DumpSaver::save(Done done) {
  requests_.fetch_add(1);
  mailbox_.post([this, done = std::move(done)] {
    const auto is_wanted = [&] { return !stopping_.load() && (done || !cancelled_.load()); };
    const Status saved = write_dump(is_wanted, !done);
    requests_.fetch_sub(1);
    done ? done(saved) : in_background_.store(false);
  });
}

bool DumpSaver::save_in_background() {
  if (in_background_.exchange(true)) return false;
  cancelled_.store(false);
  save({});
  return true;
}

bool DumpSaver::rewrite_aof() {
  if (rewrites_.exchange(true)) return false;
  mailbox_.post([this] {
    static_cast<void>(write_aof([this] { return !stopping_.load(); }));
    rewrites_.store(false);
  });
  return true;
}

bool DumpSaver::cancel() {
  if (!is_saving()) return false;
  cancelled_.store(true);
  return true;
}

void DumpSaver::note_refusal(bool of_aof) {
  if ((of_aof ? aof_report_ : dump_report_).failed.exchange(true)) return;
  log_warning("the {} was not saved, because this node may lack acknowledged writes",
              of_aof ? "append-only file" : "dump");
}

uint64_t DumpSaver::changes_since(const Mark& mark) const {
  const uint64_t marked_changes = mark.changes.load();
  const uint64_t marked_revision = mark.revision.load();
  const uint64_t revision = std::max(state_.revision.load(), marked_revision);
  return std::max(state_.changes.load() - marked_changes, revision - marked_revision);
}

bool DumpSaver::drain() {
  std::vector<std::function<void()>> inbox;
  if (!mailbox_.drain(inbox)) return false;
  for (const auto& task : inbox) task();
  return true;
}

void DumpSaver::follow_schedule() {
  const std::shared_ptr<const Config> config = settings_.snapshot();
  const Monotonic now = clock_.monotonic();
  if (schedule_.is_aof_removal_due(changes_since(rewritten_), now)) {
    const Status retired = files_.remove_own_aof();
    retired ? schedule_.removed_aof() : tell_once(told_failure_, retired.error().message);
  }
  const auto is_wanted = [this] {
    return !stopping_.load() && !cancelled_.load() && requests_.load() == 0;
  };
  if (!in_background_.load()) cancelled_.store(false);
  // A member that has not caught up yet may need a snapshot, which an open checkpoint keeps out.
  if (is_wanted() && !state_.joining() && state_.staleness(now) &&
      schedule_.is_dump_due(config::save_points_of(*config), changes_since_dump(), now)) {
    automatic_.store(true);
    static_cast<void>(write_dump(is_wanted));
    automatic_.store(false);
  }
  looks_.store(false);
}

Status DumpSaver::write_dump(const IsWanted& is_wanted, bool is_background_save) {
  const Monotonic began = clock_.monotonic();
  Status written = write_file(is_wanted, dumped_, dump_report_,
                              [this](uint64_t revision) { return files_.publish_dump(revision); });
  written ? schedule_.dumped(clock_.monotonic()) : schedule_.failed(began, clock_.monotonic());
  // A job that has sent BGSAVE meanwhile takes a new time for the end of its own dump.
  if (written && (is_background_save || !in_background_.load())) {
    saved_unix_s_.store(clock_.wall_ms() / 1000);
  }
  return written;
}

Status DumpSaver::write_aof(const IsWanted& is_wanted) {
  return write_file(is_wanted, rewritten_, aof_report_, [this](uint64_t) {
    schedule_.wrote_aof(clock_.monotonic());
    return files_.publish_aof();
  });
}

Status DumpSaver::write_file(const IsWanted& is_wanted, Mark& mark, Report& report,
                             const std::function<Status(uint64_t revision)>& publish) {
  const std::string name =
      &report == &dump_report_ ? config::dump_path(files_.options()) : "the append-only file";
  const Monotonic began = clock_.monotonic();
  const uint64_t changes = state_.changes.load();
  const Result<uint64_t> revision = convert(is_wanted);
  if (const Status published = revision.and_then(publish); !published) {
    std::error_code error;
    std::filesystem::remove(files_.temporary_path(), error);
    Status failure = fail("{} was not saved: {}", name, published.error().message);
    if (!is_wanted()) return failure;
    report.failed.store(true);
    tell_once(told_failure_, failure.error().message);
    return failure;
  }
  mark.changes.store(changes);
  mark.revision.store(*revision);
  told_failure_.clear();
  const auto duration = std::chrono::floor<std::chrono::milliseconds>(clock_.monotonic() - began);
  log_info("saved {} in {} ms", name, duration.count());
  report.last_duration_s.store(duration.count() / 1000);
  report.failed.store(false);
  report.saves.fetch_add(1);
  return ok();
}

Result<uint64_t> DumpSaver::convert(const IsWanted& is_wanted) {
  const auto go_on = [&]() -> Status {
    state_.backup_steps.fetch_add(1);
    return is_wanted() ? check_data_are_whole(state_) : fail("it was cancelled");
  };
  if (const Status allowed = go_on(); !allowed) return tl::unexpected(allowed.error());
  const std::string path = files_.temporary_path();
  const auto file = net::TemporaryFile::create_like(path, config::dump_path(files_.options()));
  if (!file) return fail("can't create {}: {}", path, file.error().message);
  const Result<ConvertedRdb> converted = convert_to_rdb(
      store_, *settings_.snapshot(),
      {.name = "dump", .room = *state_.spare_room, .path = path, .go_on = go_on}, *file);
  if (!converted) return tl::unexpected(converted.error());
  const Result<std::string> checksum =
      read_rdb_parts(*file, converted->bytes, [&](const std::string&) { return go_on(); });
  if (!checksum) return tl::unexpected(checksum.error());
  Status ended = file->write(converted->bytes, *checksum);
  if (ended) ended = file->sync();
  if (!ended) return fail("can't write {}: {}", path, ended.error().message);
  tell_once(told_warning_, converted->warning);
  return converted->revision;
}

void DumpSaver::tell_once(std::string& last, const std::string& message) {
  if (std::exchange(last, message) != message && !message.empty()) log_warning("{}", message);
}

}  // namespace kvorum::server
