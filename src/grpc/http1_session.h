// Http1Session: the server's end of an HTTP/1.1 or HTTP/1.0 connection. It has one stream at a
// time, and reads the next request when the response has been taken. A response may begin while the
// request still arrives. A stream's window only decides how much input the session consumes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "grpc/http_session.h"
#include "net/http_parser.h"

namespace kvorum::grpc {

class Http1Session final : public HttpSession {
 public:
  // `accept` is called at the first byte of each request.
  Http1Session(size_t window_bytes, std::function<Stream&()> accept);

  // Returns how much it has consumed. The next call must begin with the rest.
  size_t receive(std::string_view input);
  // False while the window is closed, and from the end of a request to the end of its response.
  bool takes_input() const;
  bool is_responding() const { return response_.has_value(); }
  // Whether a body is incomplete that has neither a length nor chunks.
  bool ends_body_by_closing() const { return response_ && !response_->body_bytes && !is_chunked(); }
  // Of a head that is incomplete or has been parsed.
  size_t held_bytes() const { return head_bytes_; }

  bool take_output(std::string& out, size_t bytes_max) override;
  bool is_greeted() const override { return greeted_; }
  bool is_over() const override;
  void respond(Stream& stream, const ReplyHead& head, std::optional<size_t> body_bytes) override;
  void send_body(Stream& stream, std::string_view bytes) override;
  void end_body(Stream& stream) override;
  void reset(Stream& stream, Reset reason) override;
  void keep_window(Stream& stream, size_t wanted_bytes, size_t needed_bytes) override;
  void announce_shutdown() override { refuse_streams(); }
  void refuse_streams() override { refusing_ = true; }
  bool refuses_streams() const override { return refusing_; }

 private:
  using Progress = net::HttpParser::Progress;

  struct Response {
    ReplyHead head;
    std::optional<size_t> body_bytes;
    bool is_head_taken = false;
  };

  size_t parse(std::string_view input);
  void pass_head();
  void refuse(const net::HttpError& error);
  bool is_chunked() const { return !response_->body_bytes && !parser_.framing().version_1_0; }
  void append_head(std::string& out);
  void close_stream();

  const size_t first_window_bytes_;
  const std::function<Stream&()> accept_;
  // The handler limits a body, because a stream of messages has no end.
  net::HttpParser parser_{UINT64_MAX};
  Stream* stream_ = nullptr;
  std::optional<Response> response_;
  std::string refusal_;  // the body of the response to a malformed request, which has no stream
  size_t window_bytes_ = 0;
  size_t head_bytes_ = 0;
  bool owes_continue_ = false;
  bool greeted_ = false;
  bool refusing_ = false;
  bool broken_ = false;
};

}  // namespace kvorum::grpc
