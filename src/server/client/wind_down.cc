#include "server/client/wind_down.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <chrono>

#include "net/connection.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kWindDownPeriod{2};

// If the client sends more after the socket is closed, the kernel resets the connection and drops
// what the client has not acknowledged yet.
bool has_received_all(const net::Connection& connection) {
  int queued = 0;
  return connection.output_bytes() == 0 &&
         (ioctl(connection.fd(), SIOCOUTQ, &queued) != 0 || queued == 0);
}

// Its output is no reply to a write, and it may never end.
bool only_listens(const Session& session) {
  return session.monitor || session.rdb.on_drained ||
         (session.subscribed() && session.protocol == resp::Protocol::kResp2);
}

}  // namespace

void WindDown::begin() {
  begun_ = true;
  blocked_writes_.stop();
  timer_.every(kWindDownPeriod);
  look();
}

// Reads, and commands that wait for something, can be repeated on another node.
bool WindDown::is_answered(const Session& session) const {
  if (!session.requests.empty() || blocked_writes_.is_trying(session)) return false;
  return !session.deferred || session.blocked || session.long_read;
}

bool WindDown::is_served(const Session& session) const {
  return is_answered(session) &&
         (session.port->in_process || has_received_all(*session.connection));
}

void WindDown::look() {
  bool done = true;
  loop_.sessions.for_each([&](Session& session) {
    // The client that sent SHUTDOWN takes the end of its connection for the end of the node.
    if (session.stops_node || only_listens(session) || session.connection->closed()) return;
    if (!is_served(session)) {
      done = false;
    } else if (!session.port->in_process) {
      session.close_when_flushed();
    }
  });
  done_.store(done);
}

std::shared_ptr<const Topology> WindDown::show_role(Session& session) {
  std::shared_ptr<const Topology> topology = loop_.node.topology();
  const bool is_own = session.port->in_process || session.connection->relays();
  if (!topology->leads() && loop_.config().sentinel.port != 0 && !is_own) {
    session.saw_replica = shown_as_replica_ = true;
  }
  return topology;
}

void WindDown::notice_promotion() {
  if (shown_as_replica_ && loop_.node.topology()->leads()) {
    shown_as_replica_ = false;
    dismissing_ = true;
    promoted_at_ = loop_.now();
    loop_.sessions.for_each([](Session& session) {
      session.dismissed = session.saw_replica && !session.rdb.on_drained;
    });
  }
  if (dismissing_) close_dismissed();
}

void WindDown::close_dismissed() {
  const bool overdue = loop_.now() - promoted_at_ >
                       std::chrono::milliseconds(loop_.config().server.request_timeout_ms);
  dismissing_ = false;
  loop_.sessions.for_each([&](Session& session) {
    if (!session.dismissed || session.closing) return;
    // A client that keeps getting messages may never have received everything.
    const bool endless =
        only_listens(session) || (overdue && (session.subscribed() || session.tracking));
    if (endless ? is_answered(session) : is_served(session)) {
      blocked_writes_.drop(session);
      session.close_when_flushed();
    } else {
      dismissing_ = true;
    }
  });
}

}  // namespace kvorum::server
