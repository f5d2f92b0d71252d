#include "config/read_file.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>

#include "base/file_text.h"

namespace kvorum::config {

namespace {

// How long to wait for the writer of a pipe.
constexpr std::chrono::seconds kPatience{5};

Result<std::string> read_all(int file, const std::string& path) {
  std::string text;
  std::array<char, 16 << 10> chunk;
  while (text.size() <= kFileBytesMax) {
    pollfd readable{file, POLLIN, 0};
    const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(kPatience);
    if (poll(&readable, 1, static_cast<int>(timeout.count())) == 0) {
      return fail("{}: nothing was written to it for {} s; is it the right file?", path,
                  kPatience.count());
    }
    const ssize_t got = read(file, chunk.data(), chunk.size());
    if (got == 0) return text;
    if (got < 0 && errno != EINTR && errno != EAGAIN) {
      return fail("{}: {}", path, std::strerror(errno));
    }
    if (got > 0) text.append(chunk.data(), static_cast<size_t>(got));
  }
  text.resize(kFileBytesMax + 1);
  return text;
}

}  // namespace

Result<std::string> read_file(const std::string& path) {
  // O_NONBLOCK, so that neither open() nor read() blocks.
  const int file = open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (file < 0) return fail("{}: {}", path, std::strerror(errno));
  Result<std::string> text = read_all(file, path);
  close(file);
  return text;
}

Result<std::string> read_text_file(const std::string& path) {
  Result<std::string> text = read_file(path);
  if (!text) return text;
  if (text->size() > kFileBytesMax) return fail("{}: larger than {} bytes", path, kFileBytesMax);
  if (is_utf16(*text)) return fail("{}: this is UTF-16; save it as UTF-8", path);
  return std::string(without_byte_order_mark(*text));
}

}  // namespace kvorum::config
