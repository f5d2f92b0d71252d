#include "base/queued_sink.h"

#include <fmt/format.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

namespace kvorum {

struct QueuedLine {
  size_t bytes() const { return sizeof(QueuedLine) + text.size(); }

  uint64_t number = 0;
  spdlog::log_clock::time_point time;
  spdlog::level::level_enum level = spdlog::level::info;
  std::string text;
  // Set when the line leaves the queue.
  uint64_t dropped_before = 0;
  bool reopens = false;
};

namespace {

using SinkClock = std::chrono::steady_clock;
constexpr std::chrono::milliseconds kLineWaitPerSecond{25};
constexpr std::chrono::seconds kLastLinesWait{1};

// Only the writing thread uses it.
class LoggerOutput {
 public:
  explicit LoggerOutput(QueuedSink::Open open) : open_(std::move(open)), sink_(open_()) {}

  void write(const QueuedLine& line) {
    dropped_ += line.dropped_before;
    try {
      if (line.reopens) reopen(line);
      if (dropped_ > 0) {
        put(line, spdlog::level::warn,
            fmt::format("dropped {} log lines, because the output did not take them", dropped_));
        dropped_ = 0;
      }
      put(line, line.level, line.text);
      failing_ = false;
    } catch (const std::exception& error) {
      ++dropped_;
      if (!std::exchange(failing_, true)) complain(error.what());
    }
  }

 private:
  void put(const QueuedLine& line, spdlog::level::level_enum level, const std::string& text) {
    sink_->log({line.time, {}, {}, level, text});
  }

  void reopen(const QueuedLine& line) {
    try {
      sink_ = open_();
    } catch (const spdlog::spdlog_ex& error) {
      put(line, spdlog::level::err, fmt::format("the log stays in its old file: {}", error.what()));
    }
  }

  // A blocked standard error must not keep lines from a file that works again.
  static void complain(const char* reason) {
    pollfd errors{STDERR_FILENO, POLLOUT, 0};
    if (poll(&errors, 1, 0) != 1) return;
    fmt::memory_buffer text;  // allocates nothing at this length
    fmt::format_to(fmt::appender(text), "kvorum: log lines are dropped: {:.400}\n", reason);
    std::ignore = ::write(STDERR_FILENO, text.data(), text.size());
  }

  QueuedSink::Open open_;
  spdlog::sink_ptr sink_;
  uint64_t dropped_ = 0;
  bool failing_ = false;
};

// A thread that starts meanwhile takes no signal of the process. Its writes also cannot stop or end
// the process by SIGTTOU, SIGPIPE or SIGXFSZ.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t signals;
    sigfillset(&signals);
    for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGPROF}) sigdelset(&signals, number);
    pthread_sigmask(SIG_BLOCK, &signals, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace

// The mutex is never held while the output is used.
class QueuedSink::Queue {
 public:
  void add(QueuedLine line) {
    std::unique_lock lock(mutex_);
    for (; bytes_ >= kQueueBytesMax; ++dropped_) pop();
    line.number = added_ + 1;
    bytes_ += lines_.emplace_back(std::move(line)).bytes();
    const uint64_t number = ++added_;
    has_work_.notify_one();

    const SinkClock::time_point now = SinkClock::now();
    if (now >= renew_wait_at_) {
      renew_wait_at_ = now + std::chrono::seconds(1);
      wait_left_ = kLineWaitPerSecond;
    }
    if (written_ < overdue_ || wait_left_.count() <= 0) return;
    if (!progress_.wait_until(lock, now + wait_left_, [&] { return written_ >= number; })) {
      overdue_ = number;
    }
    wait_left_ -= SinkClock::now() - now;
  }

  // Polls, because a signal handler must not take the mutex.
  void flush() const {
    const uint64_t last = added_;
    const SinkClock::time_point deadline = SinkClock::now() + kLastLinesWait;
    while (written_ < last && SinkClock::now() < deadline) poll(nullptr, 0, 1);
  }

  void reopen() {
    const std::lock_guard lock(mutex_);
    reopens_ = true;
  }

  // False if the thread has not ended in time.
  bool close() {
    std::unique_lock lock(mutex_);
    closing_ = true;
    has_work_.notify_one();
    return progress_.wait_for(lock, kLastLinesWait, [this] { return ended_; });
  }

  void write_to(std::unique_ptr<LoggerOutput> output) {
    while (const std::optional<QueuedLine> line = take()) {
      output->write(*line);
      const std::lock_guard lock(mutex_);
      written_ = line->number;
      progress_.notify_all();
    }
    output.reset();  // closing a file can block too
    const std::lock_guard lock(mutex_);
    ended_ = true;
    progress_.notify_all();
  }

 private:
  QueuedLine pop() {
    QueuedLine line = std::move(lines_.front());
    lines_.pop_front();
    bytes_ -= line.bytes();
    return line;
  }

  std::optional<QueuedLine> take() {
    std::unique_lock lock(mutex_);
    has_work_.wait(lock, [this] { return closing_ || !lines_.empty(); });
    if (lines_.empty()) return std::nullopt;
    QueuedLine line = pop();
    line.dropped_before = std::exchange(dropped_, 0);
    line.reopens = std::exchange(reopens_, false);
    return line;
  }

  std::mutex mutex_;
  std::condition_variable has_work_;
  std::condition_variable progress_;
  std::deque<QueuedLine> lines_;
  size_t bytes_ = 0;  // exceeds the limit by one line at most
  uint64_t dropped_ = 0;
  // Line numbers. Nobody waits for a line until the overdue one is written.
  std::atomic<uint64_t> added_ = 0;
  std::atomic<uint64_t> written_ = 0;
  uint64_t overdue_ = 0;
  SinkClock::duration wait_left_{};
  SinkClock::time_point renew_wait_at_;
  bool reopens_ = false;
  bool closing_ = false;
  bool ended_ = false;
};

QueuedSink::QueuedSink(Open open) : queue_(std::make_shared<Queue>()) {
  auto output = std::make_unique<LoggerOutput>(std::move(open));
  const SignalsBlocked blocked;
  thread_ = std::thread([queue = queue_, output = std::move(output)]() mutable {
    pthread_setname_np(pthread_self(), "logger");
    queue->write_to(std::move(output));
  });
}

QueuedSink::~QueuedSink() {
  if (queue_->close()) {
    thread_.join();
  } else {
    thread_.detach();
  }
}

void QueuedSink::log(const spdlog::details::log_msg& message) {
  queue_->add({.time = message.time,
               .level = message.level,
               .text = std::string(message.payload.data(), message.payload.size())});
}

void QueuedSink::flush() {
  queue_->flush();
}

void QueuedSink::reopen() {
  queue_->reopen();
}

}  // namespace kvorum
