// CacheConnection: one connection to a real client loop, with one database selected. It checks that
// errors are expected ones, and that none comes after the faults.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "resp/reply_parser.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/cluster/pipe.h"

namespace kvorum::sim {

class Node;
class Simulation;

// No other workload uses these databases. The spare one is never a cache.
inline constexpr uint32_t kCacheDatabase = 8;
inline constexpr uint32_t kSpareDatabase = 9;

class CacheConnection {
 public:
  using Receiver = std::function<void(const resp::Value& reply)>;

  CacheConnection(Simulation& simulation, std::string name, uint32_t database);

  // Call this regularly. Unless `stays`, it sometimes moves to another node. Returns whether the
  // connection is ready for requests.
  bool tick(bool stays);
  // If the connection ends first, `answered` gets the error UNCERTAIN.
  void send(
      const Words& words, Receiver answered = [](const resp::Value&) {});
  void close();
  // `receiver` gets the messages of subscriptions.
  void on_message(Receiver receiver) { on_message_ = std::move(receiver); }

  Node& node() const { return *node_; }
  bool is_idle() const { return open_.empty(); }
  // Whether it is connected to a node that has no excuse for failures.
  bool must_be_served() const;
  void check_all_answered() const;

 private:
  struct Open {
    Words words;
    Receiver answered;
    bool must_succeed = false;
    uint64_t snapshots = 0;  // that the node had installed
  };

  bool is_connected() const;
  void connect();
  void receive(std::string_view bytes, bool closed);
  void check_error(const Open& open, const std::string& error) const;

  Simulation& simulation_;
  World& world_;
  const std::string name_;
  const uint32_t database_;
  Node* node_ = nullptr;
  uint64_t incarnation_ = 0;
  std::shared_ptr<Pipe> pipe_;
  std::unique_ptr<resp::ReplyParser> parser_;
  std::deque<Open> open_;
  Receiver on_message_;
  Time leaves_at_ = 0;
  bool is_selected_ = false;
};

}  // namespace kvorum::sim
