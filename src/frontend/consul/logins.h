// Logins: the tokens that the node has accepted, each with its links. All requests with one token
// from one host share them, so their writes share commits. Used by the port's thread.
// Invariant: a login is handed out only while the users are as they were when it was checked.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "frontend/consul/backend.h"
#include "frontend/consul/request.h"
#include "net/timer.h"

namespace kvorum::consul {

struct Login {
  using Done = std::function<void(const client::Expected<std::shared_ptr<Login>>&)>;

  Login(net::EventLoop& loop, Backend& backend, const Token& token, const net::Endpoints& from);

  const uint64_t users_version;
  client::LoginLink reading;
  client::LoginLink writing;
  Rights rights;
  bool accepted = false;
  std::vector<Done> waiting;  // while it is checked
  Monotonic used_at{0};
};

class Logins {
 public:
  Logins(net::EventLoop& loop, Backend& backend);

  void log_in(const Token& token, const net::Endpoints& from, Login::Done done);

 private:
  void check(const std::shared_ptr<Login>& login, const std::string& user);
  void drop_unused();

  net::EventLoop& loop_;
  Backend& backend_;
  std::map<std::pair<std::string, Token>, std::shared_ptr<Login>> current_;
  // Only the timer destroys a login, so that never happens in a callback of its link.
  std::vector<std::shared_ptr<Login>> outdated_;
  net::Timer timer_;
};

}  // namespace kvorum::consul
