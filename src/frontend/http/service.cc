#include "frontend/http/service.h"

#include <pthread.h>

#include <chrono>

#include "base/compartment.h"
#include "frontend/http/client.h"

namespace kvorum::http {

Service::Service(Backend& backend, net::HttpOptions options, std::vector<std::string> hosts)
    : hosts_(std::move(hosts)),
      server_(loop_, std::move(options), [this, &backend](net::HttpConnection& connection) {
        return std::make_shared<Client>(loop_, connection, backend, hosts_);
      }) {
  loop_.host(*this);
}

Service::~Service() {
  stop();
}

void Service::start() {
  thread_ = start_thread([this] { loop_.run(); });
  pthread_setname_np(thread_.native_handle(), "http");
}

void Service::stop() {
  if (!thread_.joinable()) return;
  post([this] {
    stop_by_ = loop_.now() + std::chrono::seconds(1);
    stop_if_sent();
  });
  thread_.join();
  server_.close();
}

void Service::stop_if_sent() {
  if (!server_.is_sending() || loop_.now() >= stop_by_) return loop_.stop();
  stop_timer_.once(std::chrono::milliseconds(1));
}

bool Service::drain() {
  std::vector<Task> tasks;
  if (!mailbox_.drain(tasks)) return false;
  for (const Task& task : tasks) task();
  return true;
}

}  // namespace kvorum::http
