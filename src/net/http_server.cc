#include "net/http_server.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "net/connection_set.h"

namespace kvorum::net {

namespace {

constexpr std::chrono::milliseconds kOverduePeriod{250};
// A spare connection has this much time for its request, unless newer ones need the room.
constexpr std::chrono::seconds kSpareTime{1};

// A connection is accepted once its first bytes have arrived, and read before later ones can
// displace it. So a flood of connections cannot keep a request from being seen.
constexpr ListenOptions kHttpListenOptions{
    .backlog = 4096,
    .accepts_per_turn = static_cast<int>(HttpServer::kSpareConnections / 8),
    .waits_for_input = true};

}  // namespace

HttpServer::HttpServer(EventLoop& loop, HttpOptions options, MakeHandler make_handler)
    : loop_(loop),
      options_(std::move(options)),
      make_handler_(std::move(make_handler)),
      timer_(loop, [this] { close_overdue(); }) {
  loop.on_turn_end([this] { finish_turn(); });
  timer_.every(kOverduePeriod);
}

HttpServer::~HttpServer() {
  close();
}

void HttpServer::close() {
  connections_.clear();
  listeners_.clear();
}

Status HttpServer::listen(const Address& address) {
  // Without free descriptors the listener pauses, and the other ports report the cause.
  auto listener = Listener::open(
      loop_, address, [this](Fd socket) { accept(std::move(socket)); }, [](const std::string&) {},
      kHttpListenOptions);
  if (!listener) return tl::unexpected(listener.error());
  listeners_.push_back(std::move(*listener));
  return ok();
}

void HttpServer::accept(Fd socket) {
  const std::shared_ptr<const TlsContext> tls = options_.tls ? options_.tls() : nullptr;
  CHECK(tls != nullptr || !options_.tls);
  serve(Socket(std::move(socket), tls.get()), /*adopted=*/false);
}

void HttpServer::adopt(Socket socket) {
  serve(std::move(socket), /*adopted=*/true);
}

void HttpServer::serve(Socket socket, bool adopted) {
  const uint64_t id = ++last_id_;
  auto connection = std::make_unique<HttpConnection>(*this, id, std::move(socket));
  connection->adopted_ = adopted;
  connection->handler_ = make_handler_(*connection);
  connections_.emplace(id, std::move(connection));
  ++open_;
}

void HttpServer::finish_turn() {
  close_idle(options_.connections_max + kSpareConnections, Monotonic(0));
  if (!std::exchange(some_ended_, false)) return;
  std::erase_if(connections_, [](const auto& each) { return each.second->connection_ == nullptr; });
}

void HttpServer::close_overdue() {
  for (const auto& [id, each] : connections_) {
    if (each->phase_ != HttpConnection::Phase::kClosed && each->overdue()) each->close();
  }
  close_idle(options_.connections_max, kSpareTime);
}

// Closes connections without a place, the longest idle first. It begins with the host that has the
// most of them, so a host that floods the port only displaces itself.
void HttpServer::close_idle(size_t open_max, Monotonic idle_min) {
  if (open_ <= open_max) return;
  struct Candidate {
    const ptrdiff_t* rank_of_host;
    Monotonic idle_since;
    HttpConnection* connection;
  };
  std::map<std::string_view, ptrdiff_t> ranks;
  std::vector<Candidate> candidates;
  for (const auto& [id, each] : connections_) {
    if (each->phase_ == HttpConnection::Phase::kClosed || each->has_place_) continue;
    ptrdiff_t& rank = ranks[host_of(each->endpoints_.peer)];
    --rank;
    if (loop_.now() - each->idle_since() < idle_min) continue;
    candidates.push_back({&rank, each->idle_since(), each.get()});
  }
  const auto end =
      candidates.begin() + static_cast<ptrdiff_t>(std::min(candidates.size(), open_ - open_max));
  const auto order = [](const Candidate& one) {
    return std::tuple(*one.rank_of_host, one.idle_since, one.connection->id_);
  };
  std::partial_sort(candidates.begin(), end, candidates.end(),
                    [&](const Candidate& a, const Candidate& b) { return order(a) < order(b); });
  std::for_each(candidates.begin(), end, [](const Candidate& one) { one.connection->close(); });
}

bool HttpServer::is_sending() const {
  return std::ranges::any_of(connections_, [](const auto& entry) {
    return entry.second->phase_ == HttpConnection::Phase::kSending;
  });
}

std::vector<MemoryHolders::Holder> HttpServer::holders() const {
  std::vector<Holder> holders;
  for (const auto& [id, each] : connections_) {
    if (const size_t bytes = each->held_bytes()) holders.push_back({id, bytes, each->trusted()});
  }
  return holders;
}

std::optional<MemoryHolders::Holder> HttpServer::stalled_reader() const {
  std::optional<Holder> largest;
  for (const auto& [id, each] : connections_) {
    if (!each->has_stalled_reader() || (largest && each->held_bytes() <= largest->bytes)) continue;
    largest = Holder{id, each->held_bytes(), each->trusted()};
  }
  return largest;
}

std::optional<std::string> HttpServer::evict(uint64_t id) {
  const auto found = connections_.find(id);
  if (found == connections_.end() || found->second->held_bytes() == 0) return std::nullopt;
  found->second->evict();
  return found->second->endpoints_.peer;
}

}  // namespace kvorum::net
