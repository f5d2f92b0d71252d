// Cluster: sends requests to the Consul port of one member, and moves on when that member fails,
// or when the agent prefers another. A request is sent again only if it is repeatable, or if the
// member says that it had no effect. Used by the agent's loop.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/agent/link.h"
#include "cli/agent/members.h"
#include "net/timer.h"

namespace kvorum::cli::agent {

struct Reply {
  // Otherwise the cluster has not answered, or cannot serve it now.
  bool is_verdict() const { return head.status < 500 && head.status != 429; }

  net::HttpReplyHead head;  // a failure has status 500, and says why as a member would
  std::string body{};
  // Of the link on which it came.
  std::string member{};
  std::string peer{};
};

struct CallOptions {
  std::string_view method = "PUT";
  std::string target{};
  std::string headers{};  // whole lines
  // Nothing: the agent's own login. One that is not given adds no header.
  std::optional<consul::Token> token{};
  // Called for each attempt, when local_host() is known.
  std::function<std::string()> body{};
  bool is_repeatable = true;
  bool is_stale = false;  // a member without a leader can serve it
  // It may keep its link for minutes, so it leaves the last one to the others. These then work
  // while the member accepts no new connection.
  bool blocks = false;
  // It goes first, is sent once, and decides whether its member has failed.
  bool is_heartbeat = false;
  std::chrono::milliseconds reply_timeout{30'000};
  // For finding a member that serves it. Otherwise it waits as long as a failover may take.
  std::optional<std::chrono::milliseconds> patience{};
  // With both, a long reply with status 200 comes in pieces, and the final Reply has no body. After
  // `on_piece` has returned false, nothing is read until Call::resume().
  std::function<void(const net::HttpReplyHead&)> on_long_reply{};
  std::function<bool(std::string_view)> on_piece{};
};

class Cluster {
 public:
  using Done = std::function<void(const Reply&)>;

  // To release it cancels the request. It must not outlive the cluster.
  class Call {
   public:
    virtual ~Call() = default;
    virtual void resume() = 0;
  };

  // `remembered` are members besides those of `remote`.
  Cluster(net::EventLoop& loop, client::Remote remote, const std::vector<std::string>& remembered);

  // `done` is called once, later.
  [[nodiscard]] std::shared_ptr<Call> call(CallOptions options, Done done);
  // False from a failed heartbeat until a member answers one.
  bool is_reachable() const { return is_reachable_; }
  // This machine's address on the way to the members. Empty before the first connection.
  const std::string& local_host() const { return local_host_; }
  Members& members() { return members_; }
  // Call this after each heartbeat that has worked. Requests go on with the present member until
  // a connection to the preferred one is open.
  void rebalance();

 private:
  class Pending;

  void dispatch();
  void on_dialed(Result<Dialed> dialed);
  void keep(std::shared_ptr<Link> link);
  // `is_silent`: it has not even answered with an error.
  // `member` must not refer to `member_`, which this clears.
  void leave_member(const std::string& member, bool is_silent, const std::string& why);
  void use_member(Dialed dialed);
  std::vector<std::shared_ptr<Pending>> open_calls();

  net::EventLoop& loop_;
  std::list<std::weak_ptr<Pending>> calls_;
  std::list<std::weak_ptr<Pending>> waiting_;  // for a link
  std::vector<std::pair<std::shared_ptr<Link>, Monotonic>> idle_;
  Members members_;
  std::string member_;        // in use, if any
  std::string avoided_;       // until the next dial begins
  std::string named_member_;  // last in the log
  std::string local_host_;
  bool is_dialing_ = false;
  bool is_moving_ = false;  // the dial is only for the preferred member
  bool is_reachable_ = true;
  Monotonic healthy_at_;
  net::Timer dispatch_timer_;
  net::Timer tidy_timer_;
  Dialer dialer_;
};

}  // namespace kvorum::cli::agent
