// The JSON gateway accepts any bytes as HTTP/1, gives the service only well-formed protobuf, and
// holds nothing once the client has gone. A request's protobuf also survives the way to JSON and
// back, however it is cut.
//
//   input := plan:u8 { byte }
//
// The plan's low 4 bits choose how many bytes arrive at once. Bit 4 drains the server halfway, and
// bit 5 keeps the client from reading until then. With bit 6, the bytes are the body of a Txn.

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>

#include "base/check.h"
#include "frontend/etcd/gateway/json_call.h"
#include "frontend/etcd/gateway/json_request.h"
#include "frontend/etcd/gateway/json_response.h"
#include "grpc/protobuf.h"
#include "grpc/server.h"
#include "net/connection_set.h"

namespace kvorum::etcd::gateway {
namespace {

bool is_well_formed(std::string_view bytes, const schema::Message& message) {
  return grpc::for_each_field(bytes, [&](const grpc::Field& field) {
    const auto row = std::ranges::find(message.fields, field.tag, &schema::Field::tag);
    if (row == message.fields.end()) return false;
    if (row->type == schema::kMessage && !is_well_formed(field.bytes, *row->message)) return false;
    const bool has_bytes = row->type == schema::kMessage || row->type == schema::kBytes ||
                           row->type == schema::kString;
    return has_bytes == (field.wire == grpc::Field::Wire::kBytes);
  });
}

std::string json_of(std::string_view bytes, const schema::Message& message, size_t piece_bytes) {
  std::string json;
  ResponseWriter writer;
  writer.begin(message, bytes.size(), json);
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    writer.write(bytes.substr(at, piece_bytes), json);
  }
  CHECK(writer.is_done() && writer.held_bytes() == 0);
  return json;
}

// Answers each request with itself. So its route has the request's fields in both directions.
class MirrorHandler final : public grpc::CallHandler {
 public:
  MirrorHandler(grpc::Call& call, const Route& route, int& alive)
      : call_(call), route_(route), alive_(++alive) {}
  ~MirrorHandler() override { --alive_; }

  void on_message(std::string_view message) override {
    const schema::Message& table = *route_.request;
    CHECK(!paused_ && message.size() <= kMessageBytesMax && is_well_formed(message, table));
    const std::string json = json_of(message, table, kMessageBytesMax);
    CHECK(json == json_of(message, table, 3));
    const auto again = to_protobuf(json, table);
    CHECK(again.has_value() && again->size() <= message.size());
    call_.begin_message(message.size());
    call_.write(message);
    if (!route_.is_stream || message.size() % 2 == 0) return;
    call_.pause_input(paused_ = true);
    call_.want_drained();
  }
  void on_input_end() override { call_.finish({}); }
  void on_drained() override { call_.pause_input(paused_ = false); }
  void on_shutdown() override { call_.abort(true); }

 private:
  grpc::Call& call_;
  const Route& route_;
  int& alive_;
  bool paused_ = false;
};

struct JsonPeer final : net::LocalPeer, net::LoopDriver {
  bool has_room() override { return reads; }
  void receive(std::string_view) override {}
  void disconnected() override { connection = nullptr; }
  Monotonic now() const override { return time; }
  void wake() override {}

  net::Connection* connection = nullptr;
  bool reads = true;
  Monotonic time{0};
};

void serve_json(uint8_t plan, std::string bytes) {
  if ((plan & 64) != 0) {
    bytes.insert(0, fmt::format("POST /v3/kv/txn HTTP/1.1\nContent-Length: {}\n\n", bytes.size()));
  }
  const auto client = std::make_shared<JsonPeer>();
  net::EventLoop loop(client.get());
  int alive = 0;
  std::deque<Route> routes;
  const Accept accept = [&](grpc::Call& call) {
    const auto route = std::ranges::find(routes, call.method(), &Route::method);
    return std::make_shared<MirrorHandler>(call, *route, alive);
  };
  grpc::ServerOptions options{.connections_max = 1, .message_bytes_max = kMessageBytesMax};
  options.plain_http = [&](grpc::Exchange& exchange) -> std::shared_ptr<grpc::ExchangeHandler> {
    const Route* found = find_route(exchange.metadata(":path"));
    if (found == nullptr) {
      exchange.reply({404}, "Not Found\n");
      return nullptr;
    }
    Route& route = routes.emplace_back(*found);
    route.response = route.request;
    return make_json_call(exchange, route, accept);
  };
  grpc::Server server(loop, std::move(options), [](grpc::Call& call) {
    call.abort(true);
    return nullptr;
  });
  client->connection = server.adopt(client);
  client->reads = (plan & 32) == 0;
  const auto feed = [&](std::string_view piece) {
    client->time += std::chrono::milliseconds(5);
    loop.step([&] {
      if (client->connection != nullptr) client->connection->feed(piece);
    });
  };
  const size_t piece_bytes = size_t{1} << (plan & 15);
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    if (at >= bytes.size() / 2) {
      client->reads = true;
      if ((plan & 16) != 0) server.drain();
    }
    feed(std::string_view(bytes).substr(at, piece_bytes));
  }
  client->time += std::chrono::seconds(80);
  feed("");
  if (client->connection != nullptr) client->connection->feed_reset();
  feed("");
  CHECK(alive == 0 && server.is_drained() && server.held_bytes() == 0);
  CHECK(server.holders().empty() && loop.connections().held_bytes() == 0);
}

}  // namespace
}  // namespace kvorum::etcd::gateway

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) kvorum::etcd::gateway::serve_json(data[0], std::string(data + 1, data + size));
  return 0;
}
