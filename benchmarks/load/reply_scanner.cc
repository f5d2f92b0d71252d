#include "benchmarks/load/reply_scanner.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/check.h"

namespace kvorum::benchmarks {

bool ReplyScanner::next(std::string_view& bytes) {
  while (!bytes.empty()) {
    if (bytes_left_ > 0) {
      const size_t skipped = std::min(bytes_left_, bytes.size());
      bytes.remove_prefix(skipped);
      bytes_left_ -= skipped;
    } else {
      const size_t end = bytes.find('\n');
      if (end == std::string_view::npos) {
        partial_line_ += bytes;
        bytes = {};
        return false;
      }
      const std::string_view line = bytes.substr(0, end);
      take_line(partial_line_.empty() ? line : std::string_view(partial_line_.append(line)));
      partial_line_.clear();
      bytes.remove_prefix(end + 1);
    }
    if (values_left_ == 0 && bytes_left_ == 0) return true;
  }
  return false;
}

void ReplyScanner::take_line(std::string_view line) {
  if (line.size() < 2) die("not the Redis protocol: an empty line");
  line.remove_suffix(1);
  if (values_left_ == 0) {
    head_ = line;
    error_.clear();
  } else {
    --values_left_;
  }
  const char type = line.front();
  if (type == '-') {
    if (error_.empty()) error_ = line;
  } else if (type == '$' || type == '*') {
    int64_t count = -1;
    std::from_chars(line.data() + 1, line.data() + line.size(), count);
    if (count < 0) return;
    if (type == '$') bytes_left_ = static_cast<size_t>(count) + 2;
    if (type == '*') values_left_ += static_cast<size_t>(count);
  } else if (type != '+' && type != ':') {
    die("not the Redis protocol: {}", line);
  }
}

}  // namespace kvorum::benchmarks
