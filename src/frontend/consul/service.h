// Service: the Consul port, which owns everything else in this module. It runs on the registry's
// event loop. Create it before that loop runs, and destroy it after its last run.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/mailbox.h"
#include "frontend/consul/agents/machines.h"
#include "frontend/consul/logins.h"
#include "frontend/consul/part.h"
#include "net/http_server.h"

namespace kvorum::consul {

class Service final : private Stage, private client::LiveRegistry::Consumer {
 public:
  using Task = std::function<void()>;

  // `config` and `counters` must outlive the service, which keeps the gauges current.
  // It must be the last consumer of `registry` that has sources.
  Service(net::EventLoop& loop, client::LiveRegistry& registry, Backend& backend,
          const Config& config, net::HttpOptions options, Counters& counters);

  Status listen(const net::Address& address) { return server_.listen(address); }
  // After the loop's last run.
  void close() { server_.close(); }

  net::MemoryHolders& connections() { return server_; }
  // The node whose agent this member is, or an empty text.
  std::string agent_of() const { return machines_.own_node().claimed_name(); }
  // Any thread. Takes over the connection of a Redis client, and sends it the reply +OK.
  void adopt(net::Socket socket);
  // Runs `task` on the port's thread. Any thread; at most one for each login or connection.
  void post(Task task) { mailbox_.post(std::move(task)); }

 private:
  bool drain() override;
  std::vector<client::Mirror::Source> sources() const override;
  void cannot_load(const client::Error& why) override;
  void clear() override;
  void apply(const client::Change& change) override;
  void commit(bool loaded) override;
  size_t changes_per_turn() const override { return 1000; }
  void wake_all();
  void wake_some();
  void tick();

  net::EventLoop& loop_;
  Counters& counters_;
  Mailbox<Task> mailbox_{kUnboundedMailbox, loop_.waker()};
  Logins logins_;
  Waits waits_;
  client::LoginLink own_link_;
  Context context_;
  agents::Machines machines_{context_};
  std::vector<std::unique_ptr<Part>> parts_;
  net::HttpServer server_;
  net::Timer timer_{loop_, [this] { tick(); }};
  net::Timer wake_timer_{loop_, [this] { wake_some(); }};
  bool isolated_ = false;
  uint64_t changes_of_users_ = 0;
};

}  // namespace kvorum::consul
