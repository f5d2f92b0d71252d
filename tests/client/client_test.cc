#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/follower.h"
#include "client/local_link.h"
#include "net/event_loop.h"
#include "resp/request_writer.h"

namespace kvorum::client {
namespace {

using Type = resp::Value::Type;

resp::Value text(const std::string& bytes) {
  return {.type = Type::kBulk, .text = bytes};
}

resp::Value list(std::vector<resp::Value> elements) {
  return {.type = Type::kArray, .elements = std::move(elements)};
}

resp::Value message(const std::string& channel, const std::string& content) {
  return list({text("pmessage"), text("__watch__@now:*"), text(channel), text(content)});
}

resp::Value entry(const std::string& key, const std::string& type, const resp::Value& value) {
  return list({text(key), text(type), text("3-0"), {.type = Type::kInteger, .integer = 70}, value});
}

resp::Value page(const std::string& id, std::vector<resp::Value> entries) {
  return list({text(id), list(std::move(entries))});
}

TEST(Requests, AreArraysOfBulkStrings) {
  EXPECT_EQ(resp::encode_request({"GET", "a\r\n", ""}),
            "*3\r\n$3\r\nGET\r\n$3\r\na\r\n\r\n$0\r\n\r\n");
}

TEST(Errors, HaveTheKindOfTheirFirstWords) {
  EXPECT_EQ(classify("ERR syntax error").kind, ErrorKind::kInvalid);
  EXPECT_EQ(classify("ERR max number of clients reached").kind, ErrorKind::kTooManyClients);
  EXPECT_EQ(classify("STALEMATE of a script").kind, ErrorKind::kOther);
  EXPECT_TRUE(classify("STALE too old").is_temporary());
  EXPECT_FALSE(classify("NOSPACE the disk is full").is_temporary());
  EXPECT_TRUE(classify("NOPERM no").lacks_access());
}

TEST(Errors, OfATransactionHaveTheKindOfTheirCause) {
  const std::string reply = "EXECABORT Transaction discarded because of: NOSPACE the disk is full";
  const Error error = classify(reply);
  EXPECT_EQ(error.kind, ErrorKind::kOutOfSpace);
  EXPECT_TRUE(error.of_transaction);
  EXPECT_EQ(error.message, reply);
  EXPECT_EQ(classify("EXECABORT Transaction discarded because of previous errors.").kind,
            ErrorKind::kDiscarded);
}

TEST(Errors, SayWhetherSomethingMayHaveBeenWritten) {
  EXPECT_EQ(classify("UNCERTAIN no reply").written, Written::kMaybe);
  EXPECT_EQ(classify("TRYAGAIN later").written, Written::kNothing);
  EXPECT_EQ(classify("TRYAGAIN later", Execution::kStepwise).written, Written::kPartly);
  EXPECT_EQ(classify("TRYAGAIN busy; nothing was written", Execution::kStepwise).written,
            Written::kNothing);
}

TEST(Events, KeepAnEmptyValueApartFromNone) {
  const Event set = Event::parse("__watch__:a:b", "set 4-1 two words");
  EXPECT_EQ(set.kind, Event::Kind::kChange);
  EXPECT_EQ(set.name, "set");
  EXPECT_EQ(set.id, "4-1");
  EXPECT_EQ(set.key, "a:b");
  EXPECT_EQ(set.value, "two words");
  EXPECT_EQ(Event::parse("__watch__:", "set 4-1 ").value, "");
  EXPECT_EQ(Event::parse("__watch__:k", "del 4-1").value, std::nullopt);
  EXPECT_EQ(Event::parse("__watch__:k", "del").id, "");
  EXPECT_EQ(prefix_pattern("a*?[\\"), "a\\*\\?\\[\\\\*");
}

TEST(Pages, AreCheckedBeforeTheyAreUsed) {
  EXPECT_FALSE(Page::parse(text("OK")));
  EXPECT_FALSE(Page::parse(page("1-0", {list({text("k")})})));
  EXPECT_FALSE(Page::parse(page("1-0", {entry("k", "hash", list({text("f")}))})));
}

TEST(Follower, FollowsFromWhatItHasRead) {
  Follower follower({"a*"});
  const resp::Value reply = page("7-0", {entry("a1", "string", text("v"))});
  const Entry first = follower.take_all(reply).value().entries.at(0);
  EXPECT_EQ(first.key + first.type + first.id + first.value.text, "a1string3-0v");
  EXPECT_EQ(first.ttl_ms, 70);
  EXPECT_EQ(follower.subscription(), (Request{"PSUBSCRIBE", "__watch__@7-0:a*"}));
}

TEST(Follower, ResumesAfterTheLastMessageButNotAfterALoss) {
  Follower follower({"*"});
  EXPECT_FALSE(follower.take(list({text("psubscribe"), text("x"), text("1")})).value().event);
  ASSERT_TRUE(follower.take(message("__watch__:k", "del 8-0")));
  EXPECT_FALSE(follower.synced());
  ASSERT_TRUE(follower.take(message("__watch__@now:*", "sync 9-0")));
  EXPECT_TRUE(follower.synced());
  const resp::Value lost = message("__watch__@now:*", "lost 12-0");
  EXPECT_EQ(follower.take(lost).value().event.value().kind, Event::Kind::kLost);
  EXPECT_EQ(follower.position(), "9-0");
}

TEST(Follower, ReportsTheGapAfterACompactionOnce) {
  Follower follower({"*"}, "1-0");
  const auto refused = follower.take({.type = Type::kError, .text = "COMPACTED oldest id is 5-0"});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().kind, ErrorKind::kCompacted);
  EXPECT_EQ(follower.position(), "5-0");
  follower.start_over();
  EXPECT_EQ(follower.subscription().at(1), "__watch__@now:*");
  EXPECT_TRUE(follower.take(message("__watch__@now:*", "sync 9-0")).value().after_gap);
  EXPECT_FALSE(follower.take(message("__watch__@now:*", "sync 9-0")).value().after_gap);
}

TEST(Follower, ReadsThePagesOfEachPattern) {
  Follower follower({"a*", "b*"});
  ASSERT_TRUE(follower.take_page(page("1-0", {entry("a1", "string", text("v"))})));
  EXPECT_EQ(follower.page_request(9), (Request{"FETCHALL", "a*", "AFTER", "a1", "COUNT", "9"}));
  ASSERT_TRUE(follower.take_page(page("2-0", {})));
  EXPECT_EQ(follower.page_request(9), (Request{"FETCHALL", "b*", "COUNT", "9"}));
  EXPECT_FALSE(follower.has_all_pages());
  ASSERT_TRUE(follower.take_page(page("3-0", {})));
  EXPECT_TRUE(follower.has_all_pages());
  EXPECT_EQ(follower.position(), "now");
}

// Plays the node: sends `output` to the link, and then ends its side.
struct ScriptedNode final : LocalLink::Owner {
  void connect_link(net::Fd end) override {
    socket = std::move(end);
    ASSERT_EQ(::write(socket.get(), output.data(), output.size()), std::ssize(output));
    ::shutdown(socket.get(), SHUT_WR);
  }
  void on_link_lost(const Error& error) override {
    loss = error;
    loop.stop();
  }
  LocalLink::OnValue note(const std::string& who) {
    return [this, who](const resp::Value& value) { notes += who + resp::to_string(value) + " "; };
  }

  net::EventLoop loop;
  LocalLink link{loop, *this};
  net::Fd socket;
  std::string output;
  std::string notes;
  Error loss;
};

TEST(LocalLink, KeepsRepliesAndMessagesApart) {
  ScriptedNode node;
  node.output = ":1\r\n>1\r\n:2\r\n:3\r\n:4\r\n:5\r\n";
  node.link.call(std::vector<Request>{{"A"}, {"B"}}, node.note("first"));
  node.link.subscribe({"C"}, node.note("message"));
  node.link.call(std::vector<Request>{{"D"}}, node.note("second"));
  node.loop.run();
  const std::string push =
      resp::to_string({.type = Type::kPush, .elements = {{.type = Type::kInteger, .integer = 2}}});
  EXPECT_EQ(node.notes, "first1 message" + push + " first3 second4 message5 ");
  EXPECT_EQ(node.loss.kind, ErrorKind::kNodeFailed);
  EXPECT_EQ(node.loss.written, Written::kMaybe);
}

TEST(LocalLink, LimitsTheRepliesOfACall) {
  ScriptedNode node;
  node.output = "+too long\r\n";
  node.link.call(std::vector<Request>{{"A"}}, node.note("reply"), 4);
  node.loop.run();
  EXPECT_EQ(node.notes, "");
  EXPECT_EQ(node.loss.kind, ErrorKind::kReplyTooLong);
  EXPECT_FALSE(node.link.is_open());
}

}  // namespace
}  // namespace kvorum::client
