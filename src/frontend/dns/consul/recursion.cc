#include "frontend/dns/consul/recursion.h"

#include <sys/random.h>
#include <sys/socket.h>

#include <algorithm>
#include <random>
#include <utility>

#include "base/check.h"
#include "base/letter_case.h"
#include "client/instance.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/message.h"
#include "frontend/dns/records.h"
#include "net/connection_set.h"

namespace kvorum::dns {

namespace {

constexpr size_t kIdBytes = 2;

// Takes the last call of a connection whose recursion has gone on.
struct HungUp final : net::ConnectionHandler {
  size_t on_input(net::Connection&, std::string_view input) override { return input.size(); }
  void on_closed(net::Connection&, net::CloseReason) override {}
};

}  // namespace

Recursion::Recursion(net::EventLoop& loop, std::shared_ptr<const Recursors> recursors,
                     std::string query, size_t question_bytes, bool tcp, Done done)
    : loop_(loop),
      recursors_(std::move(recursors)),
      query_(std::move(query)),
      id_(query_.substr(0, kIdBytes)),
      question_bytes_(question_bytes),
      tcp_(tcp),
      done_(std::move(done)),
      timer_(loop, [this] { ask_next(); }),
      connector_(loop) {
  for (const net::SocketAddress& each : recursors_->addresses) left_.push_back(&each);
  std::ranges::reverse(left_);
  if (recursors_->is_shuffled)
    std::ranges::shuffle(left_, std::minstd_rand(std::random_device()()));
  timer_.once({});
}

Recursion::~Recursion() {
  hang_up();
}

void Recursion::hang_up() {
  static HungUp hung_up;
  connector_.cancel();
  watch_.reset();
  socket_ = net::Fd();
  if (connection_ == nullptr) return;
  connection_->set_handler(hung_up);
  std::exchange(connection_, nullptr)->close_now();
}

void Recursion::ask_next() {
  hang_up();
  while (!reply_ && !left_.empty()) {
    const net::SocketAddress& recursor = *left_.back();
    left_.pop_back();
    CHECK(getentropy(query_.data(), kIdBytes) == 0);
    timer_.once(recursors_->timeout);
    if (tcp_) return connect(recursor);
    if (send_datagram(recursor)) return;
  }
  timer_.cancel();
  std::exchange(done_, nullptr)(std::move(reply_));
}

bool Recursion::send_datagram(const net::SocketAddress& recursor) {
  socket_ = net::Fd(socket(recursor.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket_.get() < 0 || ::connect(socket_.get(), recursor.get(), recursor.size) != 0 ||
      send(socket_.get(), query_.data(), query_.size(), 0) < 0) {
    return false;
  }
  watch_.emplace(loop_, socket_.get(), net::SocketWatch::Events{.read = true},
                 [this](net::SocketWatch::Events) { receive_datagram(); });
  if (!watch_->is_active()) watch_.reset();
  return watch_.has_value();
}

void Recursion::receive_datagram() {
  std::array<char, kMessageBytesMax> buffer;
  const ssize_t size = recv(socket_.get(), buffer.data(), buffer.size(), 0);
  if (size >= 0) return take_reply({buffer.data(), static_cast<size_t>(size)});
  if (errno != EAGAIN && errno != EINTR) timer_.once({});
}

void Recursion::connect(const net::SocketAddress& recursor) {
  const Result<net::Address> address = net::parse_address(recursor.text());
  if (!address) return timer_.once({});
  connector_.connect(*address, recursors_->timeout, [this](Result<net::Fd> socket) {
    if (!socket) return timer_.once({});
    connection_ = &loop_.connections().add(std::move(*socket), *this);
    connection_->send(wire_u16(static_cast<uint16_t>(query_.size())) + query_);
  });
}

size_t Recursion::on_input(net::Connection&, std::string_view input) {
  if (input.size() < sizeof(uint16_t)) return 0;
  const size_t size = knot_wire_read_u16(octets_of(input));
  if (input.size() < sizeof(uint16_t) + size) return 0;
  take_reply(input.substr(sizeof(uint16_t), size));
  timer_.once({});
  return input.size();
}

void Recursion::on_closed(net::Connection&, net::CloseReason) {
  connection_ = nullptr;
  timer_.once({});
}

// RFC 5452 9.1: a reply to another question is ignored.
void Recursion::take_reply(std::string_view reply) {
  const auto question_in = [&](std::string_view message) {
    return lower_case(message.substr(KNOT_WIRE_HEADER_SIZE, question_bytes_));
  };
  if (reply_ || reply.size() < KNOT_WIRE_HEADER_SIZE || is_request(reply)) return;
  if (reply.substr(0, kIdBytes) != std::string_view(query_).substr(0, kIdBytes)) return;
  const uint8_t code = knot_wire_get_rcode(octets_of(reply));
  if (code == KNOT_RCODE_NOERROR || code == KNOT_RCODE_NXDOMAIN) {
    if (knot_wire_get_qdcount(octets_of(reply)) != 1) return;
    if (question_in(reply) != question_in(query_)) return;
    reply_ = id_ + std::string(reply.substr(kIdBytes));
  }
  timer_.once({});
}

}  // namespace kvorum::dns
