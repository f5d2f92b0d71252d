// The gRPC server accepts any bytes from a client, keeps its promises to the handlers, and holds
// nothing once the client has gone.
//
//   input := plan:u8 { byte }    the bytes follow the preface and empty settings
//
// The plan's low 4 bits choose how many bytes arrive at once. Bit 4 drains the server halfway, bit
// 5 keeps the client from reading until then, and bit 6 leaves out the preface and the settings.
// The first byte of each message tells its handler what to do.

#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "grpc/server.h"
#include "grpc/session.h"
#include "net/connection_set.h"

namespace kvorum::grpc {
namespace {

constexpr size_t kFuzzedMessageBytesMax = 100'000;

class FuzzedHandler final : public CallHandler {
 public:
  FuzzedHandler(Call& call, int& alive) : call_(call), alive_(++alive) {}
  ~FuzzedHandler() override { --alive_; }

  void on_message(std::string_view message) override {
    CHECK(!ended_ && !paused_ && !input_ended_ && message.size() <= kFuzzedMessageBytesMax);
    const char order = message.empty() ? 'e' : message[0];
    if (order == 'f') return finish({Code::kUnknown, std::string(message)});
    if (order == 'a') {
      ended_ = true;
      return call_.abort(message.size() % 2 == 0);
    }
    if (order == 'h') return;
    const auto shared = std::make_shared<const std::string>(order == 'l' ? 300'000 : 300, 'x');
    call_.begin_message(message.size() + shared->size());
    call_.write(message);
    call_.write(shared);
    if (order != 'p') return;
    call_.pause_input(paused_ = true);
    call_.want_drained();
  }
  void on_input_end() override {
    CHECK(!ended_ && !paused_ && !std::exchange(input_ended_, true));
    if (call_.method() != "/hold") finish({});
  }
  void on_drained() override {
    CHECK(!ended_ && paused_ && call_.unsent_bytes() == 0);
    call_.pause_input(paused_ = false);
  }
  void on_shutdown() override {
    CHECK(!ended_);
    finish({Code::kUnavailable, std::string(call_.metadata("token"))});
  }
  size_t held_bytes() const override { return 100; }

 private:
  void finish(Status status) {
    ended_ = true;
    call_.finish(std::move(status));
  }

  Call& call_;
  int& alive_;
  bool paused_ = false;
  bool input_ended_ = false;
  bool ended_ = false;
};

struct FuzzedClient final : net::LocalPeer {
  bool has_room() override { return reads; }
  void receive(std::string_view) override {}
  void disconnected() override { connection = nullptr; }

  net::Connection* connection = nullptr;
  bool reads = true;
};

struct FuzzedTime final : net::LoopDriver {
  Monotonic now() const override { return time; }
  void wake() override {}

  Monotonic time{0};
};

void serve_fuzzed(uint8_t plan, std::string_view bytes) {
  FuzzedTime driver;
  net::EventLoop loop(&driver);
  int alive = 0;
  Server server(loop, {.connections_max = 1, .message_bytes_max = kFuzzedMessageBytesMax},
                [&](Call& call) { return std::make_shared<FuzzedHandler>(call, alive); });
  server.on_growth = [&] {
    if (server.held_bytes() > 1'000'000) CHECK(server.evict(server.holders().at(0).id));
  };
  const auto client = std::make_shared<FuzzedClient>();
  client->connection = server.adopt(client);
  client->reads = (plan & 32) == 0;
  const auto feed = [&](std::string_view piece) {
    driver.time += std::chrono::milliseconds(5);
    loop.step([&] {
      if (client->connection != nullptr) client->connection->feed(piece);
    });
  };
  if ((plan & 64) == 0) feed(std::string(Session::kPreface).append("\0\0\0\4\0\0\0\0\0", 9));
  const size_t piece_bytes = size_t{1} << (plan & 15);
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    if (at >= bytes.size() / 2) {
      client->reads = true;
      if ((plan & 16) != 0) server.drain();
    }
    feed(bytes.substr(at, piece_bytes));
  }
  driver.time += std::chrono::seconds(2);
  feed("");
  if (client->connection != nullptr) client->connection->feed_reset();
  feed("");
  CHECK(alive == 0 && server.is_drained() && server.held_bytes() == 0);
  CHECK(server.holders().empty() && loop.connections().held_bytes() == 0);
}

}  // namespace
}  // namespace kvorum::grpc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(data, data + size);
  if (size > 0) kvorum::grpc::serve_fuzzed(data[0], std::string_view(input).substr(1));
  return 0;
}
