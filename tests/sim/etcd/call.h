// EtcdCall: what HTTP/2 is between a simulated client and the etcd port of a node. It takes no
// time, but the client may stop reading. It ends without a status if the node crashes.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/waker.h"
#include "grpc/call.h"
#include "net/address.h"

namespace kvorum::etcd {
class Service;
}  // namespace kvorum::etcd

namespace kvorum::sim {

class EtcdCall final : public grpc::Call {
 public:
  // Both are called right after the port's step, and must not begin a call.
  struct Receiver {
    std::function<void(std::string_view message)> on_message;
    std::function<void(const grpc::Status& status)> on_end;
  };

  EtcdCall(Waker& port, std::string_view method, const std::string& host, Receiver receiver);

  // For the client. These do nothing once the call is over.
  bool is_over() const { return port_ == nullptr; }
  void send(std::string message);
  void end_input();
  // The receiver is not called again.
  void cancel();
  // A stalled client reads nothing, and its socket is full.
  void set_stalled(bool stalled);

  // For the port. At the beginning of a step.
  void feed(etcd::Service& service);
  // After it. `tamper` may change each message.
  void pass_output(const std::function<void(std::string& message)>& tamper);
  void close();

  std::string_view method() const override { return method_; }

 private:
  std::string_view metadata(std::string_view) const override { return {}; }
  const net::Endpoints& endpoints() const override { return endpoints_; }
  void begin_message(size_t bytes) override;
  void write(std::string_view bytes) override;
  void write(std::shared_ptr<const std::string> bytes) override { write(std::string_view(*bytes)); }
  size_t unsent_bytes() const override;
  void want_drained() override { wants_drained_ = true; }
  void pause_input(bool paused) override { is_paused_ = paused; }
  void finish(grpc::Status status) override;
  void abort(bool harmless) override;

  void wake();
  bool has_input() const { return !is_paused_ && (!input_.empty() || ends_input_); }

  Waker* port_;
  const std::string_view method_;
  const net::Endpoints endpoints_;
  const Receiver receiver_;
  std::shared_ptr<grpc::CallHandler> handler_;
  std::deque<std::string> input_;
  std::deque<std::string> output_;
  size_t lacking_bytes_ = 0;  // of the last message in `output_`
  std::optional<grpc::Status> status_;
  bool ends_input_ = false;
  bool is_cancelled_ = false;
  bool is_stalled_ = false;
  bool is_paused_ = false;
  bool wants_drained_ = false;
};

}  // namespace kvorum::sim
