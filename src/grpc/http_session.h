// HttpSession: what a server needs from either version of HTTP on one connection, and Stream: one
// request with its response. A session has no socket: its owner passes on what was received, and
// sends what comes out. One thread at a time. The session calls its streams only while it receives
// and in take_output(), and a stream may then use any other function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "grpc/exchange.h"
#include "grpc/output_queue.h"
#include "grpc/status.h"

namespace kvorum::grpc {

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
  friend class Http1Session;

  // A server gets the headers of the request. A client gets those of the response and its trailers.
  virtual void on_header(std::string_view name, std::string_view value) = 0;
  virtual void on_headers_end() = 0;
  // Over HTTP/2, at most Session::kFrameBytesMax. The peer gets no credit until keep_window().
  virtual void on_data(std::string_view bytes) = 0;
  // A frame has ended, and more may follow.
  virtual void on_window_used() = 0;
  virtual void on_data_end() = 0;
  // The session has taken bytes from output().
  virtual void on_output_taken() = 0;
  // The last call.
  virtual void on_closed(Reset reason) = 0;

  OutputQueue output_;
  std::optional<Status> trailers_;  // only a gRPC server sends them
  int32_t id_ = 0;
  bool has_sent_headers_ = false;  // or has queued them
  bool awaits_output_ = false;     // nghttp2 has found the queue empty, and must be told of more
  bool output_ends_ = false;       // after what is in the queue
  bool peer_has_ended_ = false;
};

class HttpSession {
 public:
  virtual ~HttpSession() = default;

  // Appends output, in turns between the streams. Returns true if it has stopped because it has
  // appended `bytes_max`, which it exceeds by one frame at most.
  virtual bool take_output(std::string& out, size_t bytes_max) = 0;
  // Whether the peer's settings have arrived, or its first request has begun.
  virtual bool is_greeted() const = 0;
  // Nothing more will be sent or received. The remaining streams get no on_closed().
  virtual bool is_over() const = 0;

  // A response that is not gRPC's. The stream closes after the end of its body.
  virtual void respond(Stream& stream, const ReplyHead& head, std::optional<size_t> body_bytes) = 0;
  virtual void send_body(Stream& stream, std::string_view bytes) = 0;
  virtual void end_body(Stream& stream) = 0;
  // Drops the stream's output, and closes the stream.
  virtual void reset(Stream& stream, Reset reason) = 0;
  // Lets the peer send up to `wanted_bytes` more. To save frames, a small increase waits, unless
  // the peer cannot send `needed_bytes` without it.
  virtual void keep_window(Stream& stream, size_t wanted_bytes, size_t needed_bytes) = 0;

  // Asks the client to begin no more streams, and calls refuse_streams() when the client has seen
  // that (RFC 9113 6.8).
  virtual void announce_shutdown() = 0;
  // Tells the client which streams were accepted. It may repeat the others elsewhere. The session
  // is over when the accepted streams are closed.
  virtual void refuse_streams() = 0;
  virtual bool refuses_streams() const = 0;
};

}  // namespace kvorum::grpc
