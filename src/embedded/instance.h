// Instance: what kvorum_open() creates. It does for the host program what main() does for a server:
// it runs a node, and starts it again if its data must be replaced. Any thread.
// Invariant: no function waits for a thread of the node after the node has failed.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>

#include "base/compartment.h"
#include "embedded/callbacks.h"
#include "embedded/gate.h"
#include "embedded/operations.h"
#include "embedded/options.h"
#include "embedded/watch.h"

namespace kvorum::server {
class Node;
}  // namespace kvorum::server

namespace kvorum::embedded {

class Instance {
 public:
  // The instance lives at least until close(). A failed one lives forever, like its threads.
  static Result<std::shared_ptr<Instance>> open(Configuration configuration);
  Instance(Configuration configuration, const std::shared_ptr<spdlog::logger>& logger);
  ~Instance();
  void close();

  // Calls `use(Operations&)`. False if the node is not running, or failed during a direct read.
  template <class Use>
  [[nodiscard]] bool use(const Use& use) {
    const Gate::Pass pass(gate_);
    if (!pass) return false;
    try {
      use(*operations_);
      return true;
    } catch (const Compartment::Failed&) {
      return false;
    }
  }
  Outcome why_not_running();

  // See kvorum_status().
  Outcome status();
  void on_status(std::function<void(Outcome)> listener);

  const std::shared_ptr<Callbacks>& callbacks() const { return callbacks_; }
  Watches& watches() { return watches_; }

 private:
  struct Leadership {
    uint64_t node = 0;
    uint64_t leader = 0;
    uint64_t term = 0;
    bool operator==(const Leadership&) const = default;
  };

  void run();
  Status run_node();
  bool goes_on_waiting();
  void tick();
  void follow_node();
  void drop_node();
  void end(int state, std::string_view reason);
  // The callers of these hold the lock.
  bool has_ended() const { return state_ == KVORUM_STOPPED || state_ == KVORUM_FAILED; }
  Outcome describe() const;
  void announce();

  Gate gate_;
  std::unique_ptr<Operations> operations_;  // exists while anybody is inside the gate
  const std::shared_ptr<Callbacks> callbacks_;
  Compartment compartment_;
  Links links_;
  Watches watches_{links_};

  // Used by the node's control thread.
  Configuration configuration_;
  std::unique_ptr<server::Node> node_;
  Monotonic resume_watches_at_{0};
  bool stopping_ = false;

  std::mutex mutex_;
  std::condition_variable changed_;
  int state_ = KVORUM_RECOVERING;
  std::string reason_;
  Leadership leadership_;
  std::shared_ptr<const std::function<void(Outcome)>> listener_;
  bool opened_ = false;
  std::optional<Monotonic> closing_since_;
  bool finished_ = false;  // it has ended, and so have its operations and watches
};

}  // namespace kvorum::embedded
