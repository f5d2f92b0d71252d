#include "frontend/etcd/gateway/json_call.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "base/parse_number.h"
#include "frontend/etcd/gateway/json_request.h"
#include "frontend/etcd/gateway/json_response.h"

namespace kvorum::etcd::gateway {

namespace {

// A response with up to so much protobuf is sent with its length.
constexpr size_t kWholeResponseBytesMax = size_t{256} << 10;
// Some clients parse each chunk of a stream on its own. This fits an event with its previous value.
constexpr size_t kWholeChunkBytesMax = 2 * kMessageBytesMax;

grpc::ReplyHead json_head(grpc::Code code) {
  return {http_status_of(code), "application/json"};
}

class JsonCall final : public grpc::ExchangeHandler, private grpc::Call {
 public:
  JsonCall(grpc::Exchange& exchange, const Route& route, const Accept& accept);

  size_t measure_message(std::string_view input) override;
  void on_message(std::string_view json) override;
  void on_input_end() override;
  void on_drained() override { handler_->on_drained(); }
  void on_shutdown() override;
  size_t held_bytes() const override {
    return json_.capacity() + writer_.held_bytes() + (handler_ ? handler_->held_bytes() : 0);
  }

 private:
  std::string_view method() const override { return route_.method; }
  std::string_view metadata(std::string_view name) const override;
  const net::Endpoints& endpoints() const override { return exchange_.endpoints(); }
  void begin_message(size_t bytes) override;
  void write(std::string_view bytes) override;
  void write(std::shared_ptr<const std::string> bytes) override { write(std::string_view(*bytes)); }
  // json_ does not count, because only further output can release it.
  size_t unsent_bytes() const override { return exchange_.unsent_bytes(); }
  void want_drained() override { exchange_.want_drained(); }
  void pause_input(bool paused) override { exchange_.pause_input(paused); }
  void finish(grpc::Status status) override;
  void abort(bool harmless) override;

  void check_size(uint64_t json_bytes);
  void start();
  void pass_output();
  void send_chunk(grpc::Code code);

  grpc::Exchange& exchange_;
  const Route& route_;
  const Accept& accept_;
  JsonSplitter splitter_;
  ResponseWriter writer_;
  std::string json_;       // output that the exchange does not have yet
  bool is_whole_ = false;  // the current message stays in json_ until it is complete
  bool has_begun_reply_ = false;
  bool is_shutting_down_ = false;
  bool ended_ = false;
  // Last, because its destructor may use the call. A unary call has none until its body is
  // complete.
  std::shared_ptr<grpc::CallHandler> handler_;
};

JsonCall::JsonCall(grpc::Exchange& exchange, const Route& route, const Accept& accept)
    : exchange_(exchange), route_(route), accept_(accept) {
  // Browsers add these to every POST, and a page cannot remove them. No page is ours, so neither a
  // foreign site nor one that has pointed its name at this node (DNS rebinding) gets through.
  if (!exchange.metadata("origin").empty() || !exchange.metadata("sec-fetch-site").empty()) {
    finish({grpc::Code::kPermissionDenied,
            "kvorum: web pages may not use the etcd port; send neither Origin nor Sec-Fetch-Site"});
  } else if (const std::string_view refusal = exchange.refusal(); !refusal.empty()) {
    finish({grpc::Code::kPermissionDenied, std::string(refusal)});
  } else if (route.is_stream) {
    start();
  } else {
    check_size(parse_number<uint64_t>(exchange.metadata("content-length")).value_or(0));
  }
}

std::string_view JsonCall::metadata(std::string_view name) const {
  const std::string_view prefixed = exchange_.metadata(std::string("grpc-metadata-").append(name));
  return prefixed.empty() ? exchange_.metadata(name) : prefixed;
}

// Input

void JsonCall::check_size(uint64_t json_bytes) {
  if (json_bytes <= kJsonBytesMax) return;
  finish({grpc::Code::kResourceExhausted,
          fmt::format("kvorum: the request has more than {} bytes of JSON", kJsonBytesMax)});
}

size_t JsonCall::measure_message(std::string_view input) {
  const size_t bytes = route_.is_stream ? splitter_.measure(input) : 0;
  check_size(bytes > 0 ? bytes : input.size());
  return ended_ ? 0 : bytes;
}

void JsonCall::start() {
  handler_ = accept_(*this);
  if (!ended_ && is_shutting_down_) handler_->on_shutdown();
}

void JsonCall::on_message(std::string_view json) {
  if (route_.is_stream && is_blank_json(json)) return;
  auto message = to_protobuf(json, *route_.request);
  if (!message) return finish(std::move(message.error()));
  if (!handler_) start();
  if (!ended_) handler_->on_message(*message);
}

void JsonCall::on_input_end() {
  if (!handler_) on_message({});
  if (!ended_) handler_->on_input_end();
}

void JsonCall::on_shutdown() {
  is_shutting_down_ = true;
  if (handler_) handler_->on_shutdown();
}

// Output

void JsonCall::begin_message(size_t bytes) {
  if (ended_) return;
  exchange_.note_served();
  is_whole_ = bytes <= (route_.is_stream ? kWholeChunkBytesMax : kWholeResponseBytesMax);
  if (route_.is_stream) json_ += R"({"result":)";
  writer_.begin(*route_.response, bytes, json_);
  pass_output();
}

void JsonCall::write(std::string_view bytes) {
  if (ended_ || bytes.empty()) return;
  writer_.write(bytes, json_);
  pass_output();
}

void JsonCall::pass_output() {
  const bool ends_line = route_.is_stream && writer_.is_done();
  if (ends_line) json_ += "}\n";
  if (ends_line || !is_whole_) send_chunk(grpc::Code::kOk);
}

void JsonCall::send_chunk(grpc::Code code) {
  if (!std::exchange(has_begun_reply_, true)) exchange_.begin_reply(json_head(code));
  exchange_.write_chunk(std::exchange(json_, {}));
}

void JsonCall::finish(grpc::Status status) {
  if (std::exchange(ended_, true)) return;
  // An error must not follow half a message, nor a response that already looks complete.
  const bool has_sent_part =
      has_begun_reply_ && (!route_.is_stream || (!is_whole_ && !writer_.is_done()));
  if (!status.ok()) {
    if (has_sent_part) return exchange_.abort(false);
    json_ = route_.is_stream ? stream_error_json(status) : error_json(status);
  }
  if (!route_.is_stream && !has_begun_reply_) return exchange_.reply(json_head(status.code), json_);
  send_chunk(status.code);
  exchange_.end_reply();
}

void JsonCall::abort(bool harmless) {
  finish({harmless ? grpc::Code::kUnavailable : grpc::Code::kInternal,
          "kvorum: the node could not complete the response"});
}

}  // namespace

std::shared_ptr<grpc::ExchangeHandler> make_json_call(grpc::Exchange& exchange, const Route& route,
                                                      const Accept& accept) {
  return std::make_shared<JsonCall>(exchange, route, accept);
}

}  // namespace kvorum::etcd::gateway
