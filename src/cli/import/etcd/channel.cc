// Each call is an HTTP/2 stream. Both of its directions carry
//
//   { compressed:u8 size:u32be protobuf }
#include "cli/import/etcd/channel.h"

#include <nghttp2/nghttp2.h>

#include <new>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"

namespace kvorum::import::etcd {

namespace {

constexpr int32_t kWindowBytes = 1 << 20;
constexpr size_t kResponseBytesMax = size_t{1} << 31;  // etcd's own limit
constexpr cli::Millis kSendTimeout{10'000};

// nghttp2 copies both strings and does not change them.
nghttp2_nv http_header(std::string_view name, std::string_view value) {
  const auto data = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {data(name), data(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string_view as_text(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

std::optional<std::string> take_response(std::string& input) {
  ByteReader in(input);
  in.u8();
  std::string response(in.raw(in.u32_be()));
  if (!in.ok()) return std::nullopt;
  input.erase(0, input.size() - in.rest().size());
  return response;
}

tl::unexpected<Error> http2_failure(ssize_t code) {
  return fail("HTTP/2 failed: {}", nghttp2_strerror(static_cast<int>(code)));
}

}  // namespace

struct Channel::Callbacks {
  static Call* find(void* channel, CallId id) {
    auto& calls = static_cast<Channel*>(channel)->calls_;
    const auto found = calls.find(id);
    return found == calls.end() ? nullptr : &found->second;
  }

  static ssize_t output(nghttp2_session*, CallId id, uint8_t* room, size_t size, uint32_t* flags,
                        nghttp2_data_source*, void* channel) {
    Call* call = find(channel, id);
    if (call == nullptr || call->output.empty()) return NGHTTP2_ERR_DEFERRED;
    const size_t copied = call->output.copy(reinterpret_cast<char*>(room), size);
    call->output.erase(0, copied);
    if (call->output.empty() && call->kind == Kind::kUnary) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(copied);
  }

  static int input(nghttp2_session* session, uint8_t, CallId id, const uint8_t* data, size_t size,
                   void* channel) {
    nghttp2_session_consume_connection(session, size);
    Call* call = find(channel, id);
    if (call == nullptr) return 0;
    call->unacknowledged_bytes += size;
    if (call->input.size() > kResponseBytesMax) return NGHTTP2_ERR_CALLBACK_FAILURE;
    try {
      call->input += as_text(data, size);
    } catch (const std::bad_alloc&) {
      static_cast<Channel*>(channel)->out_of_memory_ = true;
      return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    return 0;
  }

  static int header(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                    size_t name_size, const uint8_t* value, size_t size, uint8_t, void* channel) {
    Call* call = find(channel, frame->hd.stream_id);
    if (call != nullptr && as_text(name, name_size) == "grpc-message") {
      call->error = as_text(value, size);
      call->ended = true;
    }
    return 0;
  }

  static int close(nghttp2_session*, CallId id, uint32_t, void* channel) {
    if (Call* call = find(channel, id)) call->ended = true;
    return 0;
  }
};

Channel::Channel() {
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::input);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::header);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::close);
  nghttp2_option* option = nullptr;
  CHECK(nghttp2_option_new(&option) == 0);
  nghttp2_option_set_no_auto_window_update(option, 1);
  CHECK(nghttp2_session_client_new2(&session_, callbacks, this, option) == 0);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes};
  CHECK(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1) == 0);
  CHECK(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindowBytes) == 0);
}

Channel::~Channel() {
  nghttp2_session_del(session_);
}

Status Channel::connect(const net::Address& address, const client::Tls& tls,
                        cli::Deadline deadline) {
  scheme_ = tls.context ? "https" : "http";
  authority_ = address.text();
  return transport_.connect(address, tls, deadline);
}

Status Channel::await_greeting(cli::Deadline deadline) {
  const Result<bool> received = exchange(deadline);
  if (!received) return tl::unexpected(received.error());
  return *received ? ok() : fail("the request timed out");
}

Channel::CallId Channel::start(std::string_view method, std::string_view request, Kind kind) {
  const std::string path = fmt::format("/etcdserverpb.{}", method);
  std::vector<nghttp2_nv> headers = {
      http_header(":method", "POST"),
      http_header(":scheme", scheme_),
      http_header(":authority", authority_),
      http_header(":path", path),
      http_header("content-type", "application/grpc"),
      http_header("te", "trailers"),
      // Without this, a watch on a partitioned member would stay open and silent.
      http_header("hasleader", "true"),
  };
  if (!token_.empty()) headers.push_back(http_header("token", token_));
  const nghttp2_data_provider body{{}, Callbacks::output};
  const CallId id =
      nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(), &body, nullptr);
  if (id < 0) return id;
  Call& call = calls_[id];
  call.kind = kind;
  ByteWriter out(call.output);
  out.u8(0);
  out.u32_be(static_cast<uint32_t>(request.size()));
  out.raw(request);
  return id;
}

Result<std::optional<std::string>> Channel::receive(CallId id, cli::Deadline deadline) {
  if (id < 0) return http2_failure(id);
  Call& call = calls_.at(id);
  while (true) {
    if (auto response = take_response(call.input)) {
      if (call.kind == Kind::kUnary) calls_.erase(id);
      return response;
    }
    if (call.ended) return fail("{}", call.error.empty() ? "the call was aborted" : call.error);
    // Only the call that we wait for gets more credit, so the backlog of a watch stays in etcd.
    nghttp2_session_consume_stream(session_, id, std::exchange(call.unacknowledged_bytes, 0));
    const Result<bool> received = exchange(deadline);
    if (!received) return tl::unexpected(received.error());
    if (!*received) return std::nullopt;
  }
}

Result<bool> Channel::exchange(cli::Deadline deadline) {
  std::string output;
  const uint8_t* data = nullptr;
  while (const ssize_t size = nghttp2_session_mem_send(session_, &data)) {
    if (size < 0) return http2_failure(size);
    output += as_text(data, static_cast<size_t>(size));
  }
  const Status sent = transport_.write(output, cli::now() + kSendTimeout);
  if (!sent) return tl::unexpected(sent.error());
  const Result<std::string> input = transport_.read(deadline);
  if (!input) return tl::unexpected(input.error());
  const ssize_t used = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const uint8_t*>(input->data()), input->size());
  if (out_of_memory_) throw std::bad_alloc();  // for within_memory()
  if (used < 0) return http2_failure(used);
  return !input->empty();
}

}  // namespace kvorum::import::etcd
