#include "benchmarks/load/watch_load_resume.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

#include "base/check.h"
#include "base/splitmix64.h"
#include "benchmarks/load/timing.h"

namespace kvorum::benchmarks {
namespace {

constexpr std::string_view kWatchedPrefix = "watch:";
constexpr uint64_t kOtherKeys = 100'000;
// Writes are sent once per tick, which keeps the generator cheap.
constexpr std::chrono::milliseconds kTick{1};
// For watched keys and for other keys, each.
constexpr size_t kWritesUnderWayMax = 512;
// The generator reads and writes between two such batches of connections.
constexpr size_t kConnectsPerTurn = 64;
constexpr size_t kProbedWatchers = 100;
// The tags of writes.
constexpr uint32_t kWatchedWrite = 0;
constexpr uint32_t kOtherWrite = 1;

std::string watched_key(size_t key) {
  return fmt::format("{}{:08}", kWatchedPrefix, key);
}

// The value of a watched key carries the key's index and its version, which counts from 1. A key
// is written again only after its previous write was acknowledged.
class ResumeLoad : private WatchListener {
 public:
  ResumeLoad(const WatchLoadOptions& load, const ResumeOptions& resume)
      : load_(load),
        resume_(resume),
        with_state_(resume.state_keys > 0),
        target_(connect(load, *this)),
        watchers_(load.target.watchers),
        versions_(with_state_ ? resume.state_keys : watchers_.size()),
        received_(watchers_.size() * (with_state_ ? resume.state_keys : 1)),
        random_(load.seed) {}

  void subscribe() {
    if (with_state_) change_all_keys();
    for (size_t i = 0; i < watchers_.size(); ++i) {
      target_->watch(i, with_state_ ? std::string(kWatchedPrefix) : watched_key(i), with_state_);
    }
    require("subscribing", [this] { return watching_ == watchers_.size(); });
    if (with_state_) return;
    change_all_keys();  // gives each watcher an id
    if (!deliver()) die("the first changes did not arrive; raise --limit");
  }

  // The watched keys change last, so a replay finds their changes at the end of the history.
  void stay_away() {
    require("losing the node", [this] { return disconnected_ == watchers_.size(); });
    lost_at_ = Clock::now();
    while (seconds_since(lost_at_) < resume_.away_seconds) turn(kTick);
    change_all_keys();
  }

  nlohmann::json come_back() {
    nlohmann::json result = {{"away_s", seconds_since(lost_at_)}};
    const uint64_t written_before = others_written_;
    const double cpu_before = cpu_seconds();
    resuming_ = true;
    const auto start = Clock::now();
    next_due_ = start;  // writes that a slow server still owes are dropped
    reconnect();
    result["connected_s"] = seconds_since(start);
    if (run_until([this] { return caught_up_.size() == watchers_.size(); })) {
      result["caught_up_s"] = seconds_since(start);
      probe();
      if (deliver()) result["live_s"] = seconds_since(start);
    }
    const double seconds = seconds_since(start);
    result["caught_up"] = caught_up_.size();
    result["writes_per_s"] = static_cast<double>(others_written_ - written_before) / seconds;
    result["generator_cpu_s"] = cpu_seconds() - cpu_before;
    return result;
  }

  // A last change for every watcher follows whatever the server might repeat.
  void check(nlohmann::json& result) {
    if (result.contains("live_s")) {
      require("writing", [this] { return is_written(); });
      with_state_ ? change(0) : change_all_keys();
      if (!deliver()) die("the last changes did not arrive; raise --limit");
    }
    result["missed"] = missed_;
    result["repeated"] = repeated_;
    result["refused_writes"] = refused_;
  }

 private:
  struct Watcher {
    ChangeId last;
    uint64_t versions_sum = 0;  // of the versions that it has received
    bool in_state = false;      // the state is not complete yet
    bool caught_up = false;
  };

  void reconnect() {
    for (size_t i = 0; i < watchers_.size(); ++i) {
      if (with_state_) {
        target_->resume_with_state(i, resume_.endpoint, kWatchedPrefix);
      } else {
        target_->resume_after(i, resume_.endpoint, watched_key(i), watchers_[i].last);
      }
      if ((i + 1) % kConnectsPerTurn == 0) turn({});
    }
  }

  // Changing all keys would measure the writes, so only the slowest watchers are probed.
  void probe() {
    if (with_state_) return change(0);
    const size_t count = std::min(kProbedWatchers, caught_up_.size());
    for (size_t i = caught_up_.size() - count; i < caught_up_.size(); ++i) change(caught_up_[i]);
  }

  // Writing

  void change(size_t key) {
    ++versions_[key];
    ++versions_sum_;
    queued_.push_back(static_cast<uint32_t>(key));
  }

  void change_all_keys() {
    for (size_t key = 0; key < versions_.size(); ++key) change(key);
    require("writing", [this] { return is_written(); });
  }

  bool is_written() const { return queued_.empty() && watched_under_way_ == 0; }

  void send_due(Clock::time_point now) {
    const size_t writer = next_writer_++ % load_.target.writers;
    for (; !queued_.empty() && watched_under_way_ < kWritesUnderWayMax; ++watched_under_way_) {
      const Stamp stamp{.source = queued_.back(), .number = versions_[queued_.back()]};
      queued_.pop_back();
      const std::string_view value = stamp.write(value_, load_.value_bytes);
      target_->put(writer, watched_key(stamp.source), value, kWatchedWrite);
    }
    while (load_.rate > 0 && next_due_ <= now && others_under_way_ < kWritesUnderWayMax) {
      const std::string key = fmt::format("other:{:08}", splitmix64(random_) % kOtherKeys);
      target_->put(writer, key, Stamp{}.write(value_, load_.value_bytes), kOtherWrite);
      ++others_under_way_;
      next_due_ += to_ns(1 / load_.rate);
    }
    target_->flush();
  }

  // Waiting

  void turn(std::chrono::nanoseconds longest) {
    if (const auto now = Clock::now(); now >= next_tick_) {
      send_due(now);
      next_tick_ = now + kTick;
    }
    target_->wait(longest);
  }

  // Returns false if the limit has passed.
  bool run_until(const std::function<bool()>& is_done) {
    for (const auto start = Clock::now(); !is_done(); turn(kTick)) {
      if (seconds_since(start) > resume_.limit_seconds) return false;
    }
    return true;
  }

  void require(std::string_view step, const std::function<bool()>& is_done) {
    if (!run_until(is_done)) die("{} took over {} s; raise --limit", step, resume_.limit_seconds);
  }

  // Waits until every watcher has the newest version of its keys.
  bool deliver() {
    size_t next = 0;
    return run_until([&] {
      while (next < watchers_.size() && is_current(next)) ++next;
      return next == watchers_.size();
    });
  }

  bool is_current(size_t watcher) const {
    const uint64_t wanted = with_state_ ? versions_sum_ : versions_[watcher];
    return !watchers_[watcher].in_state && watchers_[watcher].versions_sum == wanted;
  }

  void note_progress(size_t watcher) {
    if (!resuming_ || watchers_[watcher].caught_up || !is_current(watcher)) return;
    watchers_[watcher].caught_up = true;
    caught_up_.push_back(watcher);
  }

  // WatchListener

  void on_watching(size_t /*watcher*/) override { ++watching_; }

  void on_change(size_t watcher, ChangeId id, std::string_view value,
                 Clock::time_point /*at*/) override {
    if (with_state_ && !resuming_) return;  // the state will replace it
    const Stamp stamp = Stamp::read(value);
    const bool is_watched = with_state_ ? stamp.source < versions_.size() : stamp.source == watcher;
    if (!is_watched) die("a change of a key that is not watched");
    Watcher& to = watchers_[watcher];
    uint32_t& version =
        received_[with_state_ ? watcher * versions_.size() + stamp.source : watcher];
    if (stamp.number <= version) {
      ++repeated_;
      return;
    }
    if (!to.in_state) missed_ += stamp.number - version - 1;
    to.versions_sum += stamp.number - version;
    to.last = id;
    version = stamp.number;
    note_progress(watcher);
  }

  void on_reset(size_t watcher) override {
    if (!with_state_) die("a watch that resumed by id was reset");
    std::fill_n(&received_[watcher * versions_.size()], versions_.size(), 0);
    watchers_[watcher].versions_sum = 0;
    watchers_[watcher].in_state = true;
  }

  void on_synced(size_t watcher) override {
    if (!watchers_[watcher].in_state) return;
    watchers_[watcher].in_state = false;
    const uint32_t* first = &received_[watcher * versions_.size()];
    missed_ += static_cast<uint64_t>(std::count(first, first + versions_.size(), 0U));
    note_progress(watcher);
  }

  void on_told_lost(size_t /*watcher*/) override { ++missed_; }

  void on_disconnected(size_t /*watcher*/) override {
    if (resuming_) die("the server disconnected a watcher that had resumed");
    ++disconnected_;
  }

  void on_written(uint32_t tag) override {
    if (tag == kWatchedWrite) {
      --watched_under_way_;
    } else {
      --others_under_way_;
      ++others_written_;
    }
  }

  void on_refused(uint32_t tag, std::string_view error) override {
    if (tag == kWatchedWrite) die("the write of a watched key was refused: {}", error);
    --others_under_way_;
    ++refused_;
  }

  const WatchLoadOptions load_;
  const ResumeOptions resume_;
  const bool with_state_;
  const std::unique_ptr<WatchTarget> target_;
  std::vector<Watcher> watchers_;
  std::vector<uint32_t> versions_;  // by key: the newest
  uint64_t versions_sum_ = 0;
  std::vector<uint32_t> received_;  // by watcher and its keys: the version, or 0
  std::vector<size_t> caught_up_;   // watchers, in the order in which they caught up
  size_t watching_ = 0;
  size_t disconnected_ = 0;
  bool resuming_ = false;
  Clock::time_point lost_at_;

  uint64_t random_;
  std::vector<uint32_t> queued_;  // watched keys whose write is not sent yet
  size_t watched_under_way_ = 0;
  size_t others_under_way_ = 0;
  size_t next_writer_ = 0;
  Clock::time_point next_tick_;
  Clock::time_point next_due_ = Clock::now();
  std::string value_;

  uint64_t others_written_ = 0;
  uint64_t refused_ = 0;
  uint64_t missed_ = 0;
  uint64_t repeated_ = 0;
};

}  // namespace

nlohmann::json measure_resume(const WatchLoadOptions& load, const ResumeOptions& resume) {
  ResumeLoad run(load, resume);
  run.subscribe();
  announce("ready");
  run.stay_away();
  announce("begin");
  nlohmann::json result = run.come_back();
  announce("end");
  run.check(result);
  return result;
}

}  // namespace kvorum::benchmarks
