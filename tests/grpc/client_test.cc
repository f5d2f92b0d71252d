#include "grpc/client.h"

#include "tests/grpc/rig.h"

namespace kvorum::grpc {
namespace {

class GrpcClient : public testing::Test {
 protected:
  bool until(const std::function<bool()>& done) {
    return rig.until([&] {
      EXPECT_TRUE(client.receive(std::exchange(peer.latest, {})));
      client.take_output(peer.unsent);
      return done();
    });
  }
  Status end_of(uint64_t tag) {
    until([&] { return ends.contains(tag); });
    return ends.at(tag);
  }
  Client::CallId open(std::string_view method, uint64_t tag) {
    const Client::CallId id = client.call(method, "first", tag, Client::Request::kOpen).value();
    const size_t before = rig.served.size();
    until([&] { return rig.served.size() > before; });
    return id;
  }
  void SetUp() override { peer.speaks = false; }

  Rig rig;
  Peer& peer = rig.connect();
  std::map<uint64_t, std::vector<std::string>> messages;
  std::map<uint64_t, Status> ends;
  Client client{{
      .authority = "test",
      .on_message = [&](uint64_t tag, std::string_view one) { messages[tag].emplace_back(one); },
      .on_end = [&](uint64_t tag,
                    const Status& end) { EXPECT_TRUE(ends.emplace(tag, end).second); },
  }};
};

TEST_F(GrpcClient, MakesUnaryAndStreamingCalls) {
  const std::string large = pattern(kTestMessageBytesMax);
  const Client::CallId stream = open("/echo", 1);
  ASSERT_TRUE(client.call("/echo", large, 2));
  EXPECT_TRUE(end_of(2).ok());
  EXPECT_TRUE(messages[2] == std::vector{large});
  client.send(stream, large);
  client.send(stream, "");
  client.end_request(stream);
  EXPECT_TRUE(end_of(1).ok());
  EXPECT_TRUE(messages[1] == (std::vector<std::string>{"first", large, ""}));
}

TEST_F(GrpcClient, SendsMetadataAndDecodesTheStatus) {
  rig.on_call = [](Call& call, Served&) {
    call.finish({Code::kUnauthenticated, std::string(call.metadata("token")) + "\n\xff"});
    return false;
  };
  const Header metadata[] = {{"token", "100%"}};
  ASSERT_TRUE(client.call("/any", "", 1, Client::Request::kOpen, metadata));
  EXPECT_EQ(end_of(1).code, Code::kUnauthenticated);
  EXPECT_EQ(end_of(1).message, "100%\n\xff");
}

TEST_F(GrpcClient, ReportsAnAbortedCall) {
  open("/hold", 1);
  open("/hold", 2);
  rig.served[0].call->abort(true);
  rig.served[1].call->abort(false);
  EXPECT_EQ(end_of(1).code, Code::kUnavailable);
  EXPECT_EQ(end_of(2).code, Code::kInternal);
}

TEST_F(GrpcClient, HearsNothingMoreOfACancelledCall) {
  const Client::CallId begun = open("/hold", 1);
  reply(*rig.served[0].call, "on its way");
  client.cancel(begun);
  client.send(begun, "ignored");
  client.cancel(client.call("/echo", "never sent", 2).value());
  ASSERT_TRUE(client.call("/echo", "", 3));
  EXPECT_TRUE(end_of(3).ok());
  EXPECT_EQ(rig.served.size(), 2);
  EXPECT_EQ(rig.served[0].call, nullptr);
  EXPECT_EQ(messages.size(), 1);
  EXPECT_EQ(ends.size(), 1);
}

TEST_F(GrpcClient, LeavesTheBacklogOfAThrottledCallWithTheServer) {
  const Client::CallId id = open("/hold", 1);
  client.throttle(id, true);
  Call& call = *rig.served[0].call;
  for (int i = 0; i < 48; ++i) reply(call, pattern(Client::kWindowBytes / 16 - Prefix::kBytes));
  until([&] { return messages[1].size() >= 16; });
  ASSERT_TRUE(client.call("/echo", pattern(kMiB), 2));
  EXPECT_TRUE(end_of(2).ok());
  EXPECT_EQ(call.unsent_bytes(), 2 * Client::kWindowBytes);
  client.throttle(id, false);
  EXPECT_TRUE(until([&] { return messages[1].size() == 48; }));
}

TEST_F(GrpcClient, PassesOnAnExceptionOfItsCallback) {
  Client failing({.authority = "test",
                  .on_message = [](uint64_t, std::string_view) { throw std::bad_alloc(); },
                  .on_end = nullptr});
  ASSERT_TRUE(failing.call("/echo", "boom", 1));
  failing.take_output(peer.unsent);
  std::string input;
  rig.until([&] {
    input += std::exchange(peer.latest, {});
    return input.find("boom") != std::string::npos;
  });
  EXPECT_THROW((void)failing.receive(input), std::bad_alloc);
  EXPECT_FALSE(failing.receive(""));
}

}  // namespace
}  // namespace kvorum::grpc
