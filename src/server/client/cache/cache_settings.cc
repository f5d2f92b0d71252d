#include "server/client/cache/cache_settings.h"

#include <algorithm>
#include <chrono>

#include "base/logger.h"
#include "config/options.h"
#include "server/client/read_rules.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::seconds kCacheLookPeriod{1};
constexpr std::chrono::hours kHeldBackReminderPeriod{1};
constexpr std::chrono::minutes kFullCacheAlarmPeriod{1};

// Those that differ from their defaults.
command::CacheOptions cache_options_of(const Config::Cache& cache) {
  command::CacheOptions options;
  if (cache.policy != EvictionPolicy::kNone) options.policy = cache.policy;
  if (cache.max_bytes != 0) options.max_bytes = cache.max_bytes;
  if (!cache.databases.empty()) options.databases = cache.databases;
  return options;
}

// Without a policy, the node's own limit is shown, because it is only its memory budget then.
Config::Cache shown_options(Config::Cache own, const command::CacheOptions& cluster) {
  own.policy = cluster.policy.value_or(EvictionPolicy::kNone);
  if (own.policy != EvictionPolicy::kNone) own.max_bytes = cluster.max_bytes.value_or(0);
  own.databases = cluster.databases.value_or(std::vector<DatabaseLimit>());
  return own;
}

}  // namespace

CacheSettings::CacheSettings(LoopContext& loop, LocalReader& reader, OwnWrites& writes)
    : loop_(loop), reader_(reader), writes_(writes) {
  const Config& config = loop.config();
  report_ = {.node = loop.node.identity.node.value(),
             .joins = loop.node.state.joining(),
             .start = {cache_options_of(config.cache), config.given.cache_policy,
                       loop.node.registry_prefixes}};
}

// As in Redis, a dump is loaded whole before anything is evicted.
void CacheSettings::send_report() {
  const replica::NodeState& state = loop_.node.state;
  if (is_in_flight_ || state.loading.active() || state.loading.prepares() || state.joining() ||
      state.read_only.load() || state.leader_id.load() == 0) {
    return;
  }
  const std::pair now(state.shared_version.load(), loop_.feature_level());
  if (!now.second.has_caches()) {
    checked_at_ = now;
    return;
  }
  bool is_due = false;
  reader_.finish_turn();  // the version is published before the applied index
  const bool whole = reader_.look([&](const command::DataView& view) {
    is_due = command::ReportedCaches::read(view.rows()).awaits(report_);
  });
  if (whole && !is_due) checked_at_ = now;
  if (!whole || !is_due) return;
  is_in_flight_ = true;
  writes_.send({"cacheoptions", report_.encode()},
               [this](std::string_view /*reply*/) { is_in_flight_ = false; });
}

command::Caches CacheSettings::caches() {
  storage::View& view = reader_.view();
  command::Caches caches = command::Caches::read(view);
  const SharedValue<raft::Configuration> cluster = view.applied_state().configuration;
  command::ReportedCaches reported = command::ReportedCaches::read(view);
  if (cluster->level.has_caches() && reported.awaits(report_)) {
    reported.hear(report_, *cluster);
    caches.rules = reported.rules();
  }
  return caches;
}

void CacheSettings::show(std::vector<std::pair<std::string, std::string>>& options) {
  std::optional<Config> shown;
  for (auto& [name, value] : options) {
    const config::Option* option = config::find_config_name(name);
    if (option == nullptr || !option->path.starts_with("cache.")) continue;
    if (!shown) {
      const command::CacheOptions cluster = caches().rules.options;
      shown.emplace().cache = shown_options(loop_.config().cache, cluster);
    }
    value = option->value.config_text(*shown);
  }
}

Result<std::optional<command::CacheOptions>> CacheSettings::wanted_by(
    std::span<const RuntimeSettings::Pair> pairs) {
  const auto sets = [pairs](std::string_view path) {
    return std::ranges::any_of(pairs, [option = config::find_path(path)](const auto& pair) {
      return config::find_config_name(pair.first) == option;
    });
  };
  if (!sets("cache.policy") && !sets("cache.max_bytes") && !sets("cache.databases")) return {};
  const NodeServices& node = loop_.node;
  RuntimeSettings tried(*node.settings.snapshot());
  if (Status valid = tried.set(pairs); !valid) return tl::unexpected(valid.error());
  const Config::Cache cache = tried.snapshot()->cache;
  command::CacheOptions wanted;
  if (sets("cache.policy")) wanted.policy = cache.policy;
  if (sets("cache.max_bytes")) wanted.max_bytes = cache.max_bytes;
  if (sets("cache.databases")) wanted.databases = cache.databases;
  // A node that cannot write still confirms what it shows.
  const command::CacheOptions cluster = caches().rules.options;
  const Config::Cache shown = shown_options(loop_.config().cache, cluster);
  const bool is_same = wanted.policy.value_or(shown.policy) == shown.policy &&
                       wanted.max_bytes.value_or(shown.max_bytes) == shown.max_bytes &&
                       wanted.databases.value_or(shown.databases) == shown.databases;
  const replica::NodeState& state = node.state;
  const bool is_loading = state.loading.active() || state.loading.prepares();
  if (is_same && (is_loading || state.refuses_writes() || state.leader_id.load() == 0)) return {};
  if (is_loading) {
    return fail("{}", state.loading.refusal(state.applied_index.load(), node.clock.monotonic()));
  }
  if (loop_.feature_level().has_caches()) return wanted;
  // Redis' options get the warning that they get at a start.
  if (!wanted.databases || wanted.databases->empty()) return {};
  return fail(
      "ERR cache.databases needs feature level {}, and the cluster is at {}: upgrade every member "
      "first",
      kCaches, loop_.feature_level());
}

void CacheSettings::change(const Session& session, const command::CacheOptions& wanted,
                           std::function<void(std::string reply)> done) {
  command::CacheReport report = report_;
  report.wanted = wanted;
  writes_.send(
      {"cacheoptions", report.encode()},
      [then = std::move(done)](std::string_view reply) { then(std::string(reply)); },
      caller_of(session));
}

void CacheSettings::look_after() {
  replica::NodeState& state = loop_.node.state;
  const Config& config = loop_.config();
  state.key_uses.set_has_peers(state.has_peers.load());
  const bool has_options = config.cache.policy != EvictionPolicy::kNone ||
                           !config.cache.databases.empty() || state.has_cache.load();
  if (!knows_the_cluster(state) || state.joining()) return;
  declare();
  if (!has_options || loop_.now() < next_look_) return;
  next_look_ = loop_.now() + kCacheLookPeriod;
  warn(caches());
}

void CacheSettings::warn(const command::Caches& caches) {
  const Config::Cache own = loop_.config().cache;
  const Config::Cache cluster = shown_options(own, caches.rules.options);
  const bool has_level = reader_.view().applied_state().configuration->level.has_caches();
  const bool is_held_back =
      own.policy != EvictionPolicy::kNone && (caches.rules.held_back || !has_level);
  if (is_held_back && loop_.now() >= next_reminder_) {
    next_reminder_ = loop_.now() + kHeldBackReminderPeriod;
    log_warning(
        "maxmemory-policy {0} evicts nothing, because these data are from a version that never "
        "evicted. If their keys may be evicted, turn it on with 'CONFIG SET maxmemory-policy {0}', "
        "or restart with '--cache.policy {0}'{1}",
        policy_name(own.policy), has_level ? "" : ". All members must be upgraded first");
  }
  const command::CacheOptions& started = report_.start.options;
  const bool differs =
      (started.databases && started.databases != cluster.databases) ||
      (started.policy && !is_held_back &&
       (started.policy != cluster.policy || started.max_bytes.value_or(0) != cluster.max_bytes));
  if (!std::exchange(has_compared_, true) && differs) {
    log_warning(
        "this node's maxmemory, maxmemory-policy or cache.databases do not apply, because {}",
        has_level ? "the cluster has other values. Correct the options, or use CONFIG SET"
                  : "not all members are upgraded yet");
  }
  for (const command::CachePool& pool : caches.pools()) {
    if (!pool.is_full() || loop_.now() < next_alarm_) continue;
    next_alarm_ = loop_.now() + kFullCacheAlarmPeriod;
    log_warning(
        "{} over the limit of {} bytes, and {} may evict none of the keys, so writes get -OOM: "
        "delete keys, raise the limit or change the policy",
        pool.database ? fmt::format("database {} is", *pool.database) : "the data are",
        pool.limit.max_bytes, policy_name(pool.limit.policy));
  }
}

}  // namespace kvorum::server
