#include "server/client/memory_share.h"

#include <string_view>
#include <utility>

#include "base/logger.h"
#include "net/connection_set.h"
#include "server/client/client_loop.h"
#include "server/client/loop_group.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

Holder::Kind kind_of(const Session& session) {
  if (must_authenticate(session) || session.port->always_stranger) return Holder::Kind::kStranger;
  return session.no_evict ? Holder::Kind::kProtected : Holder::Kind::kClient;
}

}  // namespace

void MemoryShare::count_queued(Session& session, size_t queued) {
  queued_bytes_ += queued - std::exchange(session.queued_counted, queued);
}

void MemoryShare::check() {
  const size_t held = loop_.events.connections().held_bytes() + queued_bytes_;
  loop_.node.client_memory.report(*this, held, pending_bytes_max_of(loop_.config()));
}

std::vector<Holder> MemoryShare::holders() const {
  std::vector<Holder> holders;
  loop_.sessions.for_each([&](const Session& session) {
    const net::Connection& connection = *session.connection;
    const size_t bytes = connection.held_bytes() + session.queued_counted;
    if (bytes == 0 || connection.closed()) return;
    holders.push_back({session.id, session.slot, kind_of(session), bytes});
  });
  return holders;
}

void MemoryShare::post(std::function<void()> task) {
  loop_.node.loops.loop(loop_.number).post_task([run = std::move(task)](ClientLoop&) { run(); });
}

void MemoryShare::close(const Holder& holder) {
  Session* session = loop_.sessions.find(holder.slot, holder.session_id);
  if (session == nullptr || session->connection->closed()) return;
  note_closed(fmt::format("client {} {}", session->id, session->address), holder.bytes);
  session->close_now();
}

void MemoryShare::note_closed(std::string_view client, size_t bytes) {
  log_warning(
      "{} closed: it has {} bytes pending, and all clients together more than "
      "server.max_pending_bytes",
      client, bytes);
  ++loop_.stats.closed_for_memory;
}

}  // namespace kvorum::server
