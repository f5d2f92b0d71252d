// The parts that need no connection.
#include <gtest/gtest.h>

#include <random>

#include "grpc/message_view.h"
#include "grpc/output_queue.h"
#include "grpc/protobuf.h"
#include "grpc/wire.h"
#include "tests/base/pattern.h"

namespace kvorum::grpc {
namespace {

using namespace std::chrono_literals;

TEST(GrpcWire, ParsesTimeouts) {
  EXPECT_EQ(parse_timeout("2H"), 2h);
  EXPECT_EQ(parse_timeout("3M"), 3min);
  EXPECT_EQ(parse_timeout("0S"), 0s);
  EXPECT_EQ(parse_timeout("99999999n"), 99999999ns);
  EXPECT_EQ(parse_timeout("99999999H"), 365 * 24h);
  for (const char* bad : {"", "S", "1", "-1S", "1s", "1.5S", "123456789n"}) {
    EXPECT_FALSE(parse_timeout(bad)) << bad;
  }
}

TEST(GrpcWire, CutsALongStatusMessage) {
  EXPECT_EQ(encode_status_message(std::string(100'000, '\n')).size(), 3 * 2048);
}

TEST(GrpcOutputQueue, KeepsOwnAndSharedBytesInOrder) {
  std::mt19937 random(1);
  const std::string source = pattern(10'000);
  SharedLedger ledger;
  OutputQueue queue(&ledger);
  std::string expected;
  std::string out;
  for (int i = 0; i < 5000; ++i) {
    const std::string bytes = source.substr(random() % 9000, random() % 700);
    if (const auto choice = random() % 5; choice < 3) {
      choice == 0 ? queue.append(bytes) : queue.append(std::make_shared<std::string>(bytes));
      expected += bytes;
    } else {
      queue.move_to(out, std::min<size_t>(queue.size(), random() % 1200));
    }
    ASSERT_EQ(out.size() + queue.size(), expected.size());
    ASSERT_EQ(queue.shared_bytes(), ledger.bytes());
    ASSERT_LT(queue.own_bytes(), 100'000);
  }
  queue.move_to(out, queue.size());
  EXPECT_TRUE(out == expected);
  EXPECT_EQ(ledger.bytes(), 0);
}

TEST(GrpcMessageView, FindsFieldsByNumberAndType) {
  std::string bytes;
  MessageWriter(bytes).number(1, 5).nested(2, "a").number(1, -7).nested(2, "").bytes(3, "c");
  const MessageView message = MessageView::parse(bytes).value();
  EXPECT_EQ(message.number(1), -7);
  EXPECT_EQ(message.repeated(2), (std::vector<std::string_view>{"a", ""}));
  EXPECT_EQ(message.bytes(3), "c");
  EXPECT_EQ(message.number(3), 0);
  EXPECT_EQ(message.bytes(4), "");
  bytes.pop_back();
  EXPECT_FALSE(MessageView::parse(bytes));
}

}  // namespace
}  // namespace kvorum::grpc
