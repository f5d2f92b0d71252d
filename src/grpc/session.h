// Session: one end of an HTTP/2 connection that carries gRPC calls, each on a Stream. It has no
// socket: its owner passes on what was received, and sends what comes out. This is the boundary to
// nghttp2. One thread at a time. The session calls its streams only from receive() and
// take_output(), and a stream may then use any other function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "grpc/output_queue.h"
#include "grpc/status.h"

struct nghttp2_session;

namespace kvorum::grpc {

struct Header {
  std::string_view name;
  std::string_view value;
};

// Why a stream was closed. The numbers are error codes of HTTP/2, and a peer may send others.
enum class Reset : uint32_t { kNone = 0, kInternal = 2, kRefused = 7, kCancelled = 8 };

// It must exist until on_closed(), or until the session's last receive() and take_output().
class Stream {
 public:
  explicit Stream(SharedLedger* ledger) : output_(ledger) {}
  virtual ~Stream() = default;

  int32_t id() const { return id_; }

 protected:
  // After appending to it, call Session::send().
  OutputQueue& output() { return output_; }
  const OutputQueue& output() const { return output_; }

 private:
  friend class Session;

  // A server gets the headers of the request. A client gets those of the response and its trailers.
  virtual void on_header(std::string_view name, std::string_view value) = 0;
  virtual void on_headers_end() = 0;
  // At most Session::kFrameBytesMax. The peer gets no credit for them until Session::keep_window().
  virtual void on_data(std::string_view bytes) = 0;
  // A frame has ended, and more may follow.
  virtual void on_window_used() = 0;
  virtual void on_data_end() = 0;
  // The session has taken bytes from output().
  virtual void on_output_taken() = 0;
  // The last call.
  virtual void on_closed(Reset reason) = 0;

  OutputQueue output_;
  Status trailers_;
  int32_t id_ = 0;
  bool has_sent_headers_ = false;  // or has queued them
  bool awaits_output_ = false;     // nghttp2 has found the queue empty, and must be told of more
  bool output_ends_ = false;       // after what is in the queue
  bool peer_has_ended_ = false;
};

class Session {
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
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // After a failure, the session is over. For most mistakes of the peer it succeeds, and the
  // session is over once it has told the peer.
  kvorum::Status receive(std::string_view input);
  // Appends frames, in turns between the streams. Returns true if it has stopped because it has
  // appended `bytes_max`, which it exceeds by one frame at most.
  bool take_output(std::string& out, size_t bytes_max = SIZE_MAX);

  // Whether the peer's settings have arrived.
  bool is_greeted() const { return greeted_; }
  // Nothing more will be sent or received. The remaining streams get no on_closed().
  bool is_over() const;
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
  // Drops the stream's output, and closes the stream.
  void reset(Stream& stream, Reset reason);
  // Lets the peer send up to `wanted_bytes` more. To save frames, a small increase waits, unless
  // the peer cannot send `needed_bytes` without it.
  void keep_window(Stream& stream, size_t wanted_bytes, size_t needed_bytes);

  // For a server. Asks the client to begin no more streams, and calls refuse_streams() when the
  // client has seen that (RFC 9113 6.8).
  void announce_shutdown();
  // For a server. Tells the client which streams were accepted. It may repeat the others elsewhere.
  // The session is over when the accepted streams are closed.
  void refuse_streams();
  bool refuses_streams() const { return refusing_; }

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
