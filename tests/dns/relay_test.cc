#include "frontend/dns/relay.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>

#include <atomic>
#include <thread>

#include "net/datagram_socket.h"
#include "net/timer.h"
#include "wire.h"

namespace kvorum::dns {
namespace {

using namespace std::chrono_literals;

constexpr int kPatienceMs = 30'000;

net::SocketAddress loopback(uint16_t port) {
  return net::resolve({"127.0.0.1", port, {}}, true).value().front();
}

bool is_readable(const net::Fd& socket, int milliseconds = kPatienceMs) {
  pollfd watched{socket.get(), POLLIN, 0};
  return poll(&watched, 1, milliseconds) == 1;
}

std::string framed(const std::string& message) {
  return wire_u16(static_cast<uint16_t>(message.size())) + message;
}

void send_all(const net::Fd& socket, const std::string& bytes) {
  ASSERT_EQ(send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL), ssize_t(bytes.size()));
}

std::string receive(const net::Fd& socket, size_t bytes = kMessageBytesMax, int flags = 0) {
  std::string message(bytes, '\0');
  const ssize_t size = is_readable(socket) ? recv(socket.get(), message.data(), bytes, flags) : 0;
  return message.substr(0, static_cast<size_t>(std::max<ssize_t>(size, 0)));
}

std::string receive_framed(const net::Fd& socket) {
  const std::string length = receive(socket, 2, MSG_WAITALL);
  return length.size() < 2 ? ""
                           : receive(socket, knot_wire_read_u16(octets_of(length)), MSG_WAITALL);
}

// A recursor whose replies the test writes.
struct MockRecursor {
  MockRecursor() {
    for (bool is_bound = false; !is_bound;) {
      udp = net::bound_datagram_socket({"127.0.0.1", 0, {}}).value();
      tcp = net::Fd(socket(AF_INET, SOCK_STREAM, 0));
      const net::SocketAddress own = loopback(net::local_port(udp.get()));
      is_bound = bind(tcp.get(), own.get(), own.size) == 0 && listen(tcp.get(), 8) == 0;
    }
  }
  std::string address() const { return net::local_text(udp.get()); }

  static std::string reply_to(const std::string& bytes, uint16_t code, const char* ip) {
    Query query;
    Message message;
    EXPECT_TRUE(query.parse(bytes));
    message.begin_reply(query, 512, std::nullopt);
    if (code == 0) message.add(query.name(), KNOT_RRTYPE_A, 9, ip);
    return std::string(message.finish(code));
  }

  // Returns the name that was asked for. A reply with a wrong id comes first.
  std::string answer(uint16_t code = 0) const {
    std::string query(1500, '\0');
    net::SocketAddress peer{{}, sizeof peer.storage};
    auto* from = reinterpret_cast<sockaddr*>(&peer.storage);
    if (!is_readable(udp)) return "nothing";
    query.resize(size_t(recvfrom(udp.get(), query.data(), query.size(), 0, from, &peer.size)));
    std::string stray = reply_to(query, 0, "\6\6\6\6");
    stray[0] ^= 1;
    for (const std::string& reply : {stray, reply_to(query, code, "\1\2\3\4")}) {
      sendto(udp.get(), reply.data(), reply.size(), 0, from, peer.size);
    }
    return name_text(std::string_view(query).substr(KNOT_WIRE_HEADER_SIZE));
  }

  net::Fd udp;
  net::Fd tcp;
};

class Relayed : public testing::Test, public Model {
 protected:
  enum class Owner : uint8_t { kAnswers, kFails, kWaits };

  void SetUp() override {
    add_instances("web", 300);
    set("ext/1", "host.example:80");
    options_.ask_timeout = options_.recursor_timeout = 60s;
    do {
      port_ = net::local_port(MockRecursor().udp.get());
    } while (!relay_.listen({"127.0.0.1", port_, {}}));
    udp_ = connected(SOCK_DGRAM);
    timer_.every(1ms);
    thread_ = std::thread([this] { loop_.run(); });
  }
  void TearDown() override {
    loop_.stop();
    thread_.join();
  }

  void in_loop(const std::function<void()>& task) {
    task_ = &task;
    while (task_ != nullptr) std::this_thread::yield();
  }
  void run_task() {
    if (const auto* task = task_.load()) {
      (*task)();
      task_ = nullptr;
    }
  }
  void configure(Owner owner = Owner::kAnswers) {
    in_loop([&] {
      owner_ = owner;
      EXPECT_TRUE(relay_.configure(options_));
    });
  }
  void take_query(const std::string& query, ReplyLimit limit, const Relay::Done& done) {
    if (owner_ == Owner::kFails) return done(std::nullopt);
    const auto all = [](const client::Record&) { return true; };
    std::string reply = domain_.answer(query, limit, registry, options_.consul, all);
    if (owner_ == Owner::kAnswers) return done(reply);
    waiting_.emplace_back([done, reply] { done(reply); });
  }
  void wait_for_queries(size_t count) {
    for (size_t seen = 0; seen < count;) in_loop([&] { seen = waiting_.size(); });
  }
  void answer_waiting() {
    in_loop([&] {
      for (const auto& answer : std::exchange(waiting_, {})) answer();
    });
  }

  net::Fd connected(int type) const {
    net::Fd link(socket(AF_INET, type, 0));
    const net::SocketAddress relay = loopback(port_);
    EXPECT_EQ(connect(link.get(), relay.get(), relay.size), 0);
    return link;
  }
  Reply ask(const std::string& query) {
    send_all(udp_, query);
    return Reply(receive(udp_));
  }

  Relay::Options options_;
  ConsulDomain domain_;
  Owner owner_ = Owner::kAnswers;
  std::vector<std::function<void()>> waiting_;
  std::atomic<const std::function<void()>*> task_{nullptr};
  net::EventLoop loop_;
  net::Timer timer_{loop_, [this] { run_task(); }};
  Relay relay_{loop_, std::bind_front(&Relayed::take_query, this), [](std::string_view) {}};
  uint16_t port_ = 0;
  net::Fd udp_;
  std::thread thread_;
};

TEST_F(Relayed, AnswersConsulsNamesAndRefusesOthers) {
  configure();
  EXPECT_EQ(ask(query_of("web.service.consul")).answers.size(), 3U);
  EXPECT_EQ(ask(query_of("web.service.consul", KNOT_RRTYPE_A, 8192)).answers.size(), 300U);
  EXPECT_EQ(ask(query_of("1.0.0.10.in-addr.arpa", KNOT_RRTYPE_PTR)).answers,
            Texts{"0 web.service.dc1.consul."});
  EXPECT_EQ(ask(query_of("1.9.0.10.in-addr.arpa", KNOT_RRTYPE_PTR)).code, KNOT_RCODE_REFUSED);
  EXPECT_EQ(ask(query_of("host.example")).code, KNOT_RCODE_REFUSED);
  EXPECT_EQ(ask(query_of("consul", KNOT_RRTYPE_AXFR)).code, KNOT_RCODE_NOTIMPL);
  EXPECT_EQ(ask(query_of("web.service.consul") + "x").code, KNOT_RCODE_FORMERR);
  options_.consul.domain = "example";
  configure();
  EXPECT_EQ(ask(query_of("web.service.example")).answers.size(), 3U);
  options_.recursors = {"/a/path"};
  in_loop([&] { EXPECT_FALSE(relay_.configure(options_)); });
}

TEST_F(Relayed, AnswersInOrderOverTcp) {
  const net::Fd tcp = connected(SOCK_STREAM);
  for (const Owner owner : {Owner::kAnswers, Owner::kWaits}) {
    configure(owner);
    send_all(tcp, framed(query_of("web.service.consul")) + framed(query_of("other.example")));
    if (owner == Owner::kWaits) {
      shutdown(tcp.get(), SHUT_WR);
      wait_for_queries(1);
      answer_waiting();
    }
    EXPECT_EQ(Reply(receive_framed(tcp)).answers.size(), 300U);
    EXPECT_EQ(Reply(receive_framed(tcp)).code, KNOT_RCODE_REFUSED);
  }
}

TEST_F(Relayed, FailsIfItsOwnerFailsOrIsLateOrIsBusy) {
  configure(Owner::kFails);
  EXPECT_EQ(ask(query_of("web.service.consul")).code, KNOT_RCODE_SERVFAIL);
  options_.ask_timeout = 1ms;
  configure(Owner::kWaits);
  EXPECT_EQ(ask(query_of("web.service.consul")).code, KNOT_RCODE_SERVFAIL);
  answer_waiting();
  options_.ask_timeout = 60s;
  configure(Owner::kWaits);
  for (size_t count = 1; count <= Relay::kWaitingMax; ++count) {
    send_all(udp_, query_of("web.service.consul"));
    if (count % 32 == 0) wait_for_queries(count);
  }
  EXPECT_EQ(ask(query_of("web.service.consul")).code, KNOT_RCODE_SERVFAIL);
}

TEST_F(Relayed, LimitsReflectionUnlessTheCookieIsValid) {
  options_.rate_limit = 30;
  configure(Owner::kWaits);
  const std::string query = query_of("web.service.consul", KNOT_RRTYPE_SRV, 65'535);
  for (int sent = 0; sent < 20; ++sent) send_all(udp_, query);
  wait_for_queries(20);
  answer_waiting();
  size_t bytes = 0;
  int truncated = 0;
  while (is_readable(udp_, 100)) {
    const Reply reply(receive(udp_));
    EXPECT_LE(reply.size, 4096U);
    bytes += reply.size;
    truncated += reply.truncated ? 1 : 0;
  }
  EXPECT_LT(bytes, 3 * 4096U);
  EXPECT_GT(truncated, 0);
  configure();
  const std::string hello = query_of("web.service.consul", KNOT_RRTYPE_A, 512, "8 bytes.");
  send_all(udp_, hello);  // one of the two may be dropped
  const std::string cookie = ask(hello).cookie;
  udp_ = connected(SOCK_DGRAM);
  const Reply reply = ask(query_of("web.service.consul", KNOT_RRTYPE_SRV, 8192, cookie));
  EXPECT_GT(reply.answers.size(), 120U);
  EXPECT_LE(reply.size, 8192U);
  EXPECT_EQ(reply.cookie.substr(0, 8), "8 bytes.");
}

TEST_F(Relayed, BeginsWithAnyRecursorIfAsked) {
  const std::array<MockRecursor, 2> recursors;
  options_.recursors = {recursors[0].address(), recursors[1].address()};
  options_.shuffles_recursors = true;
  options_.recursor_timeout = 0s;
  configure();
  std::set<size_t> asked;
  for (int round = 0; round < 64 && asked.size() < 2; ++round) {
    send_all(udp_, query_of("host.example"));
    size_t first = 0;
    while (!is_readable(recursors[first].udp, 1)) first = 1 - first;
    recursors[first].answer();
    asked.insert(first);
    EXPECT_EQ(Reply(receive(udp_)).answers, Texts{"9 1.2.3.4"});
  }
  EXPECT_EQ(asked.size(), 2U);
}

TEST_F(Relayed, AsksTheNextRecursorIfOneFails) {
  const MockRecursor first;
  const MockRecursor second;
  options_.recursors = {first.address(), second.address()};
  configure();
  for (const std::string name : {"host.example.", "1.9.0.10.in-addr.arpa."}) {
    send_all(udp_, query_of(name));
    EXPECT_EQ(first.answer(KNOT_RCODE_SERVFAIL), name);
    EXPECT_EQ(second.answer(), name);
    const std::string reply = receive(udp_);
    EXPECT_EQ(reply.substr(0, 2), query_of(name).substr(0, 2));
    EXPECT_EQ(Reply(reply).answers, Texts{"9 1.2.3.4"});
    EXPECT_TRUE(Reply(reply).recurses);
  }
  options_.recursor_timeout = 10ms;
  configure();
  EXPECT_EQ(ask(query_of("host.example")).code, KNOT_RCODE_SERVFAIL);
  EXPECT_EQ(ask(query_of("ext.service.consul")).answers, Texts{"0 host.example."});
}

TEST_F(Relayed, FollowsAnExternalHostName) {
  const MockRecursor recursor;
  options_.recursors = {recursor.address()};
  configure();
  send_all(udp_, query_of("ext.service.consul"));
  EXPECT_EQ(recursor.answer(), "host.example.");
  EXPECT_EQ(Reply(receive(udp_)).answers, (Texts{"0 host.example.", "9 1.2.3.4"}));
}

TEST_F(Relayed, RecursesOverTcpForAClientOfTcp) {
  const MockRecursor recursor;
  options_.recursors = {recursor.address()};
  configure();
  const net::Fd tcp = connected(SOCK_STREAM);
  send_all(tcp, framed(query_of("host.example")));
  ASSERT_TRUE(is_readable(recursor.tcp));
  const net::Fd link(accept(recursor.tcp.get(), nullptr, nullptr));
  send_all(link, framed(MockRecursor::reply_to(receive_framed(link), 0, "\1\2\3\4")));
  EXPECT_EQ(Reply(receive_framed(tcp)).answers, Texts{"9 1.2.3.4"});
}

}  // namespace
}  // namespace kvorum::dns
