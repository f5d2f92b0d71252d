#include "resp/reply_writer.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <iterator>

#include "base/check.h"
#include "base/short_bytes.h"
#include "resp/real_text.h"

namespace kvorum::resp {
namespace {

// A type byte, a sign, 19 digits (20 without a sign), CR LF.
constexpr size_t kHeaderBytesMax = 24;
// Up to this size a bulk string is assembled on the stack and appended at once.
constexpr size_t kSmallBulkBytes = 232;
constexpr size_t kStringsPerEstimate = 1024;

constexpr std::array<char, 200> kDigitPairs = [] {
  std::array<char, 200> pairs{};
  for (size_t i = 0; i < 100; ++i) {
    pairs[2 * i] = static_cast<char>('0' + i / 10);
    pairs[2 * i + 1] = static_cast<char>('0' + i % 10);
  }
  return pairs;
}();

// Writes the digits so that they end before `end`; returns where they start.
char* digits_before(char* end, uint64_t value) {
  while (value >= 100) {
    end -= 2;
    std::memcpy(end, &kDigitPairs[2 * (value % 100)], 2);
    value /= 100;
  }
  if (value >= 10) {
    end -= 2;
    std::memcpy(end, &kDigitPairs[2 * value], 2);
    return end;
  }
  *--end = static_cast<char>('0' + value);
  return end;
}

// `<type><number>CRLF`, ending before `end`.
char* header_before(char* end, char type, int64_t value) {
  end -= 2;
  std::memcpy(end, "\r\n", 2);
  // Negated as an unsigned number, because the smallest integer has no positive counterpart.
  const uint64_t magnitude =
      value < 0 ? 0 - static_cast<uint64_t>(value) : static_cast<uint64_t>(value);
  end = digits_before(end, magnitude);
  if (value < 0) *--end = '-';
  *--end = type;
  return end;
}

bool has_line_break(std::string_view text) {
  bool found = false;
  for (const char c : text) found |= c == '\r' || c == '\n';
  return found;
}

}  // namespace

void ReplyWriter::header(char type, int64_t value) {
  if (is_spent()) return;
  char buffer[kHeaderBytesMax];
  char* const end = std::end(buffer);
  const char* const begin = header_before(end, type, value);
  out_.append(begin, static_cast<size_t>(end - begin));
}

void ReplyWriter::announce(char type, size_t count, size_t elements_each) {
  announced_ += count * elements_each;
  header(type, static_cast<int64_t>(count));
}

// A buffer that only doubles is written to fresh pages twice over. The estimate of its final size
// is only trusted once a part of that is there. It can be far too high, so it needs a limit.
void ReplyWriter::grow_for_announced() {
  constexpr size_t kGrowthMax = 16;
  if (buffer_bytes_max_ == kUnbounded) return;
  if (announced_ <= 2 * strings_ || announced_ / strings_ >= kGrowthMax) return;
  const size_t estimate = std::min((out_.size() / strings_ + 1) * announced_, buffer_bytes_max_);
  if (estimate > 2 * out_.capacity()) out_.reserve(estimate);
}

// A string doubles, whatever reserve() asks for, so the old and the new buffer could take three
// times the limit. The last step goes to the limit instead, and a little further for the headers.
void ReplyWriter::grow_near_limit() {
  constexpr size_t kLimitMin = 8 << 20;
  const size_t doubled = 2 * out_.capacity();
  const size_t limit = std::min(buffer_bytes_max_, expected_bytes_max_);
  if (limit < kLimitMin || doubled <= limit / 2 || out_.capacity() > limit) return;
  std::string larger;
  larger.reserve(limit + limit / 16);
  larger.append(out_);
  out_.swap(larger);
}

void ReplyWriter::simple(std::string_view text) {
  if (is_spent()) return;
  CHECK(!has_line_break(text));
  out_.reserve(out_.size() + text.size() + 3);
  out_.push_back('+');
  out_.append(text);
  out_.append("\r\n", 2);
}

void ReplyWriter::simple_lines(std::span<const std::string_view> lines) {
  array(lines.size());
  for (std::string_view line : lines) simple(line);
}

void ReplyWriter::error(std::string_view text) {
  out_.reserve(out_.size() + text.size() + 3);
  out_.push_back('-');
  const size_t begin = out_.size();
  out_.append(text);
  std::replace_if(
      out_.begin() + static_cast<std::ptrdiff_t>(begin), out_.end(),
      [](char c) { return c == '\r' || c == '\n'; }, ' ');
  out_.append("\r\n", 2);
}

void ReplyWriter::integer(int64_t value) {
  header(':', value);
}

void ReplyWriter::bulk(std::string_view bytes) {
  const size_t size = bytes.size();
  if (counts_strings_) [[unlikely]] {
    constexpr size_t kFramingBytes = 8;
    counted_bytes_ += size + kFramingBytes;
    has_room(counted_bytes_);
    return;
  }
  if (!take_room(size)) return;
  if (++strings_ % kStringsPerEstimate == 0) grow_for_announced();
  if (size <= kSmallBulkBytes) {
    char buffer[kHeaderBytesMax + kSmallBulkBytes + 2];
    char* const payload = buffer + kHeaderBytesMax;
    const char* const begin = header_before(payload, '$', static_cast<int64_t>(size));
    copy_bytes(bytes, payload);
    std::memcpy(payload + size, "\r\n", 2);
    out_.append(begin, static_cast<size_t>(payload + size + 2 - begin));
    return;
  }
  out_.reserve(out_.size() + kHeaderBytesMax + size + 2);
  header('$', static_cast<int64_t>(size));
  out_.append(bytes);
  out_.append("\r\n", 2);
}

bool ReplyWriter::begin_bulk(size_t size) {
  if (!take_room(size)) return false;
  ++strings_;
  out_.reserve(out_.size() + kHeaderBytesMax + size + 2);
  header('$', static_cast<int64_t>(size));
  return true;
}

void ReplyWriter::null() {
  if (is_spent()) return;
  if (protocol_ == Protocol::kResp3) {
    out_.append("_\r\n", 3);
  } else {
    out_.append("$-1\r\n", 5);
  }
}

void ReplyWriter::null_array() {
  if (is_spent()) return;
  if (protocol_ == Protocol::kResp3) {
    out_.append("_\r\n", 3);
  } else {
    out_.append("*-1\r\n", 5);
  }
}

void ReplyWriter::array(size_t elements) {
  announce('*', elements);
}

void ReplyWriter::map(size_t pairs) {
  if (protocol_ == Protocol::kResp3) {
    announce('%', pairs, 2);
  } else {
    array(2 * pairs);
  }
}

void ReplyWriter::set(size_t elements) {
  announce(protocol_ == Protocol::kResp3 ? '~' : '*', elements);
}

void ReplyWriter::push(size_t elements) {
  header(protocol_ == Protocol::kResp3 ? '>' : '*', static_cast<int64_t>(elements));
}

void ReplyWriter::real(double value) {
  if (is_spent()) return;
  const std::string text = real_text(value);
  if (protocol_ == Protocol::kResp2) return bulk(text);
  out_.push_back(',');
  out_.append(text);
  out_.append("\r\n", 2);
}

void ReplyWriter::boolean(bool value) {
  if (is_spent()) return;
  if (protocol_ == Protocol::kResp3) {
    out_.append(value ? "#t\r\n" : "#f\r\n", 4);
  } else {
    out_.append(value ? ":1\r\n" : ":0\r\n", 4);
  }
}

void ReplyWriter::big_number(std::string_view digits) {
  if (is_spent()) return;
  if (protocol_ == Protocol::kResp2) return bulk(digits);
  CHECK(!has_line_break(digits));
  out_.push_back('(');
  out_.append(digits);
  out_.append("\r\n", 2);
}

void ReplyWriter::verbatim(std::string_view format, std::string_view text) {
  CHECK(format.size() == 3);
  if (protocol_ == Protocol::kResp2) return bulk(text);
  if (!take_room(text.size())) return;
  header('=', static_cast<int64_t>(format.size() + 1 + text.size()));
  out_.append(format);
  out_.push_back(':');
  out_.append(text);
  out_.append("\r\n", 2);
}

}  // namespace kvorum::resp
