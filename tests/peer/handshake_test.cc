#include "peer/handshake.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/peer/testing.h"

namespace kvorum::peer {
namespace {

Frame frame_of(const std::string& bytes) {
  FrameReader reader(kGreetingLimits);
  auto frame = reader.next(bytes);
  EXPECT_TRUE(frame.has_value() && frame->has_value());
  return frame && *frame ? std::move(**frame) : Frame{};
}

Identity identity(uint64_t node) {
  return {raft::NodeId(node), std::string(kCluster), {"secret"}};
}

struct Meeting {
  HandshakeStep dialler;
  HandshakeStep acceptor;
  std::string last_line;  // from the acceptor
};

// Dials node 1 and delivers everything that both sides send.
Meeting meet(DiallerHandshake& dialler, AcceptorHandshake& acceptor,
             const AcceptorContext& context) {
  std::string said = dialler.greeting();
  while (true) {
    Meeting ending{Welcome{}, acceptor.take(frame_of(said), context), ""};
    if (const auto* challenge = std::get_if<std::string>(&ending.acceptor)) {
      ending.last_line = *challenge;
    } else if (const auto* refusal = std::get_if<Refusal>(&ending.acceptor)) {
      ending.last_line = acceptor.refusal(*refusal);
    } else {
      ending.last_line = acceptor.welcome(context.identity.node);
    }
    ending.dialler = dialler.take(frame_of(ending.last_line));
    if (!std::holds_alternative<std::string>(ending.dialler)) return ending;
    said = std::get<std::string>(ending.dialler);
  }
}

// The dialler's result: empty if it is welcome.
std::string answer_to(DiallerHandshake dialler, const AcceptorContext& context) {
  AcceptorHandshake acceptor;
  const Meeting ending = meet(dialler, acceptor, context);
  const auto* refusal = std::get_if<Refusal>(&ending.dialler);
  EXPECT_EQ(refusal == nullptr, std::holds_alternative<Welcome>(ending.acceptor));
  return refusal == nullptr ? "" : refusal->code + " " + refusal->why;
}

class Handshake : public ::testing::Test {
 protected:
  std::string answer_to_dialler(Purpose purpose = Purpose::kLink, uint64_t to = 1) {
    return answer_to(DiallerHandshake(dialler, purpose, raft::NodeId(to)),
                     {acceptor, same_machine});
  }

  Identity dialler = identity(2);
  Identity acceptor = identity(1);
  bool same_machine = false;
};

TEST_F(Handshake, WelcomesANodeOfTheCluster) {
  for (const Purpose purpose : {Purpose::kLink, Purpose::kBulk, Purpose::kSnapshot}) {
    EXPECT_EQ(answer_to_dialler(purpose), "");
  }
  EXPECT_EQ(answer_to_dialler(Purpose::kLink, 0), "");
  EXPECT_EQ(answer_to(DiallerHandshake("secret"), {acceptor}), "");
}

TEST_F(Handshake, RefusesAnotherCluster) {
  dialler.cluster = "ffff";
  EXPECT_EQ(answer_to_dialler(),
            "REFUSED node 1 belongs to cluster 00112233445566778899aabbccddeeff, not to 'ffff': if "
            "it should replace member 1, start node 1 with an empty data folder and --join; "
            "otherwise remove member 1 or correct its address. The members of 'ffff' keep their "
            "data folders");
}

TEST_F(Handshake, RefusesADiallerThatWantsAnotherNode) {
  EXPECT_EQ(answer_to_dialler(Purpose::kLink, 3),
            "REFUSED node 1 is here, not node 3: another node uses this address now. If this "
            "lasts, remove the member that is gone, or correct its address");
}

TEST_F(Handshake, RefusesItself) {
  dialler.node = raft::NodeId(1);
  EXPECT_EQ(answer_to_dialler(),
            "REFUSED this is node 1 itself: the address leads back to its own node, or two nodes "
            "run on copies of one data folder; correct the address, or give one an empty folder "
            "and join");
}

TEST_F(Handshake, RefusesAWrongSecretBeforeAnythingIsTold) {
  dialler.access.secret = "Secret";
  dialler.cluster = "ffff";
  EXPECT_EQ(answer_to_dialler(),
            "REFUSED wrong peer secret: configure the same secret on all nodes");
  dialler.access.secret = "";
  EXPECT_TRUE(answer_to_dialler().starts_with("REFUSED "));
  acceptor.access = {"", false};
  dialler.access.secret = "secret";
  EXPECT_TRUE(answer_to_dialler().starts_with("REFUSED "));
}

TEST_F(Handshake, InProtectedModeWithoutSecretOnlyThisMachineIsWelcome) {
  dialler.access.secret = acceptor.access.secret = "";
  EXPECT_EQ(answer_to_dialler(),
            "REFUSED this node has no peer secret, so in protected mode it only talks to nodes on "
            "its own machine: give all nodes the same secret, or turn protected mode off if the "
            "network is trusted");
  same_machine = true;
  EXPECT_EQ(answer_to_dialler(), "");
  same_machine = false;
  acceptor.access.protected_mode = false;
  EXPECT_EQ(answer_to_dialler(), "");
}

TEST_F(Handshake, WithoutSecretNobodyIsWelcomeWhileClientsNeedAPassword) {
  dialler.access.secret = acceptor.access.secret = "";
  acceptor.access.clients_need_password = same_machine = true;
  EXPECT_EQ(answer_to_dialler(),
            "REFUSED clients of this node need a password and it has no peer secret, so its peer "
            "port is closed: set the same raft.secret on all nodes");
  acceptor.access.secret = dialler.access.secret = "secret";
  EXPECT_EQ(answer_to_dialler(), "");
}

TEST_F(Handshake, IgnoresAByteOrderMarkAndTheLineEnd) {
  for (const char* saved : {"secret\n", "\ufeffsecret\r", "secret \t\r\n"}) {
    dialler.access.secret = saved;
    EXPECT_EQ(answer_to_dialler(), "");
    std::swap(dialler.access, acceptor.access);
    EXPECT_EQ(answer_to_dialler(), "");
  }
}

TEST_F(Handshake, AcceptsTheBytesThatAMemberOfTheLastReleaseProves) {
  acceptor.access.secret = "secret ";
  const auto accepts = [this](const char* bytes) {
    AcceptorHandshake handshake;
    std::vector<std::string> said{"kvorum", "2", "link", std::string(kCluster), "2", "1", "nonce"};
    const HandshakeStep challenge = handshake.take({Frame::Kind::kWords, said}, {acceptor});
    said.insert(said.end(),
                {"PROVE", frame_of(std::get<std::string>(challenge)).words[0].substr(6)});
    const Frame proof{Frame::Kind::kWords, {"prove", Proof(bytes, said).of({"dialler"})}};
    return std::holds_alternative<Welcome>(handshake.take(proof, {acceptor}));
  };
  for (const char* bytes : {"secret", "secret ", "secret\n", "secret\r\n", "\ufeffsecret\r"}) {
    EXPECT_TRUE(accepts(bytes)) << bytes;
  }
  for (const char* bytes : {"secret\t", " secret", "\n"}) EXPECT_FALSE(accepts(bytes)) << bytes;
}

TEST(HandshakeVersions, TheSecretIsNotSent) {
  DiallerHandshake dialler(identity(2), Purpose::kLink, raft::NodeId(1));
  const std::vector<std::string> greeting = frame_of(dialler.greeting()).words;
  ASSERT_EQ(greeting.size(), 7u);
  EXPECT_EQ(greeting[1], "2");
  EXPECT_EQ(greeting[6].size(), 64u);
  EXPECT_NE(
      greeting,
      frame_of(DiallerHandshake(identity(2), Purpose::kLink, raft::NodeId(1)).greeting()).words);
}

TEST(HandshakeVersions, RefusesThoseThatAreTooOldOrTooNew) {
  const Identity self = identity(1);
  const std::vector<std::string> greetings[] = {
      {"kvorum", "1", "link", std::string(kCluster), "2", "1", "secret"},
      {"kvorum", "3", "what", "else"}};
  for (const std::vector<std::string>& words : greetings) {
    AcceptorHandshake acceptor;
    const HandshakeStep step = acceptor.take(frame_of(encode_command(words)), {self});
    EXPECT_EQ(std::get<Refusal>(step).why, "this node speaks version 2 of the peer protocol, not " +
                                               words[1] +
                                               ": run versions of kvorum that share one");
    EXPECT_FALSE(acceptor.knows_secret());
  }
}

// Each proof is valid only for one side of one connection.
TEST(Proofs, AreOfNoUseElsewhere) {
  const Identity self = identity(1);
  const AcceptorContext context{self};
  DiallerHandshake dialler(identity(2), Purpose::kLink, raft::NodeId(1));
  AcceptorHandshake first, second;
  const std::string greeting = dialler.greeting();
  const std::string challenge = std::get<std::string>(first.take(frame_of(greeting), context));
  const auto proof = std::get<std::string>(dialler.take(frame_of(challenge)));
  second.take(frame_of(greeting), context);
  EXPECT_TRUE(std::holds_alternative<Refusal>(second.take(frame_of(proof), context)));
  // The dialler's own proof, sent back to it as the acceptor's.
  DiallerHandshake fooled = dialler;
  const std::string echo = "+OK kvorum 2 1 " + frame_of(proof).words[1] + "\r\n";
  EXPECT_TRUE(std::holds_alternative<Refusal>(fooled.take(frame_of(echo))));
  EXPECT_TRUE(std::holds_alternative<Welcome>(first.take(frame_of(proof), context)));
  EXPECT_TRUE(std::holds_alternative<Welcome>(dialler.take(frame_of(first.welcome(self.node)))));
}

TEST(Proofs, ARemovalIsBelievedOfMembersOnly) {
  Identity self = identity(1);
  self.cluster = "ffff";
  DiallerHandshake former(identity(2), Purpose::kLink, raft::NodeId(1));
  AcceptorHandshake acceptor;
  meet(former, acceptor, {self});
  const auto told = std::get<Refusal>(former.take(frame_of(acceptor.refusal({"REMOVED", "gone"}))));
  EXPECT_EQ(told.code + " " + told.why, "REMOVED gone");
  DiallerHandshake dialler(identity(2), Purpose::kLink, raft::NodeId(1));
  for (const std::string line :
       {"-REMOVED gone\r\n", "+PROVE 00\r\n", "-REMOVED gone\r\n", "-REMOVED 00 gone\r\n"}) {
    const HandshakeStep step = dialler.take(frame_of(line));
    const auto* refusal = std::get_if<Refusal>(&step);
    EXPECT_TRUE(refusal == nullptr || refusal->code == "ERR") << line;
  }
}

TEST(Proofs, CoverQuestionsAndAnswers) {
  const Identity self = identity(1);
  DiallerHandshake dialler("secret");
  AcceptorHandshake acceptor;
  meet(dialler, acceptor, {self});
  std::vector<std::string> question = frame_of(dialler.question({"members", ""})).words;
  std::vector<std::string> changed = question;
  changed.back() = "x";
  EXPECT_FALSE(acceptor.check_question(changed));
  EXPECT_TRUE(acceptor.check_question(question));
  EXPECT_EQ(question, (std::vector<std::string>{"members", ""}));
  const Frame answer = frame_of(acceptor.answer(true, "1 host:1\n"));
  EXPECT_EQ(dialler.answer_in(answer).value(), "1 host:1\n");
  EXPECT_EQ(dialler.answer_in(frame_of(acceptor.answer(false, "ERR no\n"))).error().message,
            "ERR no ");
  EXPECT_EQ(dialler.answer_in(frame_of("-ERR it was removed\r\n")).error().message,
            "there is no answer: ERR it was removed");
  Frame other = answer;
  other.words[1] = "2 elsewhere:1\n";
  EXPECT_FALSE(dialler.answer_in(other).has_value());
}

TEST(Greetings, AreRefusedWhenTheyAreNone) {
  const auto error_of = [](const std::vector<std::string>& words) {
    const auto greeting = decode_greeting(frame_of(encode_command(words)));
    return greeting ? "" : greeting.error().message;
  };
  EXPECT_EQ(error_of({"PING"}), kNotAPeer);
  EXPECT_NE(error_of({"kvorum"}), "");
  EXPECT_NE(error_of({"kvorum", "one"}), "");
  EXPECT_NE(error_of({"kvorum", "2", "link"}), "");
  EXPECT_EQ(error_of({"kvorum", "2", "link", "c", "2", "1", "n"}), "");
  EXPECT_EQ(error_of({"kvorum", "2", "bulk", "c", "2", "1", "n"}), "");
  EXPECT_NE(error_of({"kvorum", "2", "gossip", "c", "2", "1", "n"}), "");
  EXPECT_NE(error_of({"kvorum", "2", "link", "c", "-2", "1", "n"}), "");
  EXPECT_NE(error_of({"kvorum", "2", "link", "c", "2", "1", "n", "x"}), "");
  // Node 0 may only ask questions, and only node 0 may ask them.
  EXPECT_NE(error_of({"kvorum", "2", "link", "c", "0", "1", "n"}), "");
  EXPECT_NE(error_of({"kvorum", "2", "ask", "c", "2", "0", "n"}), "");
  EXPECT_NE(decode_greeting(Frame{Frame::Kind::kStatus, {"kvorum"}}).has_value(), true);
}

std::string refusal_of(const std::string& answer) {
  DiallerHandshake dialler(identity(2), Purpose::kLink, raft::NodeId(1));
  const HandshakeStep step = dialler.take(frame_of(answer));
  const auto* refusal = std::get_if<Refusal>(&step);
  return refusal == nullptr ? "" : refusal->code + " " + refusal->why;
}

TEST(Greetings, AreAnsweredByOtherServersToo) {
  EXPECT_EQ(refusal_of("-REFUSED no\x1b[31m\r\n"), "REFUSED no?[31m");
  EXPECT_NE(refusal_of("-ERR unknown command 'kvorum', with args\r\n").find("not the peer port"),
            std::string::npos);
  for (const std::string answer :
       {"+OK\r\n", "+PONG\r\n", "+OK kvorum 1 1\r\n", "+OK kvorum 2 1\r\n", "-LOADING x\r\n",
        "$2\r\nOK\r\n", "*1\r\n$2\r\nOK\r\n"}) {
    EXPECT_TRUE(refusal_of(answer).starts_with("ERR ")) << answer;
  }
}

}  // namespace
}  // namespace kvorum::peer
