#include "peer/outgoing.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "base/splitmix64.h"
#include "net/address.h"
#include "net/connection_set.h"
#include "peer/codec.h"

namespace kvorum::peer {

namespace {

class ConnectionSink final : public FrameSink {
 public:
  explicit ConnectionSink(net::Connection& connection) : connection_(connection) {}
  std::string& text() override { return connection_.out(); }
  void share(net::SharedBytes bytes) override { connection_.send_shared(std::move(bytes)); }

 private:
  net::Connection& connection_;
};

void give_up_after(int fd, std::chrono::milliseconds silence) {
  const auto ms = static_cast<unsigned>(silence.count());
  // Has no effect on unix sockets, which do not need it.
  (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

}  // namespace

Outgoing::Outgoing(NetworkContext& context, raft::NodeId peer, Purpose purpose,
                   std::function<void()> on_change)
    : context_(context),
      peer_(peer),
      purpose_(purpose),
      on_change_(std::move(on_change)),
      connector_(context.loop),
      retry_(context.loop, [this] { dial(); }),
      deadline_(context.loop, [this] {
        warn(
            fmt::format("node {} at {} does not answer: check that this is its peer port and that "
                        "the node is running",
                        peer_, address_));
        give_up();
      }) {}

Outgoing::~Outgoing() {
  up_ = false;
  disconnect();
}

void Outgoing::set_address(const std::string& address) {
  if (address == address_) return;
  address_ = address;
  disconnect();
  failures_ = 0;
  if (!address_.empty()) retry_.once(std::chrono::milliseconds(0));
}

void Outgoing::hurry() {
  if (retry_.armed()) retry_.once(std::chrono::milliseconds(0));
}

// Sending

// A message counts as half of the limit at most. Otherwise a long one would be dropped whenever
// anything is unsent.
void Outgoing::send(Message message) {
  if (!up_ || connection_->closing()) return;
  const size_t bytes_max = context_.options.unsent_bytes_max;
  const size_t unsent = connection_->output_bytes();
  if (unsent != 0 && unsent + std::min(wire_bytes(message), bytes_max / 2) > bytes_max) return;
  ConnectionSink sink(*connection_);
  encode(std::move(message), sink);
}

// Dialling

void Outgoing::dial() {
  if (context_.identity.access.closed()) {
    // Without a secret, the other side could not prove that it is the member.
    warn(fmt::format("not linked to node {}: clients need a password, and there is no peer secret",
                     peer_));
    return give_up();
  }
  const auto address = net::parse_address(address_);
  if (!address) return connected(tl::unexpected(address.error()));
  connector_.connect(*address, context_.options.connect_timeout,
                     [this](Result<net::Fd> socket) { connected(std::move(socket)); });
}

void Outgoing::connected(Result<net::Fd> socket) {
  if (!socket) {
    warn(fmt::format("can't reach node {}: {}", peer_, socket.error().message));
    return give_up();
  }
  give_up_after(socket->get(), context_.options.silence_max);
  answers_.emplace(kGreetingLimits);
  connection_ = &context_.loop.connections().add(
      net::Socket(std::move(*socket), context_.identity.tls().get(), net::TlsRole::kConnects),
      *this, {.no_delay = true, .keepalive_s = kKeepaliveSeconds});
  handshake_.emplace(context_.identity, purpose_, peer_,
                     std::exchange(next_with_spare_secret_, false));
  connection_->out().append(handshake_->greeting());
  deadline_.once(context_.options.greeting_timeout);
}

void Outgoing::give_up() {
  disconnect();
  const auto& options = context_.options;
  const unsigned doublings = std::min(failures_++, 20u);
  const auto longest =
      std::min(options.backoff_min * (int64_t{1} << doublings), options.backoff_max);
  // Half of the delay is random, so that nodes that lost each other at the same time do not collide
  // again.
  const auto half = static_cast<uint64_t>(longest.count()) / 2;
  retry_.once(longest - std::chrono::milliseconds(splitmix64(context_.random) % (half + 1)));
}

void Outgoing::disconnect() {
  retry_.cancel();
  deadline_.cancel();
  connector_.cancel();
  if (std::exchange(up_, false)) on_change_();
  if (connection_ == nullptr) return;
  connection_->set_handler(context_.null_handler);
  connection_->close_now();
  connection_ = nullptr;
}

// Answers from the peer: the handshake, and later only the reason why it closes the connection

size_t Outgoing::on_input(net::Connection& connection, std::string_view input) {
  size_t used = 0;
  while (connection_ == &connection) {
    const auto frame = answers_->next(input.substr(used));
    if (!frame) {
      refused({"ERR", "its answer is not in the kvorum peer protocol"});
      break;
    }
    if (!*frame) return used;
    used += answers_->frame_bytes();
    answered(**frame);
  }
  return input.size();
}

void Outgoing::answered(const Frame& answer) {
  const HandshakeStep step = handshake_->take(answer);
  if (const auto* proof = std::get_if<std::string>(&step)) {
    connection_->out().append(*proof);
  } else if (const auto* refusal = std::get_if<Refusal>(&step)) {
    refused(*refusal);
  } else {
    welcomed();
  }
}

void Outgoing::welcomed() {
  up_ = true;
  up_since_ = context_.loop.now();
  deadline_.cancel();
  on_change_();
}

void Outgoing::refused(const Refusal& refusal) {
  if (handshake_->needs_spare_secret()) {
    disconnect();
    next_with_spare_secret_ = true;
    return retry_.once(std::chrono::milliseconds(0));
  }
  warn(fmt::format("node {} at {} refuses this node: {}", peer_, address_, refusal.why));
  give_up();
  if (refusal.code == "REMOVED") context_.handler.peer_refused_us(peer_, refusal.why);
}

void Outgoing::on_closed(net::Connection& connection, net::CloseReason reason) {
  const bool by_peer = reason == net::CloseReason::kPeerClosed;
  const std::string why = by_peer ? "the other side closed it" : connection.error_text();
  warn(fmt::format("lost the {} node {} at {}: {}", up_ ? "link to" : "connection to", peer_,
                   address_, why));
  connection_ = nullptr;
  // A connection that keeps breaking is also redialled more and more slowly.
  if (up_ && context_.loop.now() - up_since_ >= context_.options.backoff_max) failures_ = 0;
  give_up();
}

void Outgoing::warn(std::string text) {
  context_.notes.say(note_subject(peer_), NoteSeverity::kWarning, std::move(text));
}

}  // namespace kvorum::peer
