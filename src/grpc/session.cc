#include "grpc/session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/check.h"
#include "grpc/wire.h"

namespace kvorum::grpc {

namespace {

constexpr size_t kFrameHeaderBytes = 9;
// It is replenished at once, so that no stream can block another. The streams' windows limit
// memory.
constexpr int32_t kConnectionWindowBytes = 16 << 20;
// nghttp2 would end a connection after 1,000 cancelled calls.
constexpr uint64_t kResetsPerSecondMax = 1'000'000;
constexpr uint8_t kStaticField = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;

// nghttp2 does not change the strings.
nghttp2_nv native_field(std::string_view name, std::string_view value, uint8_t flags) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

std::string_view native_text(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

bool ends_stream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

}  // namespace

struct Session::Callbacks {
  static Session& self(void* session) { return *static_cast<Session*>(session); }

  template <class Work>
  static int guarded(void* session, const Work& work) {
    try {
      work();
      return 0;
    } catch (const std::exception&) {
      self(session).exception_ = std::current_exception();
      return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
  }

  template <class Work>
  static int with_stream(void* session, int32_t id, const Work& work) {
    void* const stream = nghttp2_session_get_stream_user_data(self(session).native_, id);
    if (stream == nullptr) return 0;
    return guarded(session, [&] { work(*static_cast<Stream*>(stream)); });
  }

  // A server ignores the trailers of a request.
  static bool has_wanted_headers(void* session, const nghttp2_frame& frame) {
    return frame.hd.type == NGHTTP2_HEADERS &&
           (!self(session).accept_ || frame.headers.cat == NGHTTP2_HCAT_REQUEST);
  }

  static int begin_headers(nghttp2_session* native, const nghttp2_frame* frame, void* session) {
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    const int32_t id = frame->hd.stream_id;
    // nghttp2 accepts streams until it has sent the GOAWAY that disowns them.
    if (self(session).refusing_) {
      self(session).note(nghttp2_submit_rst_stream(native, 0, id, NGHTTP2_REFUSED_STREAM));
      return 0;
    }
    return guarded(session, [&] {
      Stream& stream = self(session).accept_();
      stream.id_ = id;
      nghttp2_session_set_stream_user_data(native, id, &stream);
      // Incremental streams take turns. Others would be sent one after the other.
      const nghttp2_extpri priority{NGHTTP2_EXTPRI_DEFAULT_URGENCY, /*inc=*/1};
      nghttp2_session_change_extpri_stream_priority(native, id, &priority,
                                                    /*ignore_client_signal=*/1);
    });
  }

  static int header(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                    size_t name_size, const uint8_t* value, size_t size, uint8_t, void* session) {
    if (!has_wanted_headers(session, *frame)) return 0;
    return with_stream(session, frame->hd.stream_id, [&](Stream& stream) {
      stream.on_header(native_text(name, name_size), native_text(value, size));
    });
  }

  static int data(nghttp2_session* native, uint8_t, int32_t id, const uint8_t* bytes, size_t size,
                  void* session) {
    self(session).note(nghttp2_session_consume_connection(native, size));
    return with_stream(session, id,
                       [&](Stream& stream) { stream.on_data(native_text(bytes, size)); });
  }

  static int frame_received(nghttp2_session* native, const nghttp2_frame* frame, void* session) {
    if (frame->hd.type == NGHTTP2_SETTINGS) self(session).greeted_ = true;
    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
        self(session).announced_) {
      self(session).refuse_streams();
    }
    return with_stream(session, frame->hd.stream_id, [&](Stream& stream) {
      if (has_wanted_headers(session, *frame)) stream.on_headers_end();
      if (ends_stream(*frame)) {
        stream.peer_has_ended_ = true;
        // The server ignores the rest of the request, and need not close the stream.
        if (!self(session).accept_ &&
            nghttp2_session_get_stream_local_close(native, stream.id_) == 0) {
          self(session).reset(stream, Reset::kCancelled);
        }
        stream.on_data_end();
      } else if (frame->hd.type == NGHTTP2_DATA) {
        stream.on_window_used();
      }
    });
  }

  static int frame_sent(nghttp2_session* native, const nghttp2_frame* frame, void* session) {
    // A ping that was queued together with the announcement would overtake it.
    if (frame->hd.type == NGHTTP2_GOAWAY && self(session).announced_ && !self(session).refusing_) {
      self(session).note(nghttp2_submit_ping(native, NGHTTP2_FLAG_NONE, nullptr));
    }
    if (!self(session).accept_ || !ends_stream(*frame)) return 0;
    // RFC 9113 8.1: after a complete response, a server may stop the request without an error. Only
    // gRPC's clients are told so, because curl would then drop the response.
    return with_stream(session, frame->hd.stream_id, [&](Stream& stream) {
      if (!stream.peer_has_ended_ && stream.trailers_) self(session).reset(stream, Reset::kNone);
    });
  }

  static int closed(nghttp2_session*, int32_t id, uint32_t error, void* session) {
    return with_stream(session, id, [&](Stream& stream) { stream.on_closed(Reset{error}); });
  }

  // Decides the size of the next DATA frame, which write_data() then writes.
  static ssize_t plan_data(nghttp2_session*, int32_t, uint8_t*, size_t room, uint32_t* flags,
                           nghttp2_data_source* source, void*) {
    Stream& stream = *static_cast<Stream*>(source->ptr);
    if (stream.output_.empty() && !stream.output_ends_) {
      stream.awaits_output_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    const size_t size = std::min(room, stream.output_.size());
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (stream.output_ends_ && size == stream.output_.size()) {
      *flags |= NGHTTP2_DATA_FLAG_EOF;
      if (stream.trailers_) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    }
    return static_cast<ssize_t>(size);
  }

  static int write_data(nghttp2_session*, nghttp2_frame*, const uint8_t* header, size_t size,
                        nghttp2_data_source* source, void* session) {
    Stream& stream = *static_cast<Stream*>(source->ptr);
    std::string& out = *self(session).out_;
    const int result = guarded(session, [&] {
      out.append(native_text(header, kFrameHeaderBytes));
      stream.output_.move_to(out, size);
      if (stream.trailers_ && stream.output_ends_ && stream.output_.empty()) {
        self(session).send_trailers(stream, {});
      }
      stream.on_output_taken();
    });
    return result == 0 && out.size() >= self(session).out_bytes_max_ ? NGHTTP2_ERR_PAUSE : result;
  }

  static nghttp2_data_provider provider(Stream& stream) {
    nghttp2_data_provider provider{};
    provider.source.ptr = &stream;
    provider.read_callback = plan_data;
    return provider;
  }
};

Session::Session(size_t window_bytes, std::function<Stream&()> accept)
    : window_bytes_(window_bytes), accept_(std::move(accept)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::begin_headers);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::frame_received);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::frame_sent);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::closed);
  nghttp2_session_callbacks_set_send_data_callback(callbacks, Callbacks::write_data);
  nghttp2_option* option = nullptr;
  CHECK(nghttp2_option_new(&option) == 0);
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  // etcd's clients send URLs and lists as their :authority, which HTTP does not allow.
  nghttp2_option_set_no_http_messaging(option, accept_ ? 1 : 0);
  nghttp2_option_set_stream_reset_rate_limit(option, kResetsPerSecondMax, kResetsPerSecondMax);
  const auto create = accept_ ? nghttp2_session_server_new2 : nghttp2_session_client_new2;
  CHECK(create(&native_, callbacks, this, option) == 0);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  send_settings();
}

Session::~Session() {
  nghttp2_session_del(native_);
}

void Session::send_settings() {
  std::vector<nghttp2_settings_entry> settings{
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<uint32_t>(window_bytes_)},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
  if (accept_) {
    settings.push_back({NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreamsMax});
    settings.push_back({NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kHeaderBytesMax});
  } else {
    settings.push_back({NGHTTP2_SETTINGS_ENABLE_PUSH, 0});
  }
  CHECK(nghttp2_submit_settings(native_, NGHTTP2_FLAG_NONE, settings.data(), settings.size()) == 0);
  note(nghttp2_session_set_local_window_size(native_, 0, 0, kConnectionWindowBytes));
}

// Other errors concern a stream that is about to be closed.
void Session::note(int result) {
  if (nghttp2_is_fatal(result) != 0) failed_ = true;
}

// The connection

kvorum::Status Session::receive(std::string_view input) {
  if (failed_) return fail("HTTP/2 failed earlier");
  const ssize_t used = nghttp2_session_mem_recv(
      native_, reinterpret_cast<const uint8_t*>(input.data()), input.size());
  if (used >= 0) return ok();
  failed_ = true;
  if (exception_) std::rethrow_exception(exception_);
  return fail("HTTP/2 failed: {}", nghttp2_strerror(static_cast<int>(used)));
}

bool Session::take_output(std::string& out, size_t bytes_max) {
  out_ = &out;
  out_bytes_max_ = out.size() + std::min(bytes_max, SIZE_MAX - out.size());
  while (!failed_ && out.size() < out_bytes_max_) {
    const uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(native_, &bytes);
    if (size < 0) failed_ = true;
    if (exception_) std::rethrow_exception(exception_);
    if (size <= 0) break;
    out.append(native_text(bytes, static_cast<size_t>(size)));
  }
  out_ = nullptr;
  return !failed_ && out.size() >= out_bytes_max_;
}

bool Session::is_over() const {
  return failed_ ||
         (nghttp2_session_want_read(native_) == 0 && nghttp2_session_want_write(native_) == 0);
}

size_t Session::queued_frames() const {
  return nghttp2_session_get_outbound_queue_size(native_);
}

void Session::announce_shutdown() {
  if (!std::exchange(announced_, true)) note(nghttp2_submit_shutdown_notice(native_));
}

void Session::refuse_streams() {
  if (std::exchange(refusing_, true)) return;
  const int32_t last = nghttp2_session_get_last_proc_stream_id(native_);
  note(nghttp2_submit_goaway(native_, NGHTTP2_FLAG_NONE, last, NGHTTP2_NO_ERROR, nullptr, 0));
}

// Streams

kvorum::Status Session::request(Stream& stream, std::span<const Header> headers) {
  std::vector<nghttp2_nv> fields;
  fields.reserve(headers.size());
  for (const auto& [name, value] : headers) {
    fields.push_back(native_field(name, value, NGHTTP2_NV_FLAG_NONE));
  }
  const nghttp2_data_provider body = Callbacks::provider(stream);
  const int32_t id =
      nghttp2_submit_request(native_, nullptr, fields.data(), fields.size(), &body, &stream);
  if (id < 0) return fail("HTTP/2 failed: {}", nghttp2_strerror(id));
  stream.id_ = id;
  stream.has_sent_headers_ = true;
  return ok();
}

void Session::end_request(Stream& stream) {
  stream.output_ends_ = true;
  send(stream);
}

void Session::send(Stream& stream) {
  if (!std::exchange(stream.has_sent_headers_, true)) {
    const std::array fields{native_field(":status", "200", kStaticField),
                            native_field("content-type", kContentType, kStaticField)};
    const nghttp2_data_provider body = Callbacks::provider(stream);
    note(nghttp2_submit_response(native_, stream.id_, fields.data(), fields.size(), &body));
  } else if (std::exchange(stream.awaits_output_, false)) {
    note(nghttp2_session_resume_data(native_, stream.id_));
  }
}

void Session::finish(Stream& stream, Status status, std::string_view http_status) {
  stream.trailers_ = std::move(status);
  // Trailers need no window, so they must not wait for nghttp2 to ask for data.
  if (stream.output_.empty()) return send_trailers(stream, http_status);
  stream.output_ends_ = true;
}

// Without earlier headers, this is gRPC's "Trailers-Only" response.
void Session::send_trailers(Stream& stream, std::string_view http_status) {
  const Status& status = *stream.trailers_;
  const std::string code = std::to_string(static_cast<unsigned>(status.code));
  const std::string text = encode_status_message(status.message);
  std::array<nghttp2_nv, 5> fields{};
  size_t count = 0;
  if (!std::exchange(stream.has_sent_headers_, true)) {
    fields[count++] = native_field(":status", http_status, NGHTTP2_NV_FLAG_NO_COPY_NAME);
    fields[count++] = native_field("content-type", kContentType, kStaticField);
    if (status.code == Code::kUnimplemented) {
      fields[count++] = native_field("grpc-accept-encoding", "gzip", kStaticField);
    }
  }
  fields[count++] = native_field("grpc-status", code, NGHTTP2_NV_FLAG_NO_COPY_NAME);
  if (!text.empty()) {
    fields[count++] = native_field("grpc-message", text, NGHTTP2_NV_FLAG_NO_COPY_NAME);
  }
  note(nghttp2_submit_headers(native_, NGHTTP2_FLAG_END_STREAM, stream.id_, nullptr, fields.data(),
                              count, nullptr));
}

void Session::respond(Stream& stream, const ReplyHead& head, std::optional<size_t> body_bytes) {
  const std::string status = std::to_string(head.status);
  const std::string length = std::to_string(body_bytes.value_or(0));
  std::vector fields{native_field(":status", status, NGHTTP2_NV_FLAG_NO_COPY_NAME),
                     native_field("content-type", head.content_type, kStaticField)};
  if (!head.allow.empty()) fields.push_back(native_field("allow", head.allow, kStaticField));
  if (body_bytes) {
    fields.push_back(native_field("content-length", length, NGHTTP2_NV_FLAG_NO_COPY_NAME));
  }
  stream.has_sent_headers_ = true;
  const nghttp2_data_provider body = Callbacks::provider(stream);
  note(nghttp2_submit_response(native_, stream.id_, fields.data(), fields.size(), &body));
}

void Session::send_body(Stream& stream, std::string_view bytes) {
  stream.output_.append(bytes);
  send(stream);
}

void Session::reset(Stream& stream, Reset reason) {
  stream.output_.clear();
  stream.output_ends_ = false;
  note(nghttp2_submit_rst_stream(native_, 0, stream.id_, static_cast<uint32_t>(reason)));
}

void Session::keep_window(Stream& stream, size_t wanted_bytes, size_t needed_bytes) {
  const int32_t size = nghttp2_session_get_stream_effective_local_window_size(native_, stream.id_);
  if (size < 0 || stream.peer_has_ended_) return;
  // nghttp2 applies our settings only when the peer acknowledges them.
  const int64_t pending =
      static_cast<int64_t>(window_bytes_) -
      nghttp2_session_get_local_settings(native_, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE);
  const int64_t open =
      size + pending - nghttp2_session_get_stream_effective_recv_data_length(native_, stream.id_);
  const int64_t increase = static_cast<int64_t>(wanted_bytes) - open;
  if (increase <= 0) return;
  const bool is_small = increase < static_cast<int64_t>(window_bytes_ / 2);
  if (is_small && open >= static_cast<int64_t>(needed_bytes)) return;
  note(nghttp2_submit_window_update(native_, 0, stream.id_, static_cast<int32_t>(increase)));
}

}  // namespace kvorum::grpc
