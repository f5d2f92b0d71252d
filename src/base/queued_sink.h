// QueuedSink: hands the logger's lines to a thread that owns the output, so that a blocked output
// stops only that thread. Any thread. The queue is bounded and drops its oldest lines. One line
// reports their number when the output works again.
#pragma once

#include <spdlog/sinks/sink.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <thread>

namespace kvorum {

class QueuedSink final : public spdlog::sinks::sink {
 public:
  static constexpr size_t kQueueBytesMax = 4 << 20;

  // Returns an output that has its formatter and does not buffer. As usual in spdlog, this function
  // and the output report failures by exceptions.
  using Open = std::function<spdlog::sink_ptr()>;

  // Throws if the output cannot be opened or the thread cannot start.
  explicit QueuedSink(Open open);
  // Waits up to a second for the queued lines, and then leaves the thread behind.
  ~QueuedSink() override;

  // Waits for the line while the output keeps up, so that a crash right afterwards loses nothing.
  // These waits take at most 25 ms of each second.
  void log(const spdlog::details::log_msg& message) override;
  // Waits up to a second for the lines logged so far. A signal handler may call it.
  void flush() override;
  // The next line goes to a newly opened output. If that fails, the old output says why and stays.
  void reopen();

  void set_pattern(const std::string&) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter>) override {}

 private:
  class Queue;
  const std::shared_ptr<Queue> queue_;  // shared with the thread
  std::thread thread_;
};

}  // namespace kvorum
