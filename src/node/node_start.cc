// The part of Node that decides when clients are served, and reports the progress until then.

#include <chrono>
#include <utility>

#include "base/logger.h"
#include "node/node.h"
#include "node/process.h"
#include "node/ready_line.h"
#include "server/rdb/dump_saver.h"
#include "server/topology/topology_tracker.h"
#include "state/key_store.h"

namespace kvorum::server {

namespace {

// After this time, clients of a starting node get an error instead of waiting.
constexpr std::chrono::seconds kSilentStart{1};
constexpr std::chrono::seconds kProgressPeriod{5};
// Tells the service manager that the start takes at least another minute.
constexpr std::string_view kMoreTime = "EXTEND_TIMEOUT_USEC=60000000";

void warn_of_hidden_databases(storage::Store& store, const Config& config) {
  const auto reader = store.new_reader();
  const command::KeyStore keys(reader->begin());
  uint32_t highest = 0;
  for (const uint32_t database : keys.databases().in_use()) {
    if (keys.counts(database).keys != 0) highest = database;
  }
  reader->end();
  if (highest < config.server.databases) return;
  log_warning("database {} has keys, but clients cannot select it: raise server.databases to {}",
              highest, highest + 1);
}

}  // namespace

// Whether clients may be served. A single node must be the leader and have applied its whole log. A
// member of a cluster must have applied what it knew to be committed; everything else waits for a
// leader.
bool Node::caught_up() const {
  if (state_.applied_index.load() < replayed_to_.value() || state_.awaits_level()) return false;
  const bool alone = !state_.has_peers.load() && (!folder_.joined() || state_.leader.load());
  if (!alone) return true;
  return services_->topology()->leads() && state_.lease_until_ns.load() != 0 &&
         state_.applied_index.load() >= state_.commit_index.load();
}

void Node::become_ready() {
  if (peers_->holds_back()) return;
  if (state_.rebuild_from.load() != 0) {
    ready_timer_->cancel();
    return notify_service_manager("READY=1");
  }
  topology_->look();
  if (!preparation_ && !caught_up()) {
    if (state_.loading.active()) return tell_progress();
    if (clock_.monotonic() - running_since_ >= kSilentStart) begin_to_load();
    return;
  }
  replay_reader_.reset();
  state_.loading.end();
  if (state_.loading.prepares() && !finish_preparation()) return;
  if (dump_saver_) dump_saver_->start();
  ready_timer_->cancel();
  warn_of_hidden_databases(*store_, config_);
  open_to_clients();
  ready_.store(true);
  note_symptoms();
  for (const auto& listener : listeners_) log_info("ready for clients on {}", listener->text());
  if (config_.redis.replaced) print_ready_line(config_);
  notify_service_manager("READY=1");
}

void Node::prepare_with(Preparation::Work work) {
  preparing_work_ = [this, own = std::move(work)](Preparation& preparation) {
    const Status done = own(preparation);
    const bool has_loaded = done && redis_files_ && redis_files_->loads();
    return has_loaded ? redis_files_->end_load(state_.revision.load()) : done;
  };
  state_.loading.begin_preparation(clock_.monotonic(), clock_.wall_ms());
}

// Begins it if necessary. False until it has succeeded.
bool Node::finish_preparation() {
  if (handing_over_until_ns_.load() != 0) return false;
  if (!preparation_) {
    start_loops();
    progress_told_at_ = clock_.monotonic();
    preparation_ = std::make_unique<Preparation>(loops_, preparing_work_);
  }
  const Status* outcome = preparation_->outcome();
  if (outcome == nullptr) {
    state_.loading.set_prepared(preparation_->percent());
    if (clock_.monotonic() - running_since_ >= kSilentStart) open_to_clients();
    tell_progress();
    return false;
  }
  outcome_ = *outcome;
  outcome_ ? state_.loading.end_preparation() : stop();
  return outcome_.has_value();
}

// A short start goes unnoticed, because clients simply wait. In a long one they get an error.
void Node::begin_to_load() {
  const Monotonic now = clock_.monotonic();
  state_.loading.begin(replayed_from_.value(), replayed_to_.value(), now, clock_.wall_ms());
  progress_told_at_ = now;
  open_to_clients();
}

void Node::tell_progress() {
  if (state_.has_peers.load() && state_.applied_index.load() >= replayed_to_.value() &&
      state_.awaits_level()) {
    if (!state_.loading.await_level()) return;
    log_warning("{}", replica::kAwaitsLevel);
    return notify_service_manager("READY=1");  // so that the operator can start the next member
  }
  const Monotonic now = clock_.monotonic();
  if (now - progress_told_at_ < kProgressPeriod) return;
  progress_told_at_ = now;
  const replica::Loading::Progress progress =
      state_.loading.progress(state_.applied_index.load(), now);
  notify_service_manager(kMoreTime);
  log_info("{}: {} % done, about {} s left", preparation_ ? "loading" : "replaying the log",
           progress.percent, progress.left.count());
}

void Node::start_loops() {
  if (loops_started_.exchange(true)) return;
  if (state_.has_peers.load() || folder_.joined()) loops_.use_cluster_ids(identity_.run);
  loops_.start();
}

void Node::open_to_clients() {
  start_loops();
  is_open_to_clients_ = true;
  for (auto& [socket, port] : std::exchange(pending_sockets_, {})) {
    loops_.accept(std::move(socket), *port);
  }
}

}  // namespace kvorum::server
