// HttpConnection: one client of an HttpServer, on the server's loop. It has at most one request in
// progress, and begins the next when the reply has been sent. After the client has left, calls do
// nothing, and the connection and its handler are destroyed at the end of the turn.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "net/address.h"
#include "net/connection.h"
#include "net/http_parser.h"
#include "net/reply_body.h"

namespace kvorum::net {

class HttpServer;

class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  // The client wants to send a large body. Now or later, call read_body(), or refuse it with a
  // reply, which ends the connection. `head` is only valid during the call.
  virtual void on_upload(const HttpRequest& head) = 0;
  // Answer now or later, with reply() or a stream.
  virtual void on_request(HttpRequest request) = 0;
  // Everything that was streamed has been sent.
  virtual void on_stream_drained() = 0;
  // The memory that it holds besides the request. See HttpConnection::count_memory.
  virtual size_t held_bytes() const = 0;
};

class HttpConnection final : private ConnectionHandler {
 public:
  enum class Body : uint8_t { kKeep, kDiscard };

  HttpConnection(HttpServer& server, uint64_t id, Socket socket);
  ~HttpConnection() override;
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  const Endpoints& endpoints() const { return endpoints_; }
  // Why it may only ask for what is public; empty if it may ask for everything. A connection that
  // another port has accepted has met that port's demands.
  std::string_view refusal() const;
  // The port, for the ReplyBody of a reply that may be long.
  MemoryHolders& memory() const;

  // Answers on_upload. Only keep the body of a client that has logged in.
  void read_body(Body body);
  // For a request of a client that has logged in. Until its reply, the connection is not closed to
  // make room for another. False if HttpOptions::connections_max others have such a place.
  [[nodiscard]] bool take_place();
  // Call this when the handler's held_bytes() may have changed. It may close the connection.
  void count_memory();

  void add_header(std::string_view name, std::string_view value);
  // For a short reply, which the budget cannot refuse.
  void reply(int status, std::string_view body);
  // Empties `body`, which must not have been refused.
  void reply(int status, ReplyBody& body);
  void begin_stream();
  // Returns false if the caller should wait for on_stream_drained before it sends more.
  [[nodiscard]] bool stream(std::string_view bytes);
  void end_stream();
  // Ends the connection, so that the client knows that the stream is incomplete.
  void break_stream() { close(); }

 private:
  friend class HttpServer;

  enum class Phase : uint8_t {
    kReading,    // idle, or within a head or a small body
    kAsking,     // on_upload is not answered yet
    kUploading,  // after read_body()
    kServing,    // on_request is not answered yet
    kStreaming,
    kSending,    // the reply is complete, but not sent yet
    kLingering,  // our side has ended; input is discarded
    kClosed,
  };

  size_t on_input(Connection& connection, std::string_view input) override;
  bool on_input_end(Connection& connection) override;
  void on_drained(Connection& connection) override;
  void on_closed(Connection& connection, CloseReason reason) override;

  bool reads() const { return phase_ == Phase::kReading || phase_ == Phase::kUploading; }
  bool owes_reply() const { return phase_ == Phase::kAsking || phase_ == Phase::kServing; }
  void follow_parser();
  void enter(Phase phase, Monotonic deadline);
  void refuse(const HttpError& error);
  void send_head(int status);
  // Returns whether the body must follow.
  bool begin_reply(int status, size_t body_bytes);
  void finish_reply();
  void leave_place();
  void update_held(size_t bytes);

  // For the server.
  Monotonic idle_since() const;
  bool overdue() const;
  bool trusted() const;
  bool has_stalled_reader() const;
  size_t held_bytes() const;
  void evict();
  void close();

  HttpServer& server_;
  const uint64_t id_;
  Connection* connection_;  // null after on_closed
  const Endpoints endpoints_;
  HttpParser parser_;
  std::string headers_;  // of the next reply
  Phase phase_ = Phase::kReading;
  Monotonic since_;     // when the phase began
  Monotonic deadline_;  // the maximum while the client owes nothing
  size_t held_ = 0;     // as counted by the server; without the socket's buffers
  bool adopted_ = false;
  bool has_place_ = false;
  bool logged_in_ = false;  // for the current request
  bool last_reply_ = false;
  bool input_ended_ = false;
  std::shared_ptr<HttpHandler> handler_;
};

}  // namespace kvorum::net
