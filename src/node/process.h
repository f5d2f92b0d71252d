// What a node tells its environment: the pid file, and the service manager's readiness protocol
// (sd_notify(3)).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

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

// Sends `state`, such as "READY=1", to the socket in NOTIFY_SOCKET. Does nothing if there is none.
void notify_service_manager(std::string_view state);

}  // namespace kvorum::server
