#include "benchmarks/load/etcd/run.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "base/check.h"
#include "benchmarks/load/announce.h"
#include "benchmarks/load/latency_histogram.h"

namespace kvorum::benchmarks {
namespace {

using std::chrono::nanoseconds;

constexpr nanoseconds kStepMax = std::chrono::milliseconds(20);
constexpr std::chrono::seconds kSilenceMax{120};
constexpr uint64_t kRepliesMin = 8;  // a measurement of slow calls takes longer than it was told

double milliseconds_of(nanoseconds time) {
  return std::chrono::duration<double, std::milli>(time).count();
}

// The connections are those of the clients, then of the watchers, and then one for compactions.
class Run {
 public:
  explicit Run(const RunOptions& options)
      : options_(options),
        clients_(options.workload.clients),
        data_(options.workload),
        workload_(new_workload(options.workload, data_)),
        connections_(options.connections, compactor() + 1),
        sent_at_(clients_),
        idle_(clients_),
        arrivals_(options.watchers) {
    std::iota(idle_.rbegin(), idle_.rend(), size_t{0});
  }

  nlohmann::json measure() {
    start_watchers();
    const auto start = next_due_ = last_progress_ = Clock::now();
    next_compaction_ = start + to_ns(options_.compaction_interval_s);
    while (seconds_since(start) < options_.warm_up_seconds || !workload_->is_warm()) step();

    announce("begin");
    counting_ = true;
    const double cpu_before = cpu_seconds();
    const auto begin = last_success_ = Clock::now();
    const auto has_enough = [&] {
      return seconds_since(begin) >= options_.seconds && requests_ + errors_ >= kRepliesMin;
    };
    while (!has_enough() && !is_done()) step();
    const double seconds = seconds_since(begin);
    const double cpu = cpu_seconds() - cpu_before;
    const nanoseconds last_pause = Clock::now() - last_success_;
    const bool was_done = is_done();
    counting_ = false;
    announce("end");

    sending_ = false;
    while (under_way_ > 0 || !watchers_have_all()) step();
    return {
        {"seconds", seconds},
        {"requests", requests_},
        {"rps", static_cast<double>(requests_) / seconds},
        {"done", was_done},
        {"calls", calls()},
        {"longest_pause_ms", milliseconds_of(std::max(longest_pause_, last_pause))},
        {"last_pause_ms", milliseconds_of(last_pause)},
        {"errors", errors_},
        {"first_error", first_error_},
        {"generator_percent", 100 * cpu / seconds},
    };
  }

 private:
  struct Write {
    int64_t revision;
    Clock::time_point sent_at;
  };

  size_t compactor() const { return clients_ + options_.watchers; }
  bool is_done() const { return under_way_ == 0 && (idle_.empty() || !sending_); }

  void start_watchers() {
    if (options_.watchers == 0) return;
    Request request{.method = Method::kRange, .key = options_.workload.prefix};
    watched_from_ = connections_.call_and_wait(compactor(), request).revision + 1;
    request.method = Method::kWatch;
    request.range_end = data_.prefix_end();
    request.revision = watched_from_;
    request.is_stream = true;
    for (size_t i = clients_; i < compactor(); ++i) {
      if (!connections_.call_and_wait(i, request).succeeded) die("a watch was not created");
    }
  }

  void step() {
    const auto now = Clock::now();
    if (now - last_progress_ > kSilenceMax) {
      die("nothing has succeeded for {} s. {}", kSilenceMax.count(), first_error_);
    }
    send_due(now);
    compact_if_due(now);
    if (counting_ && is_done()) return;
    nanoseconds longest = kStepMax;
    if (sending_ && options_.rate > 0 && !idle_.empty()) {
      longest = std::clamp<nanoseconds>(next_due_ - now, nanoseconds(0), longest);
    }
    for (const Reply& reply : connections_.wait(longest)) {
      if (reply.connection < clients_) {
        on_reply(reply);
      } else if (reply.connection < compactor()) {
        on_events(reply);
      } else {
        on_compacted(reply);
      }
    }
  }

  void send_due(Clock::time_point now) {
    while (sending_ && !idle_.empty() && next_due_ <= now) {
      const size_t client = idle_.back();
      idle_.pop_back();
      const std::optional<Request> request = workload_->next(client);
      if (!request) continue;
      connections_.call(client, *request);
      sent_at_[client] = Clock::now();
      ++under_way_;
      if (options_.rate > 0) next_due_ += to_ns(1 / options_.rate);
      if (counting_ && ++sent_ == options_.requests) sending_ = false;
    }
  }

  void compact_if_due(Clock::time_point now) {
    if (options_.compaction_interval_s == 0 || now < next_compaction_) return;
    if (!sending_ || compaction_sent_at_ || revision_ == revision_to_compact_) return;
    next_compaction_ = now + to_ns(options_.compaction_interval_s);
    const int64_t revision = std::exchange(revision_to_compact_, revision_);
    if (revision == 0) return;
    connections_.call(compactor(), {.method = Method::kCompact, .revision = revision});
    compaction_sent_at_ = now;
  }

  void on_reply(const Reply& reply) {
    const size_t client = reply.connection;
    --under_way_;
    idle_.push_back(client);
    if (has_failed(reply)) return workload_->on_failed(client);
    if (!workload_->is_right(client, reply)) {
      die("a wrong reply to {}: revision {}, count {}, {} pairs from '{}', {} bytes of values",
          names_of(reply.method).name, reply.revision, reply.count, reply.pairs, reply.first_key,
          reply.value_bytes);
    }
    last_progress_ = reply.at;
    revision_ = std::max(revision_, reply.revision);
    if (!counting_) return;
    ++requests_;
    latencies_[reply.method].add(reply.at - sent_at_[client]);
    longest_pause_ = std::max(longest_pause_, reply.at - std::exchange(last_success_, reply.at));
    const bool has_written = reply.method == Method::kPut || reply.succeeded;
    if (options_.watchers > 0 && has_written) writes_.push_back({reply.revision, sent_at_[client]});
  }

  // Each revision has one event, with two values.
  void on_events(const Reply& reply) {
    if (!reply.error.empty()) die("a watch has ended: {}", reply.error);
    if (reply.pairs == 0) return;
    std::vector<Clock::time_point>& arrivals = arrivals_[reply.connection - clients_];
    const int64_t first = watched_from_ + std::ssize(arrivals);
    arrivals.resize(arrivals.size() + reply.pairs, reply.at);
    if (reply.first_mod_revision != first ||
        reply.last_mod_revision != watched_from_ + std::ssize(arrivals) - 1) {
      die("a watcher has missed or repeated an event after revision {}", first - 1);
    }
    if (!data_.has_values(reply, 2 * reply.pairs)) die("an event lacks its value or its prev_kv");
    last_progress_ = reply.at;
  }

  void on_compacted(const Reply& reply) {
    const Clock::time_point sent_at = *std::exchange(compaction_sent_at_, std::nullopt);
    if (!has_failed(reply)) latencies_[Method::kCompact].add(reply.at - sent_at);
  }

  bool has_failed(const Reply& reply) {
    if (reply.error.empty()) return false;
    if (errors_++ == 0) first_error_ = reply.error;
    return true;
  }

  bool watchers_have_all() const {
    return std::all_of(arrivals_.begin(), arrivals_.end(), [this](const auto& arrivals) {
      return watched_from_ + std::ssize(arrivals) > revision_;
    });
  }

  // The latency of Watch lasts from the sending of a write to the arrival of its event.
  nlohmann::json calls() {
    for (const Write& write : writes_) {
      const auto event = static_cast<size_t>(write.revision - watched_from_);
      for (const auto& arrivals : arrivals_) {
        latencies_[Method::kWatch].add(arrivals.at(event) - write.sent_at);
      }
    }
    nlohmann::json calls = nlohmann::json::object();
    for (const auto& [method, latencies] : latencies_) {
      calls[std::string(names_of(method).name)] = {{"count", latencies.count()},
                                                   {"p50_ms", latencies.percentile_ms(0.5)},
                                                   {"p99_ms", latencies.percentile_ms(0.99)},
                                                   {"max_ms", latencies.max_ms()}};
    }
    return calls;
  }

  const RunOptions& options_;
  const size_t clients_;
  Data data_;
  const std::unique_ptr<Workload> workload_;
  Connections connections_;

  std::vector<Clock::time_point> sent_at_;  // by client
  std::vector<size_t> idle_;                // the clients that may have more to send
  size_t under_way_ = 0;
  bool sending_ = true;
  Clock::time_point next_due_;
  Clock::time_point last_progress_;
  int64_t revision_ = 0;  // the highest in a reply

  int64_t watched_from_ = 0;
  std::vector<std::vector<Clock::time_point>> arrivals_;  // by watcher, and then by revision
  std::vector<Write> writes_;

  Clock::time_point next_compaction_;
  int64_t revision_to_compact_ = 0;
  std::optional<Clock::time_point> compaction_sent_at_;

  bool counting_ = false;
  uint64_t sent_ = 0;
  uint64_t requests_ = 0;
  std::map<Method, LatencyHistogram> latencies_;
  Clock::time_point last_success_;
  nanoseconds longest_pause_{0};
  uint64_t errors_ = 0;  // of the whole run
  std::string first_error_;
};

}  // namespace

nlohmann::json measure_workload(const RunOptions& options) {
  return Run(options).measure();
}

}  // namespace kvorum::benchmarks
