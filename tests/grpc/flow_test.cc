// Flow control in both directions, and the memory that the server reports.
#include <algorithm>

#include "grpc/server_connection.h"
#include "tests/grpc/rig.h"

namespace kvorum::grpc {
namespace {

using namespace std::chrono_literals;

constexpr size_t kAdmittedMiB = ServerConnection::kAllowanceBytes / kMiB;

size_t count_with_message(const RigBase& rig) {
  return std::ranges::count_if(rig.served, [](const Served& one) { return !one.messages.empty(); });
}

TEST(GrpcFlow, AdmitsLargeRequestsInOrderAsEarlierOnesAreAnswered) {
  constexpr size_t kCalls = 3 * kAdmittedMiB;
  Rig rig;
  size_t held_max = 0;
  rig.server.on_growth = [&] { held_max = std::max(held_max, rig.server.held_bytes()); };
  Peer& peer = rig.connect();
  const std::string message = pattern(kMiB);
  for (size_t i = 0; i < kCalls; ++i) peer.unary("/hold", message);
  rig.until([&] { return count_with_message(rig) >= kAdmittedMiB; });
  EXPECT_EQ(rig.status_of(peer.unary("/echo", "small ones pass")), "0");
  rig.settle(peer);
  EXPECT_EQ(count_with_message(rig), kAdmittedMiB);
  EXPECT_GE(peer.calls[kAdmittedMiB].unsent_bytes(), kMiB - 2 * ServerCall::kWindowBytes);
  for (size_t i = 0; i < kCalls; ++i) {
    Served& served = rig.served[i];
    ASSERT_TRUE(rig.until([&] { return served.input_ends == 1; })) << i;
    EXPECT_TRUE(served.messages.at(0) == message);
    EXPECT_LE(count_with_message(rig), i + kAdmittedMiB);
    served.call->finish({});
  }
  EXPECT_GT(held_max, kMiB);
  EXPECT_LT(held_max, ServerConnection::kAllowanceBytes + 4 * kMiB);
}

TEST(GrpcFlow, PassesTheAllowanceOnWhenCallsAreCancelledOrPaused) {
  Rig rig;
  Peer& peer = rig.connect();
  for (size_t i = 0; i < kAdmittedMiB + 2; ++i) peer.open("/hold").send(encode_prefix(kMiB));
  rig.settle(peer);
  Asked& last = peer.unary("/echo", pattern(kMiB));
  rig.settle(peer);
  EXPECT_GT(last.unsent_bytes(), kMiB / 2);
  peer.calls[kAdmittedMiB].cancel();
  rig.served[kAdmittedMiB + 1].call->pause_input(true);
  peer.calls[0].cancel();
  EXPECT_EQ(rig.status_of(last), "0");
}

TEST(GrpcFlow, StreamsThatStayOpenKeepNoAllowance) {
  Rig rig;
  Peer& peer = rig.connect();
  rig.on_call = [](Call& call, Served& served) {
    if (call.method() == "/watch") served.after_message = [&] { reply(call, "created"); };
    return true;
  };
  const std::string message = pattern(kTestMessageBytesMax);
  for (size_t i = 0; i < kAdmittedMiB / 2 + 1; ++i) {
    peer.open("/hold").send(framed(message));
    peer.unary("/watch", message);
  }
  EXPECT_TRUE(rig.until([&] { return count_with_message(rig) == peer.calls.size(); }));
}

TEST(GrpcFlow, AdmitsAMessageThatIsLargerThanTheAllowance) {
  Rig rig({.connections_max = 1, .message_bytes_max = 2 * ServerConnection::kAllowanceBytes});
  rig.connect().unary("/hold", pattern(ServerConnection::kAllowanceBytes + 1));
  EXPECT_TRUE(rig.until([&] { return count_with_message(rig) == 1; }));
}

TEST(GrpcFlow, HoldsOneWindowWhileInputIsPaused) {
  Rig rig;
  rig.on_call = [](Call& call, Served& served) {
    served.after_message = [&] { call.pause_input(served.messages.size() == 1); };
    return true;
  };
  Peer& peer = rig.connect();
  rig.settle(peer);
  Asked& asked = peer.open("/hold");
  for (int i = 0; i < 1000; ++i) asked.send(framed(pattern(995)));
  asked.end();
  rig.settle(peer);
  Served& served = rig.served.at(0);
  EXPECT_EQ(served.messages.size(), 1);
  EXPECT_EQ(asked.unsent_bytes(), 1'000'000 - ServerCall::kWindowBytes);
  served.call->pause_input(false);
  EXPECT_EQ(served.messages.size(), 1);
  EXPECT_TRUE(rig.until([&] { return served.input_ends == 1; }));
  EXPECT_EQ(served.messages.size(), 1000);
}

TEST(GrpcFlow, ReportsTheEndOfInputOnlyAfterThePause) {
  Rig rig;
  rig.on_call = [](Call& call, Served&) {
    call.pause_input(true);
    return true;
  };
  Peer& peer = rig.connect();
  Asked& asked = peer.unary("/echo", "waits");
  rig.settle(peer);
  EXPECT_EQ(rig.served.at(0).input_ends, 0);
  rig.served[0].call->pause_input(false);
  EXPECT_EQ(rig.status_of(asked), "0");
  EXPECT_EQ(asked.body, framed("waits"));
}

// Before it has seen our settings, a client may use HTTP/2's larger default window.
TEST(GrpcFlow, ReopensAWindowThatTheSettingsHaveClosed) {
  SteppedRig rig;
  Asked& asked = rig.connect().open("/hold");
  for (int i = 0; i < 40; ++i) asked.send(framed(pattern(995)));
  rig.pass(0ms);
  asked.send(framed("more"));
  rig.pass(0ms);
  EXPECT_EQ(rig.served.at(0).messages.size(), 41);
}

TEST(GrpcFlow, AStalledStreamBlocksNoOtherAndDrainsLater) {
  Rig rig;
  Peer& peer = rig.connect();
  Asked& stalled = peer.open("/hold");
  stalled.stall(true);
  Served& served = rig.await_calls(1);
  const std::string message = pattern(kMiB);
  reply(*served.call, message);
  served.call->want_drained();
  EXPECT_EQ(rig.status_of(peer.unary("/echo", message)), "0");
  EXPECT_EQ(served.call->unsent_bytes(), framed(message).size() - kPeerWindowBytes);
  EXPECT_EQ(served.drains, 0);
  stalled.stall(false);
  EXPECT_TRUE(rig.until([&] { return stalled.body.size() == framed(message).size(); }));
  rig.settle(peer);
  EXPECT_EQ(served.drains, 1);
  served.call->want_drained();
  EXPECT_EQ(served.drains, 1);
  EXPECT_TRUE(rig.until([&] { return served.drains == 2; }));
}

TEST(GrpcFlow, SendsTheStatusWithoutAWindow) {
  Rig rig;
  Peer& peer = rig.connect();
  Asked& asked = peer.open("/hold");
  asked.stall(true);
  Call& call = *rig.await_calls(1).call;
  reply(call, pattern(kPeerWindowBytes - Prefix::kBytes));
  rig.until([&] { return asked.body.size() == kPeerWindowBytes; });
  call.finish({Code::kUnavailable, "stopped"});
  EXPECT_EQ(rig.status_of(asked), "14 stopped");
}

TEST(GrpcFlow, StreamsTakeTurnsAndLittleWaitsInTheConnection) {
  SteppedRig rig;
  Peer& peer = rig.connect(16 * kMiB);
  Asked& huge = peer.open("/hold");
  Asked& small = peer.open("/hold");
  rig.pass(0ms);
  peer.reads = false;
  reply(*rig.served.at(0).call, pattern(8 * kMiB));
  rig.pass(0ms);
  EXPECT_LT(peer.local->output_bytes(), kMiB / 3);
  reply(*rig.served.at(1).call, pattern(100'000));
  peer.reads = true;
  peer.local->feed("");
  rig.step();
  EXPECT_EQ(small.body.size(), Prefix::kBytes + 100'000);
  EXPECT_LT(huge.body.size(), 2 * kMiB);
}

TEST(GrpcFlow, StreamsALongMessageInSlices) {
  Rig rig;
  const std::string message = pattern(4 * kMiB);
  size_t written = 0;
  rig.on_call = [&](Call& call, Served& served) {
    call.begin_message(message.size());
    call.want_drained();
    served.when_drained = [&] {
      const std::string slice = message.substr(written, 100'000);
      served.drains % 2 == 0 ? call.write(slice) : call.write(std::make_shared<std::string>(slice));
      written += slice.size();
      written < message.size() ? call.want_drained() : call.finish({});
    };
    return true;
  };
  Asked& asked = rig.connect().unary("/hold", "");
  EXPECT_EQ(rig.status_of(asked), "0");
  EXPECT_TRUE(asked.body == framed(message));
}

TEST(GrpcMemory, CountsSharedBytesOnceAndDividesThemAmongTheHolders) {
  SteppedRig rig;
  for (int i = 0; i < 4; ++i) rig.connect().open("/hold").stall(true);
  rig.pass(0ms);
  const auto event = std::make_shared<const std::string>(pattern(4 * kMiB));
  for (Served& served : rig.served) {
    served.call->begin_message(event->size());
    served.call->write(event);
  }
  rig.pass(0ms);
  EXPECT_EQ(rig.server.held_bytes() / kMiB, 4);
  const auto holders = rig.server.holders();
  ASSERT_EQ(holders.size(), 4);
  for (const auto& holder : holders) {
    EXPECT_EQ(holder.bytes / kMiB, 1);
    EXPECT_TRUE(rig.server.evict(holder.id));
    EXPECT_FALSE(rig.server.evict(holder.id));
  }
  EXPECT_EQ(rig.server.held_bytes(), 0);
  EXPECT_EQ(event.use_count(), 1);
}

TEST(GrpcMemory, CountsWhatAQuietHandlerHolds) {
  SteppedRig rig;
  rig.connect().open("/hold");
  rig.pass(0ms);
  size_t reported = 0;
  rig.server.on_growth = [&] { reported = rig.server.held_bytes(); };
  rig.served.at(0).held_bytes = kMiB;
  rig.pass(1s);
  EXPECT_GT(reported, kMiB);
  EXPECT_FALSE(rig.server.holders().at(0).trusted);
  reply(*rig.served[0].call, "");
  EXPECT_TRUE(rig.server.holders().at(0).trusted);
}

TEST(GrpcMemory, EvictsAConnectionWhileItsHandlerWrites) {
  Rig rig;
  rig.server.on_growth = [&] {
    if (rig.server.held_bytes() < kMiB) return;
    EXPECT_TRUE(rig.server.evict(rig.server.holders().at(0).id));
    EXPECT_EQ(rig.server.held_bytes(), 0);
  };
  rig.on_call = [](Call& call, Served& served) {
    served.after_message = [&] {
      call.begin_message(4 * kMiB);
      for (int i = 0; i < 4; ++i) call.write(pattern(kMiB));
      call.finish({});
    };
    return true;
  };
  Peer& peer = rig.connect();
  for (int i = 0; i < 3; ++i) peer.unary("/hold", "");
  EXPECT_TRUE(rig.until([&] { return peer.ended; }));
  EXPECT_EQ(count_with_message(rig), 1);
  for (const Served& served : rig.served) EXPECT_EQ(served.call, nullptr);
  EXPECT_EQ(rig.server.held_bytes(), 0);
}

TEST(GrpcMemory, NamesAReaderThatHasStalled) {
  SteppedRig rig;
  rig.connect().open("/hold").stall(true);
  rig.connect().open("/hold");
  rig.pass(1min);
  reply(*rig.served.at(0).call, pattern(kMiB));
  EXPECT_FALSE(rig.server.stalled_reader());
  rig.pass(1s);
  EXPECT_FALSE(rig.server.stalled_reader());
  rig.pass(2s);
  const auto stalled = rig.server.stalled_reader();
  ASSERT_TRUE(stalled);
  EXPECT_EQ(stalled->id, rig.server.holders().at(0).id);
}

}  // namespace
}  // namespace kvorum::grpc
