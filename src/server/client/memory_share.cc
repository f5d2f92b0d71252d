#include "server/client/memory_share.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/logger.h"
#include "net/connection_set.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

// A shorter request may be the EXEC that ends a dropped transaction.
constexpr size_t kDroppedBytesMin = 1024;

Holder::Kind kind_of(const Session& session) {
  if (must_authenticate(session) || session.port->always_stranger) return Holder::Kind::kStranger;
  return session.no_evict ? Holder::Kind::kProtected : Holder::Kind::kClient;
}

// Whether the session's input reaches its parser now.
bool parses_input(const Session& session) {
  return !session.closing && !session.usage.resting && !session.requests.is_closed() &&
         !session.chain.is_open();
}

// Without the input of a dropped request, which is about to be consumed.
size_t bytes_kept_by(const Session& session) {
  const size_t bytes = session.connection->held_bytes() + session.usage.queued_counted;
  const bool drops = session.parser.drops() && parses_input(session);
  return bytes - (drops ? session.connection->input_bytes() : 0);
}

}  // namespace

void MemoryShare::count_queued(Session& session, size_t queued) {
  queued_bytes_ += queued - std::exchange(session.usage.queued_counted, queued);
}

void MemoryShare::check() {
  size_t held = loop_.events.connections().held_bytes() + queued_bytes_;
  if (!exemptions_.empty()) held -= std::min(held, update_exemptions());
  loop_.node.client_memory.report(*this, held, pending_bytes_max_of(loop_.config()));
}

void MemoryShare::exempt(const Session& session, size_t bytes) {
  if (bytes <= reply_bytes_max(loop_.config())) return;
  std::erase_if(exemptions_,
                [&](const Exemption& old) { return old.session.session_id == session.id; });
  exemptions_.push_back(
      {session.reference(), bytes, session.connection->output_bytes(), loop_.now()});
}

// Returns their bytes.
size_t MemoryShare::update_exemptions() {
  size_t sum = 0;
  for (Exemption& each : exemptions_) {
    const Session* session = loop_.sessions.find(each.session);
    const size_t unsent = session != nullptr ? session->connection->output_bytes() : 0;
    if (unsent < std::exchange(each.unsent, unsent)) each.read_at = loop_.now();
    const bool ends =
        &each != &exemptions_.back() && loop_.now() - each.read_at > loop_.request_timeout();
    each.bytes = ends ? 0 : std::min(each.bytes, unsent);
    sum += each.bytes;
  }
  std::erase_if(exemptions_, [](const Exemption& each) { return each.bytes == 0; });
  return sum;
}

bool MemoryShare::drop_if_hopeless(Session& session) {
  const size_t bytes = session.parser.announced_bytes();
  if (bytes == 0 || bytes <= pending_bytes_max_of(loop_.config())) return false;
  session.parser.drop();
  return true;
}

// False if that would not free most of the session's memory.
bool MemoryShare::drop_request(Session& session) {
  net::Connection& connection = *session.connection;
  const bool arriving =
      session.parser.announced_bytes() >= kDroppedBytesMin && parses_input(session);
  const size_t input = arriving ? connection.input_bytes() + session.parser.held_bytes() : 0;
  QueuedTransaction& transaction = session.transaction;
  const size_t held = connection.held_bytes() + session.usage.queued_counted;
  if (input + transaction.bytes <= held / 2) return false;
  if (transaction.open) {
    transaction = {};
    transaction.open = transaction.broken = transaction.dropped = true;
  }
  if (arriving) {
    session.parser.drop();
    connection.process_again();
  }
  count_queued(session, session.watched.bytes());
  log_warning(
      "client {} {} loses its request: it has {} bytes pending, and all clients together more "
      "than server.max_pending_bytes",
      session.id, session.info.address, held);
  return true;
}

std::vector<Holder> MemoryShare::holders() const {
  std::vector<Holder> holders;
  loop_.sessions.for_each([&](const Session& session) {
    size_t bytes = bytes_kept_by(session);
    for (const Exemption& each : exemptions_) {
      if (each.session.session_id == session.id) bytes -= std::min(bytes, each.bytes);
    }
    if (bytes == 0 || session.connection->closed()) return;
    holders.push_back({session.id, session.slot, kind_of(session), bytes});
  });
  return holders;
}

void MemoryShare::post(std::function<void()> task) {
  loop_.mailbox.post_call(std::move(task));
}

void MemoryShare::close(const Holder& holder) {
  Session* session = loop_.sessions.find(holder.slot, holder.session_id);
  if (session == nullptr || session->connection->closed()) return;
  if (holder.kind != Holder::Kind::kStranger && drop_request(*session)) return;
  // Another thread has chosen it, and it has since got rid of its request.
  if (bytes_kept_by(*session) < holder.bytes / 2) return;
  note_closed(fmt::format("client {} {}", session->id, session->info.address), holder.bytes);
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
