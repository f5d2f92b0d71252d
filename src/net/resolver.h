// Resolver: resolves host names for one loop without blocking it. Each name is resolved by the
// system's resolver on its own thread, so names have the same meaning as elsewhere on the machine.
// Nobody waits for these threads; they may hang as long as DNS does.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/mailbox.h"
#include "net/address.h"
#include "net/event_loop.h"

namespace kvorum::net {

class Resolver {
 public:
  using Addresses = Result<std::vector<SocketAddress>>;
  using Done = std::function<void(const Addresses&)>;

  explicit Resolver(EventLoop& loop);
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // The loop calls `done` later. Returns an id for cancel().
  uint64_t lookup(const Address& address, Done done);
  // The host name of an IP address, if that name resolves to the address. Otherwise it is empty.
  uint64_t lookup_name(const std::string& ip, std::function<void(const std::string&)> done);
  void cancel(uint64_t id) { waiting_.erase(id); }

 private:
  struct Answer {
    std::string name;
    Addresses addresses;
    std::string host_name{};
  };
  // Shared with the threads, which may outlive the loop.
  struct Answers {
    EventWaker waker;
    Mailbox<Answer> mailbox{SIZE_MAX, waker};
  };
  struct Waiting {
    std::string name;
    std::function<void(const Answer&)> done;
  };

  uint64_t start(const std::string& name, std::function<Answer()> find,
                 std::function<void(const Answer&)> done);
  static void answered(int fd, short what, void* self);
  bool deliver();

  EventLoop& loop_;
  std::shared_ptr<Answers> answers_;
  EventPtr event_;
  // By id. Each name is resolved by one thread, however many lookups wait for it.
  std::map<uint64_t, Waiting> waiting_;
  std::set<std::string> running_;
  uint64_t last_id_ = 0;
};

}  // namespace kvorum::net
