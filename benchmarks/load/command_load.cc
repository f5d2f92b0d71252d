// A load generator for any commands: each connection repeats one step, a short sequence of
// commands, in pipelines. A step that has begun is always completed, so a step that adds and
// removes an element leaves the size unchanged. Reads its job from standard input:
//   job = endpoint connections pipeline seconds steps first stride seed count command*
// Prints one line of JSON, or exits with 1 and the first reply that was not the expected one.
#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/splitmix64.h"
#include "benchmarks/load/command_step.h"
#include "benchmarks/load/latency_histogram.h"
#include "benchmarks/load/load_sockets.h"
#include "benchmarks/load/reply_scanner.h"
#include "benchmarks/load/timing.h"

namespace kvorum::benchmarks {
namespace {

struct Job {
  std::string endpoint;
  size_t connections = 0;
  size_t pipeline = 0;
  double seconds = 0;  // no step begins later
  uint64_t steps_max = 0;
  uint64_t first = 0;  // the counter of step n is first + n * stride
  uint64_t stride = 0;
  uint64_t seed = 0;
  std::vector<StepCommand> step;
};

Job read_job(std::istream& input) {
  Job job;
  size_t count = 0;
  input >> job.endpoint >> job.connections >> job.pipeline >> job.seconds >> job.steps_max >>
      job.first >> job.stride >> job.seed >> count;
  if (!input || job.connections == 0 || job.pipeline == 0 || count == 0) {
    die("standard input has no job; benchmarks/scenarios/steps.py writes one");
  }
  for (size_t i = 0; i < count; ++i) job.step.emplace_back(input);
  return job;
}

class CommandLoad {
 public:
  explicit CommandLoad(Job job)
      : job_(std::move(job)),
        sockets_({job_.endpoint}, job_.connections),
        connections_(job_.connections) {}

  void run() {
    greet();
    const double cpu_before = cpu_seconds();
    const auto begin = Clock::now();
    for (size_t i = 0; i < connections_.size(); ++i) send(i);
    double seconds = 0;
    while (owed_ > 0) {
      for (const size_t i : sockets_.wait(std::chrono::seconds(1))) {
        seconds = std::chrono::duration<double>(receive(i) - begin).count();
        ending_ = ending_ || seconds >= job_.seconds;
        if (connections_[i].owed == 0) send(i);
      }
    }
    if (!failure_.empty()) die(failure_);
    fmt::print(R"({{"steps": {}, "seconds": {:.6f}, "rps": {:.6g}, "p50_ms": {}, "p99_ms": {}, )"
               R"("p999_ms": {}, "max_ms": {}, "generator_busy": {:.2f}}})"
               "\n",
               steps_, seconds, static_cast<double>(latencies_.count()) / seconds,
               latencies_.percentile_ms(0.5), latencies_.percentile_ms(0.99),
               latencies_.percentile_ms(0.999), latencies_.max_ms(),
               (cpu_seconds() - cpu_before) / seconds);
  }

 private:
  struct Connection {
    StepNumbers numbers;
    size_t next_request = 0;  // positions in the step
    size_t next_reply = 0;
    size_t owed = 0;
    Clock::time_point sent;
    ReplyScanner scanner;
  };

  // Accepting the connections is not part of the measurement.
  void greet() {
    for (size_t i = 0; i < connections_.size(); ++i) sockets_.send(i, "*1\r\n$4\r\nPING\r\n");
    for (size_t i = 0; i < connections_.size(); ++i) {
      ReplyScanner& scanner = connections_[i].scanner;
      std::string_view bytes;
      while (!scanner.next(bytes)) bytes = sockets_.receive(i);
      if (scanner.head() != "+PONG") die("PING was answered with {}", scanner.head());
    }
  }

  void send(size_t index) {
    Connection& connection = connections_[index];
    output_.clear();
    while (connection.owed < job_.pipeline) {
      if (connection.next_request == 0) {
        if (ending_ || steps_ == job_.steps_max) break;
        connection.numbers = {splitmix64(job_.seed), job_.first + steps_++ * job_.stride, index};
      }
      job_.step[connection.next_request].append(output_, connection.numbers, job_.seed);
      if (++connection.next_request == job_.step.size()) connection.next_request = 0;
      ++connection.owed;
    }
    if (output_.empty()) return;
    owed_ += connection.owed;
    connection.sent = Clock::now();
    sockets_.send(index, output_);
  }

  // Returns the time of arrival.
  Clock::time_point receive(size_t index) {
    Connection& connection = connections_[index];
    std::string_view bytes = sockets_.receive(index);
    const auto now = Clock::now();
    while (connection.scanner.next(bytes)) {
      if (connection.owed == 0) die("a reply without a request: {}", connection.scanner.head());
      check(connection.scanner, connection.next_reply);
      if (++connection.next_reply == job_.step.size()) connection.next_reply = 0;
      --connection.owed;
      --owed_;
      latencies_.add(now - connection.sent);
    }
    return now;
  }

  void check(const ReplyScanner& reply, size_t position) {
    if (reply.error().empty() && job_.step[position].accepts(reply.head())) return;
    ending_ = true;
    if (!failure_.empty()) return;
    failure_ = fmt::format("command {} was answered with {}", position + 1,
                           reply.error().empty() ? reply.head() : reply.error());
  }

  Job job_;
  Sockets sockets_;
  std::vector<Connection> connections_;
  std::string output_;
  uint64_t steps_ = 0;
  size_t owed_ = 0;
  bool ending_ = false;
  std::string failure_;
  LatencyHistogram latencies_;
};

}  // namespace
}  // namespace kvorum::benchmarks

int main() {
  std::ios::sync_with_stdio(false);
  kvorum::benchmarks::CommandLoad(kvorum::benchmarks::read_job(std::cin)).run();
  return 0;
}
