#include "cli/import/file/input.h"

#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>

#include "net/fd.h"
#include "rdb/crc64.h"

namespace kvorum::import {

namespace {

constexpr size_t kInputChunkBytes = 256 << 10;
constexpr uint64_t kScoutedBytesMin = 16 << 20;

}  // namespace

Result<Input> Input::open(const std::string& path) {
  gzFile opened = gzopen(path.c_str(), "rbe");
  if (opened == nullptr) return fail("cannot open {}: {}", path, net::errno_text(errno));
  const std::shared_ptr<gzFile_s> file(opened, gzclose);
  gzbuffer(opened, kInputChunkBytes / 2);
  Input input([file](std::span<char> room) -> Result<size_t> {
    const int got = gzread(file.get(), room.data(), static_cast<unsigned>(room.size()));
    int code = Z_OK;
    gzerror(file.get(), &code);
    if (code == Z_ERRNO) return fail("reading it failed: {}", net::errno_text(errno));
    if (got < 0 || code != Z_OK) return fail("its gzip data are damaged or incomplete");
    return static_cast<size_t>(got);
  });
  input.packed_ = gzdirect(opened) == 0;
  input.path_ = path;
  return input;
}

bool Input::may_have(uint64_t bytes) {
  if (bytes <= end_ - next_ || path_.empty()) return true;
  const auto reaches = [&](uint64_t end) { return end >= offset() && end - offset() >= bytes; };
  if (!packed_) {
    std::error_code error;
    const uint64_t size = std::filesystem::file_size(path_, error);
    return error || reaches(size);
  }
  if (bytes < kScoutedBytesMin) return true;
  if (scout_ == nullptr) {
    Result<Input> opened = open(path_);
    if (!opened) return true;
    scout_ = std::make_unique<Input>(std::move(*opened));
  }
  while (!reaches(scout_->offset())) {
    if (scout_->read(kInputChunkBytes).value_or("").empty()) return false;
  }
  return true;
}

uint64_t Input::crc64() const {
  return rdb::crc64(std::string_view(buffer_).substr(0, next_), crc_);
}

Result<bool> Input::refill() {
  crc_ = crc64();
  offset_ += next_;
  if (next_ > 0) std::ranges::copy(unread(), buffer_.begin());
  end_ -= next_;
  next_ = 0;
  if (buffer_.size() < end_ + kInputChunkBytes) buffer_.resize(end_ + kInputChunkBytes);
  return fill_(std::span(buffer_).subspan(end_, kInputChunkBytes)).map([this](size_t got) {
    end_ += got;
    return got > 0;
  });
}

Result<std::string_view> Input::peek(size_t bytes) {
  while (end_ - next_ < bytes) {
    const Result<bool> more = refill();
    if (!more) return tl::unexpected(more.error());
    if (!*more) break;
  }
  return unread();
}

Result<std::string_view> Input::read(size_t bytes_max) {
  if (next_ == end_) {
    if (const Result<bool> more = refill(); !more) return tl::unexpected(more.error());
  }
  const std::string_view bytes(buffer_.data() + next_, std::min(bytes_max, end_ - next_));
  next_ += bytes.size();
  return bytes;
}

Result<std::optional<std::string_view>> Input::line(size_t bytes_max) {
  for (bool more = true;;) {
    const std::string_view text = unread().substr(0, unread().find('\n'));
    if (text.size() > bytes_max) return fail("a line is longer than {} bytes", bytes_max);
    if (next_ == end_ && !more) return std::nullopt;
    if (text.size() < end_ - next_ || !more) {
      next_ = std::min(next_ + text.size() + 1, end_);
      return text;
    }
    const Result<bool> filled = refill();
    if (!filled) return tl::unexpected(filled.error());
    more = *filled;
  }
}

}  // namespace kvorum::import
