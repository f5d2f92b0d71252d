#include "peer/frame_reader.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <climits>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "base/parse_number.h"

namespace kvorum::peer {

namespace {

// Limits for a status or error line, and for a header with its number. They include the CRLF.
constexpr size_t kLineBytesMax = 4096;
constexpr size_t kHeaderBytesMax = 24;
constexpr size_t kSmallestBulkBytes = 6;  // "$0\r\n\r\n"
constexpr size_t kReservedWordsMax = 1024;
// hiredis moves all its unread input after each KiB that it has read, so it gets little at a time.
constexpr size_t kFeedBytes = 4096;
constexpr size_t kLongWordBytes = 2 * kFeedBytes;
constexpr size_t kHugeWordBytes = 1 << 20;
// What follows the "$" of an empty bulk string.
constexpr std::string_view kEmptyBulkRest = "0\r\n\r\n";

constexpr std::string_view kFrameTooLong = "a frame of more than {} bytes";
constexpr std::string_view kLineTooLong = "a line of more than {} bytes";
constexpr std::string_view kNotABulk = "a word that is not a bulk string";

}  // namespace

// hiredis only needs a non-null address as the object that it has built; null makes it fail. The
// types of the parameters depend on its version.
struct FrameReader::Callbacks {
  static void* string(const redisReadTask* task, char* text, size_t size) {
    auto* reader = static_cast<FrameReader*>(task->privdata);
    return reader->take_string(task->type, {text, size}) ? reader : nullptr;
  }
  template <class Count>
  static void* array(const redisReadTask* task, Count count) {
    auto* reader = static_cast<FrameReader*>(task->privdata);
    return reader->take_count(static_cast<size_t>(count)) ? reader : nullptr;
  }
  template <class... Value>
  static void* refuse(const redisReadTask*, Value...) {
    return nullptr;
  }
#if HIREDIS_MAJOR >= 1
  static inline redisReplyObjectFunctions table{string, array,  refuse, refuse,
                                                refuse, refuse, nullptr};
#else
  static inline redisReplyObjectFunctions table{string, array, refuse, refuse, nullptr};
#endif
};

void FrameReader::FreeReader::operator()(redisReader* reader) const {
  redisReaderFree(reader);
}

FrameReader::FrameReader(FrameLimits limits)
    : limits_(limits), reader_(redisReaderCreateWithFunctions(&Callbacks::table)) {
  CHECK(reader_ != nullptr, "out of memory");
  reader_->privdata = this;
}

FrameReader::~FrameReader() = default;

Result<std::optional<Frame>> FrameReader::next(std::string_view input) {
  const size_t arrived = released_ + input.size();
  CHECK(arrived >= fed_, "input was taken back");
  if (released_ == 0 && !input.empty() &&
      std::string_view("*$+-").find(input.front()) == std::string_view::npos) {
    return fail("a frame that starts with byte {}", static_cast<uint8_t>(input.front()));
  }
  while (true) {
    if (long_word_ && !collect_long_word(input)) return std::nullopt;
    void* complete = nullptr;
    if (fed_ > parsed_ && redisReaderGetReply(reader_.get(), &complete) != REDIS_OK) {
      return fail("{}", explain_failure(long_word_ ? '$' : input[parsed_ - released_]));
    }
    if (complete != nullptr) break;
    const Result<size_t> needed = input_needed(input.substr(parsed_ - released_, fed_ - parsed_));
    if (!needed) return tl::unexpected(needed.error());
    if (long_word_) continue;
    wanted_bytes_ = *needed - released_;
    if (arrived < *needed) return std::nullopt;
    const std::string_view piece =
        input.substr(fed_ - released_, std::max(*needed - fed_, kFeedBytes));
    CHECK(redisReaderFeed(reader_.get(), piece.data(), piece.size()) == REDIS_OK, "out of memory");
    fed_ += piece.size();
  }
  fed_ -= parsed_;
  frame_bytes_ = std::exchange(parsed_, 0) - std::exchange(released_, 0);
  return std::optional<Frame>(std::exchange(frame_, {}));
}

// True once the word is complete. hiredis, which has consumed only its "$", then reads an empty one
// in its place.
bool FrameReader::collect_long_word(std::string_view input) {
  LongWord& word = *long_word_;
  const size_t from = word.begin + word.bytes.size();
  const std::string_view piece = input.substr(from - released_, word.end - from);
  fed_ = from + piece.size();
  // Growing would copy all of it again. The pages are only touched as they are filled.
  if (!reads_huge_word() || fed_ - word.begin >= kHugeWordBytes)
    word.bytes.reserve(word.end - word.begin);
  word.bytes.append(piece);
  if (fed_ < word.end) {
    wanted_bytes_ = input.size() + 1;
    return false;
  }
  reader_->pos = reader_->len;
  CHECK(redisReaderFeed(reader_.get(), kEmptyBulkRest.data(), kEmptyBulkRest.size()) == REDIS_OK,
        "out of memory");
  return true;
}

bool FrameReader::reads_huge_word() const {
  return long_word_ && long_word_->end - long_word_->begin >= kHugeWordBytes;
}

size_t FrameReader::release_input() {
  if (!long_word_) return 0;
  wanted_bytes_ = 1;
  return fed_ - std::exchange(released_, fed_);
}

bool FrameReader::take_count(size_t count) {
  if (parsed_ > 0 || count > INT_MAX) return false;  // hiredis 0.14 refuses such counts itself
  const size_t end = offset_of(reader_->buf + reader_->pos);
  if (count == 0 || count > limits_.words_max) {
    refusal_ = fmt::format("a frame of {} words; 1 to {} are allowed", count, limits_.words_max);
  } else if (!fits(end, count)) {
    refusal_ = fmt::format(kFrameTooLong, limits_.bytes_max);
  }
  if (!refusal_.empty()) return false;
  frame_.words.reserve(std::min(count, kReservedWordsMax));
  words_left_ = count;
  parsed_ = end;
  return true;
}

// `text` is in hiredis' buffer, where two more bytes follow it. hiredis does not check them.
bool FrameReader::take_string(int type, std::string_view text) {
  const char* const after = text.data() + text.size();
  const size_t end = offset_of(after) + 2;
  if (type == REDIS_REPLY_STRING) {
    if (parsed_ == 0) frame_.kind = Frame::Kind::kText;
    if (words_left_ > 0) --words_left_;
    if (!fits(end, words_left_)) {
      refusal_ = fmt::format(kFrameTooLong, limits_.bytes_max);
    } else if (!(long_word_ ? long_word_->bytes : std::string_view(after, 2)).ends_with("\r\n")) {
      refusal_ = "a word that is longer than its header says";
    }
  } else {
    if (parsed_ > 0 || text.find_first_of("\r\n\0", 0, 3) != std::string_view::npos) return false;
    frame_.kind = type == REDIS_REPLY_STATUS ? Frame::Kind::kStatus : Frame::Kind::kError;
    if (text.size() + 2 > kLineBytesMax) refusal_ = fmt::format(kLineTooLong, kLineBytesMax);
  }
  if (!refusal_.empty()) return false;
  if (long_word_) {
    long_word_->bytes.resize(long_word_->bytes.size() - 2);
    frame_.words.push_back(std::move(long_word_->bytes));
    long_word_.reset();
  } else {
    frame_.words.emplace_back(text);
  }
  parsed_ = end;
  return true;
}

size_t FrameReader::offset_of(const char* buffered) const {
  return fed_ - static_cast<size_t>(reader_->buf + reader_->len - buffered);
}

bool FrameReader::fits(size_t end, size_t words_left) const {
  return end + words_left * kSmallestBulkBytes <= limits_.bytes_max;
}

// hiredis waits for the rest of `part`, and would do so whatever its length. Returns the offset
// up to which it needs input to continue. Begins long_word_ if the part is one.
Result<size_t> FrameReader::input_needed(std::string_view part) {
  if (part.empty()) return fed_ + 1;
  if (parsed_ > 0 && part.front() != '$') return fail(kNotABulk);
  const size_t header_end = part.find("\r\n");
  if (header_end == std::string_view::npos) {
    const size_t max = part.front() == '+' || part.front() == '-' ? kLineBytesMax : kHeaderBytesMax;
    if (part.size() > max) return fail(kLineTooLong, max);
    return fed_ + 1;
  }
  // hiredis has accepted the header of a bulk string, so the size is below 2^63.
  const size_t size = parse_number<size_t>(part.substr(1, header_end - 1)).value_or(0);
  const size_t end = parsed_ + header_end + 2 + size + 2;
  if (!fits(end, std::max<size_t>(words_left_, 1) - 1)) {
    return fail(kFrameTooLong, limits_.bytes_max);
  }
  if (size >= kLongWordBytes) long_word_ = LongWord{end - size - 2, end, {}};
  return std::max(end, fed_ + 1);
}

// hiredis' own messages depend on its version.
std::string FrameReader::explain_failure(char part_type) const {
  if (!refusal_.empty()) return refusal_;
  if (parsed_ > 0 && part_type != '$') return std::string(kNotABulk);
  if (part_type == '+' || part_type == '-') return "a line with a control character in it";
  return "a length that is not a decimal number";
}

}  // namespace kvorum::peer
