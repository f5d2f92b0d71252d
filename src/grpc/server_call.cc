#include "grpc/server_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "grpc/server.h"
#include "grpc/server_connection.h"

namespace kvorum::grpc {

namespace {

// RFC 9113 6.5.2.
constexpr size_t kBytesPerHeader = 32;
constexpr size_t kHeaderSizesBytes = 2 * sizeof(uint32_t);
constexpr size_t kUsualHeadersBytes = 384;
// The call itself, and nghttp2's state for its stream.
constexpr size_t kCallOverheadBytes = 1024;
// The size of a plain message is unknown, so a large one gets its window in such steps.
constexpr size_t kPlainWindowBytes = size_t{256} << 10;
// For the body of a plain request, unless its reply is under way.
constexpr std::chrono::seconds kPlainBodyTime{75};

}  // namespace

ServerCall::ServerCall(Server& server, ServerConnection& connection)
    : Stream(&server.ledger_), server_(server), connection_(connection), began_(server.now()) {
  headers_.reserve(kUsualHeadersBytes);
}

const net::Endpoints& ServerCall::endpoints() const {
  return connection_.endpoints();
}

std::string_view ServerCall::refusal() const {
  return ended_ ? "the request has ended" : connection_.refusal();
}

void ServerCall::note_served() {
  connection_.note_served();
}

// Headers

void ServerCall::on_header(std::string_view name, std::string_view value) {
  header_bytes_ += name.size() + value.size() + kBytesPerHeader;
  if (header_bytes_ > Session::kHeaderBytesMax) return;
  ByteWriter out(headers_);
  out.u64_le(name.size() | uint64_t{value.size()} << 32);
  out.raw(name);
  out.raw(value);
}

std::string_view ServerCall::metadata(std::string_view name) const {
  for (const char* at = headers_.data(); at != headers_.data() + headers_.size();) {
    const std::string_view found(at + kHeaderSizesBytes, get_u32_le(at));
    const std::string_view value(found.data() + found.size(), get_u32_le(at + sizeof(uint32_t)));
    if (found == name) return value;
    at = value.data() + value.size();
  }
  return {};
}

std::optional<Monotonic> ServerCall::incomplete_since() const {
  return has_headers_ || closed_ ? std::nullopt : std::optional(began_);
}

void ServerCall::on_headers_end() {
  has_headers_ = true;
  if (ended_) return;
  is_plain_ = !connection_.is_http2() || !is_grpc_content_type(metadata("content-type"));
  if (connection_.is_http2() && !metadata("connection").empty()) {  // HTTP/2 forbids it
    abort(false);
  } else if (is_plain_) {
    begin_exchange();
  } else if (accept_headers()) {
    handler_ = server_.make_handler_(*this);
  }
  CHECK(handler_ != nullptr || ended_, "a call without a handler must be finished");
  tell_shutdown();
  count_buffers();
}

void ServerCall::begin_exchange() {
  if (header_bytes_ > Session::kHeaderBytesMax) {
    return reply({431},
                 fmt::format("the headers are larger than {} bytes\n", Session::kHeaderBytesMax));
  }
  if (!server_.options_.plain_http) return reply({415}, "This port speaks only gRPC.\n");
  deadline_ = server_.now() + kPlainBodyTime;
  handler_ = server_.options_.plain_http(*this);
}

// The statuses are those of grpc-go.
bool ServerCall::accept_headers() {
  const std::string_view encoding = metadata("grpc-encoding");
  const std::string_view timeout = metadata("grpc-timeout");
  const auto time = parse_timeout(timeout);
  is_gzip_ = encoding == "gzip";
  if (header_bytes_ > Session::kHeaderBytesMax) {
    refuse({Code::kResourceExhausted,
            fmt::format("the headers are larger than {} bytes", Session::kHeaderBytesMax)});
  } else if (metadata(":method") != "POST") {
    refuse({Code::kInternal, "a gRPC request must have the method POST"}, "405");
  } else if (!time && !timeout.empty()) {
    refuse({Code::kInternal, fmt::format("malformed grpc-timeout: {}", timeout)}, "400");
  } else if (const std::string_view refusal = connection_.refusal(); !refusal.empty()) {
    refuse({Code::kPermissionDenied, std::string(refusal)});
  } else if (!is_gzip_ && !encoding.empty() && encoding != "identity") {
    refuse({Code::kUnimplemented,
            fmt::format("grpc: Decompressor is not installed for grpc-encoding \"{}\"", encoding)});
  } else if (time) {
    deadline_ = server_.now() + *time;
    connection_.review_by(deadline_);
  }
  return !ended_;
}

// Input

// A message that arrives in one piece is not copied.
void ServerCall::on_data(std::string_view bytes) {
  if (!is_handled()) return;
  if (input_.empty()) {
    bytes.remove_prefix(deliver(bytes));
    if (!ended_) input_.append(bytes);
  } else {
    input_.append(bytes);
    deliver_held();
  }
  count_buffers();
  count_handler();
}

void ServerCall::deliver_held() {
  const size_t used = deliver(input_);
  if (used > 0) std::string(input_, used).swap(input_);
}

// Returns how much of `input` the handler has got.
size_t ServerCall::deliver(std::string_view input) {
  if (is_plain_) return deliver_plain(input);
  size_t used = 0;
  while (!ended_ && !paused_) {
    const std::optional<Prefix> prefix = read_prefix(input.substr(used));
    if (!prefix || !admit(*prefix) || input.size() - used < prefix->framed_bytes()) break;
    pass(*prefix, input.substr(used + Prefix::kBytes, prefix->message_bytes));
    used += prefix->framed_bytes();
  }
  return used;
}

size_t ServerCall::deliver_plain(std::string_view input) {
  size_t used = 0;
  while (!ended_ && !paused_ && used < input.size()) {
    const size_t bytes =
        static_cast<ExchangeHandler&>(*handler_).measure_message(input.substr(used));
    if (bytes == 0) break;
    connection_.leave_line(*this);
    hand_over(input.substr(used, bytes));
    used += bytes;
  }
  return used;
}

bool ServerCall::admit(const Prefix& prefix) {
  if (allowance_bytes_ > 0) return true;
  const size_t bytes_max = server_.options_.message_bytes_max;
  if (Status status = judge_prefix(prefix, bytes_max, is_gzip_); !status.ok()) {
    refuse(std::move(status));
    return false;
  }
  // Until it is inflated, a compressed message may have any size.
  if (prefix.format == Prefix::kCompressed) return connection_.admit(*this, bytes_max);
  return prefix.framed_bytes() <= kWindowBytes || connection_.admit(*this, prefix.message_bytes);
}

void ServerCall::pass(const Prefix& prefix, std::string_view message) {
  std::string inflated;
  if (prefix.format == Prefix::kCompressed) {
    Status status = inflate_message(message, server_.options_.message_bytes_max, inflated);
    if (!status.ok()) return refuse(std::move(status));
    message = inflated;
  }
  hand_over(message);
}

void ServerCall::hand_over(std::string_view message) {
  last_input_bytes_ = message.size();
  connection_.set_allowance(*this, 0);
  handler_->on_message(message);
}

void ServerCall::on_window_used() {
  if (ended_ && is_plain_ && connection_.is_http2()) {  // the rest of the request is discarded
    connection_.session().keep_window(*this, kPlainWindowBytes, 1);
    return connection_.need_flush();
  }
  if (ended_ || paused_) return;
  if (is_plain_) return keep_plain_window();
  const std::optional<Prefix> prefix = read_prefix(input_);
  const size_t framed = prefix ? prefix->framed_bytes() : Prefix::kBytes;
  const size_t missing = framed - std::min(framed, input_.size());
  size_t wanted = kWindowBytes - std::min(kWindowBytes, input_.size());
  if (allowance_bytes_ > 0) {
    // The last frame may bring the beginning of the next message.
    input_.reserve(framed + Session::kFrameBytesMax);
    count_buffers();
    wanted = missing + kWindowBytes;
  }
  connection_.session().keep_window(*this, wanted, missing);
  connection_.need_flush();
}

void ServerCall::keep_plain_window() {
  if (input_ended_) return;
  if (input_.size() < kWindowBytes) {
    connection_.http().keep_window(*this, kWindowBytes - input_.size(), 1);
  } else if (allowance_bytes_ > 0 || connection_.admit(*this, server_.options_.message_bytes_max)) {
    connection_.http().keep_window(*this, kPlainWindowBytes, 1);
  }
  connection_.need_flush();
}

void ServerCall::on_data_end() {
  input_ended_ = true;
  if (is_plain_) {
    deadline_ = Monotonic::max();
    connection_.leave_line(*this);
  }
  pass_end();
  count_handler();
}

void ServerCall::pass_end() {
  if (!input_ended_ || !is_handled() || paused_ || place_in_line_) return;
  if (is_plain_ && !input_.empty()) {
    deliver_held();  // a pause may have ended in this turn
    if (!ended_ && !paused_ && !input_.empty()) hand_over(std::exchange(input_, {}));
    count_buffers();
    if (ended_ || paused_) return;
  }
  if (std::exchange(told_input_end_, true)) return;
  if (!input_.empty()) return refuse({Code::kInternal, "the request ends within a message"});
  // This looks like a unary call, whose handler holds the request until it answers.
  if (!has_output_ && Prefix::kBytes + last_input_bytes_ > kWindowBytes) {
    connection_.set_allowance(*this, last_input_bytes_);
  }
  handler_->on_input_end();
}

void ServerCall::pause_input(bool paused) {
  if (ended_ || std::exchange(paused_, paused) == paused) return;
  paused ? connection_.leave_line(*this) : need_attention();
}

// Output

void ServerCall::begin_message(size_t bytes) {
  if (ended_) return;
  CHECK(unwritten_bytes_ == 0, "the previous message is incomplete");
  connection_.note_served();
  note_output();
  unwritten_bytes_ = bytes;
  output().begin_message(bytes);
  send_output();
}

void ServerCall::write(std::string_view bytes) {
  if (ended_) return;
  CHECK(bytes.size() <= unwritten_bytes_, "the message is longer than announced");
  unwritten_bytes_ -= bytes.size();
  output().append(bytes);
  send_output();
}

void ServerCall::write(std::shared_ptr<const std::string> bytes) {
  if (ended_) return;
  CHECK(bytes->size() <= unwritten_bytes_, "the message is longer than announced");
  unwritten_bytes_ -= bytes->size();
  output().append(std::move(bytes));
  send_output();
}

void ServerCall::reply(const ReplyHead& head, std::string_view body) {
  if (ended_) return;
  connection_.http().respond(*this, head, body.size());
  write_chunk(body);
  end_reply();
}

void ServerCall::begin_reply(const ReplyHead& head) {
  if (ended_) return;
  deadline_ = Monotonic::max();
  connection_.http().respond(*this, head, std::nullopt);
  connection_.need_flush();
}

void ServerCall::write_chunk(std::string_view bytes) {
  if (ended_ || metadata(":method") == "HEAD") return;
  note_output();
  connection_.http().send_body(*this, bytes);
  count_output();
}

void ServerCall::end_reply() {
  if (ended_) return;
  connection_.http().end_body(*this);
  if (connection_.is_http2() && !input_ended_) deadline_ = server_.now() + kPlainBodyTime;
  end();
}

void ServerCall::note_output() {
  if (!std::exchange(has_output_, true) && told_input_end_) connection_.set_allowance(*this, 0);
  if (output().empty()) connection_.note_progress();
}

void ServerCall::send_output() {
  connection_.session().send(*this);
  count_output();
}

void ServerCall::count_output() {
  connection_.need_flush();
  count_buffers();
  server_.report_large_growth();
}

void ServerCall::want_drained() {
  if (ended_) return;
  wants_drained_ = true;
  if (output().empty()) need_attention();
}

void ServerCall::on_output_taken() {
  connection_.note_progress();
  count_buffers();
  if (wants_drained_ && output().empty()) need_attention();
}

// The end

void ServerCall::finish(Status status) {
  if (ended_) return;
  CHECK(unwritten_bytes_ == 0, "the last message is incomplete");
  connection_.session().finish(*this, std::move(status));
  end();
}

void ServerCall::abort(bool harmless) {
  if (!ended_) reset(harmless ? Reset::kRefused : Reset::kInternal);
}

void ServerCall::refuse(Status status, std::string_view http_status) {
  if (unwritten_bytes_ > 0) return reset(Reset::kInternal);
  connection_.session().finish(*this, std::move(status), http_status);
  end();
}

void ServerCall::reset(Reset reason) {
  connection_.http().reset(*this, reason);
  deadline_ = Monotonic::max();
  end();
}

void ServerCall::on_closed(Reset) {
  if (std::exchange(closed_, true)) return;
  output().clear();
  end();
}

// The handler may be running, and may still read its message from input_.
void ServerCall::end() {
  ended_ = true;
  connection_.leave_line(*this);
  connection_.set_allowance(*this, 0);
  if (!closed_) connection_.need_flush();
  need_attention();
}

Monotonic ServerCall::review() {
  if (closed_) return Monotonic::max();
  count_handler();
  if (server_.now() < deadline_) return deadline_;
  if (!ended_ && is_plain_) {
    reply({408}, "the body of the request has not arrived in time\n");
    if (connection_.is_http2()) return deadline_;
  } else if (!ended_ && output().empty() && unwritten_bytes_ == 0) {
    refuse({Code::kDeadlineExceeded, "context deadline exceeded"});
  } else {
    // The status would have to wait behind output that the client no longer wants.
    reset(Reset::kCancelled);
  }
  return deadline_ = Monotonic::max();
}

// The loop's calls

void ServerCall::need_attention() {
  if (!std::exchange(needs_attention_, true)) server_.attention_.push_back(this);
}

bool ServerCall::attend() {
  needs_attention_ = false;
  const bool had_handler = handler_ != nullptr;
  if (is_handled()) {
    deliver_held();
    pass_end();
    on_window_used();
    if (!ended_ && output().empty() && std::exchange(wants_drained_, false)) handler_->on_drained();
    tell_shutdown();
  }
  if (ended_) {
    handler_.reset();
    std::string().swap(input_);
  }
  count_buffers();
  count_handler();
  return had_handler;
}

void ServerCall::tell_shutdown() {
  if (ended_ || !server_.draining_ || std::exchange(told_shutdown_, true)) return;
  handler_->on_shutdown();
}

void ServerCall::count_buffers() {
  const size_t bytes =
      closed_ ? 0
              : kCallOverheadBytes + headers_.capacity() + input_.capacity() + output().own_bytes();
  connection_.change_held(std::exchange(buffer_bytes_, bytes), bytes);
}

void ServerCall::count_handler() {
  const size_t bytes = is_handled() ? handler_->held_bytes() : 0;
  connection_.change_held(std::exchange(handler_bytes_, bytes), bytes);
}

}  // namespace kvorum::grpc
