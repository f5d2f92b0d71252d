#include "benchmarks/load/etcd/connections.h"

#include <openssl/ssl.h>
#include <sys/uio.h>

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"

namespace kvorum::benchmarks {
namespace {

std::shared_ptr<const net::TlsContext> load_tls(const ConnectionOptions& options) {
  if (options.tls.cert_file.empty()) return nullptr;
  const auto context = net::TlsContext::load(options.tls);
  if (!context) die("{}", context.error().message);
  // No connection uses the context yet, so it may still change.
  static constexpr unsigned char kHttp2[] = {2, 'h', '2'};
  if (!options.json) SSL_CTX_set_alpn_protos((*context)->native(), kHttp2, sizeof kHttp2);
  return *context;
}

}  // namespace

Connections::Connections(const ConnectionOptions& options, size_t count)
    : json_(options.json),
      live_endpoints_(options.endpoints),
      tls_(load_tls(options)),
      sockets_(options.endpoints, count),
      connections_(count) {
  for (size_t i = 0; i < count; ++i) open(i, options.endpoints[i % options.endpoints.size()]);
}

void Connections::open(size_t connection, const std::string& endpoint) {
  Connection& opened = connections_[connection];
  opened.endpoint = endpoint;
  opened.link = json_ ? new_json_link() : new_grpc_link(tls_ != nullptr);
  note_output(connection);
  if (!tls_) return;
  opened.tls = std::make_unique<net::TlsStream>(*tls_, net::TlsRole::kConnects);
  for (send_records(connection); !opened.tls->established(); send_records(connection)) {
    // A server of HTTP/2 may send its settings right behind its handshake.
    const std::string_view input = decrypt(connection, sockets_.receive(connection));
    if (!input.empty()) opened.link->receive(input, replies_);
  }
}

void Connections::call(size_t connection, const Request& request) {
  Connection& calling = connections_[connection];
  calling.link->call(request);
  calling.open_call = request.method;
  calling.is_stream = request.is_stream;
  note_output(connection);
}

const std::vector<Reply>& Connections::wait(std::chrono::nanoseconds longest) {
  for (const size_t connection : with_output_) flush(connection);
  with_output_.clear();
  replies_.clear();
  for (const size_t connection : sockets_.wait(longest)) receive(connection);
  return replies_;
}

Reply Connections::call_and_wait(size_t connection, const Request& request) {
  const std::string_view name = names_of(request.method).name;
  const auto end = Clock::now() + std::chrono::milliseconds(kAnswerTimeoutMs);
  call(connection, request);
  while (wait(std::chrono::seconds(1)).empty()) {
    if (Clock::now() > end) die("no answer to {} within {} ms", name, kAnswerTimeoutMs);
  }
  if (!replies_.front().error.empty()) die("{} has failed: {}", name, replies_.front().error);
  return replies_.front();
}

void Connections::note_output(size_t connection) {
  if (!std::exchange(connections_[connection].may_have_output, true)) {
    with_output_.push_back(connection);
  }
}

void Connections::flush(size_t connection) {
  Connection& sending = connections_[connection];
  sending.may_have_output = false;
  output_.clear();
  sending.link->take_output(output_);
  if (!sending.tls) return sockets_.send_unless_closed(connection, output_);
  const iovec piece{output_.data(), output_.size()};
  sending.tls->encrypt({&piece, 1}, output_.size());
  send_records(connection);
}

void Connections::send_records(size_t connection) {
  net::TlsStream& tls = *connections_[connection].tls;
  sockets_.send_unless_closed(connection, tls.unsent());
  tls.consume(tls.unsent().size());
}

std::string_view Connections::decrypt(size_t connection, std::string_view records) {
  net::TlsStream& tls = *connections_[connection].tls;
  const size_t room = records.size() + net::TlsStream::kRecordBytesMax;
  if (plain_text_.size() < room) plain_text_.resize(room);
  const size_t size = tls.decrypt(records, plain_text_);
  if (!tls.failure().empty()) die("TLS has failed: {}", tls.failure());
  return {plain_text_.data(), size};
}

void Connections::receive(size_t connection) {
  Connection& receiving = connections_[connection];
  const size_t before = replies_.size();
  const std::optional<std::string_view> bytes = sockets_.receive_or_close(connection);
  const Clock::time_point at = Clock::now();
  if (!bytes) {
    on_closed(connection);
  } else if (const auto input = tls_ ? decrypt(connection, *bytes) : *bytes; !input.empty()) {
    receiving.link->receive(input, replies_);
    note_output(connection);
  }
  for (Reply& reply : std::span(replies_).subspan(before)) {
    reply.connection = connection;
    reply.at = at;
    if (!receiving.is_stream || !reply.error.empty()) receiving.open_call.reset();
  }
}

void Connections::on_closed(size_t connection) {
  const Connection& closed = connections_[connection];
  std::erase(live_endpoints_, closed.endpoint);
  if (live_endpoints_.empty()) die("all servers have closed a connection");
  if (closed.open_call) {
    replies_.push_back({.method = *closed.open_call, .error = "the connection was closed"});
  }
  const std::string& endpoint = live_endpoints_[connection % live_endpoints_.size()];
  sockets_.reconnect(connection, endpoint);
  open(connection, endpoint);
}

}  // namespace kvorum::benchmarks
