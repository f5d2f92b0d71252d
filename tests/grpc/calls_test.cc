// What a client and a handler see of each other.
#include <zlib.h>

#include "tests/grpc/rig.h"

namespace kvorum::grpc {
namespace {

using namespace std::chrono_literals;

std::string gzip_framed(std::string message) {
  z_stream stream{};
  EXPECT_EQ(deflateInit2(&stream, 1, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string packed(deflateBound(&stream, message.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(message.data());
  stream.avail_in = static_cast<uInt>(message.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return framed(packed).replace(0, 1, "\1");
}

TEST(GrpcCalls, EchoesMessagesOfEverySize) {
  Rig rig;
  Peer& peer = rig.connect();
  Asked& stream = peer.open("/echo");
  std::string all;
  for (const size_t size : {0, 1, 16379, 16380, 32763, 32764, 32768, 65536, 2 << 20, 7}) {
    const std::string message = pattern(size);
    Asked& asked = peer.unary("/echo", message);
    EXPECT_EQ(rig.status_of(asked), "0") << size;
    EXPECT_TRUE(asked.body == framed(message)) << size;
    all += asked.body;
  }
  EXPECT_EQ(rig.status_of(stream.send(all).end()), "0");
  EXPECT_TRUE(stream.body == all);
}

TEST(GrpcCalls, JoinsMessagesThatArriveByteByByte) {
  SteppedRig rig;
  Asked& asked = rig.connect().open("/hold");
  for (const char byte : framed("one") + framed("") + framed("two")) {
    asked.send({&byte, 1});
    rig.step();
  }
  EXPECT_EQ(rig.served.at(0).messages, (std::vector<std::string>{"one", "", "two"}));
}

TEST(GrpcCalls, SendsAllRepliesOfATurnInOneWrite) {
  SteppedRig rig;
  Peer& peer = rig.connect();
  rig.pass(0ms);
  peer.receives = 0;
  for (int i = 0; i < 20; ++i) peer.unary("/echo", "hello");
  rig.step();
  EXPECT_EQ(peer.receives, 1);
  for (Asked& asked : peer.calls) {
    EXPECT_EQ(asked.status(), "0");
    EXPECT_EQ(asked.header_blocks, 2);
    EXPECT_EQ(asked.headers["content-type"], "application/grpc");
  }
}

TEST(GrpcCalls, SendsWhatALaterHookWritesInTheSameTurn) {
  SteppedRig rig;
  Asked& asked = rig.connect().open("/hold");
  rig.pass(0ms);
  bool written = false;
  rig.loop.on_turn_end([&] {
    if (!std::exchange(written, true)) reply(*rig.served.at(0).call, "late");
  });
  rig.step();
  EXPECT_EQ(asked.body, framed("late"));
}

TEST(GrpcCalls, ShowsTheMethodTheMetadataAndTheEndpoints) {
  Rig rig;
  rig.connect().open("/a.B/C", {{"token", "secret"}, {"empty", ""}});
  const Call& call = *rig.await_calls(1).call;
  EXPECT_EQ(call.method(), "/a.B/C");
  EXPECT_EQ(call.metadata("token"), "secret");
  EXPECT_EQ(call.metadata("secret"), "");
  EXPECT_EQ(call.endpoints().local, "127.0.0.1:" + std::to_string(rig.port));
  EXPECT_TRUE(call.endpoints().peer_is_loopback);
}

TEST(GrpcCalls, SendsAnEarlyErrorAsTrailersOnlyAndStopsTheRequest) {
  Rig rig;
  rig.on_call = [](Call& call, Served&) {
    call.finish({Code::kNotFound, " no 100%\n\xc3\xa9 "});
    return false;
  };
  Asked& asked = rig.connect().unary("/any", pattern(kMiB));
  EXPECT_EQ(rig.status_of(asked), "5 %20no 100%25%0A%C3%A9%20");
  EXPECT_EQ(asked.header_blocks, 1);
  EXPECT_EQ(asked.headers[":status"], "200");
  EXPECT_TRUE(rig.until([&] { return rig.server.is_drained(); }));
}

TEST(GrpcCalls, AbortsSoThatTheClientKnowsWhetherToRepeat) {
  Rig rig;
  Peer& peer = rig.connect();
  for (const bool harmless : {true, false}) {
    Asked& asked = peer.unary("/hold", "");
    Call& call = *rig.await_calls(peer.calls.size()).call;
    call.begin_message(10);
    call.write("half");
    call.abort(harmless);
    EXPECT_EQ(rig.status_of(asked), "");
    EXPECT_EQ(asked.closed, harmless ? Reset::kRefused : Reset::kInternal);
    EXPECT_EQ(asked.body, "");
  }
}

TEST(GrpcCalls, RefusesEveryCallOfAConnectionThatHasARefusal) {
  ServerOptions options = usual_options();
  options.refusal = [](const net::Connection&) { return std::string_view("go away"); };
  Rig rig(options);
  EXPECT_EQ(rig.status_of(rig.connect().unary("/echo", "")), "7 go away");
  EXPECT_TRUE(rig.served.empty());
}

TEST(GrpcInput, RefusesBadHeadersWithoutAHandler) {
  struct Case {
    HeaderMap headers;
    std::string http_status;
    std::string status;
  };
  const Case cases[] = {
      {{{"content-type", "application/grpcx"}}, "415", ""},
      {{{":method", "PUT"}}, "405", "13 a gRPC request must have the method POST"},
      {{{"grpc-timeout", "5x"}}, "400", "13 malformed grpc-timeout: 5x"},
      {{{"grpc-encoding", "snappy"}},
       "200",
       "12 grpc: Decompressor is not installed for grpc-encoding \"snappy\""},
      {{{"token", std::string(17000, 'x')}}, "200", "8 the headers are larger than 16384 bytes"},
  };
  Rig rig;
  Peer& peer = rig.connect();
  for (const Case& one : cases) {
    Asked& asked = peer.unary("/echo", "", one.headers);
    EXPECT_EQ(rig.status_of(asked), one.status);
    EXPECT_EQ(asked.headers[":status"], one.http_status);
  }
  EXPECT_TRUE(rig.served.empty());
  EXPECT_EQ(rig.status_of(peer.unary("/echo", "", {{"content-type", "application/grpc+proto"}})),
            "0");
}

TEST(GrpcInput, RefusesABadMessageByItsPrefix) {
  Rig rig;
  Peer& peer = rig.connect();
  const auto status_after = [&](const std::string& prefix) {
    return rig.status_of(peer.open("/hold").send(prefix));
  };
  EXPECT_EQ(status_after(encode_prefix(kTestMessageBytesMax + 1)),
            "8 grpc: received message larger than max (2097153 vs. 2097152)");
  EXPECT_EQ(status_after(encode_prefix(9).replace(0, 1, "\1")),
            "13 grpc: compressed flag set with identity or empty encoding");
  EXPECT_EQ(status_after(encode_prefix(9).replace(0, 1, "\2")),
            "13 grpc: received unexpected payload format 2");
}

TEST(GrpcInput, RefusesHalfAMessageAtTheEnd) {
  Rig rig;
  Peer& peer = rig.connect();
  for (const size_t kept : {2, 5, 40000}) {
    Asked& asked = peer.open("/hold").send(framed("whole") + framed(pattern(kMiB)).substr(0, kept));
    EXPECT_EQ(rig.status_of(asked.end()), "13 the request ends within a message");
    EXPECT_EQ(rig.served.back().messages.size(), 1);
    EXPECT_EQ(rig.served.back().input_ends, 0);
  }
}

TEST(GrpcInput, AbortsIfAnErrorInterruptsAReply) {
  Rig rig;
  Asked& asked = rig.connect().open("/hold");
  rig.await_calls(1).call->begin_message(10);
  EXPECT_EQ(rig.status_of(asked.send(encode_prefix(kTestMessageBytesMax + 1))), "");
  EXPECT_EQ(asked.closed, Reset::kInternal);
}

TEST(GrpcInput, InflatesGzipUpToTheLimit) {
  Rig rig;
  Peer& peer = rig.connect();
  const auto call = [&](const std::string& body) -> Asked& {
    return peer.open("/echo", {{"grpc-encoding", "gzip"}}).send(body).end();
  };
  const std::string largest = pattern(kTestMessageBytesMax);
  Asked& good = call(gzip_framed("") + framed("plain") + gzip_framed(largest));
  EXPECT_EQ(rig.status_of(good), "0");
  EXPECT_TRUE(good.body == framed("") + framed("plain") + framed(largest));
  EXPECT_EQ(rig.status_of(call(gzip_framed(largest + "x"))),
            "8 grpc: received message after decompression larger than max 2097152");
  const std::string cut = gzip_framed("some text").substr(Prefix::kBytes, 15);
  EXPECT_EQ(rig.status_of(call(framed(cut).replace(0, 1, "\1"))),
            "13 grpc: failed to decompress the received message");
}

TEST(GrpcDeadlines, EndACallAndReleaseItsHandler) {
  SteppedRig rig;
  Peer& peer = rig.connect();
  Asked& patient = peer.unary("/hold", "", {{"grpc-timeout", "99999999H"}});
  Asked& later = peer.unary("/hold", "", {{"grpc-timeout", "700m"}});
  Asked& sooner = peer.unary("/hold", "", {{"grpc-timeout", "300000u"}});
  rig.pass(299ms);
  EXPECT_FALSE(sooner.closed);
  rig.pass(101ms);
  EXPECT_EQ(sooner.status(), "4 context deadline exceeded");
  EXPECT_EQ(rig.served.at(2).call, nullptr);
  EXPECT_FALSE(later.closed);
  rig.pass(300ms);
  EXPECT_EQ(later.status(), "4 context deadline exceeded");
  rig.pass(24h);
  EXPECT_FALSE(patient.closed);
}

TEST(GrpcDeadlines, FreeAReplyThatTheClientDoesNotTake) {
  SteppedRig rig;
  Asked& asked = rig.connect().unary("/hold", "", {{"grpc-timeout", "1S"}});
  asked.stall(true);
  rig.pass(0ms);
  reply(*rig.served.at(0).call, pattern(kMiB));
  rig.served.at(0).call->finish({});
  rig.pass(500ms);
  EXPECT_GT(rig.server.held_bytes(), kMiB);
  rig.pass(500ms);
  EXPECT_EQ(asked.closed, Reset::kCancelled);
  EXPECT_LT(rig.server.held_bytes(), kMiB / 8);
}

TEST(GrpcHandlers, AreNotCalledAfterTheyFinishAndAreReleasedLater) {
  Rig rig;
  rig.on_call = [](Call& call, Served& served) {
    served.after_message = [&] {
      call.want_drained();
      call.finish({});
      EXPECT_NE(served.call, nullptr);
      reply(call, "dropped");
      call.abort(false);
    };
    return true;
  };
  Asked& asked = rig.connect().open("/hold").send(framed("one") + framed("two")).end();
  EXPECT_EQ(rig.status_of(asked), "0");
  EXPECT_EQ(asked.body, "");
  const Served& served = rig.served.at(0);
  EXPECT_EQ(served.messages.size(), 1);
  EXPECT_EQ(served.input_ends + served.drains, 0);
  EXPECT_EQ(served.call, nullptr);
}

TEST(GrpcHandlers, AreReleasedWhenTheClientCancelsOrLeavesAndMayUseCallsThen) {
  Rig rig;
  Asked& witness = rig.connect().open("/hold");
  Served& first = rig.await_calls(1);
  Peer& peer = rig.connect();
  Asked& cancelled = peer.open("/hold");
  peer.open("/hold");
  rig.await_calls(3);
  for (size_t i = 1; i < 3; ++i) {
    rig.served[i].when_released = [&, i] {
      reply(*rig.served[i].call, "dropped");
      reply(*first.call, std::to_string(i));
    };
  }
  cancelled.cancel();
  EXPECT_TRUE(rig.until([&] { return witness.body == framed("1"); }));
  peer.socket.reset();
  EXPECT_TRUE(rig.until([&] { return witness.body == framed("1") + framed("2"); }));
}

TEST(GrpcHandlers, AreReleasedByCloseWhileAllCallsExist) {
  Rig rig;
  rig.connect().open("/hold");
  rig.connect().open("/hold");
  rig.await_calls(2);
  Call* const calls[] = {rig.served[0].call, rig.served[1].call};
  int releases = 0;
  for (size_t i = 0; i < 2; ++i) {
    rig.served[i].when_released = [&, i] {
      EXPECT_EQ(calls[1 - i]->method(), "/hold");
      calls[1 - i]->finish({});
      ++releases;
    };
  }
  rig.server.close();
  EXPECT_EQ(releases, 2);
  EXPECT_EQ(rig.server.held_bytes(), 0);
}

}  // namespace
}  // namespace kvorum::grpc
