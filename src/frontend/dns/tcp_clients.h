// TcpClients: DNS over TCP (RFC 7766). A connection is not read while its query is deferred or its
// replies pile up. When there are too many, a new one replaces the one that has been idle longest.
#pragma once

#include <functional>
#include <map>

#include "frontend/dns/request.h"
#include "net/connection.h"
#include "net/memory_holders.h"

namespace kvorum::dns {

class TcpClients final : public net::MemoryHolders, private net::ConnectionHandler {
 public:
  static constexpr uint32_t kConnectionsMax = 128;
  enum class Progress : uint8_t { kAnswered, kDeferred, kUpdating, kRelayed };
  // See Responder::respond. After kUpdating, the client waits for finish_update(). After
  // kRelayed, it waits for finish_relayed(), which may already have been called.
  using Respond = std::function<Progress(const Request&, uint64_t client, std::string& out)>;

  TcpClients(net::EventLoop& loop, size_t output_bytes_max, Respond respond)
      : loop_(loop), output_bytes_max_(output_bytes_max), respond_(std::move(respond)) {}

  void accept(net::Fd socket);
  void retry_deferred();
  void finish_update(uint64_t id, uint16_t code);
  void finish_relayed(uint64_t id, std::string_view reply);
  void close_idle();
  void close_all();

  std::vector<Holder> holders() const override;
  std::optional<std::string> evict(uint64_t id) override;

 private:
  struct Client {
    net::SocketAddress peer;
    Monotonic arrived{0};  // of the last complete query
    unsigned deferrals = 0;
    uint64_t id = 0;
    std::optional<uint16_t> update_code{};
    uint64_t relayed = 0;
    uint64_t relayed_replies = 0;
  };

  size_t on_input(net::Connection& connection, std::string_view input) override;
  bool on_input_end(net::Connection& connection) override;
  void on_drained(net::Connection& connection) override { connection.resume_reading(); }
  void on_closed(net::Connection& connection, net::CloseReason) override {
    clients_.erase(&connection);
  }
  void wait_until_drained(net::Connection& connection);

  net::EventLoop& loop_;
  const size_t output_bytes_max_;
  const Respond respond_;
  SystemClock clock_;
  uint64_t last_id_ = 0;
  std::map<net::Connection*, Client> clients_;
};

}  // namespace kvorum::dns
