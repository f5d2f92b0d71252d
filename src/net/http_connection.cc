#include "net/http_connection.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/time_text.h"
#include "net/connection_set.h"
#include "net/http_server.h"

namespace kvorum::net {

namespace {

// For the TLS handshake and the whole first request, except for an upload.
constexpr std::chrono::seconds kFirstRequestTime{10};
// To send another request or an upload, and to read a reply or what was streamed.
constexpr std::chrono::seconds kNextRequestTime{75};
// A client that only ends its side of the connection still gets a reply that comes this soon.
constexpr std::chrono::seconds kHalfClosedTime{1};
// RFC 9112 9.6: closing while the client still sends would reset the connection and lose the reply.
constexpr std::chrono::seconds kLingerTime{10};
// A reply that is not sent within this time has a slow reader.
constexpr std::chrono::seconds kPromptReadTime{1};
// After so long without progress, a reply gives way to one that needs its memory.
constexpr std::chrono::seconds kStalledReadTime{2};
constexpr size_t kStreamUnsentBytesMax = 256 << 10;
// The handler is asked before more of an incomplete request is read.
constexpr size_t kUnaskedBytesMax = 16 << 10;

constexpr HttpError kEvictedUpload{
    503, "clients have more pending than server.max_pending_bytes; nothing was done, try again"};

}  // namespace

HttpConnection::HttpConnection(HttpServer& server, uint64_t id, Socket socket)
    : server_(server),
      id_(id),
      connection_(&server.loop_.connections().add(std::move(socket), *this)),
      endpoints_{connection_->peer(), connection_->local(), connection_->peer_is_loopback()},
      since_(server.loop_.now()),
      deadline_(since_ + kFirstRequestTime) {}

HttpConnection::~HttpConnection() {
  close();
}

std::string_view HttpConnection::refusal() const {
  if (adopted_ || !server_.options_.refusal) return {};
  return connection_ == nullptr ? "the connection has ended"
                                : server_.options_.refusal(*connection_);
}

void HttpConnection::enter(Phase phase, Monotonic deadline) {
  phase_ = phase;
  since_ = server_.loop_.now();
  deadline_ = deadline;
}

// Requests

size_t HttpConnection::on_input(Connection& connection, std::string_view input) {
  size_t used = 0;
  if (reads()) {
    used = parser_.parse(input);
    follow_parser();
    count_memory();
  }
  if (phase_ == Phase::kClosed) return input.size();
  if (last_reply_) used = input.size();
  if (input_ended_ && (reads() || phase_ == Phase::kLingering)) {
    close();
  } else if (!reads() && used < input.size()) {
    connection.pause_reading();
  } else {
    connection.resume_reading();
  }
  return used;
}

void HttpConnection::follow_parser() {
  switch (parser_.progress()) {
    case HttpParser::Progress::kHead:
      return;
    case HttpParser::Progress::kBody:
      if (phase_ == Phase::kUploading) return;
      if (!parser_.framing().expects_continue && parser_.held_bytes() <= kUnaskedBytesMax) return;
      enter(Phase::kAsking, Monotonic::max());
      return handler_->on_upload(parser_.request());
    case HttpParser::Progress::kComplete:
      enter(Phase::kServing, Monotonic::max());
      return handler_->on_request(std::move(parser_.request()));
    case HttpParser::Progress::kFailed:
      return refuse(parser_.error());
  }
}

void HttpConnection::read_body(Body body) {
  if (phase_ != Phase::kAsking) return;
  logged_in_ = body == Body::kKeep;
  if (body == Body::kDiscard) parser_.discard_body();
  if (parser_.framing().expects_continue) connection_->send("HTTP/1.1 100 Continue\r\n\r\n");
  enter(Phase::kUploading, server_.loop_.now() + kNextRequestTime);
  connection_->process_again();
}

bool HttpConnection::take_place() {
  if (phase_ != Phase::kServing || server_.places_taken_ >= server_.options_.connections_max) {
    return false;
  }
  if (!std::exchange(has_place_, true)) ++server_.places_taken_;
  logged_in_ = true;
  return true;
}

void HttpConnection::leave_place() {
  if (std::exchange(has_place_, false)) --server_.places_taken_;
}

// Requests that arrived before the end are still answered.
bool HttpConnection::on_input_end(Connection& connection) {
  input_ended_ = true;
  connection.process_again();
  return true;
}

// Replies

void HttpConnection::add_header(std::string_view name, std::string_view value) {
  const bool is_one_line = value.find_first_of("\r\n") == std::string_view::npos;
  if (owes_reply() && is_one_line) headers_.append(name).append(": ").append(value).append("\r\n");
}

void HttpConnection::send_head(int status) {
  if (server_.options_.on_reply) server_.options_.on_reply(status);
  const HttpFraming& framing = parser_.framing();
  last_reply_ |= !framing.keep_alive || parser_.progress() != HttpParser::Progress::kComplete ||
                 server_.is_crowded();
  if (last_reply_ || framing.version_1_0) {
    add_header("Connection", last_reply_ ? "close" : "keep-alive");
  }
  connection_->out() += fmt::format(
      "HTTP/1.{} {} {}\r\nDate: {}\r\n{}\r\n", framing.version_1_0 ? 0 : 1, status,
      http_reason(status), http_date(SystemClock().wall_ms()), std::exchange(headers_, {}));
}

bool HttpConnection::begin_reply(int status, size_t body_bytes) {
  const bool has_length = status != 204 && status != 304;
  if (has_length) add_header("Content-Length", std::to_string(body_bytes));
  send_head(status);
  return has_length && !parser_.framing().head_method;
}

void HttpConnection::reply(int status, std::string_view body) {
  if (!owes_reply()) return;
  if (begin_reply(status, body.size())) connection_->out().append(body);
  finish_reply();
}

// Many queries may be answered in one turn, so the budget hears of each reply at once.
void HttpConnection::reply(int status, ReplyBody& body) {
  CHECK(!body.is_refused());
  if (!owes_reply()) return;
  if (begin_reply(status, body.size())) body.send_to(*connection_);
  finish_reply();
  count_memory();
}

void HttpConnection::refuse(const HttpError& error) {
  phase_ = Phase::kServing;
  if (const auto& describe = server_.options_.describe_error) {
    add_header("Content-Type", "text/plain; charset=utf-8");
    return reply(error.status, describe(error));
  }
  add_header("Content-Type", "application/json");
  reply(error.status, fmt::format(R"({{"error":"ERR {}"}})", error.message));
}

void HttpConnection::begin_stream() {
  if (!owes_reply()) return;
  last_reply_ = true;
  if (!parser_.framing().version_1_0) add_header("Transfer-Encoding", "chunked");
  send_head(200);
  if (parser_.framing().head_method) return finish_reply();
  phase_ = Phase::kStreaming;
}

bool HttpConnection::stream(std::string_view bytes) {
  if (phase_ != Phase::kStreaming) return false;
  if (bytes.empty()) return true;
  std::string& out = connection_->out();
  if (parser_.framing().version_1_0) {
    out.append(bytes);
  } else {
    out.append(fmt::format("{:x}\r\n", bytes.size())).append(bytes).append("\r\n");
  }
  deadline_ = std::min<Monotonic>(deadline_, server_.loop_.now() + kNextRequestTime);
  connection_->want_drained();
  return connection_->output_bytes() < kStreamUnsentBytesMax;
}

void HttpConnection::end_stream() {
  if (phase_ != Phase::kStreaming) return;
  if (!parser_.framing().version_1_0) connection_->out().append("0\r\n\r\n");
  finish_reply();
}

void HttpConnection::finish_reply() {
  leave_place();
  enter(Phase::kSending, server_.loop_.now() + kNextRequestTime);
  connection_->want_drained();
  // A client may send all of a refused upload before it reads.
  if (last_reply_) connection_->process_again();
}

void HttpConnection::on_drained(Connection& connection) {
  if (phase_ == Phase::kStreaming) {
    deadline_ = Monotonic::max();
    return handler_->on_stream_drained();
  }
  if (phase_ != Phase::kSending) return;
  parser_.reset();
  logged_in_ = false;
  if (last_reply_) {
    connection.end_output();
    enter(Phase::kLingering, server_.loop_.now() + kLingerTime);
  } else {
    enter(Phase::kReading, server_.loop_.now() + kNextRequestTime);
  }
  connection.process_again();
  count_memory();
}

// Limits

MemoryHolders& HttpConnection::memory() const {
  return server_;
}

void HttpConnection::count_memory() {
  if (phase_ == Phase::kClosed) return;
  update_held(parser_.held_bytes() + handler_->held_bytes());
  server_.on_growth();
}

void HttpConnection::update_held(size_t bytes) {
  server_.held_bytes_ += bytes - std::exchange(held_, bytes);
}

size_t HttpConnection::held_bytes() const {
  if (phase_ == Phase::kClosed) return 0;
  return connection_->held_bytes() + parser_.held_bytes() + handler_->held_bytes();
}

// Probes and metrics need no login, and their replies must not be the first to go.
bool HttpConnection::trusted() const {
  return logged_in_ ||
         (phase_ == Phase::kSending && server_.loop_.now() - since_ < kPromptReadTime);
}

bool HttpConnection::has_stalled_reader() const {
  return phase_ == Phase::kSending && connection_->output_bytes() > MemoryClaim::kSmallBytes &&
         server_.loop_.now() - std::max(since_, connection_->active_at()) > kStalledReadTime;
}

void HttpConnection::evict() {
  if (phase_ != Phase::kAsking && phase_ != Phase::kUploading) return close();
  parser_.discard_body();
  update_held(parser_.held_bytes());
  refuse(kEvictedUpload);
}

// Sending a head byte by byte does not count as activity.
Monotonic HttpConnection::idle_since() const {
  const bool transfers = logged_in_ && (phase_ == Phase::kUploading || phase_ == Phase::kSending);
  return transfers ? std::max(since_, connection_->active_at()) : since_;
}

bool HttpConnection::overdue() const {
  const Monotonic now = server_.loop_.now();
  if (now > deadline_) return true;
  if ((!owes_reply() && phase_ != Phase::kStreaming) || now - since_ < kHalfClosedTime) {
    return false;
  }
  pollfd socket{connection_->fd(), POLLRDHUP, 0};
  return input_ended_ || (connection_->reading_paused() && poll(&socket, 1, 0) > 0);
}

void HttpConnection::close() {
  if (std::exchange(phase_, Phase::kClosed) == Phase::kClosed) return;
  leave_place();
  update_held(0);
  --server_.open_;
  connection_->close_now();
}

void HttpConnection::on_closed(Connection&, CloseReason) {
  close();
  connection_ = nullptr;
  server_.some_ended_ = true;
}

}  // namespace kvorum::net
