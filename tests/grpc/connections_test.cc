// The limits of connections, and the planned stop.
#include <algorithm>

#include "tests/grpc/rig.h"

namespace kvorum::grpc {
namespace {

using namespace std::chrono_literals;

constexpr uint8_t kHeadersFrame = 1;
constexpr uint8_t kResetFrame = 3;
constexpr uint8_t kSettingsFrame = 4;
constexpr uint8_t kPingFrame = 6;
constexpr uint8_t kEndHeadersFlag = 4;
// POST, http, the path "/" and the authority "a", in HPACK.
constexpr std::string_view kRawHeaders = "\x83\x86\x84\x01\x01\x61";

Peer& raw(Peer& peer, std::string_view bytes) {
  peer.speaks = false;
  peer.unsent = bytes;
  return peer;
}

std::string raw_greeting() {
  return std::string(Session::kPreface) + raw_frame(kSettingsFrame, 0, 0, "");
}

TEST(GrpcConnections, ServesThousandsOfCallsAtOnce) {
  Rig rig;
  Peer& peer = rig.connect();
  for (int i = 0; i < 5000; ++i) peer.open("/echo");
  rig.await_calls(5000);
  for (Asked& asked : peer.calls) asked.send(framed(std::to_string(asked.id()))).end();
  for (Asked& asked : peer.calls) {
    ASSERT_EQ(asked.closed ? asked.status() : rig.status_of(asked), "0");
    ASSERT_EQ(asked.body, framed(std::to_string(asked.id())));
  }
}

TEST(GrpcConnections, SurvivesAFloodOfCancelledCalls) {
  Rig rig;
  Peer& peer = rig.connect();
  for (int i = 0; i < 5000; ++i) peer.open("/hold");
  rig.await_calls(5000);
  for (Asked& asked : peer.calls) asked.cancel();
  EXPECT_EQ(rig.status_of(peer.unary("/echo", "")), "0");
  EXPECT_TRUE(std::ranges::none_of(rig.served, &Served::call));
  EXPECT_LT(rig.server.held_bytes(), kMiB / 8);
}

TEST(GrpcConnections, ClosesAClientThatKeepsCallingWithoutReading) {
  SteppedRig rig;
  Peer& peer = raw(rig.connect(), raw_greeting());
  peer.reads = false;
  const std::string cancel("\0\0\0\x08", 4);
  for (uint32_t id = 1; id < 400'000 && !peer.ended; id += 2) {
    peer.unsent += raw_frame(kHeadersFrame, kEndHeadersFlag, id, kRawHeaders);
    if (id % 2000 != 1999) continue;
    rig.step();
    for (uint32_t old = id - 1998; old <= id; old += 2) {
      peer.unsent += raw_frame(kResetFrame, 0, old, cancel);
    }
    ASSERT_LT(rig.server.held_bytes(), 32 * kMiB);
  }
  EXPECT_TRUE(peer.ended);
}

TEST(GrpcConnections, AnswersPingsWhileIdle) {
  SteppedRig rig;
  Peer& peer = raw(rig.connect(), raw_greeting());
  rig.pass(1h);
  for (int i = 0; i < 2000; ++i) {
    peer.latest.clear();
    peer.unsent = raw_frame(kPingFrame, 0, 0, "12345678");
    rig.step();
    ASSERT_EQ(peer.latest, raw_frame(kPingFrame, 1, 0, "12345678"));
  }
}

TEST(GrpcConnections, TellsAnHttp1ClientWhatThePortSpeaks) {
  Rig rig;
  Peer& peer = raw(rig.connect(), "PUT / HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(rig.until([&] { return peer.ended; }));
  EXPECT_TRUE(peer.latest.starts_with("HTTP/1.1 415 ")) << peer.latest;
  EXPECT_TRUE(peer.latest.ends_with("\r\n\r\nThis port speaks only gRPC.\n"));
}

TEST(GrpcConnections, EndsWithItsCallsAfterAMalformedFrame) {
  Rig rig;
  Peer& peer = rig.connect();
  peer.open("/hold");
  rig.settle(peer);
  peer.unsent += raw_frame(kPingFrame, 0, 0, "short");
  EXPECT_TRUE(rig.until([&] { return peer.ended; }));
  EXPECT_EQ(rig.served.at(0).call, nullptr);
  EXPECT_EQ(rig.status_of(rig.connect().unary("/echo", "")), "0");
}

TEST(GrpcConnections, ResetsOnlyTheStreamOfAMalformedRequest) {
  Rig rig;
  Peer& peer = rig.connect();
  Asked& asked = peer.unary("/echo", "", {{"connection", "close"}});
  EXPECT_EQ(rig.status_of(asked), "");
  EXPECT_TRUE(rig.served.empty());
  EXPECT_EQ(rig.status_of(peer.unary("/echo", "")), "0");
}

TEST(GrpcConnections, ClosesClientsThatDoNotGetToThePoint) {
  SteppedRig rig;
  Peer* const slow[] = {
      &raw(rig.connect(), ""),
      &raw(rig.connect(), "PRI * HT"),
      &raw(rig.connect(), std::string(Session::kPreface)),
      &raw(rig.connect(), raw_greeting() + raw_frame(kHeadersFrame, 0, 1, kRawHeaders)),
      &raw(rig.connect(), "GET / HTTP/1.1\r\n"),
  };
  const Peer& idle = rig.connect();
  rig.pass(9s);
  for (const Peer* peer : slow) EXPECT_FALSE(peer->ended);
  rig.pass(2s);
  for (const Peer* peer : slow) EXPECT_TRUE(peer->ended);
  EXPECT_FALSE(idle.ended);
}

TEST(GrpcConnections, DisplacesStrangersFirstAndNeverABusyClient) {
  SteppedRig rig({.connections_max = 3, .message_bytes_max = 100});
  Peer& busy = rig.connect();
  busy.open("/echo").send(framed(""));
  Peer& idle = rig.connect();
  idle.unary("/echo", "");
  rig.pass(1s);
  Peer& stranger = rig.connect();
  rig.pass(1s);
  Peer& unanswered = rig.connect();
  EXPECT_TRUE(stranger.ended && stranger.session.is_over());
  EXPECT_FALSE(idle.ended);
  unanswered.open("/hold");
  rig.pass(1s);
  rig.connect().open("/echo").send(framed(""));
  EXPECT_TRUE(idle.ended);
  rig.pass(1s);
  EXPECT_TRUE(rig.connect().ended);
  rig.pass(10s);
  EXPECT_FALSE(rig.connect().ended);
  EXPECT_TRUE(unanswered.ended);
  EXPECT_FALSE(busy.ended);
}

TEST(GrpcConnections, ClosesANewSocketIfAllClientsAreBusy) {
  Rig rig({.connections_max = 1, .message_bytes_max = 100});
  Asked& asked = rig.connect().open("/echo");
  rig.await_calls(1);
  const Peer& late = rig.connect();
  EXPECT_TRUE(rig.until([&] { return late.ended; }));
  EXPECT_EQ(rig.status_of(asked.end()), "0");
}

TEST(GrpcDrain, ServesCallsThatAreOpenOrOnTheirWay) {
  Rig rig;
  Peer& peer = rig.connect();
  Peer& idle = rig.connect();
  Asked& open = peer.open("/hold");
  rig.settle(peer);
  rig.settle(idle);
  Asked& on_its_way = peer.unary("/echo", pattern(kMiB));
  peer.session.take_output(peer.unsent);
  rig.server.drain();
  EXPECT_FALSE(rig.dial().valid());
  EXPECT_EQ(rig.status_of(on_its_way), "0");
  EXPECT_TRUE(rig.until([&] { return idle.ended; }));
  EXPECT_EQ(rig.served.at(0).shutdowns, 1);
  EXPECT_EQ(rig.served.at(1).shutdowns, 1);
  EXPECT_FALSE(rig.server.is_drained() || peer.ended);
  reply(*rig.served[0].call, pattern(kMiB));
  rig.served[0].call->finish({Code::kUnavailable, "stopped"});
  EXPECT_FALSE(rig.server.is_drained());
  EXPECT_EQ(rig.status_of(open), "14 stopped");
  EXPECT_EQ(open.body.size(), Prefix::kBytes + kMiB);
  EXPECT_TRUE(rig.until([&] { return peer.ended && rig.server.is_drained(); }));
}

TEST(GrpcDrain, RefusesLateCallsOfAClientThatDoesNotListen) {
  SteppedRig rig;
  Peer& peer = rig.connect();
  peer.open("/hold");
  rig.pass(0ms);
  peer.reads = false;
  rig.server.drain();
  rig.pass(1s);
  Asked& late = peer.unary("/echo", "");
  rig.pass(0ms);
  peer.reads = true;
  peer.local->feed("");
  rig.pass(0ms);
  EXPECT_EQ(late.closed, Reset::kRefused);
  EXPECT_EQ(rig.served.size(), 1);
}

TEST(GrpcDrain, WaitsOnlyBrieflyForASilentClient) {
  SteppedRig rig;
  raw(rig.connect(), raw_greeting());
  const Peer& mute = raw(rig.connect(), "");
  rig.pass(0ms);
  EXPECT_TRUE(rig.server.is_drained());
  rig.server.drain();
  EXPECT_TRUE(mute.ended);
  rig.pass(500ms);
  EXPECT_FALSE(rig.server.is_drained());
  rig.pass(500ms);
  EXPECT_TRUE(rig.server.is_drained());
}

}  // namespace
}  // namespace kvorum::grpc
