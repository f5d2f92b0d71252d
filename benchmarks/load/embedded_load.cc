// The host program of benchmarks/embedded: embedded_load <keys> <option> <value>...
// It opens a node and fills it. For each line "<workload> <seconds>" on standard input, it prints
// the operations per second and their p99 in microseconds.
#include <fmt/format.h>
#include <kvorum/kvorum.h>

#include <deque>
#include <future>
#include <iostream>

#include "base/splitmix64.h"
#include "benchmarks/load/latency_histogram.h"

namespace kvorum::benchmarks {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kInFlight = 100;
constexpr size_t kValueBytes = 256;

struct Measurement {
  double per_second = 0;
  double p99_us = 0;
};

void check(std::monostate) {}
void check(const std::optional<std::string>& value) {
  if (!value || value->size() != kValueBytes) throw std::runtime_error("a value is wrong");
}

class Load {
 public:
  Load(const Options& options, uint64_t keys) : node_(Node::open(options).value()), keys_(keys) {
    std::vector<Future<>> writes;
    for (uint64_t i = 0; i < keys; ++i)
      writes.push_back(node_.put(fmt::format("key:{:012}", i), value_));
    for (const Future<>& write : writes) write.value();
  }

  Measurement run(const std::string& workload, double seconds) const {
    if (!node_.status().leads()) throw std::runtime_error("the embedded node no longer leads");
    const auto write = [this](std::string_view key) { return node_.put(key, value_); };
    const auto reading = [this](Consistency level) {
      return [this, level](std::string_view key) { return node_.get(key, level); };
    };
    if (workload == "write") return repeat(write, kInFlight, seconds);
    if (workload == "linearizable")
      return repeat(reading(Consistency::kLinearizable), kInFlight, seconds);
    // These reads have ended when get() returns, so each thread has only one in flight.
    const auto read = reading(workload == "lease" ? Consistency::kLease : Consistency::kEventual);
    if (workload == "beside") {
      auto writes = std::async(std::launch::async, [&] { repeat(write, kInFlight, seconds); });
      const Measurement reads = repeat(read, 1, seconds);
      writes.get();
      return reads;
    }
    auto thread = std::async(std::launch::async, [&] { return repeat(read, 1, seconds); });
    const Measurement own = repeat(read, 1, seconds);
    const Measurement other = thread.get();
    return {own.per_second + other.per_second, std::max(own.p99_us, other.p99_us)};
  }

 private:
  template <class Start>
  Measurement repeat(const Start& start, size_t in_flight, double seconds) const {
    std::deque<std::pair<Clock::time_point, decltype(start(""))>> running;
    LatencyHistogram latencies;
    Clock::time_point now = Clock::now();
    const auto end = now + std::chrono::duration<double>(seconds);
    auto random = static_cast<uint64_t>(now.time_since_epoch().count());
    std::string key = "key:000000000000";
    while (now < end) {
      fmt::format_to(key.data() + 4, "{:012}", splitmix64(random) % keys_);
      running.emplace_back(now, start(key));
      if (running.size() < in_flight) continue;
      check(running.front().second.value());
      now = Clock::now();
      latencies.add(now - running.front().first);
      running.pop_front();
    }
    for (const auto& [began, operation] : running) check(operation.value());
    return {static_cast<double>(latencies.count()) / seconds, latencies.percentile_ms(0.99) * 1000};
  }

  const Node node_;
  const uint64_t keys_;
  const std::string value_ = std::string(kValueBytes, 'x');
};

}  // namespace
}  // namespace kvorum::benchmarks

int main(int argc, char** argv) try {
  if (argc % 2 != 0) throw std::runtime_error("expected: <keys> <option> <value>...");
  kvorum::Options options;
  for (int i = 2; i < argc; i += 2) options[argv[i]] = argv[i + 1];
  const kvorum::benchmarks::Load load(options, std::stoull(argv[1]));
  std::cout << "ready" << std::endl;
  std::string workload;
  for (double seconds = 0; std::cin >> workload >> seconds;) {
    const auto [per_second, p99_us] = load.run(workload, seconds);
    std::cout << per_second << ' ' << p99_us << std::endl;
  }
} catch (const std::exception& error) {
  std::cerr << "embedded_load: " << error.what() << '\n';
  return 1;
}
