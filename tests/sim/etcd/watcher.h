// EtcdWatcher: a client with a few watches on one stream. It replaces watches, asks for progress,
// stops reading, and resumes on other nodes. Each message must be what the history predicts.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/etcd/call.h"
#include "tests/sim/etcd/history.h"

namespace kvorum::sim {

class Simulation;
struct EtcdCounts;

class EtcdWatcher {
 public:
  EtcdWatcher(Simulation& simulation, EtcdHistory& history, EtcdCounts& counts, size_t number);

  // Call this regularly. Without load, it only reads on.
  void tick(bool is_loaded);

 private:
  struct Wanted {
    EtcdRange range;
    bool prev_kv = false;
    bool no_put = false;
    bool no_delete = false;
    bool notifies = false;
    int64_t next = 0;  // the first revision that it lacks; 0: from now
    // On the current stream.
    int64_t start = 0;
    int64_t head_at_request = 0;
    bool is_requested = false;
    bool is_created = false;
  };

  void connect();
  void act();
  Wanted draw_watch();
  void request(int64_t id, Wanted& watch);
  void on_message(const EtcdMessage& message);
  void on_created(Wanted& watch, int64_t revision);
  void on_compacted(int64_t id, int64_t floor);
  void on_progress(Wanted& watch, int64_t revision);
  void check_timely();
  // The events from Wanted::next to `through`.
  // The first revision has no prev_kv if it is not above `floor`.
  std::vector<std::string> events_for(const Wanted& watch, int64_t through,
                                      int64_t floor = 0) const;
  bool must_be_served() const;
  [[noreturn]] void violated(const Wanted& watch, const std::string& what) const;

  Simulation& simulation_;
  World& world_;
  EtcdHistory& history_;
  EtcdCounts& counts_;
  const std::string name_;
  std::map<int64_t, Wanted> watches_;  // by id
  int64_t last_id_ = 0;

  Node* node_ = nullptr;
  std::shared_ptr<EtcdCall> call_;
  int64_t newest_event_ = 0;  // on this stream
  bool has_excuse_ = false;   // its node has had one since the stream began
  Time leaves_at_ = 0;
  Time stalls_until_ = 0;
  Time unhindered_since_ = 0;
};

}  // namespace kvorum::sim
