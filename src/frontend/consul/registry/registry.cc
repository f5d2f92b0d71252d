#include "frontend/consul/registry/registry.h"

#include "frontend/consul/exchange.h"
#include "frontend/consul/registry/plans.h"
#include "frontend/consul/registry/queries.h"
#include "frontend/consul/registry/updates.h"

namespace kvorum::consul::registry {

namespace {

class RegistryPart final : public Part {
 public:
  explicit RegistryPart(Context& context) : context_(context) {}

 private:
  std::vector<Route> routes() override;
  void clear() override { topics_.clear(); }
  void apply(const client::Change&) override {}
  void commit(bool loaded) override {
    if (loaded) topics_.set_loaded_at(context_.mirror->revision());
  }

  Caller caller_of(const Exchange& exchange, bool has_machine) const;
  void update(Exchange& exchange, std::string_view path) const;

  Context& context_;
  Topics topics_{context_.registry, context_.waits};
};

bool is_agent_route(std::string_view path) {
  return path.starts_with("/v1/agent/");
}

std::vector<Route> RegistryPart::routes() {
  std::vector<Route> all;
  for (const std::string_view path : query_paths()) {
    const auto serve = [this, path](Exchange& exchange) {
      answer_query(path, exchange, caller_of(exchange, is_agent_route(path)), topics_);
    };
    all.push_back({"GET", path, Route::Kind::kRead, serve, takes_filter(path)});
    if (is_agent_route(path)) all.back().machine = MachineUse::kLooks;
  }
  for (const std::string_view path : update_paths()) {
    const auto serve = [this, path](Exchange& exchange) { update(exchange, path); };
    all.push_back({"PUT", path, Route::Kind::kWrite, serve});
    if (!is_agent_route(path)) continue;
    const bool registers = path.ends_with("/register") || path == "/v1/agent/maintenance";
    all.back().machine = registers ? MachineUse::kRegisters : MachineUse::kLooks;
  }
  return all;
}

Caller RegistryPart::caller_of(const Exchange& exchange, bool has_machine) const {
  const net::Endpoints& from = exchange.endpoints();
  return {context_.registry, context_.config, exchange.rights(),
          has_machine ? exchange.machine()
                      : Machine{{}, std::string(net::host_of(from.peer)), !from.peer_is_loopback},
          context_.backend.self().address.host};
}

void RegistryPart::update(Exchange& exchange, std::string_view path) const {
  Caller caller = caller_of(exchange, is_agent_route(path));
  caller.has_sessions = context_.has_sessions;
  auto plan = plan_update(path, caller, exchange.request());
  if (!plan) return exchange.refuse(plan.error().status, plan.error().message);
  if (const Status fits = check_sizes(*plan, context_.backend); !fits) {
    return exchange.refuse(400, fits.error().message);
  }
  run_plan(exchange, context_.registry.layout(), std::move(*plan), [&exchange, path] {
    is_agent_route(path) ? exchange.reply_empty() : exchange.reply_json("true");
  });
}

}  // namespace

std::unique_ptr<Part> make_part(Context& context) {
  return std::make_unique<RegistryPart>(context);
}

}  // namespace kvorum::consul::registry
