#include "server/client/memory_share.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "net/connection_set.h"
#include "replica/logger.h"
#include "server/client/client_loop.h"
#include "server/client/loop_group.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

// A loop reports its share when it has changed by this much.
constexpr size_t kReportEach = 256 << 10;

Holder::Kind kind_of(const Session& session) {
  if (must_authenticate(session) || session.on_sentinel_port()) return Holder::Kind::kStranger;
  return session.no_evict ? Holder::Kind::kProtected : Holder::Kind::kClient;
}

}  // namespace

void MemoryShare::count_queued(Session& session, size_t queued) {
  queued_bytes_ += queued - std::exchange(session.queued_counted, queued);
}

void MemoryShare::check() {
  const size_t held = loop_.events.connections().held_bytes() + queued_bytes_;
  if (std::max(held, reported_) - std::min(held, reported_) < kReportEach) return;
  ClientMemory& memory = loop_.node.client_memory;
  const size_t all = memory.report(std::exchange(reported_, held), held);
  if (all > pending_bytes_max_of(loop_.config()) && memory.begin_relief()) relieve();
}

std::vector<Holder> MemoryShare::holders() const {
  std::vector<Holder> holders;
  loop_.sessions.for_each([&](const Session& session) {
    const net::Connection& connection = *session.connection;
    const size_t bytes =
        connection.input_bytes() + connection.output_bytes() + session.transaction.bytes;
    if (bytes == 0 || connection.closed()) return;
    holders.push_back({session.id, session.slot, kind_of(session), bytes});
  });
  return holders;
}

void MemoryShare::relieve() {
  auto ask = [](ClientLoop& loop) { return loop.memory().holders(); };
  auto finish = [this](const std::vector<std::vector<Holder>>& answers) {
    std::vector<Holder> all;
    for (const auto& holders : answers) all.insert(all.end(), holders.begin(), holders.end());
    const size_t bytes_max = pending_bytes_max_of(loop_.config());
    for (const Holder& holder : choose_holders(std::move(all), bytes_max)) {
      ClientLoop& its = loop_.node.loops.loop_of(holder.session_id);
      if (its.number() == loop_.number) {
        close(holder);
      } else {
        its.post_task([holder](ClientLoop& loop) { loop.memory().close(holder); });
      }
    }
    loop_.node.client_memory.end_relief();
  };
  LoopGroup& loops = loop_.node.loops;
  loops.gather<std::vector<Holder>>(loops.loop(loop_.number), ask, finish);
}

void MemoryShare::close(const Holder& holder) {
  Session* session = loop_.sessions.find(holder.slot, holder.session_id);
  if (session == nullptr || session->connection->closed()) return;
  log_warning(
      "client {} {} closed: it has {} bytes pending, and all clients together more than "
      "server.max_pending_bytes",
      session->id, session->address, holder.bytes);
  ++loop_.stats.closed_for_memory;
  session->close_now();
}

}  // namespace kvorum::server
