// LeaseKeepAlive: each request is a write, and the responses have their order.

#include <deque>

#include "frontend/etcd/stream.h"
#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

class KeepAliveStream final : public Stream {
 public:
  using Stream::Stream;

  void on_message(std::string_view message) override {
    const Checked<LeaseRequest> request = decode<LeaseRequest>(message);
    if (!request) return end(status_of(request.error()));
    std::string only_id;  // unknown fields would take room in the log
    grpc::MessageWriter(only_id).number(schema::kLeaseId.tag("ID"), request->id);
    renewals_.push_back(
        login_->link(Lane::kWrites).ask(kKeepAlive, std::move(only_id), [this](const Reply& reply) {
          on_renewed(reply);
        }));
    pace_input(renewals_.size());
  }

  void on_input_end() override {
    has_input_ended_ = true;
    if (renewals_.empty()) end({});
  }

  void on_drained() override { pace_input(renewals_.size()); }

 private:
  void on_renewed(const Reply& reply) {
    renewals_.pop_front();
    if (!reply) return end(status_of(reply.error()));
    const Response response = Response::decode(*reply).value();
    outbox_.send(context_.head(response.revision).append(response.body.literal()));
    if (has_input_ended_ && renewals_.empty()) return end({});
    pace_input(renewals_.size());
  }

  std::deque<QueryHandle> renewals_;
  bool has_input_ended_ = false;
};

}  // namespace

std::shared_ptr<grpc::CallHandler> make_keep_alive_stream(Context& context, grpc::Call& call,
                                                          std::shared_ptr<Login> login) {
  return std::make_shared<KeepAliveStream>(context, call, std::move(login));
}

}  // namespace kvorum::etcd
