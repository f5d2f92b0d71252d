// StoreEngine: the engine that holds the tables, and the gate that allows it to be
// replaced. A thread is inside the gate while it uses the engine. A replacement waits until no
// thread is inside, and keeps all threads out until it is done. So a thread that is inside must
// never enter again. After a replacement, sessions and cursors are opened again by their owners.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

class StoreEngine {
 public:
  explicit StoreEngine(std::unique_ptr<WtConnection> connection)
      : connection_(std::move(connection)) {}
  ~StoreEngine() { CHECK(users_.load() == 0, "a store outlives its readers and its writer"); }
  StoreEngine(const StoreEngine&) = delete;
  StoreEngine& operator=(const StoreEngine&) = delete;

  // The caller must be inside the gate, or prevent replacements in another way.
  WtConnection& connection() { return *connection_; }
  // The number of engines so far. Handles from an earlier generation are no longer valid.
  uint64_t generation() const { return generation_; }

  // About how much the rows that were removed so far took in the engine's pages. May wrap.
  std::atomic<uint64_t>& removed_bytes() { return removed_bytes_; }
  // Whether the cache holds only a small share of the tables.
  std::atomic<bool>& outgrows_cache() { return outgrows_cache_; }
  // Whether the table of elements is so small that it stays cached nevertheless.
  std::atomic<bool>& has_few_elements() { return has_few_elements_; }

  // Waits while the engine is being replaced. Another thread may call leave().
  void enter() {
    while (!try_enter()) wait_a_moment();
  }
  // Returns false while the engine is being replaced. For callers that may already be inside, and
  // so must not wait.
  [[nodiscard]] bool try_enter() {
    uint32_t now = gate_.load(std::memory_order_relaxed);
    return add_one(now);
  }
  void leave() {
    if (gate_.fetch_sub(1, std::memory_order_release) == (kShut | 1)) gate_.notify_all();
  }

  // Whether a replacement is in progress, or waits until all threads are outside.
  bool is_shut() const { return (gate_.load(std::memory_order_relaxed) & kShut) != 0; }

  // The steps of a replacement, for one thread. No other thread is inside from shut() to open().
  void shut();
  void stop();
  void start(std::unique_ptr<WtConnection> connection);
  void open();

  // Counts all readers, inside or not.
  void add_user() { users_.fetch_add(1); }
  void remove_user() { users_.fetch_sub(1); }

 private:
  static constexpr uint32_t kShut = uint32_t{1} << 31;

  static void wait_a_moment();
  // Returns false if the gate is shut. `now` is the last known value of the gate.
  bool add_one(uint32_t& now) {
    while ((now & kShut) == 0) {
      if (gate_.compare_exchange_weak(now, now + 1, std::memory_order_acquire,
                                      std::memory_order_relaxed)) {
        return true;
      }
    }
    return false;
  }

  std::unique_ptr<WtConnection> connection_;
  uint64_t generation_ = 1;
  std::atomic<uint64_t> removed_bytes_{0};
  std::atomic<bool> outgrows_cache_{false};
  std::atomic<bool> has_few_elements_{false};
  std::atomic<uint32_t> gate_{0};  // number of threads inside, and kShut
  std::atomic<uint32_t> users_{0};
};

// The sessions and cursors of one thread. They are opened when it enters the gate for the first
// time, and again after the engine was replaced.
template <class Handles>
class EngineHandles {
 public:
  explicit EngineHandles(StoreEngine& engine) : engine_(engine) { engine_.add_user(); }
  // The thread must not be inside. Entering ensures that a session is closed by its owner or with
  // its engine, never by both at once.
  ~EngineHandles() {
    engine_.enter();
    drop();
    engine_.leave();
    engine_.remove_user();
  }
  EngineHandles(const EngineHandles&) = delete;
  EngineHandles& operator=(const EngineHandles&) = delete;

  void enter() {
    engine_.enter();
    if (generation_ == engine_.generation()) [[likely]]
      return;
    drop();
    handles_.emplace(engine_.connection());
    generation_ = engine_.generation();
  }
  void leave() { engine_.leave(); }
  Handles* operator->() { return &*handles_; }

 private:
  void drop() {
    if (handles_ && generation_ != engine_.generation()) handles_->session.forget();
    handles_.reset();
  }

  StoreEngine& engine_;
  std::optional<Handles> handles_;
  uint64_t generation_ = 0;  // of the engine that `handles_` belong to
};

}  // namespace kvorum::storage
