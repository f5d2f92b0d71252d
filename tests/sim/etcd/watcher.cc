#include "tests/sim/etcd/watcher.h"

#include <algorithm>
#include <utility>

#include "etcd/messages.h"
#include "grpc/protobuf.h"
#include "tests/sim/clients/resp_clients.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/etcd/clients.h"
#include "tests/sim/etcd/port.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr size_t kWatchesOfStream = 3;
constexpr Time kStreamVisitMax = 3 * kSecond;
constexpr Time kStreamStallMax = 1500 * kMillisecond;
constexpr Time kEventDelayMax = 2 * kSecond;

enum WatchRequestField : uint32_t { kCreateWatch = 1, kCancelWatch, kAskProgress };

std::string watch_request(WatchRequestField kind, std::string_view content) {
  std::string bytes;
  grpc::MessageWriter(bytes).nested(kind, content);
  return bytes;
}

}  // namespace

EtcdWatcher::EtcdWatcher(Simulation& simulation, EtcdHistory& history, EtcdCounts& counts,
                         size_t number)
    : simulation_(simulation),
      world_(simulation.world()),
      history_(history),
      counts_(counts),
      name_(fmt::format("watcher{}", number)) {}

bool EtcdWatcher::must_be_served() const {
  return !has_excuse_ && simulation_.resp_clients().must_serve(*node_);
}

void EtcdWatcher::violated(const Wanted& watch, const std::string& what) const {
  world_.violated("etcd's {} at n{} needs [{}, {}) from revision {}, but {}", name_, node_->id(),
                  watch.range.key, watch.range.end, watch.next, what);
}

void EtcdWatcher::tick(bool is_loaded) {
  if (call_ && !call_->is_over()) {
    has_excuse_ = !must_be_served();
    // It ends the run on a node that owes it all events.
    const bool leaves = is_loaded ? world_.now() >= leaves_at_ : has_excuse_;
    if (!leaves) {
      if (is_loaded) act();
      call_->set_stalled(is_loaded && world_.now() < stalls_until_);
      for (auto& [id, watch] : watches_) request(id, watch);
      return check_timely();
    }
    call_->cancel();
  }
  connect();
}

void EtcdWatcher::connect() {
  call_.reset();
  node_ = simulation_.any_running_node();
  if (node_ == nullptr || !node_->serves_clients() || node_->loops() == nullptr) return;
  world_.trace("etcd's {} connects to n{}", name_, node_->id());
  const auto on_end = [this](const grpc::Status& status) {
    if (status.code == grpc::Code::kUnavailable && !must_be_served()) return;
    world_.violated("etcd's {} at n{} lost its stream: {}", name_, node_->id(), status.message);
  };
  call_ = node_->loops()->etcd_port().call(
      kEtcdWatchMethod, name_,
      {[this](std::string_view bytes) { on_message(EtcdMessage(bytes)); }, on_end});
  newest_event_ = 0;
  has_excuse_ = !simulation_.resp_clients().must_serve(*node_);
  leaves_at_ = world_.now() + world_.random(kStreamVisitMax);
  stalls_until_ = 0;
  unhindered_since_ = world_.now();
  for (auto& [id, watch] : watches_) watch.is_requested = watch.is_created = false;
}

void EtcdWatcher::act() {
  if (world_.one_in(5)) call_->send(watch_request(kAskProgress, {}));
  if (world_.one_in(40)) stalls_until_ = world_.now() + world_.random(kStreamStallMax);
  if (!watches_.empty() && world_.one_in(40)) {
    std::string id;
    grpc::MessageWriter(id).number(1, watches_.begin()->first);
    call_->send(watch_request(kCancelWatch, id));
    watches_.erase(watches_.begin());
  }
  if (watches_.size() < kWatchesOfStream) watches_[++last_id_] = draw_watch();
}

EtcdWatcher::Wanted EtcdWatcher::draw_watch() {
  Wanted watch{draw_etcd_range(world_)};
  watch.prev_kv = world_.chance(50);
  watch.no_put = world_.one_in(8);
  watch.no_delete = !watch.no_put && world_.one_in(8);
  watch.notifies = world_.chance(50);
  watch.next = world_.one_in(3) ? 0 : history_.draw_revision();
  return watch;
}

void EtcdWatcher::request(int64_t id, Wanted& watch) {
  if (std::exchange(watch.is_requested, true)) return;
  world_.trace("etcd's {} creates watch {} from revision {}", name_, id, watch.next);
  watch.start = watch.next;
  watch.head_at_request = history_.head().revision;
  unhindered_since_ = world_.now();
  std::string bytes;
  grpc::MessageWriter out(bytes);
  out.bytes(1, watch.range.key).bytes(2, watch.range.end).number(3, watch.start);
  out.flag(4, watch.notifies).flag(6, watch.prev_kv).number(7, id);
  if (watch.no_put || watch.no_delete) out.bytes(5, std::string(1, watch.no_put ? '\0' : '\1'));
  call_->send(watch_request(kCreateWatch, bytes));
}

void EtcdWatcher::on_message(const EtcdMessage& message) {
  namespace field = etcd::field::watch;
  history_.catch_up(*node_);
  const int64_t id = message.number(field::kId);
  const int64_t revision = message.revision();
  const std::vector<std::string> events = message.repeated(field::kEvents);
  world_.trace("etcd's {} gets {} events for watch {} at revision {}", name_, events.size(), id,
               revision);
  if (id == -1) {
    for (auto& [each, watch] : watches_) {
      if (!watch.is_created) continue;
      if (revision < newest_event_) violated(watch, "the stream's progress is behind its events");
      on_progress(watch, revision);
    }
    return;
  }
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;  // it was cancelled
  Wanted& watch = found->second;
  if ((message.number(field::kCreated) != 0) == watch.is_created) {
    violated(watch, "`created` is not exactly its first message");
  }
  if (!watch.is_created) return on_created(watch, revision);
  if (message.number(field::kCanceled) != 0) {
    return on_compacted(id, message.number(field::kCompactRevision));
  }
  if (events.empty()) {
    if (!watch.notifies) violated(watch, "gets progress without having asked for it");
    return on_progress(watch, revision);
  }
  if (const auto expected = events_for(watch, revision);
      events != expected && events != events_for(watch, revision, history_.head().floor)) {
    violated(watch, fmt::format("gets {} events through {} that differ from the history's {}",
                                events.size(), revision, expected.size()));
  }
  watch.next = revision + 1;
  newest_event_ = std::max(newest_event_, revision);
  counts_.events += events.size();
}

void EtcdWatcher::on_created(Wanted& watch, int64_t revision) {
  watch.is_created = true;
  if (watch.next != 0) return;
  watch.next = revision + 1;
  if (revision < watch.head_at_request && must_be_served()) {
    violated(watch, fmt::format("asked for the changes after {}", watch.head_at_request));
  }
}

// It goes on at the floor, whose events must still exist.
void EtcdWatcher::on_compacted(int64_t id, int64_t floor) {
  Wanted watch = watches_.extract(id).mapped();
  if (floor <= watch.next || floor > history_.head().floor) {
    violated(watch, fmt::format("is cancelled for a compaction at {}", floor));
  }
  ++counts_.compacted_watches;
  watch.next = floor;
  watch.is_requested = watch.is_created = false;
  watches_[++last_id_] = std::move(watch);
}

void EtcdWatcher::on_progress(Wanted& watch, int64_t revision) {
  if (revision < watch.start) violated(watch, fmt::format("gets progress to only {}", revision));
  if (!events_for(watch, revision).empty()) {
    violated(watch, fmt::format("gets progress to {} ahead of its events", revision));
  }
  watch.next = std::max(watch.next, revision + 1);
  ++counts_.progress;
}

void EtcdWatcher::check_timely() {
  const Time now = world_.now();
  if (has_excuse_ || now < std::max(unhindered_since_, stalls_until_) + kEventDelayMax) return;
  int64_t due = history_.head().revision;
  while (due > 1 && history_.at(due).seen_at + kEventDelayMax > now) --due;
  for (const auto& [id, watch] : watches_) {
    if (!watch.is_created) violated(watch, "its watch is not created");
    if (!events_for(watch, due).empty()) violated(watch, "its events do not come");
  }
}

std::vector<std::string> EtcdWatcher::events_for(const Wanted& watch, int64_t through,
                                                 int64_t floor) const {
  namespace field = etcd::field::event;
  std::vector<std::string> events;
  for (int64_t revision = watch.next; revision <= through; ++revision) {
    const EtcdHistory::Revision& now = history_.at(revision);
    const bool with_previous = watch.prev_kv && (revision > floor || !events.empty());
    for (const auto& [key, value, lease] : now.changes) {
      if (!watch.range.contains(key) || (value ? watch.no_put : watch.no_delete)) continue;
      const EtcdEntry entry =
          value ? now.keys.at(key) : EtcdEntry{.value = {}, .mod_revision = revision};
      grpc::MessageWriter out(events.emplace_back());
      out.flag(field::kIsDelete, !value).nested(field::kKv, entry.encode(key));
      const EtcdKeys& before = history_.at(revision - 1).keys;
      if (with_previous && before.contains(key)) {
        out.nested(field::kPrevKv, before.at(key).encode(key));
      }
    }
  }
  return events;
}

}  // namespace kvorum::sim
