// etcd's watches: each watcher has a connection with one Watch call of its own. Of the protobufs:
//   WatchRequest         create_request = 1
//   WatchCreateRequest   key = 1, range_end = 2
//   WatchResponse        created = 3, canceled = 4, cancel_reason = 6, events = 11
//   Event                type = 1 (0: put), kv = 2
//   KeyValue             mod_revision = 3, value = 5
//   PutRequest           key = 1, value = 2
#include <deque>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <vector>

#include "base/check.h"
#include "benchmarks/load/grpc_connection.h"
#include "benchmarks/load/load_sockets.h"
#include "benchmarks/load/watch_load_target.h"

namespace kvorum::benchmarks {
namespace {

constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kWatch = "/etcdserverpb.Watch/Watch";

class EtcdWatchTarget : public WatchTarget, private GrpcConnection::Listener {
 public:
  EtcdWatchTarget(const WatchTargetOptions& options, WatchListener& listener)
      : listener_(listener),
        watchers_(options.watchers),
        sockets_({options.endpoint}, options.watchers + options.writers),
        unsent_(options.watchers + options.writers) {
    for (size_t i = 0; i < unsent_.size(); ++i) {
      connections_.emplace_back(static_cast<GrpcConnection::Listener&>(*this), i);
      send_output(i);
    }
  }

  void watch(size_t watcher, std::string_view key, bool prefix) override {
    std::string create;
    protozero::pbf_writer range(create);
    range.add_bytes(1, key.data(), key.size());
    if (prefix) {
      std::string end(key);  // the first key that does not begin so; keys end with ASCII here
      ++end.back();
      range.add_bytes(2, end);
    }
    request_.clear();
    protozero::pbf_writer{request_}.add_message(1, create);
    connections_[watcher].call(kWatch, request_, 0, GrpcConnection::Request::kOpen);
    send_output(watcher);
  }

  void put(size_t writer, std::string_view key, std::string_view value, uint32_t tag) override {
    request_.clear();
    protozero::pbf_writer request(request_);
    request.add_bytes(1, key.data(), key.size());
    request.add_bytes(2, value.data(), value.size());
    const size_t connection = watchers_ + writer;
    connections_[connection].call(kPut, request_, tag, GrpcConnection::Request::kWhole);
    unsent_[connection] = true;
  }

  void flush() override {
    for (size_t i = watchers_; i < unsent_.size(); ++i) {
      if (unsent_[i]) send_output(i);
    }
  }

  void wait(std::chrono::nanoseconds longest) override {
    for (const size_t connection : sockets_.wait(longest)) {
      const std::string_view input = sockets_.receive(connection);
      received_at_ = Clock::now();
      connections_[connection].receive(input);
      send_output(connection);
    }
  }

  // Every call is executed by a goroutine of its own.
  bool keeps_order() const override { return false; }

 private:
  void send_output(size_t connection) {
    unsent_[connection] = false;
    output_.clear();
    connections_[connection].take_output(output_);
    if (!output_.empty()) sockets_.send(connection, output_);
  }

  void on_message(size_t connection, uint64_t /*tag*/, std::string_view message) override {
    if (connection >= watchers_) return;  // a PutResponse
    for (protozero::pbf_reader response(message.data(), message.size()); response.next();) {
      if (response.tag() == 3) {
        if (response.get_bool()) listener_.on_watching(connection);
      } else if (response.tag() == 4) {
        if (response.get_bool()) die("etcd canceled a watch");
      } else if (response.tag() == 11) {
        on_event(connection, response.get_message());
      } else {
        response.skip();
      }
    }
  }

  void on_event(size_t watcher, protozero::pbf_reader event) {
    ChangeId id;
    protozero::data_view value;
    protozero::pbf_reader pair = event.next(2) ? event.get_message() : protozero::pbf_reader();
    while (pair.next()) {
      if (pair.tag() == 3) {
        id.revision = pair.get_uint64();
      } else if (pair.tag() == 5) {
        value = pair.get_view();
      } else {
        pair.skip();
      }
    }
    listener_.on_change(watcher, id, {value.data(), value.size()}, received_at_);
  }

  void on_end(size_t connection, uint64_t tag, std::string_view error) override {
    if (connection < watchers_) die("etcd ended a watch: {}", error);
    if (!error.empty()) die("etcd refused a write: {}", error);
    listener_.on_written(static_cast<uint32_t>(tag));
  }

  WatchListener& listener_;
  const size_t watchers_;  // connections below are watchers, the others writers
  Sockets sockets_;
  std::deque<GrpcConnection> connections_;
  std::vector<bool> unsent_;  // by connection: calls were begun and wait for flush()
  Clock::time_point received_at_;
  std::string request_;
  std::string output_;
};

}  // namespace

std::unique_ptr<WatchTarget> connect_etcd(const WatchTargetOptions& options,
                                          WatchListener& listener) {
  return std::make_unique<EtcdWatchTarget>(options, listener);
}

}  // namespace kvorum::benchmarks
