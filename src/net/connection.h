// Connection: a non-blocking stream socket on one loop, created and owned by the loop's
// ConnectionSet. It lives until its handler's on_closed has returned; on_closed is always called
// exactly once. Only the loop calls handlers, never a call to a Connection, so a handler may do
// anything to any connection at any time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "net/address.h"
#include "net/event_loop.h"
#include "net/fd.h"
#include "net/input_buffer.h"
#include "net/local_peer.h"
#include "net/output_buffer.h"
#include "net/socket.h"
#include "net/timer.h"

namespace kvorum::net {

class Connection;

enum class CloseReason {
  kClosedHere,  // close_now, or close_when_flushed after the last byte
  kPeerClosed,  // end of input, or a reset
  kFailed,      // for example a timeout; see error_text()
};

class ConnectionHandler {
 public:
  virtual ~ConnectionHandler() = default;
  // `input` is everything received and not consumed yet. Returns how many bytes of it are consumed
  // now. Called when bytes arrive, or after process_again(), in which case `input` may be empty.
  // `input` stays valid until the return, whatever is called meanwhile.
  virtual size_t on_input(Connection& connection, std::string_view input) = 0;
  // The peer has ended its side. Return true to keep the connection for pending replies and close
  // it later. Return false to close it now and drop unsent output.
  virtual bool on_input_end(Connection&) { return false; }
  // Called once all output is written, if want_drained() requested it.
  virtual void on_drained(Connection&) {}
  // The last call. The connection is destroyed after it returns.
  virtual void on_closed(Connection& connection, CloseReason reason) = 0;
};

class Connection {
 public:
  ~Connection() = default;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  EventLoop& loop() const;
  int fd() const { return socket_.fd(); }
  bool encrypted() const { return socket_.encrypted(); }
  bool handshaking() const { return socket_.handshaking(); }
  bool is_certified() const { return socket_.is_certified(); }
  std::vector<std::string> certified_names(CertificateField field) const {
    return socket_.certified_names(field);
  }
  // Addresses in Redis' format. peer() stays valid after the socket is closed.
  const std::string& peer() const { return peer_; }
  std::string local() const;
  bool peer_is_loopback() const;
  // For a connection that relays another one: these three report the other's endpoints.
  void stand_in_for(std::unique_ptr<const Endpoints> relayed);
  bool relays() const { return relayed_ != nullptr; }
  const Endpoints* relayed() const { return relayed_.get(); }

  void set_handler(ConnectionHandler& handler) { handler_ = &handler; }

  // Output. Appended bytes are sent at the end of the loop's turn. The reference is valid until the
  // next call on this connection. Only append to it, or remove what you appended through it.
  std::string& out();
  // The same for bytes that may be many, which are not copied then.
  void send(std::string bytes);
  // Sends the same bytes to many connections without copying them for each.
  void send_shared(SharedBytes bytes);
  // For bytes that other connections of the loop may send too (CommonBytes).
  void send_common(std::string_view bytes);
  void send_common(std::string&& bytes);
  // The same for what was just appended from `start` on, if `buffer` is what out() has returned.
  void share_output(const std::string& buffer, size_t start);
  // Bytes not accepted by the kernel yet.
  size_t output_bytes() const { return output_.size() + socket_.unsent_bytes(); }
  // Since the connection was made.
  uint64_t sent_bytes() const { return sent_bytes_; }
  // Requests one on_drained call once output_bytes() is zero, soon if it already is.
  void want_drained();
  // Nothing is sent until release_output(), which sends immediately, or until `bytes_max` wait.
  void hold_output(size_t bytes_max) { hold_bytes_max_ = bytes_max; }
  void release_output();
  // Sends the first `bytes` of the withheld output, and goes on holding the rest.
  void release_output(size_t bytes);
  size_t withheld_bytes() const {
    return hold_bytes_max_ == 0 || closed_ ? 0 : output_.size() - released_bytes_;
  }

  // Input. Bytes received and not consumed yet.
  size_t input_bytes() const { return input_.size(); }
  // For a connection to a LocalPeer: adds input, and offers the waiting output again.
  void feed(std::string_view bytes);
  // The LocalPeer has ended its side. Like a socket, the connection only notices that once its
  // handler has seen the input and while it reads. Until then the result is false; try again later.
  [[nodiscard]] bool feed_end();
  // The LocalPeer is gone, as after a reset.
  void feed_reset();
  // Requests another on_input call in this turn.
  void process_again();
  // Delays on_input for new bytes until at least `size` bytes are available. A parser that knows
  // the length of the request avoids partial attempts this way. Applies until the next on_input.
  void want_input(size_t size) { wanted_ = size; }
  // While paused, nothing is read. This slows the peer down, but a peer that closes the connection
  // goes unnoticed.
  void pause_reading() { paused_ = true; }
  // Also requests an on_input call if there is unconsumed input.
  void resume_reading();
  bool reading_paused() const { return paused_; }

  // Input and output, including the input that TLS holds back.
  size_t held_bytes() const { return own_bytes() + output_.common_share(); }
  // Updates the set's count of them now, instead of at the end of the turn.
  void count_held();

  // Ends our direction, while input continues. Only when there is no unsent output.
  void end_output() { socket_.finish(); }
  // Stops reading, sends the remaining output, then closes. Set a timer to limit the time.
  void close_when_flushed();
  // Passes the socket to the caller, non-blocking and with its unread input. on_closed follows in
  // this turn. Only while the connection is open and has no unsent output.
  Socket release();
  // Closes the socket immediately. on_closed follows in this turn.
  void close_now() { close(CloseReason::kClosedHere); }
  // True from the request to close until on_closed.
  bool closing() const { return closed_ || close_when_flushed_; }
  bool closed() const { return closed_; }
  // The reason for kFailed.
  std::string error_text() const { return socket_.error_text(error_); }

  // When bytes were last received or sent.
  Monotonic active_at() const { return active_at_; }

 private:
  friend class ConnectionSet;

  Connection(ConnectionSet& set, Socket socket, ConnectionHandler& handler);
  Connection(ConnectionSet& set, std::shared_ptr<LocalPeer> peer, ConnectionHandler& handler);

  static void readable(int fd, short what, void* self);
  static void writable(int fd, short what, void* self);
  void begin_handshake(std::chrono::milliseconds timeout);
  void advance_tls();
  bool delivers() const { return !paused_ && !close_when_flushed_; }
  // A handshake needs input even if the handler wants none.
  bool reads() const { return !input_ended_ && (delivers() || socket_.handshaking()); }
  bool read_once(size_t budget, size_t& got);
  void deliver(std::string_view input, bool is_scratch);
  void input_ended();
  void listen_for_input();
  void attend();
  enum class Sent : uint8_t { kAll, kSome, kLater, kFailed };
  void flush();
  // See ConnectionSet::flush_borrowed.
  bool flush_borrowed();
  Sent send_output();
  Sent pass_output();
  std::span<iovec> gather_output(std::span<iovec> pieces);
  void consume_output(size_t bytes);
  void wait_writable();
  void output_sent();
  void fail(int error);
  void close(CloseReason reason);
  size_t own_bytes() const {
    return input_bytes() + output_.own_size() + socket_.unsent_bytes() + socket_.unread_bytes();
  }
  void need_attention();

  ConnectionSet& set_;
  ConnectionHandler* handler_;
  // Declared before the events, so that it is closed after them: epoll must forget a descriptor
  // first.
  Socket socket_;
  std::shared_ptr<LocalPeer> local_peer_;  // instead of the socket and its events
  EventPtr read_event_;
  // Created when the kernel first accepts less than it is offered.
  EventPtr write_event_;
  // Exists until the TLS handshake is complete.
  std::unique_ptr<Timer> handshake_deadline_;
  InputBuffer input_;
  OutputBuffer output_;
  std::string peer_;
  std::unique_ptr<const Endpoints> relayed_;
  size_t wanted_ = 0;
  size_t hold_bytes_max_ = 0;  // 0: the output is not held
  size_t released_bytes_ = 0;  // at the front of held output
  uint64_t sent_bytes_ = 0;
  size_t held_ = 0;  // as last reported to the set
  Monotonic active_at_;
  // Index of this connection in the set.
  size_t slot_ = 0;
  int error_ = 0;
  CloseReason reason_ = CloseReason::kClosedHere;
  bool read_armed_ = false;
  bool paused_ = false;
  bool input_ended_ = false;
  // The kernel's buffer is full; write_event_ is armed.
  bool write_blocked_ = false;
  bool close_when_flushed_ = false;
  bool closed_ = false;
  // on_closed has been called.
  bool gone_ = false;
  // Pending calls for attend().
  bool again_ = false;
  bool want_drained_ = false;
  // Membership in the set's lists.
  bool dirty_ = false;
  bool attention_ = false;
};

}  // namespace kvorum::net
