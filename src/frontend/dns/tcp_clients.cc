#include "frontend/dns/tcp_clients.h"

#include <algorithm>

#include "frontend/dns/knot.h"
#include "frontend/dns/message.h"
#include "frontend/dns/records.h"
#include "net/connection_set.h"

namespace kvorum::dns {

namespace {

constexpr std::chrono::seconds kIdleMax{10};
constexpr size_t kLengthBytes = 2;

}  // namespace

void TcpClients::accept(net::Fd socket) {
  Client client{{}, loop_.now(), 0, ++last_id_};
  client.peer.size = sizeof client.peer.storage;
  auto* peer = reinterpret_cast<sockaddr*>(&client.peer.storage);
  if (getpeername(socket.get(), peer, &client.peer.size) != 0) return;
  if (clients_.size() >= kConnectionsMax) {
    const auto idlest = std::ranges::min_element(
        clients_, {}, [](const auto& row) { return row.first->active_at(); });
    idlest->first->close_now();
    clients_.erase(idlest);
  }
  clients_[&loop_.connections().add(std::move(socket), *this)] = client;
}

size_t TcpClients::on_input(net::Connection& connection, std::string_view input) {
  std::string_view rest = input;
  while (rest.size() >= kLengthBytes && !connection.closed() && !connection.reading_paused()) {
    const size_t size = knot_wire_read_u16(octets_of(rest));
    if (rest.size() < kLengthBytes + size) break;
    Client& client = clients_.at(&connection);
    if (client.deferrals == 0) client.arrived = clock_.monotonic();
    net::ReplyBody body(*this, net::MemoryClaim::Share::kAll);
    const Request request{rest.substr(kLengthBytes, size),
                          client.peer,
                          true,
                          client.arrived,
                          client.deferrals,
                          std::exchange(client.update_code, std::nullopt),
                          &body};
    const Progress progress = respond_(request, client.id, body.text());
    body.send_to(connection);
    if (progress == Progress::kRelayed) {
      if (++client.relayed > client.relayed_replies) connection.pause_reading();
    } else if (progress != Progress::kAnswered) {
      if (progress == Progress::kDeferred) ++client.deferrals;
      connection.pause_reading();
      break;
    }
    client.deferrals = 0;
    rest.remove_prefix(kLengthBytes + size);
    if (connection.output_bytes() > kMessageBytesMax) wait_until_drained(connection);
  }
  return input.size() - rest.size();
}

void TcpClients::wait_until_drained(net::Connection& connection) {
  size_t others = 0;
  for (const auto& [other, client] : clients_) {
    if (other != &connection) others += other->output_bytes();
  }
  if (others > output_bytes_max_) return connection.close_now();
  connection.pause_reading();
  connection.want_drained();
}

bool TcpClients::on_input_end(net::Connection& connection) {
  if (!connection.reading_paused()) connection.close_when_flushed();
  return true;
}

void TcpClients::retry_deferred() {
  for (const auto& [connection, client] : clients_) {
    if (client.deferrals > 0) connection->resume_reading();
  }
}

void TcpClients::finish_update(uint64_t id, uint16_t code) {
  for (auto& [connection, client] : clients_) {
    if (client.id != id) continue;
    client.update_code = code;
    return connection->resume_reading();
  }
}

void TcpClients::finish_relayed(uint64_t id, std::string_view reply) {
  for (auto& [connection, client] : clients_) {
    if (client.id != id || connection->closed()) continue;
    connection->out().append(wire_u16(static_cast<uint16_t>(reply.size()))).append(reply);
    if (++client.relayed_replies > client.relayed) return;  // on_input() is still running
    if (connection->output_bytes() > kMessageBytesMax) return wait_until_drained(*connection);
    return connection->resume_reading();
  }
}

// Sending a query byte by byte does not count as activity.
void TcpClients::close_idle() {
  for (const auto& [connection, client] : clients_) {
    const Monotonic active =
        connection->output_bytes() > 0 ? connection->active_at() : client.arrived;
    if (loop_.now() - active > kIdleMax) connection->close_now();
  }
}

void TcpClients::close_all() {
  for (const auto& [connection, client] : clients_) connection->close_now();
}

// Only the zone transfer of a secondary leaves more than two messages unsent.
std::vector<net::MemoryHolders::Holder> TcpClients::holders() const {
  std::vector<Holder> holders;
  for (const auto& [connection, client] : clients_) {
    if (connection->closed() || connection->held_bytes() == 0) continue;
    const bool transfers = connection->output_bytes() > 2 * (kLengthBytes + kMessageBytesMax);
    holders.push_back({client.id, connection->held_bytes(), transfers});
  }
  return holders;
}

std::optional<std::string> TcpClients::evict(uint64_t id) {
  for (const auto& [connection, client] : clients_) {
    if (client.id != id || connection->closed()) continue;
    connection->close_now();
    return connection->peer();
  }
  return std::nullopt;
}

}  // namespace kvorum::dns
