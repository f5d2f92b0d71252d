#include "grpc/client.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "base/percent_escapes.h"
#include "grpc/wire.h"

namespace kvorum::grpc {

class Client::OpenCall final : public Stream {
 public:
  OpenCall(Client& client, uint64_t tag) : Stream(nullptr), client_(client), tag_(tag) {}

  bool has_ended() const { return ended_; }

  void append(std::string_view message) {
    output().begin_message(message.size());
    output().append(message);
  }

  void cancel() {
    ended_ = true;
    client_.session_.reset(*this, Reset::kCancelled);
  }

  void throttle(bool throttled) {
    throttled_ = throttled;
    on_window_used();
  }

 private:
  void on_header(std::string_view name, std::string_view value) override {
    if (name == "grpc-status") {
      const std::optional<uint8_t> number = parse_number<uint8_t>(value);
      code_ = number ? Code{*number} : Code::kUnknown;
    } else if (name == "grpc-message") {
      text_ = percent_decoded(value);
    } else if (name == ":status") {
      http_status_ = value;
    }
  }

  void on_headers_end() override {}
  void on_output_taken() override {}

  // A message that arrives in one piece is not copied.
  void on_data(std::string_view bytes) override {
    if (ended_ || http_status_ != "200") return;
    if (input_.empty()) {
      input_.append(bytes.substr(deliver(bytes)));
    } else {
      input_.append(bytes);
      input_.erase(0, deliver(input_));
    }
  }

  size_t deliver(std::string_view input) {
    size_t used = 0;
    while (!ended_) {
      const std::optional<Prefix> prefix = read_prefix(input.substr(used));
      if (!prefix) break;
      const Status status = judge_prefix(*prefix, kMessageBytesMax, /*is_gzip=*/false);
      if (!status.ok()) {
        client_.session_.reset(*this, Reset::kCancelled);
        end(status);
      }
      if (ended_ || input.size() - used < prefix->framed_bytes()) break;
      client_.options_.on_message(tag_, input.substr(used + Prefix::kBytes, prefix->message_bytes));
      used += prefix->framed_bytes();
    }
    return used;
  }

  void on_window_used() override {
    if (!throttled_ && !ended_) client_.session_.keep_window(*this, kWindowBytes, 1);
  }

  void on_data_end() override {
    if (!code_) {
      end({Code::kUnknown, fmt::format("the reply is not gRPC (HTTP status {})", http_status_)});
    } else if (code_ == Code::kOk && !input_.empty()) {
      end({Code::kInternal, "the reply ends within a message"});
    } else {
      end({*code_, std::move(text_)});
    }
  }

  void on_closed(Reset reason) override {
    if (!ended_) {
      end({reason == Reset::kRefused     ? Code::kUnavailable
           : reason == Reset::kCancelled ? Code::kCancelled
                                         : Code::kInternal,
           "the call was aborted"});
    }
    client_.calls_.erase(id());
  }

  void end(const Status& status) {
    if (!std::exchange(ended_, true)) client_.options_.on_end(tag_, status);
  }

  Client& client_;
  const uint64_t tag_;
  std::string input_;  // the beginning of a message
  std::string http_status_;
  std::optional<Code> code_;
  std::string text_;
  bool throttled_ = false;
  bool ended_ = false;
};

Client::Client(ClientOptions options) : options_(std::move(options)) {}

Client::~Client() = default;

Result<Client::CallId> Client::call(std::string_view method, std::string_view message, uint64_t tag,
                                    Request request, std::span<const Header> metadata) {
  std::vector<Header> headers{{":method", "POST"},
                              {":scheme", options_.is_encrypted ? "https" : "http"},
                              {":path", method},
                              {":authority", options_.authority},
                              {"content-type", kContentType},
                              {"te", "trailers"}};
  headers.insert(headers.end(), metadata.begin(), metadata.end());
  auto call = std::make_unique<OpenCall>(*this, tag);
  call->append(message);
  if (auto begun = session_.request(*call, headers); !begun) return tl::unexpected(begun.error());
  if (request == Request::kWhole) session_.end_request(*call);
  const CallId id = call->id();
  calls_.emplace(id, std::move(call));
  return id;
}

Client::OpenCall* Client::find(CallId id) {
  const auto found = calls_.find(id);
  return found == calls_.end() || found->second->has_ended() ? nullptr : found->second.get();
}

void Client::send(CallId id, std::string_view message) {
  OpenCall* const call = find(id);
  if (call == nullptr) return;
  call->append(message);
  session_.send(*call);
}

void Client::end_request(CallId id) {
  if (OpenCall* const call = find(id)) session_.end_request(*call);
}

void Client::cancel(CallId id) {
  if (OpenCall* const call = find(id)) call->cancel();
}

void Client::throttle(CallId id, bool throttled) {
  if (OpenCall* const call = find(id)) call->throttle(throttled);
}

}  // namespace kvorum::grpc
