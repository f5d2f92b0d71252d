// Watchers: clients that watch all keys of database 0, each on one node at a time. Sometimes they
// read slowly, or leave and continue on another node after the last change they know. Each must
// receive every change once and in order, or be told that some are lost.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "server/watch/watch_feed.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class NodeWatches;
class Simulation;

struct WatchingClient {
  size_t number = 0;
  EventId position;   // all changes up to here are known
  bool gap = false;   // some of them are known to be lost or compacted
  uint64_t told = 0;  // changes
  // Set while it is connected.
  NodeWatches* node = nullptr;
  server::Session* session = nullptr;
};

// The watchers of one incarnation of a node: the feed of a client loop.
class NodeWatches final : public server::WatchSink {
 public:
  NodeWatches(Simulation& simulation, Node& node, command::KeyInterest& interest);
  ~NodeWatches() override;

  void live(std::shared_ptr<const replica::LiveEvents> events);
  void missed();
  void attach(WatchingClient& client);
  void detach(WatchingClient& client);

 private:
  struct Attached {
    WatchingClient* client = nullptr;
    server::Session session;
  };

  bool has_room(server::Session& session) override;
  void event(server::Subscription& subscription, const command::HistoryEvent& event) override;
  void mark(server::Subscription& subscription, server::WatchMark mark, EventId id) override;
  void passed(const command::HistoryEvent&) override {}
  void gap() override {}

  WatchingClient& client_of(const server::Session& session);
  void schedule_catch_up();
  void catch_up();
  // Like a client loop, tells watchers regularly how far they are.
  void mark_progress();

  Simulation& simulation_;
  World& world_;
  Node& node_;
  server::WatchFeed feed_;
  std::deque<std::unique_ptr<Attached>> attached_;
  bool scheduled_ = false;
  bool marks_ = false;    // regularly
  bool marking_ = false;  // at this moment
};

class Watchers {
 public:
  explicit Watchers(Simulation& simulation);
  // Lets the watchers move between nodes.
  void start();
  bool know_everything();
  // Call this when nothing changes any more. All watchers must know every change.
  void check_final_state();

 private:
  void move(WatchingClient& client);

  Simulation& simulation_;
  std::vector<WatchingClient> clients_;
};

}  // namespace kvorum::sim
