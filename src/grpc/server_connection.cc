#include "grpc/server_connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "grpc/server.h"

namespace kvorum::grpc {

namespace {

// For the TLS handshake with the preface, and for the headers of each call.
constexpr std::chrono::seconds kGreetingTime{10};
// Closing while the client still sends would reset the connection and lose the last replies.
constexpr std::chrono::seconds kLastBytesTime{10};
// A client that has not confirmed the announcement of a shutdown by then is not waited for.
constexpr std::chrono::seconds kAnnouncementTime{1};
// How often the handlers of quiet calls are asked for their memory.
constexpr std::chrono::seconds kReviewPeriod{1};
// After so long without progress, output gives way to a reply that needs its memory.
constexpr std::chrono::seconds kStalledTime{2};
// HTTP/1 has no pings, so a client that neither reads nor can be read from is given up.
constexpr std::chrono::seconds kHttp1StalledTime{75};
// A client that has ended its side of an HTTP/1 connection may be gone, so a reply may pause no
// longer.
constexpr std::chrono::seconds kHalfClosedTime{1};

// Up to here, pipelined requests are read ahead, so that the end of the connection is noticed.
constexpr size_t kWithheldBytesMax = size_t{64} << 10;
// Further output stays with its calls, where it can be shared, dropped, and sent in turns.
constexpr size_t kSocketBytesMax = size_t{256} << 10;
// Only a client that keeps calling without reading has more.
constexpr size_t kQueuedFramesMax = size_t{4} * Session::kStreamsMax;
// Estimates of nghttp2's memory.
constexpr size_t kSessionOverheadBytes = size_t{32} << 10;
constexpr size_t kQueuedFrameBytes = 256;

}  // namespace

ServerConnection::ServerConnection(Server& server, uint64_t id, Connect connect)
    : server_(server),
      id_(id),
      socket_(&connect(*this)),
      endpoints_{socket_->peer(), socket_->local(), socket_->peer_is_loopback()},
      since_(server.now()),
      called_at_(since_),
      progress_at_(since_),
      review_at_(since_) {
  ++server_.open_;
}

ServerConnection::~ServerConnection() = default;

std::string_view ServerConnection::refusal() const {
  return server_.options_.refusal ? server_.options_.refusal(*socket_) : std::string_view();
}

// Input

size_t ServerConnection::on_input(net::Connection&, std::string_view input) {
  if (phase_ == Phase::kGreeting) choose_protocol(input);
  if (phase_ == Phase::kGreeting) return 0;
  if (phase_ != Phase::kServing) return input.size();
  size_t used = input.size();
  if (http1_) {
    used = receive_http1(input);
  } else if (!session_->receive(input) || session_->queued_frames() > kQueuedFramesMax) {
    close();
  }
  need_flush();
  count_session();
  server_.report_large_growth();
  return used;
}

void ServerConnection::choose_protocol(std::string_view input) {
  if (const auto& certified_users = server_.options_.certified_users) {
    endpoints_.certified_users = certified_users(*socket_);
  }
  const auto accept = [this]() -> Stream& { return accept_stream(); };
  if (input.starts_with(Session::kPreface)) {
    http_ = &session_.emplace(ServerCall::kWindowBytes, accept);
  } else if (!Session::kPreface.starts_with(input)) {
    http1_ = std::make_unique<Http1Session>(ServerCall::kWindowBytes, accept);
    http_ = http1_.get();
  }
  if (http_ != nullptr) phase_ = Phase::kServing;
}

size_t ServerConnection::receive_http1(std::string_view input) {
  const size_t used = http1_->receive(input);
  withholds_input_ = used < input.size() && !http1_->takes_input();
  if (input.size() - used > kWithheldBytesMax) socket_->pause_reading();
  return used;
}

bool ServerConnection::on_input_end(net::Connection& socket) {
  input_ended_ = true;
  return http1_ && (!calls_.empty() || withholds_input_ || socket.output_bytes() > 0);
}

Stream& ServerConnection::accept_stream() {
  ServerCall& call = *calls_.emplace_back(std::make_unique<ServerCall>(server_, *this));
  call.slot_ = calls_.size() - 1;
  // A handler has caused the eviction of this connection, and the session is still reading.
  if (is_closed()) call.drop();
  return call;
}

void ServerConnection::remove(ServerCall& call) {
  const size_t slot = call.slot_;
  std::swap(calls_[slot], calls_.back());
  calls_[slot]->slot_ = slot;
  calls_.pop_back();
  called_at_ = server_.now();
  leave_if_gone();
}

// The allowance

bool ServerConnection::admit(ServerCall& call, size_t bytes) {
  const bool is_next = line_.empty() || line_.front() == &call;
  if (is_next && (admitted_bytes_ == 0 || admitted_bytes_ + bytes <= kAllowanceBytes)) {
    leave_line(call);
    set_allowance(call, bytes);
    return true;
  }
  if (!call.place_in_line_) call.place_in_line_ = line_.insert(line_.end(), &call);
  return false;
}

void ServerConnection::set_allowance(ServerCall& call, size_t bytes) {
  const size_t before = std::exchange(call.allowance_bytes_, bytes);
  admitted_bytes_ += bytes - before;
  if (bytes < before && !line_.empty()) line_.front()->need_attention();
}

void ServerConnection::leave_line(ServerCall& call) {
  if (!call.place_in_line_) return;
  const bool was_next = line_.front() == &call;
  line_.erase(*call.place_in_line_);
  call.place_in_line_.reset();
  if (was_next && !line_.empty()) line_.front()->need_attention();
}

// Output

void ServerConnection::need_flush() {
  if (phase_ != Phase::kServing || std::exchange(needs_flush_, true)) return;
  server_.need_flush(*this);
}

void ServerConnection::flush() {
  if (phase_ == Phase::kServing) {
    const size_t unsent = socket_->output_bytes();
    const bool has_more =
        unsent >= kSocketBytesMax || http_->take_output(socket_->out(), kSocketBytesMax - unsent);
    count_session();
    if (has_more) {
      socket_->want_drained();
    } else if (http_->is_over() && http1_ && http1_->ends_body_by_closing()) {
      close();
    } else if (http_->is_over()) {
      linger();
    }
    if (withholds_input_ && !is_closed() &&
        (http1_->takes_input() || phase_ == Phase::kLingering)) {
      withholds_input_ = false;
      socket_->resume_reading();
      socket_->process_again();
    }
  }
  needs_flush_ = false;
}

void ServerConnection::on_drained(net::Connection& socket) {
  phase_ == Phase::kLingering ? socket.end_output() : need_flush();
}

void ServerConnection::note_progress() {
  progress_at_ = server_.now();
}

// Time

void ServerConnection::tick() {
  const Monotonic now = server_.now();
  if (phase_ == Phase::kClosed) return;
  if (phase_ == Phase::kLingering) {
    // The end of an HTTP/1 response may be among these bytes.
    if (http1_ && socket_->output_bytes() > 0 && !is_http1_overdue()) since_ = now;
    if (now - since_ > kLastBytesTime) close();
    return;
  }
  if (phase_ == Phase::kGreeting || !http_->is_greeted()) {
    if (now - since_ > kGreetingTime) return close();
    if (phase_ == Phase::kGreeting) return;
  }
  if (http1_ && is_http1_overdue()) return close();
  if (now >= refuse_at_ && !http_->refuses_streams()) {
    http_->refuse_streams();
    need_flush();
  }
  if (now >= review_at_) review_calls();
}

bool ServerConnection::is_http1_overdue() const {
  const auto silence = server_.now() - socket_->active_at();
  if (socket_->output_bytes() == 0 && input_ended_) {
    const bool awaits_reply = !calls_.empty() && !http1_->is_responding();
    return silence > (awaits_reply ? kHttp1StalledTime : kHalfClosedTime);
  }
  return (socket_->output_bytes() > 0 || socket_->reading_paused()) && silence > kHttp1StalledTime;
}

// Calls do not move review_at_ back when they end, so a deadline costs a call one comparison.
void ServerConnection::review_calls() {
  const Monotonic now = server_.now();
  review_at_ = now + kReviewPeriod;
  for (const auto& call : calls_) {
    if (now - call->incomplete_since().value_or(now) > kGreetingTime) return close();
    review_by(call->review());
  }
}

// Memory

void ServerConnection::change_held(size_t before, size_t after) {
  if (is_closed()) return;
  held_bytes_ += after - before;
  server_.held_bytes_ += after - before;
}

void ServerConnection::count_session() {
  const size_t bytes = http1_
                           ? http1_->held_bytes()
                           : kSessionOverheadBytes + session_->queued_frames() * kQueuedFrameBytes;
  change_held(std::exchange(session_bytes_, bytes), bytes);
}

size_t ServerConnection::held_bytes() const {
  if (is_closed()) return 0;
  size_t bytes = held_bytes_ + socket_->held_bytes();
  for (const auto& call : calls_) bytes += call->shared_bytes();
  return bytes;
}

bool ServerConnection::has_stalled_reader() const {
  if (is_closed() || server_.now() - progress_at_ <= kStalledTime) return false;
  size_t unsent = socket_->output_bytes();
  for (const auto& call : calls_) unsent += call->unsent_bytes();
  return unsent > net::MemoryClaim::kSmallBytes;
}

// The end

// Calls that never get an answer must not let strangers keep all places.
std::optional<Monotonic> ServerConnection::idle_since() const {
  if (is_closed()) return std::nullopt;
  if (!served_ && server_.now() - since_ > kGreetingTime) return since_;
  if (!calls_.empty() || socket_->output_bytes() > 0) return std::nullopt;
  return called_at_;
}

void ServerConnection::drain() {
  if (phase_ == Phase::kGreeting) close();
  if (phase_ != Phase::kServing) return;
  http_->announce_shutdown();
  refuse_at_ = server_.now() + kAnnouncementTime;
  need_flush();
  for (const auto& call : calls_) call->need_attention();
}

bool ServerConnection::is_drained() const {
  if (!calls_.empty()) return false;
  if (is_closed()) return true;
  // Until the session is over, calls may be on their way.
  if (phase_ == Phase::kServing && (server_.draining_ || needs_flush_)) return false;
  return socket_->output_bytes() == 0;
}

// The GOAWAY lets the client repeat a call that is on its way.
void ServerConnection::displace() {
  if (phase_ == Phase::kServing) {
    http_->refuse_streams();
    http_->take_output(socket_->out(), kSocketBytesMax);
    socket_->release_output();
  }
  close();
}

void ServerConnection::linger() {
  phase_ = Phase::kLingering;
  since_ = server_.now();
  drop_calls();
  socket_->want_drained();
}

void ServerConnection::close() {
  if (is_closed()) return;
  change_held(held_bytes_, 0);
  phase_ = Phase::kClosed;
  --server_.open_;
  drop_calls();
  // An orderly end would say that the body is complete.
  if (http1_ && http1_->ends_body_by_closing()) {
    const ::linger reset{.l_onoff = 1, .l_linger = 0};
    setsockopt(socket_->fd(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  }
  socket_->close_now();
}

void ServerConnection::drop_calls() {
  for (const auto& call : calls_) call->drop();
}

void ServerConnection::release_handlers() {
  for (const auto& call : calls_) call->release_handler();
}

void ServerConnection::on_closed(net::Connection&, net::CloseReason) {
  close();
  socket_ = nullptr;
  leave_if_gone();
}

void ServerConnection::leave_if_gone() {
  if (socket_ == nullptr && calls_.empty()) server_.forget(id_);
}

}  // namespace kvorum::grpc
