#include "net/connection.h"

#include <event2/event.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "net/address.h"
#include "net/connection_set.h"

namespace kvorum::net {

namespace {

// Limits how much one connection may read per turn, so that the others get theirs.
constexpr size_t kReadBytesPerTurn = size_t{256} * 1024;
// Input held back up to this size is copied in front of the next read. Larger input is read in
// place.
constexpr size_t kCopiedInputMax = size_t{32} * 1024;
constexpr size_t kPiecesMax = 64;
// The tail is ended when it reaches this size. See OutputBuffer::end_tail().
constexpr size_t kTailBytesMax = size_t{1} << 20;
// When closing, up to this much unread input is discarded. Closing with unread input would reset
// the connection, and the last reply might not arrive.
constexpr size_t kDiscardedMax = size_t{256} * 1024;

}  // namespace

Connection::Connection(ConnectionSet& set, Socket socket, ConnectionHandler& handler)
    : set_(set),
      handler_(&handler),
      socket_(std::move(socket)),
      read_event_(
          event_new(set.loop_.base(), fd(), EV_READ | EV_PERSIST, &Connection::readable, this)),
      peer_(peer_text(fd())),
      active_at_(set.loop_.now()) {
  int flags = fcntl(fd(), F_GETFL);
  if ((flags & O_NONBLOCK) == 0) fcntl(fd(), F_SETFL, flags | O_NONBLOCK);
  CHECK(read_event_ != nullptr);
  listen_for_input();
}

Connection::Connection(ConnectionSet& set, std::shared_ptr<LocalPeer> peer,
                       ConnectionHandler& handler)
    : set_(set), handler_(&handler), local_peer_(std::move(peer)), active_at_(set.loop_.now()) {}

EventLoop& Connection::loop() const {
  return set_.loop_;
}
void Connection::stand_in_for(std::unique_ptr<const Endpoints> relayed) {
  peer_ = relayed->peer;
  relayed_ = std::move(relayed);
}
std::string Connection::local() const {
  if (relayed_) return relayed_->local;
  return closed_ ? std::string() : local_text(fd());
}
bool Connection::peer_is_loopback() const {
  if (relayed_) return relayed_->peer_is_loopback;
  return !closed_ && net::peer_is_loopback(fd());
}

// TLS

void Connection::begin_handshake(std::chrono::milliseconds timeout) {
  handshake_deadline_ = std::make_unique<Timer>(loop(), [this] { fail(ETIMEDOUT); });
  handshake_deadline_->once(timeout);
  advance_tls();
}

// Schedules a flush for what TLS itself has to send, and for output that waited for the handshake.
void Connection::advance_tls() {
  const bool completed = handshake_deadline_ && !socket_.handshaking();
  if (completed) handshake_deadline_.reset();
  if (completed || socket_.unsent_bytes() > 0) out();
}

// Input

void Connection::listen_for_input() {
  if (read_armed_ || closed_ || local_peer_ || !reads()) return;
  read_armed_ = event_add(read_event_.get(), nullptr) == 0;
  if (!read_armed_) fail(errno);
}

void Connection::readable(int, short, void* self) {
  Connection& c = *static_cast<Connection*>(self);
  c.loop().enter_callback();
  for (size_t budget = kReadBytesPerTurn; budget > 0;) {
    // Checked only when the socket is readable, so that pausing and resuming within a turn costs
    // nothing.
    if (!c.reads()) {
      event_del(c.read_event_.get());
      c.read_armed_ = false;
      return;
    }
    size_t got = 0;
    bool maybe_more = c.read_once(budget, got);
    c.count_held();
    if (!maybe_more || c.closed_) return;
    // Padded TLS records fill a read but yield few bytes.
    budget -= std::min(std::max(got, Socket::kRoomBytesMin), budget);
  }
}

// Reads once and delivers the bytes. False if the socket has no more for now. A read that did not
// fill its buffer emptied the socket, so it is not repeated.
bool Connection::read_once(size_t budget, size_t& got) {
  std::span<char> scratch = set_.scratch();
  size_t held = input_.size();
  bool in_place = held > kCopiedInputMax || wanted_ > scratch.size();
  std::span<char> room;
  if (in_place) {
    room = input_.prepare(scratch.size());
    room = room.first(std::min(room.size(), std::max(budget, scratch.size())));
  } else {
    if (held > 0) std::memcpy(scratch.data(), input_.view().data(), held);
    room = scratch.subspan(held);
  }
  const Socket::Moved received = socket_.receive(room);
  if (received.error != 0) {
    fail(received.error);
    return false;
  }
  if (received.ended) {
    input_ended();
    return false;
  }
  if (socket_.encrypted()) advance_tls();
  if (received.bytes == 0) return false;
  got = received.bytes;
  active_at_ = loop().now();
  ConnectionSet::count(set_.bytes_read_, got);
  if (in_place) {
    input_.commit(got);
    if (input_.size() >= wanted_ && delivers()) deliver(input_.view(), false);
  } else if (held + got >= wanted_ && delivers()) {
    deliver({scratch.data(), held + got}, true);
  } else {
    input_.append({room.data(), got});
  }
  return received.more;
}

void Connection::feed(std::string_view bytes) {
  if (output_bytes() > 0) out();
  if (bytes.empty()) return;
  active_at_ = loop().now();
  input_.append(bytes);
  if (delivers()) process_again();
}

bool Connection::feed_end() {
  if (input_ended_ || closing()) return true;
  if (paused_ || again_) return false;
  input_ended();
  return true;
}

void Connection::feed_reset() {
  fail(ECONNRESET);
}

void Connection::deliver(std::string_view input, bool is_scratch) {
  wanted_ = 0;
  size_t used = handler_->on_input(*this, input);
  CHECK(used <= input.size());
  if (is_scratch) {
    input_.assign(input.substr(used));
  } else {
    input_.consume(used);
  }
}

void Connection::input_ended() {
  if (socket_.handshaking()) return close(CloseReason::kPeerClosed);
  input_ended_ = true;
  if (read_event_) event_del(read_event_.get());
  read_armed_ = false;
  if (close_when_flushed_) return;
  if (!handler_->on_input_end(*this)) close(CloseReason::kPeerClosed);
}

void Connection::process_again() {
  again_ = true;
  need_attention();
}

void Connection::resume_reading() {
  if (!paused_) return;
  paused_ = false;
  listen_for_input();
  if (!input_.empty()) process_again();
}

// Output

std::string& Connection::out() {
  if (!dirty_ && !closed_) {
    dirty_ = true;
    set_.dirty_.push_back(this);
    if (output_.empty()) output_.give_tail(set_.take_spare());
  }
  if (output_.tail().size() >= kTailBytesMax) output_.end_tail();
  return output_.tail();
}

void Connection::send(std::string bytes) {
  if (bytes.size() < kTailBytesMax) {
    out().append(bytes);
  } else {
    send_shared(std::make_shared<const std::string>(std::move(bytes)));
  }
}

void Connection::send_shared(SharedBytes bytes) {
  out();
  output_.push(std::move(bytes));
}

void Connection::send_common(std::string_view bytes) {
  std::string& tail = out();
  SharedBytes copy = set_.common_.share(bytes);
  copy != nullptr ? output_.push_common(std::move(copy)) : static_cast<void>(tail.append(bytes));
}

void Connection::send_common(std::string&& bytes) {
  if (bytes.size() < kTailBytesMax) return send_common(std::string_view(bytes));
  out();
  output_.push_common(set_.common_.adopt(std::move(bytes)));
}

void Connection::share_output(const std::string& buffer, size_t start) {
  if (&buffer != &output_.tail()) return;
  SharedBytes copy = set_.common_.share(std::string_view(buffer).substr(start));
  if (copy == nullptr) return;
  output_.tail().resize(start);
  output_.push_common(std::move(copy));
}

void Connection::want_drained() {
  want_drained_ = true;
  if (output_bytes() == 0) need_attention();
}

void Connection::release_output() {
  hold_bytes_max_ = released_bytes_ = 0;
  flush();
}

void Connection::release_output(size_t bytes) {
  released_bytes_ += std::min(bytes, withheld_bytes());
  flush();
}

void Connection::flush() {
  if (closed_ || write_blocked_) return count_held();
  const Sent sent = send_output();
  count_held();
  switch (sent) {
    case Sent::kAll:
      return output_sent();
    case Sent::kSome:
      return wait_writable();
    case Sent::kLater:
      return;
    case Sent::kFailed:
      return fail(error_);
  }
}

bool Connection::flush_borrowed() {
  if (closed_ || write_blocked_) {
    count_held();
    return true;
  }
  if (want_drained_ || close_when_flushed_ || send_output() != Sent::kAll) return false;
  count_held();
  output_sent();
  return true;
}

// The first pieces of the output that may be sent.
std::span<iovec> Connection::gather_output(std::span<iovec> pieces) {
  pieces = pieces.first(output_.gather(pieces));
  if (hold_bytes_max_ == 0) return pieces;
  size_t count = 0;
  for (size_t left = released_bytes_; count < pieces.size() && left > 0; ++count) {
    pieces[count].iov_len = std::min(pieces[count].iov_len, left);
    left -= pieces[count].iov_len;
  }
  return pieces.first(count);
}

void Connection::consume_output(size_t bytes) {
  output_.consume(bytes);
  sent_bytes_ += bytes;
  released_bytes_ -= std::min(bytes, released_bytes_);
}

Connection::Sent Connection::send_output() {
  if (output_.size() >= hold_bytes_max_) hold_bytes_max_ = released_bytes_ = 0;
  if (local_peer_) return pass_output();
  while (output_bytes() > withheld_bytes()) {
    if (socket_.handshaking() && socket_.unsent_bytes() == 0) return Sent::kLater;
    std::array<iovec, kPiecesMax> pieces;
    const Socket::Moved sent = socket_.send(gather_output(pieces));
    if (sent.bytes > 0) active_at_ = loop().now();
    ConnectionSet::count(set_.bytes_written_, sent.bytes);
    consume_output(sent.bytes);
    error_ = sent.error;
    if (error_ != 0) return Sent::kFailed;
    if (!sent.more) return Sent::kSome;
  }
  return hold_bytes_max_ == 0 ? Sent::kAll : Sent::kLater;
}

Connection::Sent Connection::pass_output() {
  while (output_.size() > withheld_bytes()) {
    if (!local_peer_->has_room()) return Sent::kLater;
    std::array<iovec, 1> piece;
    gather_output(piece);
    local_peer_->receive({static_cast<const char*>(piece[0].iov_base), piece[0].iov_len});
    consume_output(piece[0].iov_len);
    active_at_ = loop().now();
  }
  return hold_bytes_max_ == 0 ? Sent::kAll : Sent::kLater;
}

void Connection::wait_writable() {
  if (!write_event_) {
    write_event_.reset(event_new(loop().base(), fd(), EV_WRITE, &Connection::writable, this));
    CHECK(write_event_ != nullptr);
  }
  write_blocked_ = event_add(write_event_.get(), nullptr) == 0;
  if (!write_blocked_) fail(errno);
}

void Connection::writable(int, short, void* self) {
  Connection& c = *static_cast<Connection*>(self);
  c.loop().enter_callback();
  c.write_blocked_ = false;
  c.flush();
}

void Connection::output_sent() {
  set_.give_spare(output_.take_tail());
  if (want_drained_) need_attention();
  if (!close_when_flushed_) return;
  std::span<char> scratch = set_.scratch();
  for (size_t discarded = 0; discarded < kDiscardedMax;) {
    ssize_t n = recv(fd(), scratch.data(), scratch.size(), 0);
    if (n <= 0 || static_cast<size_t>(n) < scratch.size()) break;
    discarded += static_cast<size_t>(n);
  }
  close(CloseReason::kClosedHere);
}

// Closing

void Connection::close_when_flushed() {
  if (closing()) return;
  close_when_flushed_ = true;
  out();
}

Socket Connection::release() {
  CHECK(!closed_ && output_.empty());
  // Free the events before the caller can close the descriptor.
  read_event_.reset();
  write_event_.reset();
  Socket socket = std::exchange(socket_, Socket());
  close(CloseReason::kClosedHere);
  return socket;
}

void Connection::fail(int error) {
  error_ = error;
  close(error == ECONNRESET || error == EPIPE ? CloseReason::kPeerClosed : CloseReason::kFailed);
}

void Connection::close(CloseReason reason) {
  if (closed_) return;
  closed_ = true;
  reason_ = reason;
  read_event_.reset();
  write_event_.reset();
  handshake_deadline_.reset();
  socket_.close();
  if (local_peer_) local_peer_->disconnected();
  output_.clear();
  count_held();
  need_attention();
}

// Input held by a closed connection is freed with it at the end of the turn.
void Connection::count_held() {
  const size_t held = closed_ ? 0 : own_bytes();
  set_.held_bytes_ += held - std::exchange(held_, held);
}

void Connection::need_attention() {
  if (attention_ || gone_) return;
  attention_ = true;
  set_.attention_.push_back(this);
}

void Connection::attend() {
  attention_ = false;
  if (closed_) {
    gone_ = true;
    handler_->on_closed(*this, reason_);
    return;
  }
  if (std::exchange(again_, false)) {
    deliver(input_.view(), false);
    count_held();
  }
  if (!closed_ && want_drained_ && output_bytes() == 0) {
    want_drained_ = false;
    handler_->on_drained(*this);
  }
}

}  // namespace kvorum::net
