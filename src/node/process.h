// What a node tells its environment: the pid file, the service manager's readiness protocol
// (sd_notify(3)), and the exit status of a start in the background.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "net/fd.h"

namespace kvorum::server {

// The destructor removes the file if it still contains this process's id.
class PidFile {
 public:
  // If the path is empty, no file is created.
  static Result<PidFile> write(const std::string& path);
  ~PidFile();
  PidFile(PidFile&& other) noexcept;
  PidFile& operator=(PidFile&&) = delete;

 private:
  explicit PidFile(std::string path) : path_(std::move(path)) {}
  std::string path_;
};

// Redis' `daemonize`.
class Daemon {
 public:
  // Returns in a child process. The parent exits with status 0 at detach(), or with 1 if the child
  // ends before. No other thread may run.
  Status fork();
  // Also closes the standard streams. Does nothing without fork(), or a second time.
  void detach();

 private:
  net::Fd to_parent_;
};

// Sends `state`, such as "READY=1", to the socket in NOTIFY_SOCKET. Does nothing if there is none.
void notify_service_manager(std::string_view state);

// Opens /dev/null for each standard stream that is closed, so that no file of the node takes its
// place. Call this before anything is opened.
void fill_standard_streams();

}  // namespace kvorum::server
