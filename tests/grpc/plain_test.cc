// The times that a plain HTTP request may take. tests/etcd/gateway_test.py covers its framing.

#include "tests/grpc/rig.h"

namespace kvorum::grpc {
namespace {

using namespace std::chrono_literals;

// "/stream" begins a reply at once, and never ends it. Other paths answer a complete request.
class WholeBodyHandler final : public ExchangeHandler {
 public:
  explicit WholeBodyHandler(Exchange& exchange)
      : exchange_(exchange), streams_(exchange.metadata(":path") == "/stream") {
    if (!streams_) return;
    exchange.begin_reply({});
    exchange.write_chunk("first");
  }

  size_t measure_message(std::string_view) override { return 0; }
  void on_message(std::string_view body) override { bytes_ = body.size(); }
  void on_input_end() override {
    if (!streams_) exchange_.reply({}, std::to_string(bytes_));
  }

 private:
  Exchange& exchange_;
  const bool streams_;
  size_t bytes_ = 0;
};

ServerOptions plain_options() {
  ServerOptions options = usual_options();
  options.plain_http = [](Exchange& each) { return std::make_shared<WholeBodyHandler>(each); };
  return options;
}

Peer& http1_peer(SteppedRig& rig, std::string_view bytes) {
  Peer& peer = rig.connect();
  peer.speaks = false;
  peer.unsent = bytes;
  return peer;
}

TEST(PlainHttp, GivesUpOnSlowBodiesAndReadersButNotOnQuietStreams) {
  SteppedRig rig(plain_options());
  const Peer& slow = http1_peer(rig, "POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\nx");
  const Peer& idle = http1_peer(rig, "GET / HTTP/1.1\r\n\r\n\r\n");
  const Peer& quiet = http1_peer(rig, "POST /stream HTTP/1.1\r\nContent-Length: 2\r\n\r\nx");
  Peer& deaf = http1_peer(rig, "GET /stream HTTP/1.1\r\n\r\n");
  deaf.reads = false;
  Asked& slow_stream = rig.connect().open("/", {{"content-type", "text/plain"}}).send("x");
  rig.pass(70s);
  EXPECT_EQ(slow.latest, "");
  EXPECT_FALSE(deaf.ended || slow_stream.closed);
  rig.pass(10s);
  EXPECT_TRUE(slow.latest.starts_with("HTTP/1.1 408 ")) << slow.latest;
  EXPECT_EQ(slow_stream.headers[":status"], "408");
  EXPECT_TRUE(deaf.ended);
  rig.pass(1h);
  EXPECT_TRUE(slow.ended);
  EXPECT_FALSE(idle.ended || quiet.ended);
  EXPECT_TRUE(quiet.latest.ends_with("\r\n\r\n5\r\nfirst\r\n")) << quiet.latest;
}

TEST(PlainHttp, TheLastResponseOfAConnectionWaitsAsLongAsAnyOther) {
  SteppedRig rig(plain_options());
  Peer& peer = http1_peer(rig, "GET / HTTP/1.1\r\nConnection: close\r\n\r\n");
  peer.reads = false;
  rig.pass(70s);
  EXPECT_FALSE(peer.ended);
  rig.pass(20s);
  EXPECT_TRUE(peer.ended);
}

TEST(PlainHttp, TheHeadOfALaterRequestHasItsOwnTime) {
  SteppedRig rig(plain_options());
  Peer& peer = http1_peer(rig, "GET / HTTP/1.1\r\n\r\n");
  rig.pass(60s);
  peer.unsent = "GET / HT";
  rig.pass(9s);
  EXPECT_FALSE(peer.ended);
  rig.pass(2s);
  EXPECT_TRUE(peer.ended);
}

TEST(PlainHttp, LargeBodiesOfOneConnectionWaitForItsAllowance) {
  Rig rig(plain_options());
  size_t peak = 0;
  rig.server.on_growth = [&] { peak = std::max(peak, rig.server.held_bytes()); };
  Peer& peer = rig.connect();
  for (int i = 0; i < 64; ++i) {
    peer.open("/", {{"content-type", "text/plain"}}).send(std::string(kMiB, 'x')).end();
  }
  for (Asked& asked : peer.calls) {
    rig.status_of(asked);
    EXPECT_EQ(asked.body, std::to_string(kMiB));
  }
  EXPECT_LT(peak, 24 * kMiB);
}

}  // namespace
}  // namespace kvorum::grpc
