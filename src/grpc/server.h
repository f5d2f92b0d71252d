// Server: gRPC over HTTP/2, and plain HTTP of either version, with or without TLS, on one loop. It
// limits the number of connections and the size of requests, and slows down clients that send too
// much. What handlers write during a turn is sent at its end; a borrower of the loop must not use
// calls. Create the server before the loop runs, and destroy it after the loop's last run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "base/result.h"
#include "grpc/call.h"
#include "grpc/exchange.h"
#include "grpc/output_queue.h"
#include "net/connection.h"
#include "net/listener.h"
#include "net/memory_holders.h"
#include "net/timer.h"
#include "net/tls.h"

namespace kvorum::grpc {

class ServerCall;
class ServerConnection;

struct ServerOptions {
  // A further connection displaces an idle one, or is closed.
  size_t connections_max = 0;
  // Of a request's message, also after it is inflated. At most 1 GiB.
  size_t message_bytes_max = 0;
  // If set, it is called for each connection and must return a context.
  std::function<std::shared_ptr<const net::TlsContext>()> tls = nullptr;
  // If set, it is called for each call. A text ends the call with Code::kPermissionDenied.
  std::function<std::string_view(const net::Connection&)> refusal = nullptr;
  // Called when the headers of a request that is not gRPC are complete. It may end the exchange and
  // return null. Without it, such a request gets status 415.
  std::function<std::shared_ptr<ExchangeHandler>(Exchange&)> plain_http = nullptr;
  // If set, it is called for each connection after the handshake, for its Call::endpoints().
  std::function<std::vector<std::string>(const net::Connection&)> certified_users = nullptr;
};

// Called when the headers of a request are complete. It may finish the call and return null.
using MakeHandler = std::function<std::shared_ptr<CallHandler>(Call&)>;

class Server final : public net::MemoryHolders {
 public:
  using MakeHandler = grpc::MakeHandler;

  Server(net::EventLoop& loop, ServerOptions options, MakeHandler make_handler);
  ~Server() override;
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  kvorum::Status listen(const net::Address& address);
  // Of the latest listen(), even if 0 was requested.
  uint16_t port() const { return listeners_.back()->port(); }
  // Serves a client within this process, which feeds the result. Null if there is no room.
  net::Connection* adopt(std::shared_ptr<net::LocalPeer> peer);

  // Begins a planned stop. It closes the listeners, and tells the clients and the handlers. A call
  // that is on its way is served, or refused so that its client may repeat it. Each connection ends
  // after its last call.
  void drain();
  // No call is open, and no output is unsent. After drain(), no further call can arrive either.
  bool is_drained() const;
  // Closes the listening sockets and all connections. Only after the loop's last run.
  void close();

  size_t held_bytes() const override { return held_bytes_ + ledger_.bytes(); }
  std::vector<Holder> holders() const override;
  std::optional<std::string> evict(uint64_t id) override;
  std::optional<Holder> stalled_reader() const override;

 private:
  friend class ServerCall;
  friend class ServerConnection;

  // Handlers run in a stage, so that the loop's hooks come after whatever the handlers do.
  class Attendant final : public Stage {
   public:
    explicit Attendant(Server& server) : server_(server) {}
    bool drain() override { return server_.attend(); }

   private:
    Server& server_;
  };

  Monotonic now() const { return loop_.now(); }
  void accept(net::Fd socket);
  bool make_room();
  ServerConnection& serve(FunctionRef<net::Connection&(net::ConnectionHandler&)> connect);
  bool attend();
  void need_flush(ServerConnection& connection);
  void forget(uint64_t id);
  void finish_turn();
  void tick();
  void report_large_growth();
  void report_growth();

  net::EventLoop& loop_;
  const ServerOptions options_;
  const MakeHandler make_handler_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  SharedLedger ledger_;
  std::map<uint64_t, std::unique_ptr<ServerConnection>> connections_;
  uint64_t last_id_ = 0;
  // The connections and their calls keep these up to date.
  size_t open_ = 0;
  size_t held_bytes_ = 0;  // besides the buffers of sockets and the ledger
  std::vector<ServerCall*> attention_;
  std::vector<ServerConnection*> unflushed_;
  std::vector<uint64_t> gone_;

  std::vector<ServerCall*> attending_;
  size_t reported_bytes_ = 0;    // held_bytes() at the latest on_growth, or less
  bool needs_turn_end_ = false;  // since the latest attend() or finish_turn()
  bool draining_ = false;
  Attendant attendant_{*this};
  net::Timer timer_;  // runs while there are connections
};

}  // namespace kvorum::grpc
