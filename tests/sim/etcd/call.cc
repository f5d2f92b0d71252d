#include "tests/sim/etcd/call.h"

#include <utility>

#include "base/check.h"
#include "frontend/etcd/service.h"

namespace kvorum::sim {

namespace {

// Values are small here, so this stands for the backlog that makes a stream park its watches.
constexpr size_t kStalledSocketBytes = 2 << 20;

}  // namespace

EtcdCall::EtcdCall(Waker& port, std::string_view method, const std::string& host, Receiver receiver)
    : port_(&port),
      method_(method),
      endpoints_{host + ":1", "etcd:1", true},
      receiver_(std::move(receiver)) {}

void EtcdCall::wake() {
  if (port_ != nullptr) port_->wake();
}

void EtcdCall::send(std::string message) {
  input_.push_back(std::move(message));
  wake();
}

void EtcdCall::end_input() {
  ends_input_ = true;
  wake();
}

void EtcdCall::cancel() {
  is_cancelled_ = true;
  wake();
}

void EtcdCall::set_stalled(bool stalled) {
  if (std::exchange(is_stalled_, stalled) != stalled) wake();
}

void EtcdCall::feed(etcd::Service& service) {
  if (is_cancelled_) return close();
  if (!handler_ && !status_) handler_ = service.accept(*this);
  while (!status_ && has_input()) {
    if (input_.empty()) {
      ends_input_ = false;
      handler_->on_input_end();
    } else {
      handler_->on_message(input_.front());
      input_.pop_front();
    }
  }
  if (!status_ && unsent_bytes() == 0 && std::exchange(wants_drained_, false)) {
    handler_->on_drained();
  }
}

void EtcdCall::pass_output(const std::function<void(std::string& message)>& tamper) {
  if (status_) handler_.reset();
  if (is_over() || is_stalled_) return;
  for (; output_.size() > (lacking_bytes_ > 0 ? 1U : 0U); output_.pop_front()) {
    tamper(output_.front());
    receiver_.on_message(output_.front());
  }
  if (status_) {
    close();
    receiver_.on_end(*status_);
  } else if (wants_drained_ || has_input()) {
    wake();
  }
}

void EtcdCall::close() {
  handler_.reset();
  port_ = nullptr;
}

void EtcdCall::begin_message(size_t bytes) {
  if (status_) return;
  CHECK(lacking_bytes_ == 0, "a message begins within another one");
  output_.emplace_back();
  lacking_bytes_ = bytes;
}

void EtcdCall::write(std::string_view bytes) {
  if (status_ || bytes.empty()) return;
  CHECK(bytes.size() <= lacking_bytes_, "a message is longer than announced");
  output_.back().append(bytes);
  lacking_bytes_ -= bytes.size();
}

size_t EtcdCall::unsent_bytes() const {
  return is_stalled_ ? kStalledSocketBytes : 0;
}

void EtcdCall::finish(grpc::Status status) {
  if (status_) return;
  CHECK(lacking_bytes_ == 0, "a call ends within a message");
  status_ = std::move(status);
}

void EtcdCall::abort(bool harmless) {
  output_.clear();
  lacking_bytes_ = 0;
  status_ = {harmless ? grpc::Code::kUnavailable : grpc::Code::kInternal, "the call was aborted"};
}

}  // namespace kvorum::sim
