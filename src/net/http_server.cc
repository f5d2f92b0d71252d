#include "net/http_server.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "net/listener.h"

namespace kvorum::net {

namespace {

constexpr size_t kHttpHeaderBytesMax = 16 << 10;
constexpr size_t kHttpBodyBytesMax = 1 << 20;
constexpr size_t kHttpInputBytesMax = kHttpBodyBytesMax + (128 << 10);
constexpr size_t kHttpArrivalsMax = 32;
constexpr std::chrono::milliseconds kOverduePeriod{250};

// evhttp has no limit for the line that starts a chunk.
void limit_http_input(evbuffer* input, const evbuffer_cb_info*, void* stream) {
  if (evbuffer_get_length(input) <= kHttpInputBytesMax) return;
  const int fd = bufferevent_getfd(static_cast<bufferevent*>(stream));
  const linger reset{1, 0};
  (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
  (void)shutdown(fd, SHUT_RDWR);
}

bufferevent* new_https_stream(event_base* base, const std::shared_ptr<const TlsContext>& context) {
  CHECK(context != nullptr);
  SSL* ssl = SSL_new(context->native());
  CHECK(ssl != nullptr);
  // libevent would not notice whole records that OpenSSL has read in advance.
  SSL_set_read_ahead(ssl, 0);
  return bufferevent_openssl_socket_new(base, -1, ssl, BUFFEREVENT_SSL_ACCEPTING,
                                        BEV_OPT_CLOSE_ON_FREE);
}

}  // namespace

HttpServer::HttpServer(EventLoop& loop, HttpOptions options, MakeHandler make_handler)
    : loop_(loop),
      options_(std::move(options)),
      make_handler_(std::move(make_handler)),
      native_(evhttp_new(loop.base())),
      timer_(loop, [this] { close_overdue(); }) {
  CHECK(native_ != nullptr);
  evhttp_set_max_headers_size(native_, kHttpHeaderBytesMax);
  evhttp_set_max_body_size(native_, kHttpBodyBytesMax);
  evhttp_set_allowed_methods(native_, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_POST |
                                          EVHTTP_REQ_PUT | EVHTTP_REQ_DELETE | EVHTTP_REQ_OPTIONS);
  evhttp_set_bevcb(native_, accepted, this);
  evhttp_set_gencb(native_, requested, this);
  loop.on_turn_end([this] { finish_turn(); });
  timer_.every(kOverduePeriod);
}

HttpServer::~HttpServer() {
  close();
}

void HttpServer::close() {
  connections_.clear();
  listeners_.clear();
  if (native_ != nullptr) evhttp_free(std::exchange(native_, nullptr));
}

Status HttpServer::listen(const Address& address) {
  Result<Fd> socket = listening_socket(address);
  if (!socket) return tl::unexpected(socket.error());
  evconnlistener* listener =
      evconnlistener_new(loop_.base(), nullptr, nullptr,
                         LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, socket->release());
  CHECK(listener != nullptr && evhttp_bind_listener(native_, listener) != nullptr);
  // Without free descriptors the loop would spin. The timer enables the listener again.
  evconnlistener_set_error_cb(
      listener, [](evconnlistener* failed, void*) { evconnlistener_disable(failed); });
  listeners_.push_back(listener);
  return ok();
}

bufferevent* HttpServer::accepted(event_base* base, void* self) {
  auto* server = static_cast<HttpServer*>(self);
  server->loop_.enter_callback();
  bufferevent* stream = server->options_.tls
                            ? new_https_stream(base, server->options_.tls())
                            : bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
  // If we returned null, evhttp would continue in plain text.
  CHECK(stream != nullptr);
  CHECK(evbuffer_add_cb(bufferevent_get_input(stream), limit_http_input, stream) != nullptr);
  bufferevent_incref(stream);
  server->arrivals_.push_back(stream);
  if (server->arrivals_.size() >= kHttpArrivalsMax) {
    std::ranges::for_each(server->listeners_, evconnlistener_disable);
  }
  return stream;
}

// evhttp 2.1 only announces a connection with its first complete request, which is too late for
// limits. But the connection is the argument of its stream's callbacks, until it is freed.
void HttpServer::adopt_arrivals() {
  if (arrivals_.size() >= kHttpArrivalsMax)
    std::ranges::for_each(listeners_, evconnlistener_enable);
  for (bufferevent* stream : std::exchange(arrivals_, {})) {
    void* native = nullptr;
    bufferevent_getcb(stream, nullptr, nullptr, nullptr, &native);
    bufferevent_decref(stream);
    if (native == nullptr) continue;
    auto connection =
        std::make_unique<HttpConnection>(loop_, static_cast<evhttp_connection*>(native));
    connection->handler_ = make_handler_(*connection);
    connections_.push_back(std::move(connection));
  }
}

void HttpServer::requested(evhttp_request* request, void* self) {
  auto* server = static_cast<HttpServer*>(self);
  server->loop_.enter_callback();
  server->adopt_arrivals();
  const auto found = std::ranges::find(server->connections_, evhttp_request_get_connection(request),
                                       [](const auto& each) { return each->native_; });
  CHECK(found != server->connections_.end());
  (*found)->serve(request);
}

void HttpServer::finish_turn() {
  adopt_arrivals();
  std::erase_if(connections_, [](const auto& each) { return each->native_ == nullptr; });
  // The connection that has been idle longest goes, so silent clients cannot lock out the probes.
  while (connections_.size() > options_.connections_max) {
    connections_.erase(std::ranges::min_element(connections_, {}, [](const auto& each) {
      return each->request_ == nullptr ? each->since_ : Monotonic::max();
    }));
  }
}

void HttpServer::close_overdue() {
  for (const auto& connection : connections_) {
    if (connection->overdue()) connection->close();
  }
  std::ranges::for_each(listeners_, evconnlistener_enable);
}

}  // namespace kvorum::net
