#include "net/http_connection.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/check.h"

namespace kvorum::net {

namespace {

// For the TLS handshake and the whole first request.
constexpr std::chrono::seconds kFirstRequestTime{10};
// To read a reply and send the whole next request, or to read what was streamed.
constexpr std::chrono::seconds kNextRequestTime{75};
// A client that only ends its side of the connection still gets a reply that comes this soon.
constexpr std::chrono::seconds kHalfClosedTime{1};
constexpr size_t kStreamUnsentBytesMax = 256 << 10;

std::string_view method_name(evhttp_cmd_type method) {
  switch (method) {
    case EVHTTP_REQ_GET:
      return "GET";
    case EVHTTP_REQ_HEAD:
      return "HEAD";
    case EVHTTP_REQ_POST:
      return "POST";
    case EVHTTP_REQ_PUT:
      return "PUT";
    case EVHTTP_REQ_DELETE:
      return "DELETE";
    default:
      return "OPTIONS";
  }
}

HttpRequest take_request(evhttp_request* native) {
  HttpRequest request;
  request.method = method_name(evhttp_request_get_command(native));
  const evhttp_uri* uri = evhttp_request_get_evhttp_uri(native);
  if (const char* path = evhttp_uri_get_path(uri)) request.path = path;
  if (const char* query = evhttp_uri_get_query(uri)) request.query = query;
  const evkeyval* header = evhttp_request_get_input_headers(native)->tqh_first;
  for (; header != nullptr; header = header->next.tqe_next) {
    std::string name = header->key;
    for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    const auto [place, first] = request.headers.try_emplace(std::move(name), header->value);
    if (!first) place->second.append(", ").append(header->value);
  }
  evbuffer* body = evhttp_request_get_input_buffer(native);
  request.body.resize(evbuffer_get_length(body));
  evbuffer_remove(body, request.body.data(), request.body.size());
  return request;
}

evbuffer* with_output(evhttp_request* request, std::string_view bytes) {
  evbuffer* output = evhttp_request_get_output_buffer(request);
  if (!bytes.empty()) CHECK(evbuffer_add(output, bytes.data(), bytes.size()) == 0);
  return output;
}

}  // namespace

std::string_view HttpRequest::header(std::string_view name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? std::string_view() : found->second;
}

HttpConnection::HttpConnection(EventLoop& loop, evhttp_connection* native)
    : loop_(loop),
      native_(native),
      fd_(bufferevent_getfd(evhttp_connection_get_bufferevent(native))),
      endpoints_{peer_text(fd_), local_text(fd_), peer_is_loopback(fd_)},
      since_(loop.now()),
      deadline_(since_ + kFirstRequestTime) {
  const int on = 1;
  (void)setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  (void)setsockopt(fd_, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  evhttp_connection_set_closecb(native_, closed, this);
}

HttpConnection::~HttpConnection() {
  close();
}

void HttpConnection::close() {
  if (native_ == nullptr) return;
  evhttp_connection_set_closecb(native_, nullptr, nullptr);
  request_ = nullptr;
  evhttp_connection_free(std::exchange(native_, nullptr));
}

void HttpConnection::closed(evhttp_connection*, void* self) {
  auto* connection = static_cast<HttpConnection*>(self);
  connection->native_ = nullptr;
  evhttp_request* request = std::exchange(connection->request_, nullptr);
  // After a network error, evhttp detaches an unanswered request and leaves it to us.
  if (request != nullptr && evhttp_request_get_connection(request) == nullptr) {
    evhttp_request_free(request);
  }
}

void HttpConnection::serve(evhttp_request* request) {
  request_ = request;
  since_ = loop_.now();
  deadline_ = Monotonic::max();
  handler_->on_request(take_request(request));
}

evhttp_request* HttpConnection::finish_request() {
  since_ = loop_.now();
  deadline_ = since_ + kNextRequestTime;
  return std::exchange(request_, nullptr);
}

bool HttpConnection::overdue() const {
  if (loop_.now() > deadline_) return true;
  if (request_ == nullptr || loop_.now() - since_ < kHalfClosedTime) return false;
  // evhttp does not read during a request, so it would not notice that the client has left.
  pollfd socket{fd_, POLLRDHUP, 0};
  return poll(&socket, 1, 0) > 0;
}

void HttpConnection::add_header(const char* name, const char* value) {
  if (request_ == nullptr) return;
  evhttp_add_header(evhttp_request_get_output_headers(request_), name, value);
}

void HttpConnection::reply(int status, std::string_view body) {
  if (request_ == nullptr) return;
  const bool has_length = status != HTTP_NOCONTENT && status != HTTP_NOTMODIFIED;
  if (has_length) add_header("Content-Length", std::to_string(body.size()).c_str());
  if (evhttp_request_get_command(request_) != EVHTTP_REQ_HEAD) with_output(request_, body);
  evhttp_send_reply(finish_request(), status, nullptr, nullptr);
}

void HttpConnection::begin_stream() {
  if (request_ == nullptr) return;
  // With keep-alive, evhttp would announce an empty body to an HTTP/1.0 client.
  evhttp_remove_header(evhttp_request_get_input_headers(request_), "Connection");
  add_header("Connection", "close");
  evhttp_send_reply_start(request_, HTTP_OK, nullptr);
}

bool HttpConnection::stream(std::string_view bytes) {
  if (request_ == nullptr) return false;
  if (bytes.empty()) return true;
  const evbuffer* unsent = bufferevent_get_output(evhttp_connection_get_bufferevent(native_));
  const bool has_room = evbuffer_get_length(unsent) + bytes.size() < kStreamUnsentBytesMax;
  deadline_ = std::min<Monotonic>(deadline_, loop_.now() + kNextRequestTime);
  evhttp_send_reply_chunk_with_cb(request_, with_output(request_, bytes), drained, this);
  return has_room;
}

void HttpConnection::drained(evhttp_connection*, void* self) {
  auto* connection = static_cast<HttpConnection*>(self);
  connection->loop_.enter_callback();
  connection->deadline_ = Monotonic::max();
  connection->handler_->on_stream_drained();
}

void HttpConnection::end_stream() {
  if (request_ != nullptr) evhttp_send_reply_end(finish_request());
}

}  // namespace kvorum::net
