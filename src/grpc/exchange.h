// The server's side of a request that is plain HTTP instead of gRPC, over HTTP/1 or HTTP/2. The
// rules of call.h apply, and so do its comments on the functions with the same names.
#pragma once

#include <cstddef>
#include <string_view>

#include "grpc/call.h"

namespace kvorum::grpc {

// The texts must be literals.
struct ReplyHead {
  int status = 200;
  std::string_view content_type = "text/plain; charset=utf-8";
  std::string_view allow = {};  // the methods, for status 405
};

class Exchange {
 public:
  virtual ~Exchange() = default;

  // Also knows ":method", and ":path" with the query.
  virtual std::string_view metadata(std::string_view name) const = 0;
  virtual const net::Endpoints& endpoints() const = 0;
  // See ServerOptions::refusal. The handler decides which requests it applies to.
  virtual std::string_view refusal() const = 0;
  // The client has been admitted, so the limits on connections and memory favour it.
  virtual void note_served() = 0;

  // Sends a whole reply, and ends the exchange.
  virtual void reply(const ReplyHead& head, std::string_view body) = 0;
  // For a reply of unknown length. Over HTTP/1.1, each write is one chunk.
  virtual void begin_reply(const ReplyHead& head) = 0;
  virtual void write_chunk(std::string_view bytes) = 0;
  virtual void end_reply() = 0;

  virtual size_t unsent_bytes() const = 0;
  virtual void want_drained() = 0;
  virtual void pause_input(bool paused) = 0;
  virtual void abort(bool harmless) = 0;
};

// It cuts the body into messages itself. What is left at the end of the body is the last message.
class ExchangeHandler : public CallHandler {
 public:
  // The size of the message at the front of `input`, or 0 if it is incomplete. After 0, the next
  // `input` begins with the same bytes. The handler must end the exchange if they become too many.
  virtual size_t measure_message(std::string_view input) = 0;
};

}  // namespace kvorum::grpc
