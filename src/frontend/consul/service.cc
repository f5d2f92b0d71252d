#include "frontend/consul/service.h"

#include <utility>

#include "frontend/consul/agents/agent_part.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/kv/kv_part.h"
#include "frontend/consul/kv/session_part.h"
#include "frontend/consul/registry/registry.h"
#include "frontend/consul/status_routes.h"

namespace kvorum::consul {

namespace {

class ConsulConnection final : public net::HttpHandler {
 public:
  ConsulConnection(Context& context, net::HttpConnection& connection)
      : context_(context), connection_(connection) {}

 private:
  void on_upload(const net::HttpRequest& head) override { next().begin(head, true); }
  void on_request(net::HttpRequest request) override { next().begin(std::move(request), false); }
  void on_stream_drained() override {}
  size_t held_bytes() const override { return 0; }

  Exchange& next() {
    exchange_ = std::make_shared<Exchange>(context_, connection_);
    return *exchange_;
  }

  Context& context_;
  net::HttpConnection& connection_;
  std::shared_ptr<Exchange> exchange_;
};

}  // namespace

Service::Service(net::EventLoop& loop, client::LiveRegistry& registry, Backend& backend,
                 const Config& config, net::HttpOptions options, Counters& counters)
    : loop_(loop),
      counters_(counters),
      logins_(loop_, backend),
      own_link_(loop_, backend.own_access()),
      context_{config, backend, loop_, logins_, waits_, own_link_, registry.registry()},
      server_(loop_, std::move(options), [this](net::HttpConnection& connection) {
        return std::make_shared<ConsulConnection>(context_, connection);
      }) {
  context_.machines = &machines_;
  context_.routes = status_routes(context_);
  parts_.push_back(registry::make_part(context_));
  parts_.push_back(agents::make_part(context_));
  parts_.push_back(make_kv_part(context_));
  parts_.push_back(make_session_part(context_));  // after the registry
  for (const auto& part : parts_) {
    std::ranges::move(part->routes(), std::back_inserter(context_.routes));
  }
  registry.add(*this);
  context_.mirror = &registry.mirror();
  loop_.host(*this);
  timer_.every(std::chrono::milliseconds(250));
}

std::vector<client::Mirror::Source> Service::sources() const {
  std::vector<client::Mirror::Source> all;
  for (const auto& part : parts_) std::ranges::move(part->sources(), std::back_inserter(all));
  return all;
}

void Service::cannot_load(const client::Error& why) {
  const Config& config = context_.config;
  context_.backend.end_loading(false);
  const std::string& user = config.services.user;
  context_.backend.warn(
      fmt::format("the Consul port answers 500 until {} can read the keys {}* and {}*: {}",
                  user.empty() ? "it" : fmt::format("services.user '{}'", user),
                  config.services.prefix, config.consul.prefix, why.message));
}

void Service::adopt(net::Socket socket) {
  post([this, shared = std::make_shared<net::Socket>(std::move(socket))] {
    constexpr std::string_view kReply = "+OK\r\n";
    if (shared->send(kReply).bytes == kReply.size()) server_.adopt(std::move(*shared));
  });
}

bool Service::drain() {
  std::vector<Task> tasks;
  if (!mailbox_.drain(tasks)) return false;
  for (const Task& task : tasks) task();
  return true;
}

void Service::clear() {
  for (const auto& part : parts_) part->clear();
  wake_all();
}

void Service::apply(const client::Change& change) {
  for (const auto& part : parts_) part->apply(change);
}

void Service::commit(bool loaded) {
  for (const auto& part : parts_) part->commit(loaded);
  if (!loaded) return wake_some();
  context_.backend.end_loading(true);
  wake_all();
}

void Service::wake_all() {
  waits_.note_change_of_all();
  wake_some();
}

// The watchers of a large service must not hold up heartbeats.
void Service::wake_some() {
  constexpr std::chrono::milliseconds kTurnTime{5};
  // Queries woken during a backlog would all run at once when it ends, so leave them to commit().
  if (context_.mirror->is_loaded() && !context_.mirror->is_ready() && !isolated_) return;
  const SystemClock clock;
  const Monotonic end = clock.monotonic() + kTurnTime;
  while (waits_.wake_next()) {
    if (clock.monotonic() > end) return wake_timer_.once({});
  }
}

void Service::tick() {
  // The holder of a lock watches it with a blocking query. On a node that is cut off, that query
  // must fail before the session can expire.
  const bool isolated = context_.backend.is_cut_off();
  if (!std::exchange(isolated_, isolated) && isolated) wake_all();
  // A query that is woken logs in again, so it ends if its token is no longer accepted.
  const uint64_t changes = context_.backend.changes_of_users();
  if (std::exchange(changes_of_users_, changes) != changes) wake_all();
  counters_.blocking_queries = waits_.size();
  for (const auto& part : parts_) part->sample(counters_);
}

}  // namespace kvorum::consul
