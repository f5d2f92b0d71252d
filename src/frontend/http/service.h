// Service: the HTTP port with its own thread and event loop, so that it still answers when other
// parts of the node hang.
#pragma once

#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mailbox.h"
#include "frontend/http/backend.h"
#include "net/http_server.h"
#include "net/timer.h"

namespace kvorum::http {

class Service final : private Stage {
 public:
  using Task = std::function<void()>;

  // `hosts`: see is_own_host.
  Service(Backend& backend, net::HttpOptions options, std::vector<std::string> hosts);
  ~Service() override;

  // Before start().
  Status listen(const net::Address& address) { return server_.listen(address); }
  void start();
  // Waits up to a second for replies that are being sent, joins the thread and closes the port.
  // Later tasks are not run.
  void stop();

  net::EventLoop& loop() { return loop_; }
  net::MemoryHolders& connections() { return server_; }
  // Runs `task` on the HTTP thread. Any thread; callers limit how many tasks are outstanding.
  void post(Task task) { mailbox_.post(std::move(task)); }

 private:
  bool drain() override;
  void stop_if_sent();

  const std::vector<std::string> hosts_;
  net::EventLoop loop_;
  Mailbox<Task> mailbox_{kUnboundedMailbox, loop_.waker()};
  net::HttpServer server_;
  net::Timer stop_timer_{loop_, [this] { stop_if_sent(); }};
  Monotonic stop_by_{0};
  std::thread thread_;
};

}  // namespace kvorum::http
