#include "cli/agent/alias_checks.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "cli/agent/catalog_paths.h"

namespace kvorum::cli::agent {

namespace {

using client::CheckState;
using client::Health;
using consul::Fields;
using consul::Json;

// An instance without checks may come and go without ending a query.
constexpr std::chrono::seconds kAliasWait{5};
constexpr std::chrono::milliseconds kAliasPause{250};

// The worst of some checks. It names the check, but leaves its output to those who may read it.
class Worst {
 public:
  void add(std::string_view name, const CheckState& state) {
    is_unproven_ |= state.awaits_verdict();
    if (state.awaits_verdict() || state.health <= health_) return;
    health_ = state.health;
    output_ = fmt::format("The aliased check {} is {}", name, client::name_of(health_));
  }
  std::string text() const {
    const bool waits = is_unproven_ && health_ != Health::kCritical;
    return (waits ? CheckState::started_over() : CheckState{health_, output_}).text();
  }

 private:
  Health health_ = Health::kPassing;
  std::string output_ = "All aliased checks are passing";
  bool is_unproven_ = false;
};

std::string missing(std::string_view what, std::string_view name) {
  return fmt::format("critical The aliased {} {} is not registered", what, name);
}

// The aliases of the node are left out, or they could never recover from their own failure.
std::string state_of_local(const client::RegistryNode& node, const std::string& service,
                           const std::string& own_key) {
  Worst worst;
  const auto add = [&](const client::Record& record) {
    if (record.maintenance != nullptr) worst.add("for maintenance", {Health::kCritical});
    for (const client::RecordCheck& check : record.checks) {
      const bool is_alias = check.type == consul::registry::kAliasType;
      if (is_alias && record.key_of(check.leaf) == own_key) continue;
      if (!is_alias || !record.is_node()) worst.add(check.id, check.state());
    }
  };
  if (node.record != nullptr) add(*node.record);
  if (service.empty()) return worst.text();
  const auto instance = node.instances.find(service);
  if (instance == node.instances.end()) return missing("service", service);
  add(*instance->second);
  return worst.text();
}

}  // namespace

// The checks and the instances of a node in the catalog.
class AliasChecks::RemoteNode {
 public:
  RemoteNode(AliasChecks& owner, Source source)
      : owner_(owner), source_(std::move(source)), timer_(owner.loop_, [this] { ask_health(); }) {
    timer_.once({});
  }

  // Nothing until the cluster has answered.
  std::optional<std::string> state_of(const std::string& service) const {
    if (!refusal_.empty()) return "critical The aliased node cannot be read: " + refusal_;
    if (!catalog_) return std::nullopt;
    std::string ignored;
    const Json* services = Fields(*catalog_, ignored).find("Services");
    if (!catalog_->is_object()) return missing("node", source_.first);
    if (!service.empty() && (services == nullptr || !services->contains(service))) {
      return missing("service", service);
    }
    Worst worst;
    for (const Json& object : checks_) {
      const Fields check(object, ignored);
      if (const std::string id = check.text("ServiceID"); !id.empty() && id != service) continue;
      worst.add(check.text("CheckID"),
                {client::parse_health(check.text("Status")).value_or(Health::kCritical)});
    }
    return worst.text();
  }

 private:
  void get(std::string target, bool blocks, std::function<void(const Reply&, Json)> then) {
    call_ = owner_.cluster_.call({.method = "GET",
                                  .target = std::move(target),
                                  .token = source_.second,
                                  .is_stale = true,
                                  .blocks = blocks},
                                 [this, next = std::move(then)](const Reply& reply) {
                                   if (reply.head.status == 200) {
                                     return next(reply,
                                                 consul::parse_json(reply.body).value_or(Json()));
                                   }
                                   if (reply.is_verdict())
                                     refusal_ = reply.body.empty() ? "refused" : reply.body;
                                   index_ = 0;
                                   timer_.once(kAliasWait);
                                   owner_.timer_.once({});
                                 });
  }

  void ask_health() {
    const std::string target = fmt::format(
        "{}?stale&index={}&wait={}s", health_path_of(source_.first), index_, kAliasWait.count());
    get(target, index_ != 0, [this](const Reply& reply, Json checks) {
      for (const auto& [name, value] : reply.head.headers) {
        if (name == "X-Consul-Index") index_ = parse_number<uint64_t>(value).value_or(0);
      }
      ask_catalog(std::move(checks));
    });
  }

  void ask_catalog(Json checks) {
    const auto take = [this, found = std::move(checks)](const Reply&, Json catalog) {
      checks_ = found;
      catalog_ = std::move(catalog);
      refusal_.clear();
      timer_.once(kAliasPause);
      owner_.timer_.once({});
    };
    get(catalog_path_of(source_.first) + "?stale", false, take);
  }

  AliasChecks& owner_;
  const Source source_;
  uint64_t index_ = 0;
  Json checks_ = Json::array();
  std::optional<Json> catalog_;
  std::string refusal_;
  std::shared_ptr<Cluster::Call> call_;
  net::Timer timer_;
};

AliasChecks::AliasChecks(net::EventLoop& loop, Cluster& cluster, Registrations& registrations)
    : loop_(loop),
      cluster_(cluster),
      registrations_(registrations),
      timer_(loop, [this] { derive_states(); }) {
  registrations.derive_states = [this](const std::set<std::string>& keys) { note_changes(keys); };
  for (const client::Record* record : registrations.keys().registry().under("")) {
    read_aliases(std::string(record->key));
  }
  timer_.once({});
}

AliasChecks::~AliasChecks() = default;

void AliasChecks::note_changes(const std::set<std::string>& keys) {
  for (const std::string& key : keys) {
    read_aliases(key);
    forget_unused_tokens(key);
  }
  derive_states();
}

void AliasChecks::read_aliases(const std::string& key) {
  aliases_.erase(key);
  const client::Record* record = registrations_.keys().registry().string_at(key);
  if (record == nullptr || std::ranges::count(record->checks, consul::registry::kAliasType,
                                              &client::RecordCheck::type) == 0) {
    return;
  }
  const Json value = Json::parse(record->value);
  for (const Json& check : value.at("checks")) {
    if (!check.contains("alias")) continue;
    aliases_[key].push_back({record->key_of(client::leaf_of({.id = check.value("id", "")})),
                             check["alias"].value("node", ""),
                             check["alias"].value("service", "")});
  }
}

void AliasChecks::forget_unused_tokens(const std::string& key) {
  const std::string folder = client::state_key(key, LocalKeys::kPrefix.size(), "");
  const auto& tokens = registrations_.state().tokens;
  const auto own = aliases_.find(key);
  for (auto each = tokens.lower_bound(folder);
       each != tokens.end() && each->first.starts_with(folder);) {
    const std::string state_key = (each++)->first;
    if (own == aliases_.end() ||
        std::ranges::count(own->second, state_key, &Alias::state_key) == 0) {
      registrations_.forget(state_key);
    }
  }
}

// Setting the states may call this again, so that comes last.
void AliasChecks::derive_states() {
  LocalKeys& keys = registrations_.keys();
  const client::RegistryNode& own = *keys.registry().node(keys.node());
  std::map<Source, std::unique_ptr<RemoteNode>> unused = std::exchange(remote_, {});
  std::vector<std::pair<std::string, std::string>> states;
  for (const auto& [key, aliases] : aliases_) {
    for (const Alias& alias : aliases) {
      if (alias.node.empty() || alias.node == keys.node()) {
        states.emplace_back(alias.state_key, state_of_local(own, alias.service, alias.state_key));
        continue;
      }
      // One from the files has no token of its own.
      const std::optional<consul::Token> token = registrations_.token_of(alias.state_key);
      const Source source(alias.node, token ? token : registrations_.token_of(key));
      remote_.insert(unused.extract(source));
      std::unique_ptr<RemoteNode>& node = remote_[source];
      if (!node) node = std::make_unique<RemoteNode>(*this, source);
      if (auto state = node->state_of(alias.service)) states.emplace_back(alias.state_key, *state);
    }
  }
  registrations_.set_states(states);
}

}  // namespace kvorum::cli::agent
