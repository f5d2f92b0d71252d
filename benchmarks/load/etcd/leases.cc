#include "benchmarks/load/etcd/leases.h"

#include <algorithm>
#include <deque>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "benchmarks/load/announce.h"

namespace kvorum::benchmarks {
namespace {

constexpr std::chrono::milliseconds kReopenDelay{500};
constexpr std::chrono::milliseconds kTick{10};
constexpr std::chrono::seconds kPhaseMax{300};

// Each client has two connections: first come all streams, and then those for the other calls.
class Leases {
 public:
  Leases(const RunOptions& options, int64_t ttl_s)
      : options_(options),
        ttl_s_(ttl_s),
        clients_(options.workload.clients),
        data_(options.workload),
        connections_(options.connections, 2 * clients_),
        streams_(clients_),
        attachments_(clients_) {}

  nlohmann::json measure() {
    for (size_t client = 0; client < clients_; ++client) grant_next(client);
    step_until([this] { return attached_ == options_.workload.keys; }, "the grants");

    announce("begin");
    renewals_ = 0;
    const double cpu_before = cpu_seconds();
    const auto begin = Clock::now();
    while (seconds_since(begin) < options_.seconds) step();
    const double seconds = seconds_since(begin);
    const double cpu = cpu_seconds() - cpu_before;
    const uint64_t renewals = renewals_;
    for (const auto& entry : leases_) note_wait(entry.second, Clock::now());
    announce("end");

    count_keys();
    step_until([this] { return keys_left_.has_value(); }, "the count of the keys");
    return {
        {"seconds", seconds},
        {"requests", renewals},
        {"rps", static_cast<double>(renewals) / seconds},
        {"expired", attached_ - *keys_left_},
        {"longest_unrenewed_s", std::chrono::duration<double>(longest_unrenewed_).count()},
        {"errors", errors_},
        {"first_error", first_error_},
        {"generator_percent", 100 * cpu / seconds},
    };
  }

 private:
  struct Lease {
    size_t client;
    Clock::time_point renewed_at;
  };
  struct Stream {
    std::vector<int64_t> unanswered;  // or unsent, while the stream is closed
    std::optional<Clock::time_point> reopens_at;
  };

  struct Attachment {
    uint64_t key = 0;
    int64_t lease = 0;
  };

  template <class IsDone>
  void step_until(const IsDone& is_done, std::string_view what) {
    for (const auto end = Clock::now() + kPhaseMax; !is_done(); step()) {
      if (Clock::now() > end) die("{} took over {} s. {}", what, kPhaseMax.count(), first_error_);
    }
  }

  void step() {
    const auto now = Clock::now();
    for (size_t client = 0; client < clients_; ++client) {
      Stream& stream = streams_[client];
      if (!stream.reopens_at || *stream.reopens_at > now) continue;
      stream.reopens_at.reset();
      for (const int64_t id : std::exchange(stream.unanswered, {})) renew(id);
    }
    for (; !due_.empty() && due_.front().first <= now; due_.pop_front()) renew(due_.front().second);
    for (const Reply& reply : connections_.wait(kTick)) {
      if (!reply.error.empty()) {
        on_failed(reply);
      } else if (reply.method == Method::kLeaseKeepAlive) {
        on_renewed(reply);
      } else if (reply.method == Method::kLeaseGrant) {
        on_granted(reply);
      } else if (reply.method == Method::kPut) {
        on_attached(reply.connection - clients_);
      } else {
        keys_left_ = static_cast<uint64_t>(reply.count);
      }
    }
  }

  void grant_next(size_t client) {
    if (requested_ == options_.workload.keys) return;
    attachments_[client].key = requested_++;
    grant(client);
  }

  void grant(size_t client) {
    connections_.call(clients_ + client, {.method = Method::kLeaseGrant, .ttl_s = ttl_s_});
  }

  void on_granted(const Reply& reply) {
    const size_t client = reply.connection - clients_;
    if (reply.ttl_s != ttl_s_ || !leases_.emplace(reply.lease, Lease{client, reply.at}).second) {
      die("a wrong reply to LeaseGrant: lease {} with a TTL of {} s", reply.lease, reply.ttl_s);
    }
    schedule(reply);
    attachments_[client].lease = reply.lease;
    attach(client);
  }

  void attach(size_t client) {
    const std::string& key = data_.key(attachments_[client].key);
    connections_.call(clients_ + client, {.method = Method::kPut,
                                          .key = key,
                                          .value = data_.new_value(key),
                                          .lease = attachments_[client].lease});
  }

  void on_attached(size_t client) {
    ++attached_;
    grant_next(client);
  }

  void schedule(const Reply& reply) {
    due_.emplace_back(reply.at + to_ns(static_cast<double>(ttl_s_) / 3), reply.lease);
  }

  void renew(int64_t id) {
    const size_t client = leases_.at(id).client;
    streams_[client].unanswered.push_back(id);
    if (streams_[client].reopens_at) return;
    connections_.call(client, {.method = Method::kLeaseKeepAlive, .lease = id, .is_stream = true});
  }

  void on_renewed(const Reply& reply) {
    if (std::erase(streams_[reply.connection].unanswered, reply.lease) != 1) {
      die("a wrong reply to LeaseKeepAlive: lease {} was not renewed", reply.lease);
    }
    if (reply.ttl_s <= 0) return;  // it has expired
    Lease& lease = leases_.at(reply.lease);
    note_wait(lease, reply.at);
    lease.renewed_at = reply.at;
    ++renewals_;
    schedule(reply);
  }

  void note_wait(const Lease& lease, Clock::time_point now) {
    longest_unrenewed_ = std::max(longest_unrenewed_, now - lease.renewed_at);
  }

  void on_failed(const Reply& reply) {
    if (errors_++ == 0) first_error_ = reply.error;
    if (reply.connection < clients_) {
      streams_[reply.connection].reopens_at = reply.at + kReopenDelay;
      return;
    }
    const size_t client = reply.connection - clients_;
    if (reply.method == Method::kLeaseGrant) return grant(client);
    if (reply.method == Method::kRange) return count_keys();
    // The key of a lease that has already expired stays missing, and so counts at the end.
    if (reply.error.ends_with("requested lease not found")) return on_attached(client);
    attach(client);
  }

  void count_keys() {
    connections_.call(clients_, {.method = Method::kRange,
                                 .key = options_.workload.prefix,
                                 .range_end = data_.prefix_end(),
                                 .limit = 1});
  }

  const RunOptions& options_;
  const int64_t ttl_s_;
  const size_t clients_;
  Data data_;
  Connections connections_;

  std::unordered_map<int64_t, Lease> leases_;
  std::vector<Stream> streams_;                            // by client
  std::vector<Attachment> attachments_;                    // by client: what it is setting up
  std::deque<std::pair<Clock::time_point, int64_t>> due_;  // renewals, the earliest first
  uint64_t requested_ = 0;
  uint64_t attached_ = 0;
  std::optional<uint64_t> keys_left_;

  uint64_t renewals_ = 0;
  Clock::duration longest_unrenewed_{0};
  uint64_t errors_ = 0;
  std::string first_error_;
};

}  // namespace

nlohmann::json measure_leases(const RunOptions& options, int64_t ttl_s) {
  return Leases(options, ttl_s).measure();
}

}  // namespace kvorum::benchmarks
