#include "cli/agent/link.h"

#include <sys/socket.h>

#include <utility>

namespace kvorum::cli::agent {

namespace {

constexpr std::string_view kEndOfHead = "\r\n\r\n";

}  // namespace

Link::Link(net::EventLoop& loop, Dialed dialed) : loop_(loop), dialed_(std::move(dialed)) {
  // After a close, the kernel would go on sending. So a heartbeat from a partition could arrive
  // later, and bring back a node that has left.
  const linger resets{.l_onoff = 1, .l_linger = 0};
  (void)::setsockopt(dialed_.transport->fd(), SOL_SOCKET, SO_LINGER, &resets, sizeof(resets));
  watch();
}

void Link::send(std::string request, Reader& reader) {
  reader_ = &reader;
  expects_body_ = !request.starts_with("HEAD ");
  output_ = std::move(request);
  sent_bytes_ = 0;
  if (write_some() && output_.empty()) return;
  watch();
}

void Link::set_paused(bool paused) {
  if (std::exchange(is_paused_, paused) != paused && is_open()) watch();
}

void Link::close() {
  reader_ = nullptr;
  watch_.reset();
  dialed_.transport.reset();
}

// An idle link reads too, so that it notices when the member closes it.
void Link::watch() {
  watch_.reset();
  if (is_paused_) return;
  watch_.emplace(loop_, dialed_.transport->fd(), net::SocketWatch::Events{true, !output_.empty()},
                 [this](net::SocketWatch::Events events) { on_ready(events); });
}

Status Link::write_some() {
  const auto sent =
      dialed_.transport->write_until(std::string_view(output_).substr(sent_bytes_), client::now());
  if (!sent) return tl::unexpected(sent.error());
  sent_bytes_ += *sent;
  if (sent_bytes_ == output_.size()) std::string().swap(output_);
  return ok();
}

// A member may refuse a request before it has read all of it, so the reply comes first.
void Link::on_ready(net::SocketWatch::Events events) {
  const std::shared_ptr<Link> self = shared_from_this();
  Status status = ok();
  if (events.read) {
    status = dialed_.transport->read(client::now()).and_then([this](const std::string& bytes) {
      return bytes.empty() ? ok() : take(bytes);
    });
  } else if (!output_.empty()) {
    status = write_some();
    if (output_.empty()) watch();
  }
  if (!status) end(status);
}

Status Link::take(std::string_view bytes) {
  if (reader_ == nullptr) return fail("it has sent a reply to no request");
  std::string received;
  if (!body_left_) {
    const size_t end = head_.append(bytes).find(kEndOfHead);
    if (end == std::string::npos) {
      return head_.size() > net::kReplyHeadBytesMax ? fail("its reply is not HTTP") : ok();
    }
    received = std::exchange(head_, {});
    bytes = std::string_view(received).substr(end + kEndOfHead.size());
    auto head = net::parse_reply_head({received.data(), end + kEndOfHead.size()});
    if (!head) return fail("its reply is not HTTP");
    is_last_ = !head->keep_alive || !output_.empty();
    body_left_ = expects_body_ ? head->body_bytes : 0;
    reader_->on_head(std::move(*head));
  }
  if (bytes.size() > *body_left_) return fail("its reply is longer than it says");
  *body_left_ -= bytes.size();
  if (reader_ != nullptr && !bytes.empty()) reader_->on_body(bytes);
  if (reader_ != nullptr && body_left_ == 0U) end(ok());
  return ok();
}

void Link::end(const Status& status) {
  Reader* reader = std::exchange(reader_, nullptr);
  body_left_.reset();
  status && !is_last_ ? set_paused(false) : close();
  if (reader != nullptr) reader->on_end(status);
}

}  // namespace kvorum::cli::agent
