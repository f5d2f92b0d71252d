#include "grpc/http1_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/clock.h"
#include "base/time_text.h"

namespace kvorum::grpc {

namespace {

// What a stream gets at once. The parser must see more than its longest line.
constexpr size_t kParsedBytesMax = 2 * net::HttpParser::kHeadBytesMax;

}  // namespace

Http1Session::Http1Session(size_t window_bytes, std::function<Stream&()> accept)
    : first_window_bytes_(window_bytes), accept_(std::move(accept)) {}

// Requests

bool Http1Session::takes_input() const {
  if (is_over()) return false;
  const Progress progress = parser_.progress();
  return progress == Progress::kHead || (progress == Progress::kBody && window_bytes_ > 0);
}

size_t Http1Session::receive(std::string_view input) {
  size_t used = 0;
  if (stream_ == nullptr && takes_input()) {
    // RFC 9112 2.2: some clients send an empty line after a body. It begins no request.
    used = std::min(input.find_first_not_of("\r\n"), input.size());
    if (used == input.size()) return used;
    stream_ = &accept_();
    window_bytes_ = first_window_bytes_;
    greeted_ = true;
  }
  while (used < input.size() && takes_input()) {
    const size_t parsed = parse(input.substr(used, kParsedBytesMax));
    if (parsed == 0) break;
    used += parsed;
  }
  return used;
}

size_t Http1Session::parse(std::string_view input) {
  const bool was_in_head = parser_.progress() == Progress::kHead;
  const size_t used = parser_.parse(input);
  if (was_in_head) head_bytes_ = parser_.held_bytes() - parser_.request().body.size();
  if (parser_.progress() == Progress::kFailed) refuse(parser_.error());
  if (parser_.progress() == Progress::kFailed || parser_.progress() == Progress::kHead) return used;
  if (was_in_head) pass_head();
  const std::string data = std::exchange(parser_.request().body, {});
  window_bytes_ -= std::min(window_bytes_, data.size());
  if (!data.empty()) stream_->on_data(data);
  parser_.progress() == Progress::kComplete ? stream_->on_data_end() : stream_->on_window_used();
  return used;
}

void Http1Session::pass_head() {
  const net::HttpRequest& request = parser_.request();
  stream_->on_header(":method", request.method);
  stream_->on_header(":path",
                     request.query.empty() ? request.path : request.path + '?' + request.query);
  for (const auto& [name, value] : request.headers) stream_->on_header(name, value);
  owes_continue_ = parser_.framing().expects_continue;
  stream_->on_headers_end();
}

void Http1Session::refuse(const net::HttpError& error) {
  if (response_) {
    if (!stream_->output_ends_) reset(*stream_, Reset::kInternal);
    return;
  }
  stream_->on_closed(Reset::kInternal);
  // The closed stream may be destroyed before take_output().
  stream_ = nullptr;
  refusal_ = fmt::format("{}\n", error.message);
  response_ = Response{{error.status}, refusal_.size()};
}

void Http1Session::keep_window(Stream&, size_t wanted_bytes, size_t) {
  window_bytes_ = wanted_bytes;
}

// Responses

void Http1Session::respond(Stream&, const ReplyHead& head, std::optional<size_t> body_bytes) {
  response_ = Response{head, body_bytes};
}

void Http1Session::send_body(Stream& stream, std::string_view bytes) {
  if (bytes.empty()) return;
  if (is_chunked()) stream.output_.append(fmt::format("{:x}\r\n", bytes.size()));
  stream.output_.append(bytes);
  if (is_chunked()) stream.output_.append("\r\n");
}

void Http1Session::end_body(Stream& stream) {
  if (is_chunked()) stream.output_.append("0\r\n\r\n");
  stream.output_ends_ = true;
}

// Only the end of the connection tells the client that a response is incomplete.
void Http1Session::reset(Stream& stream, Reset) {
  stream.output_.clear();
  broken_ = true;
}

bool Http1Session::take_output(std::string& out, size_t bytes_max) {
  if (broken_) return false;
  if (std::exchange(owes_continue_, false) && !response_) out += "HTTP/1.1 100 Continue\r\n\r\n";
  if (!response_) return false;
  if (!std::exchange(response_->is_head_taken, true)) append_head(out);
  if (stream_ == nullptr) {
    if (!parser_.framing().head_method) out += refusal_;
    broken_ = true;
    return false;
  }
  OutputQueue& body = stream_->output_;
  if (!body.empty()) {
    body.move_to(out, std::min(body.size(), bytes_max));
    stream_->on_output_taken();
  }
  if (!body.empty()) return true;
  if (stream_->output_ends_) close_stream();
  return false;
}

// This waits for take_output(), because the rest of the request may arrive in the same turn.
void Http1Session::append_head(std::string& out) {
  const net::HttpFraming& framing = parser_.framing();
  const auto& [head, body_bytes, is_head_taken] = *response_;
  const bool is_early =
      stream_ == nullptr || (stream_->output_ends_ && parser_.progress() != Progress::kComplete);
  refusing_ |= !framing.keep_alive || is_early || (!body_bytes && !is_chunked());
  const auto to = std::back_inserter(out);
  fmt::format_to(to, "HTTP/1.{} {} {}\r\nDate: {}\r\nContent-Type: {}\r\n",
                 framing.version_1_0 ? 0 : 1, head.status, net::http_reason(head.status),
                 http_date(SystemClock().wall_ms()), head.content_type);
  if (!head.allow.empty()) fmt::format_to(to, "Allow: {}\r\n", head.allow);
  if (body_bytes) fmt::format_to(to, "Content-Length: {}\r\n", *body_bytes);
  if (is_chunked()) out += "Transfer-Encoding: chunked\r\n";
  if (refusing_) out += "Connection: close\r\n";
  if (!refusing_ && framing.version_1_0) out += "Connection: keep-alive\r\n";
  out += "\r\n";
}

void Http1Session::close_stream() {
  refusing_ |= parser_.progress() != Progress::kComplete;
  parser_.reset();
  response_.reset();
  head_bytes_ = 0;
  std::exchange(stream_, nullptr)->on_closed(Reset::kNone);
}

bool Http1Session::is_over() const {
  return broken_ || (refusing_ && stream_ == nullptr && !response_);
}

}  // namespace kvorum::grpc
