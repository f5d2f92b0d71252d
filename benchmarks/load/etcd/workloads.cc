#include "benchmarks/load/etcd/workloads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <iterator>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/splitmix64.h"

namespace kvorum::benchmarks {
namespace {

// Far more than a block that a server compresses.
constexpr size_t kNoiseBytes = size_t{8} << 20;

// What the workloads share, with a `State` for each client.
template <class State>
class WorkloadWith : public Workload {
 public:
  WorkloadWith(const WorkloadOptions& options, Data& data)
      : options_(options), data_(data), states_(options.clients) {}

 protected:
  Request write(Method method, uint64_t number) {
    const std::string& key = data_.key(number);
    return {.method = method, .key = key, .value = data_.new_value(key)};
  }

  bool has_only_key(const Reply& reply, uint64_t number) {
    return reply.pairs == 1 && reply.first_key == data_.key(number) && data_.has_values(reply, 1);
  }

  const WorkloadOptions& options_;
  Data& data_;
  std::vector<State> states_;
};

// Writes every key once, in transactions. The state is the first key of an unacknowledged batch.
class Fill final : public WorkloadWith<std::optional<uint64_t>> {
 public:
  using WorkloadWith::WorkloadWith;

  std::optional<Request> next(size_t client) override {
    constexpr size_t kOperationsMax = 128;  // etcd's limit
    const size_t batch = std::min(Data::kValueBytesMax / options_.value_bytes, kOperationsMax);
    std::optional<uint64_t>& first = states_[client];
    if (!first) first = std::exchange(unwritten_, unwritten_ + batch);
    if (*first >= options_.keys) return std::nullopt;
    values_.resize(std::min(batch, options_.keys - *first));
    for (size_t i = 0; i < values_.size(); ++i) values_[i] = data_.new_value(data_.key(*first + i));
    return Request{.method = Method::kPutMany, .values = values_};
  }

  bool is_right(size_t client, const Reply& reply) override {
    states_[client].reset();
    return reply.succeeded;
  }

 private:
  uint64_t unwritten_ = 0;
  std::vector<std::string> values_;
};

// Puts random keys. The state is the revision of the client's last write.
class Puts final : public WorkloadWith<int64_t> {
 public:
  using WorkloadWith::WorkloadWith;

  std::optional<Request> next(size_t /*client*/) override {
    return write(Method::kPut, data_.random_number() % options_.keys);
  }

  bool is_right(size_t client, const Reply& reply) override {
    return std::exchange(states_[client], reply.revision) < reply.revision;
  }
};

// Reads random keys. The state is the requested key.
class Gets final : public WorkloadWith<uint64_t> {
 public:
  using WorkloadWith::WorkloadWith;

  std::optional<Request> next(size_t client) override {
    states_[client] = data_.random_number() % options_.keys;
    return Request{.method = Method::kRange, .key = data_.key(states_[client])};
  }

  bool is_right(size_t client, const Reply& reply) override {
    return has_only_key(reply, states_[client]);
  }
};

// Reads from one key to the end of the prefix. Like the pages of Kubernetes, all requests but the
// first name a revision, which is the state.
class Lists final : public WorkloadWith<int64_t> {
 public:
  using WorkloadWith::WorkloadWith;

  std::optional<Request> next(size_t client) override {
    return Request{.method = Method::kRange,
                   .key = data_.key(options_.first),
                   .range_end = data_.prefix_end(),
                   .limit = static_cast<int64_t>(options_.limit),
                   .revision = states_[client]};
  }

  bool is_right(size_t client, const Reply& reply) override {
    if (states_[client] == 0) states_[client] = reply.revision;
    const uint64_t count = options_.keys - options_.first;
    const uint64_t pairs = options_.limit == 0 ? count : std::min(count, options_.limit);
    return std::cmp_equal(reply.count, count) && reply.pairs == pairs &&
           data_.has_values(reply, pairs) && reply.first_key == data_.key(options_.first) &&
           reply.last_key == data_.key(options_.first + pairs - 1);
  }
};

// Updates keys as Kubernetes does. Each client takes turns with keys of its own, so a compare fails
// only until the client has read the key's revision. The state counts the client's replies.
class Updates final : public WorkloadWith<uint64_t> {
 public:
  Updates(const WorkloadOptions& options, Data& data)
      : WorkloadWith(options, data),
        keys_of_client_(options.keys / options.clients),
        revisions_(keys_of_client_ * options.clients, kUnknown),
        unknown_(revisions_.size()) {
    if (keys_of_client_ == 0) die("txn needs at least one key for each client");
  }

  std::optional<Request> next(size_t client) override {
    Request request = write(Method::kUpdate, key_of(client));
    request.revision = revisions_[key_of(client)];
    return request;
  }

  bool is_right(size_t client, const Reply& reply) override {
    const uint64_t key = key_of(client);
    ++states_[client];
    int64_t& revision = revisions_[key];
    if (revision != kUnknown) {
      return reply.succeeded && std::exchange(revision, reply.revision) < reply.revision;
    }
    --unknown_;
    revision = reply.last_mod_revision;
    return !reply.succeeded && has_only_key(reply, key);
  }

  void on_failed(size_t client) override {
    if (std::exchange(revisions_[key_of(client)], kUnknown) != kUnknown) ++unknown_;
  }

  bool is_warm() const override { return unknown_ == 0; }

 private:
  static constexpr int64_t kUnknown = 1;  // the revision of the empty database, which no key has

  uint64_t key_of(size_t client) const {
    return client * keys_of_client_ + states_[client] % keys_of_client_;
  }

  const uint64_t keys_of_client_;
  std::vector<int64_t> revisions_;
  size_t unknown_;
};

struct Cycle {
  size_t step = 0;
  int64_t lease = 0;
};

// Each client repeats a sequence of calls, and starts it again after a failure.
class Cycles : public WorkloadWith<Cycle> {
 public:
  Cycles(const WorkloadOptions& options, Data& data, std::vector<Method> methods)
      : WorkloadWith(options, data), methods_(std::move(methods)) {}

  std::optional<Request> next(size_t client) override {
    const Cycle& cycle = states_[client];
    const Method method = methods_[cycle.step];
    if (method == Method::kPut) return write(method, client);
    if (method == Method::kDeleteRange) return Request{.method = method, .key = data_.key(client)};
    return Request{.method = method, .lease = cycle.lease, .ttl_s = kTtlSeconds};
  }

  bool is_right(size_t client, const Reply& reply) override {
    Cycle& cycle = states_[client];
    cycle.step = (cycle.step + 1) % methods_.size();
    switch (reply.method) {
      case Method::kDeleteRange:
        return reply.count == 1;
      case Method::kLeaseGrant:
        cycle.lease = reply.lease;
        return reply.lease != 0 && reply.ttl_s == kTtlSeconds;
      case Method::kLeaseKeepAlive:
      case Method::kLeaseTimeToLive:
        return reply.lease == cycle.lease && reply.ttl_s > 0 && reply.ttl_s <= kTtlSeconds;
      case Method::kStatus:
        return reply.succeeded;
      case Method::kMemberList:
        return reply.count > 0;
      default:
        return reply.revision > 0;
    }
  }

  void on_failed(size_t client) override { states_[client] = {}; }

 private:
  static constexpr int64_t kTtlSeconds = 600;

  const std::vector<Method> methods_;
};

using NewWorkload = std::unique_ptr<Workload> (*)(const WorkloadOptions&, Data&);

template <class Kind>
std::unique_ptr<Workload> new_of(const WorkloadOptions& options, Data& data) {
  return std::make_unique<Kind>(options, data);
}

template <Method... kSequence>
std::unique_ptr<Workload> new_cycles(const WorkloadOptions& options, Data& data) {
  return std::make_unique<Cycles>(options, data, std::vector<Method>{kSequence...});
}

std::map<std::string, NewWorkload> workloads() {
  return {
      {"fill", new_of<Fill>},
      {"put", new_of<Puts>},
      {"get", new_of<Gets>},
      {"list", new_of<Lists>},
      {"txn", new_of<Updates>},
      {"delete", new_cycles<Method::kPut, Method::kDeleteRange>},
      {"lease", new_cycles<Method::kLeaseGrant, Method::kLeaseKeepAlive, Method::kLeaseTimeToLive,
                           Method::kLeaseRevoke>},
      {"status", new_cycles<Method::kStatus, Method::kMemberList>},
  };
}

}  // namespace

Data::Data(const WorkloadOptions& options)
    : prefix_(options.prefix),
      value_bytes_(options.value_bytes),
      prefix_end_(options.prefix),
      random_(options.seed),
      noise_(kNoiseBytes, '\0') {
  if (prefix_.empty() || prefix_.size() > kPrefixBytesMax) {
    die("the prefix must have 1 to {} bytes", kPrefixBytesMax);
  }
  ++prefix_end_.back();
  for (size_t at = 0; at < kNoiseBytes; at += sizeof(uint64_t)) {
    const uint64_t word = random_number();
    std::memcpy(noise_.data() + at, &word, sizeof word);
  }
}

const std::string& Data::key(uint64_t number) {
  key_ = prefix_;
  fmt::format_to(std::back_inserter(key_), "{:0{}}", number, kKeyBytes - prefix_.size());
  return key_;
}

const std::string& Data::new_value(std::string_view key) {
  const size_t from = random_number() % (kNoiseBytes - value_bytes_);
  return value_.assign(key).append(noise_, from, value_bytes_ - kKeyBytes);
}

uint64_t Data::random_number() {
  return splitmix64(random_);
}

bool Data::has_values(const Reply& reply, size_t count) const {
  return reply.own_values == count && reply.value_bytes == count * value_bytes_;
}

std::vector<std::string> workload_names() {
  std::vector<std::string> names;
  for (const auto& entry : workloads()) names.push_back(entry.first);
  return names;
}

std::unique_ptr<Workload> new_workload(const WorkloadOptions& options, Data& data) {
  return workloads().at(options.name)(options, data);
}

}  // namespace kvorum::benchmarks
