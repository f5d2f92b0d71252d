// ConnectionSet: the connections of one loop, their shared memory, and lists of those that need
// something at the end of the turn. Connections are destroyed only here, after their on_closed, at
// the end of a flush, when no list and no caller refers to them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "net/common_bytes.h"
#include "net/connection.h"

namespace kvorum::net {

struct ConnectionOptions {
  // TCP_NODELAY; ignored for unix sockets.
  bool no_delay = true;
  // Seconds of silence before the kernel probes a TCP peer; 0 disables probes.
  int keepalive_s = 300;
  // The connection fails if its TLS handshake takes longer.
  std::chrono::milliseconds handshake_timeout{10'000};
};

class ConnectionSet {
 public:
  explicit ConnectionSet(EventLoop& loop) : loop_(loop), scratch_(new char[kScratchBytes]) {}
  ~ConnectionSet();
  ConnectionSet(const ConnectionSet&) = delete;
  ConnectionSet& operator=(const ConnectionSet&) = delete;

  // Adds a connected stream socket. Call it on the loop's thread, or before the loop runs.
  Connection& add(Socket socket, ConnectionHandler& handler, const ConnectionOptions& options = {});
  Connection& add(std::shared_ptr<LocalPeer> peer, ConnectionHandler& handler);
  // Includes connections whose on_closed is still to come.
  size_t size() const { return connections_.size(); }
  const std::vector<std::unique_ptr<Connection>>& all() const { return connections_; }

  // Any thread.
  uint64_t bytes_read() const { return bytes_read_.load(std::memory_order_relaxed); }
  uint64_t bytes_written() const { return bytes_written_.load(std::memory_order_relaxed); }

  // Total size of unconsumed input and unsent output of all connections.
  size_t held_bytes() const { return held_bytes_ + common_.bytes(); }

  // Frees output memory that has not been needed since the last call.
  void trim();

  // For the loop: calls the handlers of connections that requested it. False if there were none.
  bool attend();
  // For the loop: sends what was appended in this turn, then destroys closed connections.
  void flush();
  // For a borrower (see EventLoop::borrow): sends what was appended. False if the loop has to
  // finish the work.
  bool flush_borrowed();

 private:
  friend class Connection;

  static constexpr size_t kScratchBytes = size_t{64} * 1024;
  static constexpr size_t kSpareBytesMin = 1024;
  static constexpr size_t kSpareBytesMax = size_t{64} * 1024;
  // Total for all spares: a thousand connections may have output at the end of one turn.
  static constexpr size_t kSparesBytesMax = size_t{8} << 20;

  Connection& keep(std::unique_ptr<Connection> connection);
  std::span<char> scratch() { return {scratch_.get(), kScratchBytes}; }
  std::string take_spare();
  std::string pop_spare();
  void give_spare(std::string spare);
  static void count(std::atomic<uint64_t>& counter, size_t bytes) {
    counter.store(counter.load(std::memory_order_relaxed) + bytes, std::memory_order_relaxed);
  }

  EventLoop& loop_;
  CommonBytes common_;  // before the connections, which hold its copies
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<Connection*> dirty_;
  std::vector<Connection*> attention_;
  std::vector<Connection*> attending_;
  std::vector<Connection*> dead_;
  // Sockets are read into this buffer. Only unconsumed input is copied to the connection.
  std::unique_ptr<char[]> scratch_;
  // Memory for output, lent to connections while they have some.
  std::vector<std::string> spares_;
  size_t spares_bytes_ = 0;
  size_t spares_unused_ = 0;  // the minimum since the last trim()
  size_t held_bytes_ = 0;
  std::atomic<uint64_t> bytes_read_{0};
  std::atomic<uint64_t> bytes_written_{0};
};

}  // namespace kvorum::net
