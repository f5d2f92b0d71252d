// A load generator for cache-aside traffic. A request is a GET, and after a miss also a SET. Keys
// follow a Zipf distribution, and the key of request n depends only on n and the seed. Each key has
// a fixed value, whose size is log-uniform. Reads its job from standard input:
//   job = endpoint connections keys exponent value_bytes_min value_bytes_max seed first requests
// Prints one line of JSON, or exits with 1 and the first reply that was not the expected one.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <exception>
#include <iostream>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/splitmix64.h"
#include "benchmarks/load/latency_histogram.h"
#include "benchmarks/load/load_sockets.h"
#include "benchmarks/load/reply_scanner.h"
#include "benchmarks/load/timing.h"

namespace kvorum::benchmarks {
namespace {

struct Job {
  std::string endpoint;
  size_t connections = 0;
  size_t keys = 0;
  double exponent = 0;
  size_t value_bytes_min = 0;
  size_t value_bytes_max = 0;
  uint64_t seed = 0;
  uint64_t first = 0;  // the number of the first request
  uint64_t requests = 0;
};

Job read_job(std::istream& input) {
  Job job;
  input >> job.endpoint >> job.connections >> job.keys >> job.exponent >> job.value_bytes_min >>
      job.value_bytes_max >> job.seed >> job.first >> job.requests;
  if (!input || job.connections == 0 || job.keys == 0 || job.requests == 0 ||
      job.value_bytes_min == 0 || job.value_bytes_min > job.value_bytes_max) {
    die("standard input has no job; benchmarks/scenarios/cache writes one");
  }
  return job;
}

// In [0, 1).
double random_fraction(uint64_t& state) {
  return static_cast<double>(splitmix64(state) >> 11) * 0x1p-53;
}

// Key 0 is the most popular.
class KeySequence {
 public:
  explicit KeySequence(const Job& job) : weight_sums_(job.keys) {
    uint64_t seed = job.seed;
    start_ = splitmix64(seed);
    double sum = 0;
    for (size_t key = 0; key < job.keys; ++key) {
      sum += std::pow(static_cast<double>(key + 1), -job.exponent);
      weight_sums_[key] = sum;
    }
  }

  size_t key_of(uint64_t request) const {
    uint64_t state = start_ + request;
    state = splitmix64(state);
    const double point = random_fraction(state) * weight_sums_.back();
    return static_cast<size_t>(std::ranges::lower_bound(weight_sums_, point) -
                               weight_sums_.begin());
  }

 private:
  std::vector<double> weight_sums_;
  uint64_t start_ = 0;
};

// Each value is a slice of one random text, which neither LZ4 nor LZF can shorten.
class Values {
 public:
  explicit Values(const Job& job)
      : bytes_min_(static_cast<double>(job.value_bytes_min)),
        bytes_max_(static_cast<double>(job.value_bytes_max)),
        text_(kOffsets + job.value_bytes_max, '\0') {
    constexpr std::string_view kAlphabet =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    uint64_t state = 0;
    for (char& letter : text_) letter = kAlphabet[splitmix64(state) % kAlphabet.size()];
  }

  std::string_view of(size_t key) const {
    uint64_t state = key;
    const double bytes = bytes_min_ * std::pow(bytes_max_ / bytes_min_, random_fraction(state));
    return std::string_view(text_).substr(splitmix64(state) % kOffsets, static_cast<size_t>(bytes));
  }

 private:
  static constexpr size_t kOffsets = size_t{4} << 20;

  double bytes_min_;
  double bytes_max_;
  std::string text_;
};

class CacheLoad {
 public:
  explicit CacheLoad(Job job)
      : job_(std::move(job)),
        sequence_(job_),
        values_(job_),
        sockets_({job_.endpoint}, job_.connections),
        connections_(job_.connections) {}

  void run() {
    const double cpu_before = cpu_seconds();
    const auto begin = Clock::now();
    for (size_t i = 0; i < connections_.size(); ++i) send_get(i);
    while (latencies_.count() < job_.requests) {
      for (const size_t i : sockets_.wait()) receive(i);
    }
    const double seconds = seconds_since(begin);
    const auto requests = static_cast<double>(job_.requests);
    fmt::print(R"({{"hit_percent": {:.4f}, "set_bytes": {}, "seconds": {:.6f}, "rps": {:.6g}, )"
               R"("p99_ms": {}, "generator_busy": {:.2f}}})"
               "\n",
               100 * static_cast<double>(hits_) / requests, set_bytes_, seconds, requests / seconds,
               latencies_.percentile_ms(0.99), (cpu_seconds() - cpu_before) / seconds);
  }

 private:
  enum class Awaited { kNothing, kGet, kSet };

  struct Connection {
    Awaited awaited = Awaited::kNothing;
    size_t key = 0;
    Clock::time_point began;  // of the GET
    std::string reply;
    ReplyScanner scanner;
  };

  void send_get(size_t index) {
    Connection& connection = connections_[index];
    connection.awaited = Awaited::kNothing;
    if (begun_ == job_.requests) return;
    connection.awaited = Awaited::kGet;
    connection.key = sequence_.key_of(job_.first + begun_++);
    output_.clear();
    fmt::format_to(std::back_inserter(output_), "*2\r\n$3\r\nGET\r\n$16\r\nkey:{:012}\r\n",
                   connection.key);
    connection.began = Clock::now();
    sockets_.send(index, output_);
  }

  void send_set(size_t index) {
    Connection& connection = connections_[index];
    connection.awaited = Awaited::kSet;
    const std::string_view value = values_.of(connection.key);
    set_bytes_ += value.size();
    output_.clear();
    fmt::format_to(std::back_inserter(output_), "*3\r\n$3\r\nSET\r\n$16\r\nkey:{:012}\r\n${}\r\n",
                   connection.key, value.size());
    sockets_.send(index, output_.append(value).append("\r\n"));
  }

  void receive(size_t index) {
    Connection& connection = connections_[index];
    std::string_view bytes = sockets_.receive(index);
    connection.reply += bytes;
    if (!connection.scanner.next(bytes)) return;
    const std::string_view head = connection.scanner.head();
    if (connection.awaited == Awaited::kNothing || !bytes.empty()) {
      die("a reply without a request, at or after {}", head);
    }
    if (connection.awaited == Awaited::kGet && head == "$-1") {
      send_set(index);
    } else {
      check(connection);
      if (connection.awaited == Awaited::kGet) ++hits_;
      latencies_.add(Clock::now() - connection.began);
      send_get(index);
    }
    connection.reply.clear();
  }

  void check(const Connection& connection) const {
    const std::string_view head = connection.scanner.head();
    if (connection.awaited == Awaited::kSet) {
      if (head != "+OK") die("command SET was answered with {}", head);
      return;
    }
    if (!head.starts_with('$')) die("command GET was answered with {}", head);
    std::string_view value = connection.reply;
    value.remove_prefix(head.size() + 2);
    value.remove_suffix(2);
    if (value != values_.of(connection.key)) {
      die("command GET was answered with a wrong value for key:{:012}", connection.key);
    }
  }

  Job job_;
  KeySequence sequence_;
  Values values_;
  Sockets sockets_;
  std::vector<Connection> connections_;
  std::string output_;
  uint64_t begun_ = 0;
  uint64_t hits_ = 0;
  uint64_t set_bytes_ = 0;
  LatencyHistogram latencies_;  // of the completed requests
};

}  // namespace
}  // namespace kvorum::benchmarks

int main() {
  try {
    kvorum::benchmarks::CacheLoad(kvorum::benchmarks::read_job(std::cin)).run();
    return 0;
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
