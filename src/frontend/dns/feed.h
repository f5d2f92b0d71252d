// Feed: keeps a Catalog current as a RESP client of its own node. It subscribes, loads the keys,
// and then applies events at each `sync`. After any error it discards the catalog and starts over.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "frontend/dns/backend.h"
#include "frontend/dns/catalog.h"
#include "net/connection.h"

namespace kvorum::dns {

class Feed final : private net::ConnectionHandler {
 public:
  // `on_checked` is called when a round of checks has finished or failed.
  Feed(net::EventLoop& loop, const Settings& settings, Backend& backend,
       std::function<void()> on_checked);

  // Null unless it is complete.
  Catalog* catalog() { return loaded_ ? &*catalog_ : nullptr; }
  // Sends the checks that answers have requested, unless a round is still running.
  void start_checks();

 private:
  using OnReply = std::function<void(const resp::Value&)>;

  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;
  void connect();
  void probe();
  void abandon(std::string_view why);
  void send(const std::vector<std::string>& command);
  void call(const std::vector<std::string>& command, OnReply on_reply = nullptr);
  void receive(const resp::Value& value);
  void on_message(const std::string& channel, const std::string& message);
  void load(size_t pattern, const std::optional<std::string>& after);
  void fetch(const std::string& key);
  void enqueue(Change change);
  void commit();
  void apply(const Change& change);

  net::EventLoop& loop_;
  const Settings& settings_;
  Backend& backend_;
  const std::function<void()> on_checked_;
  const std::vector<std::string> patterns_;
  SystemClock clock_;
  net::Timer timer_;
  std::chrono::milliseconds retry_delay_{0};
  std::string last_failure_;
  size_t warnings_ = 0;  // since the last probe

  // What belongs to one connection.
  struct Link {
    net::Connection* connection = nullptr;
    resp::ReplyParser parser;
    std::deque<OnReply> awaited;
    std::vector<Change> pending;
    size_t pending_bytes = 0;
    uint64_t revision = 0;  // of the last event
    size_t fetches = 0;
    size_t checks = 0;
    bool pages_read = false;
    bool synced = true;  // `pending` ends with a complete transaction
  };
  std::unique_ptr<Link> link_;
  std::optional<Catalog> catalog_;
  bool loaded_ = false;
};

}  // namespace kvorum::dns
