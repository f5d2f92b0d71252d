#include "peer/frame_reader.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace kvorum::peer {
namespace {

constexpr FrameLimits kTightLimits{.bytes_max = 200, .words_max = 8};

std::string error_of(const std::string& input, FrameLimits limits = kTightLimits) {
  FrameReader reader(limits);
  const auto frame = reader.next(input);
  if (!frame) return frame.error().message;
  return *frame ? "a frame" : "more";
}

std::optional<Frame> read(const std::string& input) {
  FrameReader reader(kTightLimits);
  auto frame = reader.next(input);
  EXPECT_TRUE(frame.has_value()) << frame.error().message;
  if (!frame || !*frame) return std::nullopt;
  EXPECT_LE(reader.frame_bytes(), input.size());
  return std::move(**frame);
}

TEST(FrameReader, ReadsWords) {
  const auto frame = read(std::string("*3\r\n$3\r\nSET\r\n$0\r\n\r\n$5\r\na\r\n\0b\r\n", 30));
  ASSERT_TRUE(frame.has_value());
  EXPECT_EQ(frame->kind, Frame::Kind::kWords);
  EXPECT_EQ(frame->words, (std::vector<std::string>{"SET", "", std::string("a\r\n\0b", 5)}));
}

TEST(FrameReader, ReadsTheAnswersOfAHandshake) {
  const auto status = read("+OK kvorum 1 7\r\n");
  ASSERT_TRUE(status.has_value());
  EXPECT_EQ(status->kind, Frame::Kind::kStatus);
  EXPECT_EQ(status->words, std::vector<std::string>{"OK kvorum 1 7"});
  const auto error = read("-ERR no\r\n");
  ASSERT_TRUE(error.has_value());
  EXPECT_EQ(error->kind, Frame::Kind::kError);
  EXPECT_EQ(error->words, std::vector<std::string>{"ERR no"});
  const auto text = read("$2\r\nhi\r\n");
  ASSERT_TRUE(text.has_value());
  EXPECT_EQ(text->kind, Frame::Kind::kText);
  EXPECT_EQ(text->words, std::vector<std::string>{"hi"});
}

TEST(FrameReader, ReadsAStreamThatIsCutAnywhere) {
  const std::string frames = "*2\r\n$4\r\nping\r\n$1\r\nx\r\n+OK\r\n*1\r\n$0\r\n\r\n$3\r\nabc\r\n";
  for (size_t piece = 1; piece <= frames.size(); ++piece) {
    FrameReader reader(kTightLimits);
    std::vector<std::string> words;
    std::string held;
    for (size_t at = 0; at < frames.size(); at += piece) {
      held += frames.substr(at, piece);
      while (true) {
        auto frame = reader.next(held);
        ASSERT_TRUE(frame.has_value()) << frame.error().message;
        if (!*frame) {
          EXPECT_GT(reader.wanted_bytes(), held.size());
          break;
        }
        held.erase(0, reader.frame_bytes());
        words.insert(words.end(), (*frame)->words.begin(), (*frame)->words.end());
      }
    }
    EXPECT_EQ(held, "");
    EXPECT_EQ(words, (std::vector<std::string>{"ping", "x", "OK", "", "abc"})) << piece;
  }
}

TEST(FrameReader, ReleasesALongWordAsItArrives) {
  std::string word;
  for (int i = 0; word.size() < (2U << 20); ++i) word += std::to_string(i);
  const std::string bulk = "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  const std::string frames = "*3\r\n" + bulk + "$1\r\nx\r\n" + bulk + "+OK\r\n";
  for (const size_t piece : {size_t{7}, size_t{5000}, size_t{1} << 20, frames.size()}) {
    FrameReader reader({.bytes_max = 8 << 20, .words_max = 8});
    std::vector<std::string> words;
    std::string held;
    for (size_t at = 0; at < frames.size(); at += piece) {
      held.append(frames, at, piece);
      auto frame = reader.next(held);
      for (; frame && *frame; frame = reader.next(held)) {
        held.erase(0, reader.frame_bytes());
        words.insert(words.end(), (*frame)->words.begin(), (*frame)->words.end());
      }
      ASSERT_TRUE(frame.has_value()) << frame.error().message;
      held.erase(0, reader.release_input());
      ASSERT_LT(held.size(), 100U);
      ASSERT_GT(reader.wanted_bytes(), held.size());
    }
    EXPECT_TRUE(words == (std::vector<std::string>{word, "x", word, "OK"})) << piece;
  }
}

TEST(FrameReader, ChecksTheEndOfALongWord) {
  const std::string frame = "*1\r\n$1048576\r\n" + std::string((1 << 20) + 2, 'x');
  EXPECT_EQ(error_of(frame, {.bytes_max = 8 << 20, .words_max = 8}),
            "a word that is longer than its header says");
}

TEST(FrameReader, NeverWantsMoreThanTheFrameHas) {
  const std::string frame = "*3\r\n$4\r\nping\r\n$0\r\n\r\n$1\r\nx\r\n";
  FrameReader reader(kTightLimits);
  for (size_t size = 0; size < frame.size(); ++size) {
    const auto none = reader.next(frame.substr(0, size));
    ASSERT_TRUE(none.has_value());
    ASSERT_FALSE(none->has_value());
    EXPECT_LE(reader.wanted_bytes(), frame.size());
  }
  EXPECT_TRUE(reader.next(frame)->has_value());
}

TEST(FrameReader, RefusesLengthsBeforeTheirBytesCome) {
  EXPECT_EQ(error_of("*1\r\n$9223372036854775807\r\n"), "a frame of more than 200 bytes");
  EXPECT_EQ(error_of("*1\r\n$18446744073709551615\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*1\r\n$18446744073709551616\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*1\r\n$200\r\n"), "a frame of more than 200 bytes");
  EXPECT_EQ(error_of("*2\r\n$183\r\n"), "a frame of more than 200 bytes");
  EXPECT_EQ(error_of("*2\r\n$180\r\n"), "more");
  EXPECT_EQ(error_of("$190\r\n"), "more");
  EXPECT_EQ(error_of("$193\r\n"), "a frame of more than 200 bytes");
}

TEST(FrameReader, RefusesCountsBeforeTheirWordsCome) {
  EXPECT_EQ(error_of("*9\r\n"), "a frame of 9 words; 1 to 8 are allowed");
  EXPECT_EQ(error_of("*0\r\n"), "a frame of 0 words; 1 to 8 are allowed");
  EXPECT_EQ(error_of("*2147483647\r\n"), "a frame of 2147483647 words; 1 to 8 are allowed");
  EXPECT_EQ(error_of("*2147483648\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*4294967297\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*8\r\n", {.bytes_max = 40, .words_max = 8}), "a frame of more than 40 bytes");
}

TEST(FrameReader, RefusesWhatIsNoFlatArrayOfBulkStrings) {
  EXPECT_EQ(error_of("*1\r\n*1\r\n$1\r\nx\r\n"), "a word that is not a bulk string");
  EXPECT_EQ(error_of("*1\r\n:1\r\n"), "a word that is not a bulk string");
  EXPECT_EQ(error_of("*-1\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*1\r\n$-1\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*1\r\n$+1\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*\r\n"), "a length that is not a decimal number");
  EXPECT_EQ(error_of("*1\r\n$1\r\nxyz"), "a word that is longer than its header says");
  EXPECT_EQ(error_of(":1\r\n"), "a frame that starts with byte 58");
  EXPECT_EQ(error_of("GET / HTTP/1.1\r\n"), "a frame that starts with byte 71");
  EXPECT_EQ(error_of("+a\rb\r\n"), "a line with a control character in it");
}

// hiredis 1.x knows more types than 0.14.
TEST(FrameReader, RefusesEveryOtherTypeWhetherItIsCompleteOrNot) {
  for (const std::string part :
       {"+a\r\n", "-a\r\n", ":1\r\n", "*0\r\n", "*-1\r\n", ",1.5\r\n", "_\r\n", "#t\r\n", "(1\r\n",
        "=5\r\ntxt:a\r\n", "%1\r\n", "~1\r\n", ">1\r\n", "|1\r\n", "!1\r\na\r\n"}) {
    for (size_t size = 1; size <= part.size(); ++size) {
      EXPECT_EQ(error_of("*1\r\n" + part.substr(0, size)), "a word that is not a bulk string")
          << part;
    }
    if (part.find_first_of("+-*") == 0) continue;
    EXPECT_EQ(error_of(part), "a frame that starts with byte " + std::to_string(int{part[0]}));
  }
}

TEST(FrameReader, AppliesItsLimitsToFramesThatArriveAtOnce) {
  EXPECT_EQ(error_of("$192\r\n" + std::string(192, 'x') + "\r\n"), "a frame");
  EXPECT_EQ(error_of("$193\r\n" + std::string(193, 'x') + "\r\n"),
            "a frame of more than 200 bytes");
  EXPECT_EQ(error_of("-" + std::string(4094, 'x') + "\r\n"), "a frame");
  EXPECT_EQ(error_of("-" + std::string(4095, 'x') + "\r\n"), "a line of more than 4096 bytes");
}

TEST(FrameReader, AppliesNewLimitsToInputThatItHasReadAhead) {
  const std::string input = "+OK\r\n$300\r\n" + std::string(300, 'x') + "\r\n";
  FrameReader reader(kTightLimits);
  ASSERT_TRUE(reader.next(input).value().has_value());
  reader.set_limits({.bytes_max = 400, .words_max = 1});
  EXPECT_EQ(reader.next(input.substr(reader.frame_bytes())).value().value().words.at(0).size(),
            300u);
}

TEST(FrameReader, ReadsLongStreamsOfSmallAndLargeWords) {
  std::vector<std::string> sent;
  std::string stream;
  for (size_t size = 0; size < 200'000; size += 1 + size / 8) {
    stream += "*2\r\n";
    for (const std::string& word : {std::string(size, '\r'), std::to_string(size)}) {
      stream += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
      sent.push_back(word);
    }
  }
  for (const size_t piece : {size_t{1000}, size_t{70'000}, stream.size()}) {
    FrameReader reader({.bytes_max = 201'000, .words_max = 2});
    std::vector<std::string> received;
    for (size_t begin = 0, end = 0; begin < stream.size();) {
      const auto frame = reader.next(std::string_view(stream).substr(begin, end - begin)).value();
      if (frame) {
        begin += reader.frame_bytes();
        received.insert(received.end(), frame->words.begin(), frame->words.end());
      } else {
        ASSERT_LT(end, stream.size());
        end += piece;
      }
    }
    EXPECT_TRUE(received == sent) << piece;
  }
}

TEST(FrameReader, RefusesLinesWithoutEnd) {
  EXPECT_EQ(error_of("*" + std::string(23, '1')), "more");
  EXPECT_EQ(error_of("*" + std::string(24, '1')), "a line of more than 24 bytes");
  EXPECT_EQ(error_of("*1\r\n$" + std::string(24, '1')), "a line of more than 24 bytes");
  EXPECT_EQ(error_of("-" + std::string(5000, 'x')), "a line of more than 4096 bytes");
}

}  // namespace
}  // namespace kvorum::peer
