// Service: the Consul port, with the thread and event loop that own everything else in this module.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include "base/mailbox.h"
#include "frontend/consul/logins.h"
#include "frontend/consul/part.h"
#include "net/http_server.h"

namespace kvorum::consul {

class Service final : private Stage, private client::Mirror::Copy {
 public:
  using Task = std::function<void()>;

  // `config` must outlive the service.
  Service(Backend& backend, const Config& config, net::HttpOptions options);
  ~Service() override { stop(); }

  // Before start().
  Status listen(const net::Address& address) { return server_.listen(address); }
  void start();
  // Joins the thread and closes the port. Later tasks are not run.
  void stop();

  net::EventLoop& loop() { return loop_; }
  net::MemoryHolders& connections() { return server_; }
  // Runs `task` on the port's thread. Any thread; at most one for each login.
  void post(Task task) { mailbox_.post(std::move(task)); }

 private:
  bool drain() override;
  void clear() override;
  void apply(const client::Change& change) override;
  void commit(bool loaded) override;
  size_t changes_per_turn() const override { return 1000; }
  void wake_some();
  void notice_isolation();

  net::EventLoop loop_;
  Mailbox<Task> mailbox_{kUnboundedMailbox, loop_.waker()};
  Logins logins_;
  Waits waits_;
  client::LoginLink own_link_;
  Context context_;
  std::vector<std::unique_ptr<Part>> parts_;
  std::optional<client::Mirror> mirror_;
  net::HttpServer server_;
  net::Timer timer_{loop_, [this] { notice_isolation(); }};
  net::Timer wake_timer_{loop_, [this] { wake_some(); }};
  bool isolated_ = false;
  std::thread thread_;
};

}  // namespace kvorum::consul
