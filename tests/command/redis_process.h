// A real redis-server to compare with, on a unix socket in its own folder.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace kvorum::command::testing {

class RedisProcess {
 public:
  // False if redis-server is not installed.
  static bool available();
  RedisProcess();
  ~RedisProcess();
  RedisProcess(const RedisProcess&) = delete;
  RedisProcess& operator=(const RedisProcess&) = delete;

  // The bytes of the reply.
  std::string ask(const std::vector<std::string>& args);
  // Whether this is Redis 7.0. Other versions differ from it, and so from us, in many details.
  bool is_reference() {
    return ask({"INFO", "server"}).find("redis_version:7.0.") != std::string::npos;
  }

 private:
  static std::optional<std::string> find();

  std::string folder_;
  pid_t pid_ = -1;
  int socket_ = -1;
};

}  // namespace kvorum::command::testing
