#include "server/client/connection_drain.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <chrono>

#include "net/connection.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kDrainPeriod{2};
constexpr std::chrono::seconds kUnreadRepliesAgeMax{5};
constexpr std::chrono::seconds kLingerSilence{1};
constexpr std::chrono::seconds kLingerMax{3};

// If the client sends more after the socket is closed, the kernel resets the connection and drops
// what the client has not acknowledged yet.
bool has_received_all(const net::Connection& connection) {
  int queued = 0;
  return connection.output_bytes() == 0 &&
         (ioctl(connection.fd(), SIOCOUTQ, &queued) != 0 || queued == 0);
}

// Only replies that it had to wait for count, such as those to writes.
bool may_have_unread(const Session& session, Monotonic now) {
  const Monotonic replied_at = session.usage.waited_until;
  return replied_at > Monotonic(0) && now - replied_at < kUnreadRepliesAgeMax;
}

// Its output is no reply to a write, and it may never end.
bool only_listens(const Session& session) {
  return session.monitor || session.rdb.on_drained ||
         (session.subscribed() && session.protocol == resp::Protocol::kResp2);
}

}  // namespace

void ConnectionDrain::begin() {
  begun_ = true;
  blocked_writes_.stop();
  timer_.every(kDrainPeriod);
  look();
}

// Reads, and commands that wait for something, can be repeated on another node.
bool ConnectionDrain::is_answered(const Session& session) const {
  const RequestQueue& queue = session.requests;
  return queue.empty() || queue.has_long_read() ||
         (queue.is_blocked() && !trying_.contains(session.id));
}

// A client that pipelines may send more before it looks at its replies. A closed socket would
// answer that with a reset, and many libraries then drop what they have not read. So only this side
// ends, and input is discarded for a while. False until the connection is closed.
bool ConnectionDrain::end(Session& session) {
  const Monotonic now = loop_.now();
  net::Connection& connection = *session.connection;
  std::optional<Monotonic>& ended_at = session.departure.output_ended_at;
  if (!ended_at) {
    scheduler_.cancel(session, Cancel::kGone);
    if (!may_have_unread(session, now) || session.input.ended || session.port->in_process ||
        connection.relays() || connection.output_bytes() > 0) {
      session.close_when_flushed();
      return true;
    }
    session.closing = true;
    ended_at = now;
    connection.end_output();
    connection.resume_reading();
  }
  const bool is_silent = now - std::max(*ended_at, connection.active_at()) >= kLingerSilence;
  if (!is_silent && now - *ended_at < kLingerMax) return false;
  session.close_now();
  return true;
}

bool ConnectionDrain::is_served(const Session& session) const {
  return is_answered(session) &&
         (session.port->in_process || has_received_all(*session.connection));
}

void ConnectionDrain::look() {
  bool done = true;
  trying_ = blocked_writes_.trying_sessions();
  loop_.sessions.for_each([&](Session& session) {
    // The client that sent SHUTDOWN takes the end of its connection for the end of the node.
    if (session.departure.stops_node || only_listens(session) || session.connection->closed())
      return;
    const bool served = session.departure.output_ended_at || is_served(session);
    done &= served && (session.port->in_process || end(session));
  });
  done_.store(done);
}

std::shared_ptr<const Topology> ConnectionDrain::show_role(Session& session) {
  std::shared_ptr<const Topology> topology = loop_.node.topology();
  const bool is_own = session.port->in_process || session.connection->relays();
  if (!topology->leads() && loop_.config().sentinel.port != 0 && !is_own) {
    session.departure.saw_replica = shown_as_replica_ = true;
  }
  return topology;
}

void ConnectionDrain::expel(Session& session) {
  if (session.departure.expelled_at) return;
  session.departure.expelled_at = loop_.request_time();
  session.departure.dismissed = session.closing = dismissing_ = true;
  const RequestQueue& queue = session.requests;
  if (queue.in_batch() > 0) writes_.withdraw_pops(session.id);
  // It stays blocked if its try is in flight.
  const bool only_waited = scheduler_.cancel(session, Cancel::kClosing) && !queue.is_blocked();
  const bool answered = only_waited || queue.empty() || queue.has_long_read();
  const bool has_unsent =
      session.connection->output_bytes() > 0 && may_have_unread(session, loop_.now());
  if (only_listens(session) || (answered && !has_unsent)) return session.close_now();
  session.connection->want_drained();
}

void ConnectionDrain::drained(Session& session) {
  const Departure& departure = session.departure;
  if (departure.expelled_at && !departure.output_ended_at && session.requests.empty()) end(session);
}

// False until the connection is closed.
bool ConnectionDrain::look_at_expelled(Session& session) {
  if (session.connection->closed()) return true;
  if (session.departure.output_ended_at && has_received_all(*session.connection))
    return end(session);
  const bool overdue =
      loop_.request_time() - *session.departure.expelled_at > loop_.request_timeout();
  if (overdue) session.close_now();
  return overdue;
}

void ConnectionDrain::tick() {
  notice_promotion();
  if (dismissing_) close_dismissed();
}

void ConnectionDrain::notice_promotion() {
  if (!shown_as_replica_ || !loop_.node.topology()->leads()) return;
  shown_as_replica_ = false;
  dismissing_ = true;
  promoted_at_ = loop_.now();
  loop_.sessions.for_each([](Session& session) {
    session.departure.dismissed |= session.departure.saw_replica && !session.rdb.on_drained;
  });
}

void ConnectionDrain::close_dismissed() {
  const bool overdue = loop_.now() - promoted_at_ > loop_.request_timeout();
  dismissing_ = false;
  trying_ = blocked_writes_.trying_sessions();
  loop_.sessions.for_each([&](Session& session) {
    if (session.departure.expelled_at) {
      dismissing_ |= !look_at_expelled(session);
      return;
    }
    const bool lingers = session.departure.output_ended_at && !session.connection->closed();
    if (!session.departure.dismissed || (session.closing && !lingers)) return;
    // A client that keeps getting messages may never have received everything.
    const bool endless =
        only_listens(session) || (overdue && (session.subscribed() || session.tracking));
    const bool served = lingers || (endless ? is_answered(session) : is_served(session));
    dismissing_ |= !served || !end(session);
  });
}

}  // namespace kvorum::server
