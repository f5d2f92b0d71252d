// A whole node inside the test's process, on a free port and with a temporary data folder, and a
// blocking client for it. Clients may connect before the node is ready, and then wait for their
// first reply. Everything gives up after kPatience, and fails the test.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "config/config.h"
#include "net/fd.h"
#include "node/node.h"
#include "resp/reply_parser.h"
#include "tests/base/eventually.h"

namespace kvorum::server {

inline constexpr std::chrono::seconds kPatience{60};

// One loop and three. Three run all code that one does, which is enough for a sanitizer.
std::vector<uint32_t> loop_counts();

// Makes the history keep the values of all keys.
inline void keep_versions(Config& config) {
  config.watch.history.versioned_prefixes = {"*"};
}

class NodeHarness {
 public:
  // `change` may modify the configuration that is used for every start of the node.
  explicit NodeHarness(uint32_t io_threads = 1,
                       const std::function<void(Config&)>& change = nullptr);
  // Stops the node and removes its folder.
  ~NodeHarness();
  NodeHarness(const NodeHarness&) = delete;
  NodeHarness& operator=(const NodeHarness&) = delete;

  Node& node() { return *node_; }
  uint16_t port() const { return node_->port(); }
  const std::string& folder() const { return folder_; }
  // The file that CONFIG REWRITE writes. It is outside the data folder, and empty at first.
  std::string config_file() const { return folder_ + "/kvorum.yaml"; }
  // The configuration for the next start.
  Config& config() { return config_; }

  // Stops the node properly, and starts a new one on the same data. Clients must connect again.
  void restart();
  void stop(ShutdownMode mode = ShutdownMode::kCheckpoint);
  void start();

 private:
  std::string folder_;
  Config config_;
  bool chooses_peer_port_ = false;
  std::unique_ptr<Node> node_;
  std::thread thread_;
};

// One blocking connection to 127.0.0.1. Replies are returned as values, or as text for comparisons:
// see resp::to_string ("OK", "\"v\"", "3", "(nil)", "[1, 2]", "(error) ERR …").
class TestClient {
 public:
  using Args = std::span<const std::string_view>;

  explicit TestClient(uint16_t port);
  explicit TestClient(const NodeHarness& harness) : TestClient(harness.port()) {}

  // Sends a command and waits for its reply.
  template <class... Words>
  resp::Value run(const Words&... words) {
    send(words...);
    return receive();
  }
  template <class... Words>
  std::string text(const Words&... words) {
    return resp::to_string(run(words...));
  }
  // Only sends the command, for pipelines.
  template <class... Words>
  void send(const Words&... words) {
    send_args({std::string_view(words)...});
  }
  void send_args(std::initializer_list<std::string_view> args) {
    send_args(Args(args.begin(), args.size()));
  }
  void send_args(Args args);
  void send_bytes(std::string_view bytes);

  // Waits for the next reply or message.
  resp::Value receive();
  // Returns the received bytes up to `end`. Do not call it after receive() has read ahead.
  std::string receive_bytes(std::string_view end);
  std::string receive_text() { return resp::to_string(receive()); }
  // Waits until the server closes the connection. False if it sends anything before.
  bool closed_by_server();
  // Ends this side's output. Replies can still be received.
  void end_output();
  void close() { fd_.reset(); }

  // The address of this end, which CLIENT LIST shows as addr.
  std::string address() const;

 private:
  bool fill();

  net::Fd fd_;
  resp::ReplyParser parser_;
};

}  // namespace kvorum::server
