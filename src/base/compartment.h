// Compartment: the threads of one node that runs inside somebody else's program. A fatal error,
// which would end a server's process, ends only the compartment. Its threads then halt forever
// without running destructors, so the disk and the other members see the same as after kill -9.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "base/thread_stacks.h"

namespace spdlog {
class logger;
}  // namespace spdlog

namespace kvorum {

class Compartment {
 public:
  // Called once, on the thread that fails first. It must not wait for the node.
  using OnFailure = std::function<void(std::string_view reason)>;
  Compartment(std::shared_ptr<spdlog::logger> logger, OnFailure on_failure)
      : logger_(std::move(logger)), on_failure_(std::move(on_failure)) {}

  // That of the calling thread; null in a server.
  static Compartment* current();

  spdlog::logger& logger() const { return *logger_; }
  bool failed() const { return failed_.load(); }
  [[noreturn]] void fail(std::string_view reason);

  // A thread of the host program must not halt. It gets this exception instead.
  struct Failed {};
  enum class Owner : bool { kNode, kHost };

  // While it exists, the calling thread belongs to the compartment, which may be null.
  class Scope {
   public:
    explicit Scope(Compartment* compartment, Owner owner = Owner::kNode);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Compartment* const outer_;
    const Owner outer_owner_;
  };

 private:
  const std::shared_ptr<spdlog::logger> logger_;
  const OnFailure on_failure_;
  std::atomic<bool> failed_{false};
};

// While it exists, the calling thread runs `action` before it halts.
class BeforeHalt {
 public:
  explicit BeforeHalt(std::function<void()> action);
  ~BeforeHalt();
  BeforeHalt(const BeforeHalt&) = delete;
  BeforeHalt& operator=(const BeforeHalt&) = delete;

 private:
  const std::function<void()> action_;
  const std::function<void()>* const outer_;
};

// Threads call this between two pieces of work.
void halt_if_failed();
// Runs `work`. In a compartment, an exception is a failure.
void run_contained(const std::function<void()>& work);
// Starts a thread in the caller's compartment.
std::thread start_thread(std::function<void()> work, Stack stack = Stack::kDeep);

}  // namespace kvorum
