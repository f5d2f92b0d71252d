// Session: one end of an HTTP/2 connection that carries gRPC calls or plain requests, each on a
// Stream. This is the boundary to nghttp2. The rules of http_session.h apply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "grpc/http_session.h"
#include "grpc/status.h"

struct nghttp2_session;

namespace kvorum::grpc {

struct Header {
  std::string_view name;
  std::string_view value;
};

class Session final : public HttpSession {
 public:
  // The first bytes from a client.
  static constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  static constexpr size_t kFrameBytesMax = size_t{16} << 10;
  // What a server announces. A header counts with its name, its value and 32 bytes.
  static constexpr uint32_t kStreamsMax = 16384;
  static constexpr uint32_t kHeaderBytesMax = 16 << 10;

  // With `accept`, this is a server, which calls it for each new stream. `window_bytes` is what the
  // peer may send on a stream at first.
  explicit Session(size_t window_bytes, std::function<Stream&()> accept = nullptr);
  ~Session() override;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // After a failure, the session is over. For most mistakes of the peer it succeeds, and the
  // session is over once it has told the peer.
  kvorum::Status receive(std::string_view input);
  bool take_output(std::string& out, size_t bytes_max = SIZE_MAX) override;

  bool is_greeted() const override { return greeted_; }
  bool is_over() const override;
  // The frames that wait for take_output(), apart from the streams' output.
  size_t queued_frames() const;

  // For a client. Begins a stream, and sends its output.
  kvorum::Status request(Stream& stream, std::span<const Header> headers);
  // For a client. The request ends after the stream's output.
  void end_request(Stream& stream);
  // Sends the stream's new output. On a server, the headers of the response go first.
  void send(Stream& stream);
  // For a server. Sends the status after the stream's output, and closes the stream. `http_status`
  // applies if there has been no output.
  void finish(Stream& stream, Status status, std::string_view http_status = "200");
  void reset(Stream& stream, Reset reason) override;
  void keep_window(Stream& stream, size_t wanted_bytes, size_t needed_bytes) override;

  // For a server.
  void respond(Stream& stream, const ReplyHead& head, std::optional<size_t> body_bytes) override;
  void send_body(Stream& stream, std::string_view bytes) override;
  void end_body(Stream& stream) override { end_request(stream); }
  void announce_shutdown() override;
  void refuse_streams() override;
  bool refuses_streams() const override { return refusing_; }

 private:
  struct Callbacks;

  void send_settings();
  void send_trailers(Stream& stream, std::string_view http_status);
  void note(int result);

  const size_t window_bytes_;
  const std::function<Stream&()> accept_;
  nghttp2_session* native_ = nullptr;
  // During take_output().
  std::string* out_ = nullptr;
  size_t out_bytes_max_ = 0;
  std::exception_ptr exception_;  // of a stream, because it must not pass through nghttp2
  bool greeted_ = false;
  bool announced_ = false;
  bool refusing_ = false;
  bool failed_ = false;
};

}  // namespace kvorum::grpc
