// ServerConnection: one client of a Server, on the server's loop. It joins a socket to a session,
// and owns the calls. Closing only sets flags, so it is safe while a handler runs. The server
// destroys the connection once its socket and its calls have gone.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "grpc/http1_session.h"
#include "grpc/server_call.h"
#include "grpc/session.h"
#include "net/address.h"
#include "net/connection.h"

namespace kvorum::grpc {

class ServerConnection final : private net::ConnectionHandler {
 public:
  // For the large messages that are arriving, and those that unary calls have not answered yet.
  static constexpr size_t kAllowanceBytes = size_t{16} << 20;

  using Connect = FunctionRef<net::Connection&(net::ConnectionHandler&)>;

  ServerConnection(Server& server, uint64_t id, Connect connect);
  ~ServerConnection() override;
  ServerConnection(const ServerConnection&) = delete;
  ServerConnection& operator=(const ServerConnection&) = delete;

  // For its calls.
  HttpSession& http() { return *http_; }
  bool is_http2() const { return session_.has_value(); }
  Session& session() { return *session_; }
  const net::Endpoints& endpoints() const { return endpoints_; }
  std::string_view refusal() const;
  // Gives the call `bytes` of the allowance. Otherwise the call waits in line, and gets attention
  // when it should ask again.
  [[nodiscard]] bool admit(ServerCall& call, size_t bytes);
  // This may exceed the allowance.
  void set_allowance(ServerCall& call, size_t bytes);
  void leave_line(ServerCall& call);
  void need_flush();
  void review_by(Monotonic time) { review_at_ = std::min(review_at_, time); }
  void change_held(size_t before, size_t after);
  void note_served() { served_ = true; }
  void note_progress();

  // For the server.
  net::Connection& socket() { return *socket_; }
  void flush();
  void tick();
  void drain();
  // Closes at once, after an attempt to tell the client.
  void displace();
  void close();
  void remove(ServerCall& call);
  void release_handlers();

  bool is_closed() const { return phase_ == Phase::kClosed; }
  bool is_drained() const;
  // The service has answered one of its calls with a message.
  bool is_served() const { return served_; }
  // Nothing if it must not be displaced.
  std::optional<Monotonic> idle_since() const;
  bool has_stalled_reader() const;
  size_t held_bytes() const;

 private:
  enum class Phase : uint8_t {
    kGreeting,  // the protocol is not known yet
    kServing,
    kLingering,  // our last bytes are on their way; input is discarded
    kClosed,
  };

  size_t on_input(net::Connection& socket, std::string_view input) override;
  bool on_input_end(net::Connection& socket) override;
  void on_drained(net::Connection& socket) override;
  void on_closed(net::Connection& socket, net::CloseReason reason) override;

  void choose_protocol(std::string_view input);
  size_t receive_http1(std::string_view input);
  bool is_http1_overdue() const;
  Stream& accept_stream();
  void count_session();
  void review_calls();
  void linger();
  void drop_calls();
  void leave_if_gone();

  Server& server_;
  const uint64_t id_;
  net::Connection* socket_;  // null after on_closed
  net::Endpoints endpoints_;
  std::vector<std::unique_ptr<ServerCall>> calls_;
  // The first bytes choose one of them, and http_ points to it.
  std::optional<Session> session_;
  std::unique_ptr<Http1Session> http1_;
  HttpSession* http_ = nullptr;
  std::list<ServerCall*> line_;  // for the allowance
  size_t admitted_bytes_ = 0;
  size_t held_bytes_ = 0;     // as counted by the server; without socket buffers and shared bytes
  size_t session_bytes_ = 0;  // of these
  Phase phase_ = Phase::kGreeting;
  Monotonic since_;        // when it was accepted, or began to linger
  Monotonic called_at_;    // when a call last ended
  Monotonic progress_at_;  // when a call last sent output, or began to have some
  Monotonic review_at_;
  Monotonic refuse_at_ = Monotonic::max();
  bool served_ = false;
  bool needs_flush_ = false;
  bool withholds_input_ = false;  // until the HTTP/1 session takes input again
  bool input_ended_ = false;
};

}  // namespace kvorum::grpc
