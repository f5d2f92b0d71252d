// A Server, its handlers and its clients on one thread. The clients use bare sessions, so that they
// can send anything. Rig connects them through loopback, and SteppedRig controls the time instead.
#pragma once

#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/tcp.h>

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "grpc/server.h"
#include "grpc/session.h"
#include "grpc/wire.h"
#include "tests/net/testing.h"

namespace kvorum::grpc {

inline constexpr size_t kMiB = size_t{1} << 20;
inline constexpr size_t kTestMessageBytesMax = 2 * kMiB;
inline constexpr size_t kPeerWindowBytes = 64 << 10;

inline std::string framed(std::string_view message) {
  return encode_prefix(message.size()).append(message);
}

inline void reply(Call& call, std::string_view message) {
  call.begin_message(message.size());
  call.write(message);
}

// What a handler has seen, and what it does.
struct Served {
  Call* call = nullptr;  // null once the handler is released
  std::vector<std::string> messages;
  int input_ends = 0;
  int drains = 0;
  int shutdowns = 0;
  size_t held_bytes = 0;
  std::function<void()> after_message;
  std::function<void()> when_drained;
  std::function<void()> when_released;
};

// "/echo" returns each message, and finishes with the request. Other methods leave it to the test.
class RecordingHandler final : public CallHandler {
 public:
  RecordingHandler(Call& call, Served& served)
      : served_(served), echoes_(call.method() == "/echo") {
    served.call = &call;
  }
  ~RecordingHandler() override {
    if (served_.when_released) served_.when_released();
    served_.call = nullptr;
  }

  void on_message(std::string_view message) override {
    if (echoes_) return reply(*served_.call, message);
    served_.messages.emplace_back(message);
    if (served_.after_message) served_.after_message();
  }
  void on_input_end() override {
    ++served_.input_ends;
    if (echoes_) served_.call->finish({});
  }
  void on_drained() override {
    ++served_.drains;
    if (served_.when_drained) served_.when_drained();
  }
  void on_shutdown() override { ++served_.shutdowns; }
  size_t held_bytes() const override { return served_.held_bytes; }

 private:
  Served& served_;
  const bool echoes_;
};

using HeaderMap = std::map<std::string, std::string>;

// The client's side of a call.
class Asked final : public Stream {
 public:
  explicit Asked(Session& session) : Stream(nullptr), session_(session) {}

  Asked& send(std::string_view bytes) {
    output().append(bytes);
    session_.send(*this);
    return *this;
  }
  Asked& end() {
    session_.end_request(*this);
    return *this;
  }
  void cancel() { session_.reset(*this, Reset::kCancelled); }
  void stall(bool stalled) {
    stalled_ = stalled;
    on_window_used();
  }
  size_t unsent_bytes() const { return output().size(); }
  // Such as "5 not found".
  std::string status() {
    return headers["grpc-status"] +
           (headers.contains("grpc-message") ? " " + headers["grpc-message"] : "");
  }

  HeaderMap headers;  // with the trailers
  int header_blocks = 0;
  std::string body;
  std::optional<Reset> closed;

 private:
  void on_header(std::string_view name, std::string_view value) override {
    headers.emplace(name, value);
  }
  void on_headers_end() override { ++header_blocks; }
  void on_data(std::string_view bytes) override { body += bytes; }
  void on_window_used() override {
    if (!stalled_) session_.keep_window(*this, kPeerWindowBytes, 1);
  }
  void on_data_end() override {}
  void on_output_taken() override {}
  void on_closed(Reset reason) override { closed = reason; }

  Session& session_;
  bool stalled_ = false;
};

class Peer final : public net::LocalPeer {
 public:
  explicit Peer(size_t window_bytes) : session(window_bytes) {}

  Asked& open(const std::string& method, HeaderMap headers = {}) {
    headers.insert({{":method", "POST"},
                    {":scheme", "http"},
                    {":path", method},
                    {":authority", "test"},
                    {"content-type", "application/grpc"}});
    std::vector<Header> list;
    for (const auto& [name, value] : headers) list.push_back({name, value});
    Asked& asked = calls.emplace_back(session);
    EXPECT_TRUE(session.request(asked, list));
    return asked;
  }
  Asked& unary(const std::string& method, std::string_view message, HeaderMap headers = {}) {
    return open(method, std::move(headers)).send(framed(message)).end();
  }

  void exchange() {
    if (socket.valid() && reads) {
      if (const std::string input = net::take(socket); !input.empty()) receive(input);
      ended = ended || net::at_end(socket);
    }
    if (speaks) session.take_output(unsent);
    if (unsent.empty() || ended) return;
    if (local != nullptr) return local->feed(std::exchange(unsent, {}));
    const ssize_t sent = ::send(socket.get(), unsent.data(), unsent.size(), MSG_NOSIGNAL);
    if (sent > 0) unsent.erase(0, static_cast<size_t>(sent));
    if (sent < 0 && errno != EAGAIN) ended = true;
  }

  bool has_room() override { return reads; }
  void receive(std::string_view bytes) override {
    ++receives;
    latest = bytes;
    if (speaks) {
      EXPECT_TRUE(session.receive(bytes));
    }
  }
  void disconnected() override { ended = true; }

  Session session;
  std::deque<Asked> calls;
  net::Fd socket;
  net::Connection* local = nullptr;  // instead of the socket
  std::string unsent;
  std::string latest;  // input
  int receives = 0;
  bool reads = true;
  bool speaks = true;  // otherwise the test uses `unsent` and `latest` instead of the session
  bool ended = false;
};

inline ServerOptions usual_options() {
  return {.connections_max = 8, .message_bytes_max = kTestMessageBytesMax};
}

class RigBase {
 public:
  std::deque<Served> served;  // in the order of the calls
  // Runs before the handler is returned. If it returns false, there is no handler.
  std::function<bool(Call&, Served&)> on_call;

 protected:
  MakeHandler make_handler() {
    return [this](Call& call) -> std::shared_ptr<CallHandler> {
      Served& one = served.emplace_back();
      if (on_call && !on_call(call, one)) return nullptr;
      return std::make_shared<RecordingHandler>(call, one);
    };
  }
  void exchange() {
    for (const auto& peer : peers_) peer->exchange();
  }

  std::vector<std::shared_ptr<Peer>> peers_;
};

class Rig : public RigBase {
 public:
  explicit Rig(ServerOptions options = usual_options())
      : server(test.loop, std::move(options), make_handler()) {
    EXPECT_TRUE(server.listen({.host = "127.0.0.1", .port = 0, .path = {}}));
    port = server.port();
  }

  // Not valid if the connection is refused.
  net::Fd dial() const {
    net::Fd socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    const auto* generic = reinterpret_cast<const sockaddr*>(&address);
    if (::connect(socket.get(), generic, sizeof(address)) != 0) return {};
    const int on = 1;
    EXPECT_EQ(setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), 0);
    EXPECT_EQ(fcntl(socket.get(), F_SETFL, O_NONBLOCK), 0);
    return socket;
  }
  Peer& connect(size_t window_bytes = kPeerWindowBytes) {
    Peer& peer = *peers_.emplace_back(std::make_shared<Peer>(window_bytes));
    peer.socket = dial();
    EXPECT_TRUE(peer.socket.valid());
    return peer;
  }

  bool until(const std::function<bool()>& done) {
    return test.run_until([&] {
      exchange();
      return done();
    });
  }
  std::string status_of(Asked& asked) {
    until([&] { return asked.closed.has_value(); });
    return asked.status();
  }
  // The latest call, once the server has `count`.
  Served& await_calls(size_t count) {
    until([&] { return served.size() >= count; });
    return served.at(count - 1);
  }
  // Each end sees, and answers, what the other has sent so far.
  void settle(Peer& peer) {
    for (int i = 0; i < 3; ++i) {
      EXPECT_TRUE(status_of(peer.open("/", {{":method", "PUT"}}).end()).starts_with("13 "));
    }
  }

  net::TestLoop test;
  Server server;
  uint16_t port = 0;
};

class SteppedRig : public RigBase, private net::LoopDriver {
 public:
  explicit SteppedRig(ServerOptions options = usual_options())
      : server(loop, std::move(options), make_handler()) {}

  Peer& connect(size_t window_bytes = kPeerWindowBytes) {
    const auto& peer = peers_.emplace_back(std::make_shared<Peer>(window_bytes));
    peer->local = server.adopt(peer);
    peer->ended = peer->local == nullptr;
    return *peer;
  }
  void step() {
    loop.step([this] { exchange(); });
  }
  // Lets the time pass, with steps before and after.
  void pass(std::chrono::milliseconds time) {
    for (int i = 0; i < 8; ++i) {
      if (i == 4) time_ += time;
      step();
    }
  }

 private:
  Monotonic now() const override { return time_; }
  void wake() override {}

  Monotonic time_{0};

 public:
  net::EventLoop loop{this};
  Server server;
};

// An HTTP/2 frame.
inline std::string raw_frame(uint8_t type, uint8_t flags, uint32_t stream, std::string_view body) {
  std::string frame;
  ByteWriter out(frame);
  out.u32_be(static_cast<uint32_t>(body.size()) << 8 | type);
  out.u8(flags);
  out.u32_be(stream);
  out.raw(body);
  return frame;
}

}  // namespace kvorum::grpc
