// The peer port's answers to clients that do not belong there, and how a dialler reacts to such
// answers.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "peer/network.h"
#include "tests/peer/testing.h"

namespace kvorum::peer {
namespace {

using namespace std::string_literals;

const std::string kDoorSign =
    "-ERR this is the port where kvorum nodes talk to each other: clients connect to server.port";

class Strangers : public ::testing::Test {
 protected:
  void SetUp() override { a.start(); }
  // Returns the answer to `bytes`. The connection must end after it.
  std::string answer_to(const std::string& bytes) {
    BareSocket stranger(a.options.port);
    stranger.put(bytes);
    std::string line = stranger.line();
    EXPECT_TRUE(stranger.at_end());
    return line;
  }

  TestNode a{1};
};

TEST_F(Strangers, ThatAreNotNodesAreToldWhatThePortIsFor) {
  EXPECT_EQ(answer_to("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("PING\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("*1\r\n$4\r\nPING\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("\x16\x03\x01"), kDoorSign);
  EXPECT_TRUE(a.wait_note("a connection from 127.0.0.1 is not a kvorum node"));
}

TEST_F(Strangers, WithHostileFramesAreClosed) {
  EXPECT_EQ(answer_to("*1\r\n$9223372036854775807\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("*1000000000\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("*1\r\n*1\r\n*1\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("*7\r\n$6\r\nkvorum\r\n$9000\r\n"), kDoorSign);
  EXPECT_EQ(answer_to("$" + std::string(100'000, '1')), kDoorSign);
}

TEST_F(Strangers, ThatDoNotGreetInTimeAreClosed) {
  TestNode hasty(2);
  hasty.options.greeting_timeout = std::chrono::seconds(1);
  hasty.start();
  BareSocket silent(hasty.options.port);
  BareSocket half(hasty.options.port);
  half.put("*7\r\n$6\r\nkvorum\r\n");
  EXPECT_TRUE(silent.at_end());
  EXPECT_TRUE(half.at_end());
  // A node may be silent after its greeting.
  BareSocket node(hasty.options.port);
  EXPECT_EQ(node.greet(3, Purpose::kLink, 2), "welcome");
  BareSocket late(hasty.options.port);
  EXPECT_TRUE(late.at_end());
  node.put(encode(numbered(1)));
  EXPECT_EQ(number_of(hasty.message(1)), 1u);
}

TEST_F(Strangers, InGreatNumberDoNotKeepANodeOut) {
  std::vector<BareSocket> crowd;
  for (int i = 0; i < 300; ++i) crowd.emplace_back(a.options.port);
  BareSocket node(a.options.port);
  EXPECT_EQ(node.greet(2, Purpose::kLink, 1), "welcome");
  EXPECT_TRUE(crowd.front().at_end());
  node.put(encode(numbered(1)));
  EXPECT_EQ(number_of(a.message(1)), 1u);
}

TEST_F(Strangers, WithTheWrongSecretAreRefused) {
  BareSocket stranger(a.options.port);
  EXPECT_EQ(stranger.greet(2, Purpose::kLink, 1, "guess"),
            "-REFUSED wrong peer secret: configure the same secret on all nodes");
  EXPECT_TRUE(stranger.at_end());
  EXPECT_TRUE(a.wait_note(
      "refused a connection from 127.0.0.1: wrong peer secret: configure the same secret"));
}

TEST_F(Strangers, WithALinkThatSendRubbishAreClosed) {
  const std::string good = encode(envelope(2, 1, raft::TimeoutNow{}));
  for (const std::string& rubbish :
       {std::string("*1\r\n$4\r\nPING\r\n"), std::string("nonsense"), std::string("+OK\r\n"),
        std::string("*2\r\n$7\r\nforward\r\n$999999999999\r\n"),
        encode(envelope(3, 1, raft::TimeoutNow{})), encode(envelope(2, 3, raft::TimeoutNow{}))}) {
    BareSocket node(a.options.port);
    EXPECT_EQ(node.greet(2, Purpose::kLink, 1, "secret", good + rubbish + good), "welcome");
    EXPECT_TRUE(node.line().starts_with("-ERR received "));
    EXPECT_TRUE(node.at_end());
  }
  // Nothing after the invalid input was accepted.
  a.with([](Seen& seen) { EXPECT_EQ(seen.messages.size(), 6u); });
  EXPECT_TRUE(
      a.wait_note("closed the connection of node 2 from 127.0.0.1, which sent a message "
                  "from node 3 to node 1"));
}

TEST_F(Strangers, InAClosedPortNobodyIsWelcome) {
  const std::string closed =
      "-REFUSED clients of this node need a password and it has no peer secret, so its peer port "
      "is "
      "closed: set the same raft.secret on all nodes";
  BareSocket member(a.options.port);
  BareSocket stranger(a.options.port);
  EXPECT_EQ(member.greet(2, Purpose::kLink, 1), "welcome");
  EXPECT_EQ(stranger.greet(3, Purpose::kLink, 1), "welcome");
  a.knows({a.member(), {raft::NodeId(2), "", ""}});
  a.network->post_access({"", true, true});
  // A member's connection stays open, because without a secret no new one could replace it.
  EXPECT_EQ(stranger.line(), "-REFUSED the peer port was closed to nodes that are not members");
  member.put(encode(numbered(1)));
  EXPECT_EQ(number_of(a.message(1)), 1u);
  EXPECT_EQ(BareSocket(a.options.port).greet(2, Purpose::kLink, 1, ""), closed);
  EXPECT_EQ(answer_to(DiallerHandshake("").greeting()), closed);
  a.network->post_access({"new"});
  BareSocket again(a.options.port);
  EXPECT_EQ(again.greet(3, Purpose::kLink, 1, "new"), "welcome");
}

TEST_F(Strangers, WithoutAProofAreRefused) {
  const Identity guesser{raft::NodeId(2), std::string(kCluster), {"guess"}};
  for (const bool proves : {true, false}) {
    DiallerHandshake handshake(guesser, Purpose::kLink, raft::NodeId(1));
    BareSocket stranger(a.options.port);
    stranger.put(handshake.greeting());
    const std::string challenge = stranger.line();
    ASSERT_TRUE(challenge.starts_with("+PROVE ")) << challenge;
    const auto step = handshake.take({Frame::Kind::kStatus, {challenge.substr(1)}});
    stranger.put(proves ? std::get<std::string>(step) : encode(numbered(1)));
    EXPECT_EQ(stranger.line(),
              proves ? "-REFUSED wrong peer secret: configure the same secret on all nodes"
                     : "-ERR a proof of the peer secret is expected: prove <proof>");
    EXPECT_TRUE(stranger.at_end());
  }
  a.with([](Seen& seen) { EXPECT_TRUE(seen.messages.empty()); });
}

// How the handshake of a real dialler ends with a node that it does not belong to.
class Dialler : public ::testing::Test {
 protected:
  void dial() {
    a.start();
    b.start();
    b.knows({{raft::NodeId(1), a.address(), ""}});
  }

  TestNode a{1};
  TestNode b{2};
};

TEST_F(Dialler, OfAnotherClusterIsRefused) {
  b.identity.cluster = "ffffffffffffffffffffffffffffffff";
  dial();
  EXPECT_TRUE(b.wait_note("refuses this node: node 1 belongs to cluster 0011223344"));
  EXPECT_TRUE(a.wait_note("refused node 2 from 127.0.0.1: node 1 belongs to cluster"));
}

TEST_F(Dialler, WithTheWrongSecretIsRefused) {
  b.identity.access.secret = "other";
  dial();
  EXPECT_TRUE(b.wait_note("refuses this node: wrong peer secret"));
}

TEST_F(Dialler, OfANodeThatIsNotThereIsRefused) {
  a.start();
  b.start();
  b.knows({{raft::NodeId(3), a.address(), ""}});
  EXPECT_TRUE(b.wait_note("refuses this node: node 1 is here, not node 3"));
  b.with([](Seen& seen) { EXPECT_TRUE(seen.linked.empty()); });
}

TEST_F(Dialler, OfItselfIsRefused) {
  a.start();
  a.knows({{raft::NodeId(3), a.address(), ""}});
  EXPECT_TRUE(a.wait_note("refuses this node: this is node 1 itself"));
}

TEST_F(Dialler, OfARedisServerSaysSo) {
  BoundSocket redis;
  redis.listen();
  b.start();
  b.knows({{raft::NodeId(1), redis.address(), ""}});
  BareSocket server(redis);
  EXPECT_EQ(server.words().front(), "kvorum");
  server.put("-ERR unknown command 'kvorum', with args beginning with: '1'\r\n");
  EXPECT_TRUE(b.wait_note("refuses this node: this is not the peer port of a kvorum node"));
}

TEST_F(Dialler, OfSomethingThatSpeaksOtherwiseSaysSo) {
  BoundSocket other;
  other.listen();
  b.start();
  b.knows({{raft::NodeId(1), other.address(), ""}});
  BareSocket server(other);
  server.put("SSH-2.0-OpenSSH\r\n");
  EXPECT_TRUE(b.wait_note("its answer is not in the kvorum peer protocol"));
}

TEST_F(Dialler, WithoutAnAnswerSaysSoAndDialsAgain) {
  BoundSocket mute;
  mute.listen();
  b.options.greeting_timeout = std::chrono::seconds(1);
  b.start();
  b.knows({{raft::NodeId(1), mute.address(), ""}});
  BareLink first(mute);
  EXPECT_TRUE(b.wait_note("does not answer"));
  BareLink second(mute);
  second.welcome_as(1);
  EXPECT_TRUE(b.wait_linked(1));
}

// The listener at a member's address does not know the secret.
TEST_F(Dialler, TrustsOnlyNodesThatProveToBeMembers) {
  BoundSocket fake;
  fake.listen();
  b.start();
  b.knows({{raft::NodeId(1), fake.address(), ""}});
  const std::string nonce(64, '0');
  for (const std::string& answer : {"+OK kvorum 2 1 " + nonce, "+OK kvorum 1 1"s,
                                    "-REMOVED " + nonce + " go away", "-REMOVED go away"s}) {
    BareAcceptor listener(fake);
    for (const std::string& word : listener.greeting) EXPECT_NE(word, "secret");
    listener.put("+PROVE " + nonce + "\r\n");
    EXPECT_EQ(listener.words().at(0), "prove");
    listener.put(answer + "\r\n");
    EXPECT_TRUE(listener.at_end());
  }
  b.with([](Seen& seen) {
    EXPECT_TRUE(seen.refusals.empty());
    EXPECT_TRUE(seen.linked.empty());
  });
}

TEST_F(Dialler, NeverSendsTheSecret) {
  BoundSocket old;
  old.listen();
  b.start();
  b.knows({{raft::NodeId(1), old.address(), ""}});
  for (int i = 0; i < 4; ++i) {
    BareAcceptor listener(old);
    EXPECT_EQ(listener.greeting.at(1), "2");
    EXPECT_NE(listener.greeting.at(6), "secret");
    listener.put("-REFUSED this node speaks version 1 of the peer protocol, not 2\r\n");
  }
  EXPECT_TRUE(b.wait_note("this node speaks version 1"));
}

}  // namespace
}  // namespace kvorum::peer
