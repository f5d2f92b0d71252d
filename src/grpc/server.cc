#include "grpc/server.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "grpc/server_connection.h"
#include "net/connection_set.h"

namespace kvorum::grpc {

namespace {

// The precision of deadlines. Clients enforce them too, so ours only free the call's resources.
constexpr std::chrono::milliseconds kTickPeriod{100};
// The budget hears of so much growth at once, and of less at the end of the turn.
constexpr size_t kUnreportedBytesMax = size_t{256} << 10;
// A message and the next window must fit into HTTP/2's largest window.
constexpr size_t kMessageLimitBytesMax = size_t{1} << 30;

// A connection is accepted once its first bytes have arrived, and read before many later ones can
// displace it.
constexpr net::ListenOptions kGrpcListenOptions{
    .backlog = 4096, .accepts_per_turn = 16, .waits_for_input = true};

}  // namespace

Server::Server(net::EventLoop& loop, ServerOptions options, MakeHandler make_handler)
    : loop_(loop),
      options_(std::move(options)),
      make_handler_(std::move(make_handler)),
      timer_(loop, [this] { tick(); }) {
  CHECK(options_.message_bytes_max <= kMessageLimitBytesMax);
  loop.host(attendant_);
  loop.on_turn_end([this] { finish_turn(); });
}

Server::~Server() {
  close();
}

// Connections

kvorum::Status Server::listen(const net::Address& address) {
  // Without free descriptors the listener pauses, and the other ports report the cause.
  auto listener = net::Listener::open(
      loop_, address, [this](net::Fd socket) { accept(std::move(socket)); },
      [](const std::string&) {}, kGrpcListenOptions);
  if (!listener) return tl::unexpected(listener.error());
  listeners_.push_back(std::move(*listener));
  return ok();
}

void Server::accept(net::Fd socket) {
  if (!make_room()) return;
  const std::shared_ptr<const net::TlsContext> tls = options_.tls ? options_.tls() : nullptr;
  CHECK(tls != nullptr || !options_.tls);
  serve([&](net::ConnectionHandler& handler) -> net::Connection& {
    return loop_.connections().add(
        net::Socket(std::move(socket), tls.get(), net::TlsRole::kAcceptsHttp2), handler);
  });
}

net::Connection* Server::adopt(std::shared_ptr<net::LocalPeer> peer) {
  if (draining_ || !make_room()) return nullptr;
  const auto connect = [&](net::ConnectionHandler& handler) -> net::Connection& {
    return loop_.connections().add(std::move(peer), handler);
  };
  return &serve(connect).socket();
}

// Displaces the connection that has been idle longest. It begins with those that were never served,
// so a flood of strangers displaces itself.
bool Server::make_room() {
  if (open_ < options_.connections_max) return true;
  ServerConnection* chosen = nullptr;
  std::pair<bool, Monotonic> lowest;
  for (const auto& [id, each] : connections_) {
    const std::optional<Monotonic> since = each->idle_since();
    if (!since) continue;
    const std::pair rank(each->is_served(), *since);
    if (chosen != nullptr && rank >= lowest) continue;
    chosen = each.get();
    lowest = rank;
  }
  if (chosen != nullptr) chosen->displace();
  return chosen != nullptr;
}

ServerConnection& Server::serve(ServerConnection::Connect connect) {
  if (connections_.empty()) timer_.every(kTickPeriod);
  const uint64_t id = ++last_id_;
  return *(connections_[id] = std::make_unique<ServerConnection>(*this, id, connect));
}

// A turn

// New output counts as work. Another hook may have written it after ours, which must run again.
bool Server::attend() {
  bool worked = false;
  attending_.swap(attention_);
  for (ServerCall* call : attending_) {
    worked |= call->attend();
    if (call->is_gone()) call->connection().remove(*call);
  }
  attending_.clear();
  return std::exchange(needs_turn_end_, false) || worked || !attention_.empty();
}

void Server::need_flush(ServerConnection& connection) {
  unflushed_.push_back(&connection);
  needs_turn_end_ = true;
}

void Server::forget(uint64_t id) {
  gone_.push_back(id);
  needs_turn_end_ = true;
}

// No handler runs during a flush, so the list does not change.
void Server::finish_turn() {
  for (ServerConnection* connection : unflushed_) connection->flush();
  unflushed_.clear();
  needs_turn_end_ = false;
  for (const uint64_t id : gone_) connections_.erase(id);
  if (!gone_.empty() && connections_.empty()) timer_.cancel();
  gone_.clear();
  reported_bytes_ = std::min(reported_bytes_, held_bytes());
  if (held_bytes() > reported_bytes_) report_growth();
}

void Server::tick() {
  for (const auto& [id, each] : connections_) each->tick();
}

// Memory

void Server::report_large_growth() {
  if (held_bytes() > reported_bytes_ + kUnreportedBytesMax) report_growth();
}

void Server::report_growth() {
  on_growth();
  reported_bytes_ = held_bytes();
}

std::vector<net::MemoryHolders::Holder> Server::holders() const {
  std::vector<Holder> holders;
  for (const auto& [id, each] : connections_) {
    if (const size_t bytes = each->held_bytes()) holders.push_back({id, bytes, each->is_served()});
  }
  return holders;
}

std::optional<net::MemoryHolders::Holder> Server::stalled_reader() const {
  std::optional<Holder> largest;
  for (const auto& [id, each] : connections_) {
    if (!each->has_stalled_reader()) continue;
    const size_t bytes = each->held_bytes();
    if (!largest || bytes > largest->bytes) largest = Holder{id, bytes, each->is_served()};
  }
  return largest;
}

std::optional<std::string> Server::evict(uint64_t id) {
  const auto found = connections_.find(id);
  if (found == connections_.end() || found->second->is_closed()) return std::nullopt;
  found->second->close();
  return found->second->endpoints().peer;
}

// Stopping

void Server::drain() {
  if (std::exchange(draining_, true)) return;
  listeners_.clear();
  for (const auto& [id, each] : connections_) each->drain();
}

bool Server::is_drained() const {
  return std::ranges::all_of(connections_,
                             [](const auto& entry) { return entry.second->is_drained(); });
}

// The destructor of a handler may use any call, so the calls go last.
void Server::close() {
  listeners_.clear();
  timer_.cancel();
  for (const auto& [id, each] : connections_) each->close();
  for (const auto& [id, each] : connections_) each->release_handlers();
  attention_.clear();
  unflushed_.clear();
  gone_.clear();
  connections_.clear();
}

}  // namespace kvorum::grpc
