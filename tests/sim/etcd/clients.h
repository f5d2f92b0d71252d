// EtcdClients: the hazard `etcd`. Clients call etcd's API on all nodes. Each response must be the
// model's at a revision within its call, and each revision must be the effect of one request.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "tests/sim/etcd/call.h"
#include "tests/sim/etcd/history.h"
#include "tests/sim/etcd/leases.h"
#include "tests/sim/etcd/watcher.h"

namespace kvorum::sim {

// One key, a few, or all.
EtcdRange draw_etcd_range(World& world);

class EtcdClients {
 public:
  explicit EtcdClients(Simulation& simulation);

  void start();
  // Ends the load.
  void finish() { finished_ = true; }
  void applied_moved(Node& node) { history_.catch_up(node); }
  // Call this some seconds after finish().
  void check_revisions();
  void check_leases(Node& leader) { leases_.check_final_state(leader); }

 private:
  // It makes one call at a time.
  struct Caller {
    std::string host;
    Node* node = nullptr;
    std::shared_ptr<EtcdCall> call = {};
    std::string description = {};
    std::string response = {};
    EtcdHistory::Position sent = {};
    Time gives_up_at = 0;
    bool must_succeed = false;
    bool was_served = false;  // then it mostly stays at its node
    uint64_t snapshots = 0;   // that the node had installed
  };
  // How a call has ended, unless its outcome is unknown.
  enum class Ending : uint8_t { kDone, kRefused, kCompacted, kFuture, kNoLease };
  // False: the model does not allow this ending. The message is empty unless it is kDone.
  using Verdict = std::function<bool(Ending ending, const EtcdMessage& response)>;
  struct OpenWrite {
    EtcdRequest request;
    int64_t sent_at_revision = 0;
  };

  void schedule(Caller& caller);
  void schedule(EtcdWatcher& watcher);
  bool is_free(Caller& caller);
  void act(Caller& caller);
  void call(Caller& caller, std::string_view method, std::string request, Verdict verdict);
  void on_end(Caller& caller, const grpc::Status& status, const Verdict& verdict);
  bool must_succeed(const Caller& caller) const;

  EtcdOp draw_put();
  EtcdRequest draw_txn();
  void write(Caller& caller, const EtcdRequest& request);
  bool is_outcome(const OpenWrite& write, const EtcdMessage& response);
  void read(Caller& caller);
  void compact(Caller& caller);
  void grant(Caller& caller);
  void keep_alive(Caller& caller, int64_t id);
  void revoke(Caller& caller, int64_t id);

  Simulation& simulation_;
  World& world_;
  EtcdCounts& counts_;
  // One call in so many is a compaction.
  const uint64_t compaction_period_;
  EtcdHistory history_{world_};
  EtcdLeases leases_{world_, history_};
  std::deque<Caller> callers_;
  std::deque<EtcdWatcher> watchers_;
  uint64_t values_ = 0;
  uint64_t writes_ = 0;
  std::map<uint64_t, OpenWrite> open_writes_;  // without a known outcome
  std::set<int64_t> acknowledged_;             // revisions
  std::set<int64_t> asked_floors_ = {0};
  bool finished_ = false;
};

}  // namespace kvorum::sim
