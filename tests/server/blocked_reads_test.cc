// XREAD BLOCK and XREADGROUP BLOCK on streams, over a socket, with one loop and with three.

#include <string>

#include "node_harness.h"

namespace kvorum::server {
namespace {

class BlockedStreamReads : public ::testing::TestWithParam<uint32_t> {
 protected:
  // Waits until this many clients wait in a blocking command.
  bool blocked(size_t clients) {
    return eventually([&] {
      return client_.text("INFO", "clients").find(fmt::format("blocked_clients:{}\\r", clients)) !=
             std::string::npos;
    });
  }

  NodeHarness harness_{GetParam()};
  TestClient client_{harness_};
};

INSTANTIATE_TEST_SUITE_P(Loops, BlockedStreamReads, ::testing::ValuesIn(loop_counts()));

TEST_P(BlockedStreamReads, GetTheNextEntry) {
  TestClient first(harness_);
  TestClient second(harness_);
  client_.run("XADD", "s", "1", "a", "1");
  first.send("XREAD", "BLOCK", "0", "STREAMS", "none", "s", "0", "$");
  second.send("XREAD", "BLOCK", "60000", "STREAMS", "s", "1");
  ASSERT_TRUE(blocked(2));
  client_.run("SET", "none", "another type");
  client_.run("RENAME", "none", "other");
  client_.run("COPY", "other", "none");
  client_.run("XADD", "s", "2", "a", "2");
  for (TestClient* reader : {&first, &second}) {
    EXPECT_EQ(reader->receive_text(), "[[\"s\", [[\"2-0\", [\"a\", \"2\"]]]]]");
  }
  EXPECT_TRUE(blocked(0));
}

TEST_P(BlockedStreamReads, EndWithTheirTimeout) {
  const auto null = resp::Value::Type::kNullArray;
  EXPECT_EQ(client_.run("XREAD", "BLOCK", "5", "STREAMS", "s", "$").type, null);
  EXPECT_EQ(client_.run("XREAD", "STREAMS", "s", "$").type, null);
  client_.run("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
  EXPECT_EQ(client_.run("XREADGROUP", "GROUP", "g", "c", "BLOCK", "5", "STREAMS", "s", ">").type,
            null);
  EXPECT_EQ(client_.run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">").type, null);
  TestClient reader(harness_);
  const std::string id = reader.text("CLIENT", "ID");
  reader.send("XREAD", "BLOCK", "0", "STREAMS", "s", "$");
  ASSERT_TRUE(blocked(1));
  EXPECT_EQ(client_.text("CLIENT", "UNBLOCK", id, "ERROR"), "1");
  EXPECT_EQ(reader.receive_text(), "(error) UNBLOCKED client unblocked via CLIENT UNBLOCK");
}

TEST_P(BlockedStreamReads, OfAGroupGetDifferentEntries) {
  client_.run("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
  TestClient first(harness_);
  TestClient second(harness_);
  first.send("XREADGROUP", "GROUP", "g", "a", "BLOCK", "0", "STREAMS", "s", ">");
  ASSERT_TRUE(blocked(1));
  client_.run("XADD", "s", "1", "n", "1");
  EXPECT_EQ(first.receive_text(), "[[\"s\", [[\"1-0\", [\"n\", \"1\"]]]]]");
  second.send("XREADGROUP", "GROUP", "g", "b", "BLOCK", "0", "STREAMS", "s", ">");
  ASSERT_TRUE(blocked(1));
  client_.run("XADD", "s", "2", "n", "2");
  EXPECT_EQ(second.receive_text(), "[[\"s\", [[\"2-0\", [\"n\", \"2\"]]]]]");
  EXPECT_EQ(client_.text("XPENDING", "s", "g"),
            "[2, \"1-0\", \"2-0\", [[\"a\", \"1\"], [\"b\", \"1\"]]]");
}

TEST_P(BlockedStreamReads, HearThatTheirGroupIsGone) {
  client_.run("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
  TestClient reader(harness_);
  reader.send("XREADGROUP", "GROUP", "g", "a", "BLOCK", "0", "STREAMS", "s", ">");
  ASSERT_TRUE(blocked(1));
  client_.run("XGROUP", "DESTROY", "s", "g");
  const std::string none =
      "(error) NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  EXPECT_EQ(reader.receive_text(), none);
  EXPECT_EQ(reader.text("XREADGROUP", "GROUP", "g", "a", "BLOCK", "0", "STREAMS", "s", ">"), none);
}

}  // namespace
}  // namespace kvorum::server
