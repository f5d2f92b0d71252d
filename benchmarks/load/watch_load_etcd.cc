// etcd's watches: each watcher has a connection with one Watch call of its own. Of the protobufs:
//   WatchRequest         create_request = 1
//   WatchCreateRequest   key = 1, range_end = 2, start_revision = 3
//   WatchResponse        created = 3, canceled = 4, cancel_reason = 6, events = 11
//   Event                type = 1 (0: put), kv = 2
//   KeyValue             mod_revision = 3, value = 5
//   PutRequest           key = 1, value = 2
//   RangeRequest         key = 1, range_end = 2
//   RangeResponse        header = 1, kvs = 2
//   ResponseHeader       revision = 3
#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"
#include "benchmarks/load/etcd_client.h"
#include "benchmarks/load/load_sockets.h"
#include "benchmarks/load/watch_load_target.h"

namespace kvorum::benchmarks {
namespace {

constexpr std::string_view kPut = "/etcdserverpb.KV/Put";
constexpr std::string_view kWatch = "/etcdserverpb.Watch/Watch";
constexpr std::string_view kRange = "/etcdserverpb.KV/Range";
// The tags of a watcher's calls.
constexpr uint64_t kWatchTag = 0;
constexpr uint64_t kRangeTag = 1;

// The fields that RangeRequest and WatchCreateRequest share.
std::string encode_range(std::string_view key, bool prefix) {
  std::string message;
  grpc::MessageWriter range(message);
  range.bytes(1, key);
  if (prefix) {
    std::string end(key);  // the first key that does not begin so; keys end with ASCII here
    ++end.back();
    range.bytes(2, end);
  }
  return message;
}

class EtcdWatchTarget : public WatchTarget {
 public:
  EtcdWatchTarget(const WatchTargetOptions& options, WatchListener& listener)
      : listener_(listener),
        watchers_(options.watchers),
        sockets_(options.endpoints(), options.watchers + options.writers),
        unsent_(options.watchers + options.writers),
        states_(options.watchers) {
    for (size_t i = 0; i < unsent_.size(); ++i) {
      connections_.push_back(new_etcd_client(*this, i));
      send_output(i);
    }
  }

  void watch(size_t watcher, std::string_view key, bool prefix) override {
    call_watch(watcher, encode_range(key, prefix), 0);
    send_output(watcher);
  }

  void resume_after(size_t watcher, const std::string& endpoint, std::string_view key,
                    ChangeId after) override {
    call_watch(watcher, encode_range(key, false), after.revision + 1);
    sockets_.reconnect(watcher, endpoint, take_output(watcher));
  }

  void resume_with_state(size_t watcher, const std::string& endpoint,
                         std::string_view prefix) override {
    states_[watcher].range = encode_range(prefix, true);
    continue_state(watcher);
    sockets_.reconnect(watcher, endpoint, take_output(watcher));
  }

  void put(size_t writer, std::string_view key, std::string_view value, uint32_t tag) override {
    request_.clear();
    grpc::MessageWriter(request_).bytes(1, key).bytes(2, value);
    const size_t connection = watchers_ + writer;
    require_grpc(connections_[connection]->call(kPut, request_, tag));
    unsent_[connection] = true;
  }

  void flush() override {
    for (size_t i = watchers_; i < unsent_.size(); ++i) {
      if (unsent_[i]) send_output(i);
    }
  }

  void wait(std::chrono::nanoseconds longest) override {
    for (const size_t connection : sockets_.wait(longest)) {
      const auto input = sockets_.receive_or_close(connection);
      if (!input) {
        on_closed(connection);
        continue;
      }
      received_at_ = Clock::now();
      require_grpc(connections_[connection]->receive(*input));
      if (std::exchange(range_ended_, false)) continue_state(connection);
      send_output(connection);
    }
  }

  // Every call is executed by a goroutine of its own.
  bool keeps_order() const override { return false; }

  void on_message(size_t connection, uint64_t tag, std::string_view message) {
    if (connection >= watchers_) return;  // a PutResponse
    if (tag == kRangeTag) return on_range(connection, message);
    read_fields(message, [&](const grpc::Field& field) {
      if (field.tag == 3 && field.number != 0) on_created(connection);
      if (field.tag == 4 && field.number != 0) die("etcd canceled a watch");
      if (field.tag == 11) on_pair(connection, field_of(field.bytes, 2).bytes);
    });
  }

  void on_end(size_t connection, uint64_t tag, const grpc::Status& status) {
    if (connection < watchers_) {
      if (tag == kWatchTag) die("etcd ended a watch: {}", status.message);
      range_ended_ = true;
    } else if (status.ok()) {
      listener_.on_written(static_cast<uint32_t>(tag));
    } else {
      listener_.on_refused(static_cast<uint32_t>(tag), status.message);
    }
  }

 private:
  // A watcher that reads a range, and then watches it from the revision of the read.
  struct State {
    std::string range;
    uint64_t revision = 0;  // 0: not read yet
  };

  // `start_revision` 0 means from now on.
  void call_watch(size_t watcher, std::string create, uint64_t start_revision) {
    grpc::MessageWriter(create).number(3, static_cast<int64_t>(start_revision));
    request_.clear();
    grpc::MessageWriter(request_).nested(1, create);
    require_grpc(
        connections_[watcher]->call(kWatch, request_, kWatchTag, grpc::Client::Request::kOpen));
  }

  // A read that failed is repeated, as etcd's own client does after a timeout.
  void continue_state(size_t watcher) {
    const State& state = states_[watcher];
    if (state.revision != 0) return call_watch(watcher, state.range, state.revision + 1);
    require_grpc(connections_[watcher]->call(kRange, state.range, kRangeTag));
  }

  const std::string& take_output(size_t connection) {
    unsent_[connection] = false;
    output_.clear();
    connections_[connection]->take_output(output_);
    return output_;
  }

  void send_output(size_t connection) {
    const std::string& output = take_output(connection);
    if (!output.empty()) sockets_.send(connection, output);
  }

  void on_closed(size_t connection) {
    if (connection >= watchers_) die("etcd closed the connection of a writer");
    connections_[connection] = new_etcd_client(*this, connection);
    states_[connection] = {};
    listener_.on_disconnected(connection);
  }

  void on_range(size_t watcher, std::string_view message) {
    listener_.on_reset(watcher);
    read_fields(message, [&](const grpc::Field& field) {
      if (field.tag == 1) {
        states_[watcher].revision = static_cast<uint64_t>(field_of(field.bytes, 3).number);
      }
      if (field.tag == 2) on_pair(watcher, field.bytes);
    });
  }

  void on_created(size_t watcher) {
    listener_.on_watching(watcher);
    if (states_[watcher].revision != 0) listener_.on_synced(watcher);
  }

  void on_pair(size_t watcher, std::string_view pair) {
    ChangeId id;
    std::string_view value;
    read_fields(pair, [&](const grpc::Field& field) {
      if (field.tag == 3) id.revision = static_cast<uint64_t>(field.number);
      if (field.tag == 5) value = field.bytes;
    });
    listener_.on_change(watcher, id, value, received_at_);
  }

  WatchListener& listener_;
  const size_t watchers_;  // connections below are watchers, the others writers
  Sockets sockets_;
  std::vector<std::unique_ptr<grpc::Client>> connections_;
  std::vector<bool> unsent_;   // by connection: calls were begun and wait for flush()
  std::vector<State> states_;  // by watcher
  bool range_ended_ = false;   // on the connection that is being read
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
