// Link: a session of a client loop whose client is the host program. Requests and replies pass
// through memory. Links: all of them, so that they can be ended without the loop's help.
// Any thread. Invariant: each request gets exactly one outcome.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>

#include "command/spec.h"
#include "config/config.h"
#include "embedded/outcome.h"
#include "net/connection.h"
#include "net/local_peer.h"

namespace kvorum::server {
class ClientLoop;
class LoopGroup;
}  // namespace kvorum::server

namespace kvorum::embedded {

struct LinkOptions {
  uint32_t database = 0;
  Consistency consistency = Consistency::kLease;
  auto operator<=>(const LinkOptions&) const = default;
};

// One or more commands. The outcome of several is the array of their replies.
struct Request {
  Request& add(command::Args words);
  Request& add(std::initializer_list<std::string_view> words) { return add(command::Args(words)); }

  std::string bytes;
  size_t commands = 0;
  bool writes = false;
};

class Links;

class Link final : public net::LocalPeer, public std::enable_shared_from_this<Link> {
 public:
  // Gets the messages of subscriptions, and an error when the link ends. It must not block.
  using Listener = std::function<void(Outcome)>;
  Link(Links& links, Listener listener);

  // Waits while too many earlier requests of this link are unanswered.
  void send(const Request& request, Done done);
  // While paused, messages stay with the loop.
  void set_paused(bool paused);
  void close();
  bool ended();

 private:
  friend class Links;
  struct Pending {
    Done done;
    size_t commands = 0;
    size_t bytes = 0;
    bool writes = false;
  };

  bool has_room() override { return !paused_.load(); }
  void receive(std::string_view bytes) override;
  void disconnected() override;

  void answer(resp::Value reply);
  void schedule();
  void feed_connection();
  void end(const Outcome& why);

  Links& links_;
  const Listener listener_;
  std::atomic<bool> paused_{false};

  std::mutex mutex_;
  std::condition_variable room_;
  server::ClientLoop* loop_ = nullptr;  // valid until the link has ended
  std::optional<Outcome> end_;
  std::string unsent_;
  std::deque<Pending> pending_;
  size_t pending_bytes_ = 0;
  bool scheduled_ = false;
  bool closing_ = false;

  // Used by the loop's thread.
  net::Connection* connection_ = nullptr;
  resp::ReplyParser parser_;
  std::vector<resp::Value> replies_;  // to the first commands of the oldest request
};

class Links {
 public:
  void attach(server::LoopGroup& loops);
  // Ends all links, and those that are opened before the next attach().
  void detach(const Outcome& why);
  std::shared_ptr<Link> open(LinkOptions options, Link::Listener listener = {});

 private:
  friend class Link;
  void forget(const std::shared_ptr<Link>& link);

  std::mutex mutex_;
  server::LoopGroup* loops_ = nullptr;
  Outcome why_detached_;
  std::unordered_set<std::shared_ptr<Link>> open_;
};

}  // namespace kvorum::embedded
