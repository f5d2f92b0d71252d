#include "client/mirror.h"

#include <gtest/gtest.h>

#include "net/connection_set.h"
#include "resp/request_writer.h"

namespace kvorum::client {
namespace {

// A node that answers every read with no keys, and sends the events that a test asks for.
class FakeNode final : public net::ConnectionHandler {
 public:
  LocalAccess access(net::EventLoop& loop) {
    const auto accept = [this, &loop](net::Fd socket) {
      connection_ = &loop.connections().add(std::move(socket), *this);
    };
    return {accept, [] { return Request{"HELLO", "3"}; }};
  }

  // One write that sets so many keys.
  void write(size_t keys) {
    ++revision_;
    for (size_t i = 0; i < keys; ++i) {
      push(fmt::format("__watch__:k/{}", i), fmt::format("set {}-{} value", revision_, i));
    }
    id_ = fmt::format("{}-{}", revision_, keys - 1);
    announce("sync");
  }

  void announce(const std::string& event) { push("__watch__", event + " " + id_); }

  void push(const std::string& channel, const std::string& text) {
    std::string message = resp::encode_request({"pmessage", "__watch__@state:k/*", channel, text});
    message[0] = '>';
    connection_->send(std::move(message));
  }

 private:
  size_t on_input(net::Connection& connection, std::string_view input) override {
    parser_.feed(input);
    while (const std::optional<resp::Value> request = parser_.next().value()) {
      const std::string& name = request->elements[0].text;
      if (name == "PSUBSCRIBE") announce("reset");
      if (name == "PSUBSCRIBE" || name == "PING") announce("sync");
      if (name == "PSUBSCRIBE") continue;
      const bool reads = name.find("FETCH") != std::string::npos;
      connection.send(reads ? fmt::format("*2\r\n+{}\r\n*0\r\n", id_) : "+OK\r\n");
    }
    return input.size();
  }

  void on_closed(net::Connection&, net::CloseReason) override {}

  net::Connection* connection_ = nullptr;
  resp::ReplyParser parser_;
  uint64_t revision_ = 1;
  std::string id_ = "1-0";
};

struct MirrorBacklog : testing::Test, Mirror::Copy {
  static constexpr size_t kTurn = 3;
  static constexpr size_t kKeys = 100;

  void clear() override { applied = 0; }
  void apply(const Change& change) override {
    ++applied;
    created.push_back(change.created);
  }
  void commit(bool) override { commits.push_back(applied); }
  size_t changes_per_turn() const override { return kTurn; }

  // Calls `begin` once the mirror has loaded, and runs until the commit that makes `count`.
  void run(size_t count, const std::function<void()>& begin) {
    mirror.reach(0, [&](const auto&) { begin(); });
    loop.on_turn_end([this, count] {
      if (commits.size() >= count) loop.stop();
    });
    net::Timer deadline(loop, [this] { loop.stop(); });
    deadline.once(std::chrono::minutes(1));
    loop.run();
  }

  size_t applied = 0;
  std::vector<uint64_t> created;
  std::vector<size_t> commits;  // `applied` at each commit; the first is the load
  net::EventLoop loop;
  FakeNode node;
  Mirror mirror{loop, node.access(loop), {{"k/", 100}}, *this, [](const Error& why) {
                  ADD_FAILURE() << why.message;
                }};
};

TEST_F(MirrorBacklog, LeavesTheLoopFreeBetweenTurns) {
  size_t before = 0;
  loop.on_turn_end([&] {
    // Input and the timer may each apply a share in the same turn of the loop.
    EXPECT_LE(applied - std::exchange(before, applied), 2 * kTurn);
  });
  run(2, [this] { node.write(kKeys); });
  EXPECT_EQ(commits, (std::vector<size_t>{0, kKeys}));
}

TEST_F(MirrorBacklog, IsHiddenFromReadersUntilItIsComplete) {
  std::vector<size_t> seen;
  size_t readers = 0;
  loop.on_turn_end([&] {
    if (applied == 0 || applied == kKeys) return;
    ++readers;
    mirror.catch_up(Freshness::kEventual, [&](const auto&) { seen.push_back(applied); });
  });
  run(2, [this] { node.write(kKeys); });
  EXPECT_GT(readers, 0);
  EXPECT_EQ(seen, std::vector<size_t>(readers, kKeys));
}

TEST_F(MirrorBacklog, IsFollowedByTheWriteThatArrivedWithIt) {
  run(3, [this] {
    node.write(kKeys);
    node.write(1);
  });
  EXPECT_EQ(commits, (std::vector<size_t>{0, kKeys, kKeys + 1}));
  EXPECT_EQ(mirror.revision(), 3);
}

TEST_F(MirrorBacklog, HasTheCreationOnlyOfContentThatWasSentAgain) {
  run(2, [this] {
    for (const char* text : {"created 1-0", "hset 2-0 a 1", "hset 2-0 b 1", "hset 3-0 a 2"}) {
      node.push("__watch__:k/0", text);
    }
    node.announce("sync");
  });
  EXPECT_EQ(created, (std::vector<uint64_t>{1, 1, 0}));
}

TEST_F(MirrorBacklog, IsDroppedWhenTheMirrorMustLoadAgain) {
  run(2, [this] {
    node.write(kKeys);
    node.announce("reset");
  });
  EXPECT_EQ(commits, (std::vector<size_t>{0, 0}));
  EXPECT_TRUE(mirror.is_ready());
}

}  // namespace
}  // namespace kvorum::client
