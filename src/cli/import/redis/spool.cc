#include "cli/import/redis/spool.h"

#include <algorithm>
#include <new>

#include "cli/import/redis/server.h"
#include "resp/request_writer.h"

namespace kvorum::import::redis {

namespace {

constexpr cli::Millis kAcknowledgeInterval{100};
constexpr cli::Millis kSpoolPollInterval{5};
constexpr uint64_t kSpoolChunkBytes = uint64_t{1} << 20;

}  // namespace

Result<net::TemporaryFile> Spool::create_file(const std::string& folder) {
  auto file = net::TemporaryFile::create(folder);
  if (!file) {
    return fail("cannot create a file in {}: {}; choose another --spool-dir", folder,
                file.error().message);
  }
  return file;
}

Spool::Spool(client::Transport transport, net::TemporaryFile file, cli::Millis timeout)
    : transport_(std::move(transport)), file_(std::move(file)), timeout_(timeout) {
  thread_ = std::thread([this] {
    try {
      outcome_ = drain();
    } catch (const std::bad_alloc&) {
      out_of_memory_ = true;
    }
    ended_ = true;
  });
}

Spool::~Spool() {
  stopping_ = true;
  thread_.join();
}

void Spool::acknowledge(uint64_t offset) {
  acknowledged_ = static_cast<int64_t>(offset);
}

Status Spool::drain() {
  Monotonic last_input = cli::now();
  cli::Deadline next_acknowledgement = last_input;
  while (!stopping_) {
    const auto bytes = transport_.read(next_acknowledgement);
    if (!bytes) return tl::unexpected(bytes.error());
    if (Status appended = append(*bytes); !appended) return appended;
    const Monotonic now = cli::now();
    if (!bytes->empty()) last_input = now;
    if (now - last_input > timeout_) return fail("the source is silent");
    if (now < next_acknowledgement) continue;
    next_acknowledgement = now + kAcknowledgeInterval;
    if (acknowledged_ < 0) continue;
    const Request request{"REPLCONF", "ACK", std::to_string(acknowledged_.load())};
    if (Status sent = transport_.write(resp::encode_request(request), now + timeout_); !sent)
      return sent;
  }
  return ok();
}

Status Spool::append(std::string_view bytes) {
  const Status written = file_.write(written_, bytes);
  disk_failed_ = !written;
  if (disk_failed_) return fail("cannot write to --spool-dir: {}", written.error().message);
  written_ += bytes.size();
  return ok();
}

Result<std::string_view> Spool::read(size_t bytes_max, cli::Deadline deadline) {
  if (unread_.empty()) {
    if (const Status filled = refill(deadline); !filled) return tl::unexpected(filled.error());
  }
  const std::string_view bytes = unread_.substr(0, bytes_max);
  unread_.remove_prefix(bytes.size());
  return bytes;
}

Status Spool::refill(cli::Deadline deadline) {
  while (written_ == loaded_) {
    if (ended_ && written_ == loaded_) {
      if (out_of_memory_) throw std::bad_alloc();  // for within_memory() on this thread
      lost_ = !disk_failed_;
      return outcome_;
    }
    if (cli::now() >= deadline) return ok();
    cli::wait_readable({}, cli::now() + kSpoolPollInterval);
  }
  buffer_.resize(std::min(written_ - loaded_, kSpoolChunkBytes - loaded_ % kSpoolChunkBytes));
  if (const Status read = file_.read(loaded_, buffer_); !read) {
    return fail("cannot read from --spool-dir: {}", read.error().message);
  }
  loaded_ += buffer_.size();
  unread_ = buffer_;
  if (loaded_ % kSpoolChunkBytes == 0) file_.discard(loaded_ - kSpoolChunkBytes, kSpoolChunkBytes);
  return ok();
}

}  // namespace kvorum::import::redis
