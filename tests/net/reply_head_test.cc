#include <gtest/gtest.h>

#include "net/http_parser.h"

namespace kvorum::net {
namespace {

TEST(ReplyHead, SeparatesTheFramingFromOtherHeaders) {
  const auto head = parse_reply_head(
      "HTTP/1.1 429 Too Many Requests\r\nDate: today\r\nX-Consul-Index: 7\r\n"
      "Content-Length: 5000000000\r\nConnection: close\r\n\r\n");
  ASSERT_TRUE(head);
  EXPECT_EQ(head->status, 429);
  EXPECT_EQ(head->body_bytes, 5'000'000'000U);
  EXPECT_EQ(head->headers, (decltype(head->headers){{"X-Consul-Index", "7"}}));
  EXPECT_FALSE(head->keep_alive);
  EXPECT_TRUE(parse_reply_head("HTTP/1.1 204 No Content\r\n\r\n").value().keep_alive);
}

TEST(ReplyHead, RefusesWhatIsNotHttp) {
  for (const char* text : {"\r\n\r\n", "-ERR unknown command\r\n\r\n", "HTTP/1.1 000 \r\n\r\n",
                           "HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n"}) {
    EXPECT_FALSE(parse_reply_head(text)) << text;
  }
}

// Beast throws for a name or a value of about 64 KiB, unless the limit refuses it first.
TEST(ReplyHead, RefusesAnOverlongHead) {
  for (size_t size = kReplyHeadBytesMax - 8; size < kReplyHeadBytesMax + 8; ++size) {
    const std::string filler(size, 'a');
    for (const std::string& line : {"a:" + filler, filler + ":a"}) {
      const bool is_accepted =
          parse_reply_head("HTTP/1.1 200 \r\n" + line + "\r\n\r\n").has_value();
      EXPECT_FALSE(is_accepted && line.size() > kReplyHeadBytesMax);
    }
  }
}

}  // namespace
}  // namespace kvorum::net
