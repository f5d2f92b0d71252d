// Spool: a thread that drains a replication connection into an unnamed file, and acknowledges
// offsets. Redis disconnects a replica that reads slowly, so reading must never wait for kvorum.
// The thread owns the connection and only appends to the file. The main thread calls all methods.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>

#include "cli/deadline.h"
#include "client/transport.h"
#include "net/temporary_file.h"

namespace kvorum::import::redis {

class Spool {
 public:
  static Result<net::TemporaryFile> create_file(const std::string& folder);

  // The connection counts as lost after `timeout` of silence.
  Spool(client::Transport transport, net::TemporaryFile file, cli::Millis timeout);
  ~Spool();

  // Up to `bytes_max` bytes, valid until the next call. Empty if none arrive before the deadline.
  // Fails when the connection is lost and everything was read.
  Result<std::string_view> read(size_t bytes_max, cli::Deadline deadline);
  // True if read() has failed because of the connection, rather than the disk.
  bool lost() const { return lost_; }
  bool connected() const { return !ended_; }
  // Nothing is sent before the first call.
  void acknowledge(uint64_t offset);

 private:
  Status drain();
  Status append(std::string_view bytes);
  Status refill(cli::Deadline deadline);

  client::Transport transport_;
  const net::TemporaryFile file_;
  const cli::Millis timeout_;
  std::atomic<uint64_t> written_ = 0;
  std::atomic<int64_t> acknowledged_ = -1;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> ended_ = false;  // publishes the next three fields
  Status outcome_;
  bool disk_failed_ = false;
  bool out_of_memory_ = false;

  uint64_t loaded_ = 0;
  std::string buffer_;
  std::string_view unread_;  // part of buffer_
  bool lost_ = false;
  std::thread thread_;
};

}  // namespace kvorum::import::redis
