// ServerCall: a Call or an Exchange on a stream of a ServerConnection, which owns it. The headers
// decide which. Its functions only queue work. Its handler runs when input arrives, and in
// attend(). A call has ended when its handler has nothing more to do, and is destroyed once its
// stream is closed too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "grpc/call.h"
#include "grpc/session.h"
#include "grpc/wire.h"

namespace kvorum::grpc {

class Server;
class ServerConnection;

class ServerCall final : public Call, public Exchange, public Stream {
 public:
  // What a client may send on a stream unasked. A larger message needs the connection's allowance.
  static constexpr size_t kWindowBytes = size_t{32} << 10;

  ServerCall(Server& server, ServerConnection& connection);

  std::string_view method() const override { return metadata(":path"); }
  std::string_view metadata(std::string_view name) const override;
  const net::Endpoints& endpoints() const override;
  void begin_message(size_t bytes) override;
  void write(std::string_view bytes) override;
  void write(std::shared_ptr<const std::string> bytes) override;
  size_t unsent_bytes() const override { return output().size(); }
  void want_drained() override;
  void pause_input(bool paused) override;
  void finish(Status status) override;
  void abort(bool harmless) override;

  std::string_view refusal() const override;
  void note_served() override;
  void reply(const ReplyHead& head, std::string_view body) override;
  void begin_reply(const ReplyHead& head) override;
  void write_chunk(std::string_view bytes) override;
  void end_reply() override;

  // Makes the calls to the handler that are due, or releases it. False if there was no handler.
  bool attend();
  void need_attention();
  // Ends the call if its deadline has passed, and asks its handler for held_bytes(). Returns the
  // deadline that is still to come.
  Monotonic review();
  // Ends the call without a word, because its connection ends.
  void drop() { on_closed(Reset::kCancelled); }
  void release_handler() { handler_.reset(); }

  bool is_gone() const { return closed_ && !needs_attention_ && handler_ == nullptr; }
  // When its headers began, if they are not complete yet.
  std::optional<Monotonic> incomplete_since() const;
  size_t shared_bytes() const { return output().shared_bytes(); }
  ServerConnection& connection() const { return connection_; }

 private:
  friend class ServerConnection;

  void on_header(std::string_view name, std::string_view value) override;
  void on_headers_end() override;
  void on_data(std::string_view bytes) override;
  void on_window_used() override;
  void on_data_end() override;
  void on_output_taken() override;
  void on_closed(Reset reason) override;

  bool is_handled() const { return !ended_ && handler_ != nullptr; }
  void begin_exchange();
  bool accept_headers();
  void tell_shutdown();
  size_t deliver(std::string_view input);
  size_t deliver_plain(std::string_view input);
  void deliver_held();
  bool admit(const Prefix& prefix);
  void pass(const Prefix& prefix, std::string_view message);
  void hand_over(std::string_view message);
  void keep_plain_window();
  void pass_end();
  void note_output();
  void send_output();
  void count_output();
  void refuse(Status status, std::string_view http_status = "200");
  void reset(Reset reason);
  void end();
  void count_buffers();
  void count_handler();

  Server& server_;
  ServerConnection& connection_;
  const Monotonic began_;
  Monotonic deadline_ = Monotonic::max();
  std::string headers_;          // { name_size:u32le value_size:u32le name value }
  size_t header_bytes_ = 0;      // as HTTP/2 counts them
  std::string input_;            // not delivered yet; it begins with a message or its prefix
  size_t last_input_bytes_ = 0;  // the size of the latest message
  size_t unwritten_bytes_ = 0;   // of the message that was begun
  // As counted by the connection.
  size_t buffer_bytes_ = 0;
  size_t handler_bytes_ = 0;
  // The connection maintains these.
  size_t slot_ = 0;
  size_t allowance_bytes_ = 0;
  std::optional<std::list<ServerCall*>::iterator> place_in_line_;

  bool has_headers_ = false;
  bool is_plain_ = false;  // an Exchange, whose handler is an ExchangeHandler
  bool is_gzip_ = false;
  bool paused_ = false;
  bool input_ended_ = false;
  bool told_input_end_ = false;
  bool told_shutdown_ = false;
  bool has_output_ = false;
  bool wants_drained_ = false;
  bool needs_attention_ = false;
  bool ended_ = false;
  bool closed_ = false;  // implies ended_; the session must not be used
  std::shared_ptr<CallHandler> handler_;
};

}  // namespace kvorum::grpc
