// The server's side of a gRPC call, apart from its transport. A service implements CallHandler,
// and a transport implements Call. Both belong to one event loop. Only the loop calls a handler,
// never a function of a Call, so a handler may use any call at any time.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "grpc/status.h"

namespace kvorum::net {
struct Endpoints;
}

namespace kvorum::grpc {

class Call {
 public:
  virtual ~Call() = default;

  // Such as "/etcdserverpb.KV/Range".
  virtual std::string_view method() const = 0;
  // The value of a header, whose name is in lower case. Empty if there is none.
  virtual std::string_view metadata(std::string_view name) const = 0;
  virtual const net::Endpoints& endpoints() const = 0;

  // Begins a message, of which write() must then get exactly `bytes`, now or later.
  virtual void begin_message(size_t bytes) = 0;
  virtual void write(std::string_view bytes) = 0;
  // For bytes that other calls send too. They are not copied until they can be sent.
  virtual void write(std::shared_ptr<const std::string> bytes) = 0;
  // What flow control or the socket still holds back.
  virtual size_t unsent_bytes() const = 0;
  // Requests one on_drained() once unsent_bytes() is zero, soon if it already is.
  virtual void want_drained() = 0;

  // While paused, the handler gets no input, and flow control slows the client down.
  virtual void pause_input(bool paused) = 0;

  // Both end the call. Its handler is not called again, and is released later in the turn. All
  // further output is dropped.
  // Sends the remaining output, and then the status. No message may be incomplete.
  virtual void finish(Status status) = 0;
  // Drops the remaining output. A client may repeat a call that was `harmless` by itself, and
  // reports it as unavailable otherwise. Any other call fails with an internal error.
  virtual void abort(bool harmless) = 0;
};

// Only its call owns a handler, and outlives it. Others keep weak pointers. A handler is also
// released, without notice, if the client cancels the call or leaves, or the deadline passes.
class CallHandler {
 public:
  virtual ~CallHandler() = default;

  // `message` is valid until the return.
  virtual void on_message(std::string_view message) = 0;
  // The client sends no more messages.
  virtual void on_input_end() = 0;
  virtual void on_drained() {}
  // The server is about to stop. A call that would not end by itself must finish.
  virtual void on_shutdown() {}
  // For the memory budget: what the handler holds for its client. It must be cheap.
  virtual size_t held_bytes() const { return 0; }
};

}  // namespace kvorum::grpc
