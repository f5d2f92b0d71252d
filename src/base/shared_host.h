// SharedHost: a thread for stages that other threads, the helpers, may run instead. If the work is
// short and a helper posted it itself or sleeps until it is done, that helper runs the stages in
// its own turn. This saves one or two context switches. Only one thread runs them at a time.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/stage_thread.h"
#include "base/waker.h"

namespace kvorum {

class SharedHost final : public Waker {
 public:
  // `name` is the name of the thread, at most 15 bytes.
  explicit SharedHost(std::string name);

  // Before start(). Stages are drained in the order in which they were added, and must outlive the
  // thread.
  void host(Stage& stage) { stages_.push_back(&stage); }
  // A helper thread, and questions that any thread may ask about it.
  struct Help {
    Waker& waker;                    // wakes it
    std::function<bool()> is_short;  // true if the pending work is short
    std::function<bool()> awaited;   // true if the helper sleeps until the work is done
  };

  // Before start(). Returns the stage that the helper's loop must host and drain before it sleeps.
  Stage& helper(Help help);

  void start() { thread_.start(); }
  // The helpers must have stopped. Drains what has been posted so far, then joins.
  void stop();

  // Any thread.
  void wake() override;

 private:
  class Own final : public Stage {
   public:
    explicit Own(SharedHost& host) : host_(host) {}
    bool drain() override { return host_.run_owed_by_thread(); }

   private:
    SharedHost& host_;
  };
  struct Helper final : Stage {
    Helper(SharedHost& owner, Help questions) : host(owner), help(std::move(questions)) {}
    bool drain() override { return host.run_owed_by(*this); }

    SharedHost& host;
    const Help help;
    std::atomic<std::thread::id> thread{};
    std::atomic<bool> owes{false};
  };

  bool run_owed_by_thread();
  bool run_owed_by(Helper& helper);
  bool drain_all();
  void hand_to_thread();

  StageThread thread_;
  Own own_{*this};
  std::deque<Helper> helpers_;
  std::atomic<Helper*> last_poster_{nullptr};  // what others post is probably its outcome
  std::vector<Stage*> stages_;
  // The number of wakes not served yet. The thread that raises it from zero decides whether the
  // thread or a helper serves them. Until it is zero again, exactly one of them is responsible.
  std::atomic<unsigned> pending_{0};
  std::atomic<bool> thread_owes_{false};
};

}  // namespace kvorum
