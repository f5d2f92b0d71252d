// Service: the DNS port, which owns everything else in this module. It runs on the registry's event
// loop. Create it before that loop runs, and destroy it after its last run.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "frontend/dns/consul/stale_registry.h"
#include "frontend/dns/live_catalog.h"
#include "frontend/dns/notifier.h"
#include "frontend/dns/responder.h"
#include "frontend/dns/tcp_clients.h"
#include "frontend/dns/updates/updater.h"
#include "net/datagram_socket.h"
#include "net/listener.h"

namespace kvorum::dns {

class Service {
 public:
  // `shared`: see LiveCatalog.
  Service(net::EventLoop& loop, Backend& backend, Settings settings, client::LiveRegistry* shared);
  ~Service();

  // Opens UDP and TCP.
  Status listen(const net::Address& address);
  // After the loop's last run.
  void close();

  net::MemoryHolders& connections() { return tcp_; }
  std::shared_ptr<const Counters> counters() const { return responder_.counters(); }

 private:
  struct Deferred {
    net::DatagramSocket* socket;
    net::ReturnPath path;
    std::string bytes;
    Monotonic arrived;
    unsigned deferrals;
  };

  View usable_view(Monotonic now);
  void receive(net::DatagramSocket& socket, std::span<const net::Datagram> batch);
  void answer(net::DatagramSocket& socket, const net::ReturnPath& path, const Request& request,
              Monotonic now);
  TcpClients::Progress answer_tcp(Request request, uint64_t client, std::string& out);
  // False if the queue is full.
  bool submit(Update update, const net::SocketAddress& peer, std::function<void(uint16_t)> done);
  void retry_deferred();
  void report_drops();
  void tick();

  Backend& backend_;
  const Settings settings_;
  SystemClock clock_;
  net::EventLoop& loop_;
  LiveCatalog live_;
  StaleRegistry stale_;
  Updater updater_;
  SerialSteps steps_;
  Responder responder_;
  Notifier notifier_;
  TcpClients tcp_;
  net::Timer timer_;
  std::list<net::DatagramSocket> sockets_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::vector<Deferred> deferred_;
  std::string reply_;
  Monotonic next_refusal_warning_{0};
  Monotonic next_drop_warning_{0};
  uint32_t kernel_drops_ = 0;
  uint64_t logged_limited_ = 0;
  uint64_t logged_overload_ = 0;
};

}  // namespace kvorum::dns
