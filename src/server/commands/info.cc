#include "server/commands/info.h"

#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <map>

#include "base/overflow.h"
#include "server/peer_services.h"
#include "server/process_memory.h"
#include "server/rdb/dump_saver.h"
#include "server/session/authentication.h"
#include "server/topology/replication.h"
#include "state/key_store.h"

namespace kvorum::server {

namespace {

struct Report {
  NodeServices& node;
  const LoopStats& stats;
  const Config& config;
  const InfoRequest& request;
  std::string text{};

  template <class T>
  void field(std::string_view name, const T& value) {
    text += fmt::format("{}:{}\r\n", name, value);
  }
};

std::string human_bytes(uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{}B", bytes);
  double value = static_cast<double>(bytes);
  for (char unit : {'K', 'M', 'G', 'T', 'P'}) {
    value /= 1024;
    if (value < 1024 || unit == 'P') return fmt::format("{:.2f}{}", value, unit);
  }
  return {};
}

void server_section(Report& report) {
  utsname system{};
  uname(&system);
  uint64_t now_ms = report.node.clock.wall_ms();
  uint64_t started_at = report.node.identity.started_at;
  uint64_t uptime_s = now_ms > started_at ? (now_ms - started_at) / 1000 : 0;
  report.field("redis_version", kRedisVersion);
  report.field("kvorum_version", KVORUM_VERSION);
  report.field("redis_mode",
               report.config.server.mode == ServerMode::kCluster ? "cluster" : "standalone");
  report.field("os", fmt::format("{} {} {}", system.sysname, system.release, system.machine));
  report.field("arch_bits", 64);
  report.field("monotonic_clock", "POSIX clock_gettime");
  report.field("multiplexing_api", "epoll");
  report.field("gcc_version",
               fmt::format("{}.{}.{}", __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__));
  report.field("process_id", getpid());
  report.field("run_id", report.node.identity.run_id);
  report.field("tcp_port",
               report.config.server.port != 0 ? report.config.server.port : report.config.tls.port);
  report.field("server_time_usec", report.node.clock.wall_us());
  report.field("uptime_in_seconds", uptime_s);
  report.field("uptime_in_days", uptime_s / 86400);
  report.field("io_threads_active", io_threads_of(report.config) > 1 ? 1 : 0);
  const std::string& zone = report.config.announce.availability_zone;
  if (!zone.empty()) report.field("availability_zone", zone);
}

void clients_section(Report& report) {
  report.field("connected_clients", report.stats.clients);
  report.field("cluster_connections", 0);
  report.field("maxclients", report.config.server.max_clients);
  report.field("client_recent_max_input_buffer", report.stats.input_bytes_max);
  report.field("client_recent_max_output_buffer", report.stats.output_bytes_max);
  report.field("blocked_clients", report.stats.blocked_clients);
  report.field("tracking_clients", report.stats.tracking_clients);
  report.field("pubsub_clients", report.stats.subscribers);
  report.field("watching_clients", report.stats.watching_transactions);
}

// Job queues look here to learn whether their keys are safe, so it is about the client's database.
void cache_fields(Report& report) {
  const command::Caches& caches = report.request.caches;
  CacheLimit limit = caches.rules.limit_of(report.request.database);
  if (limit.policy == EvictionPolicy::kNone) limit.max_bytes = report.config.cache.max_bytes;
  report.field("maxmemory", limit.max_bytes);
  report.field("maxmemory_human", human_bytes(limit.max_bytes));
  report.field("maxmemory_policy", policy_name(limit.policy));
  for (const command::CachePool& pool : caches.pools()) {
    report.field(pool.database ? fmt::format("cache_db{}", *pool.database) : "cache_shared",
                 fmt::format("policy={},max_bytes={},bytes={},keys={},evictable={},counting={}",
                             policy_name(pool.limit.policy), pool.limit.max_bytes, pool.bytes,
                             pool.evictable + pool.kept, pool.evictable, pool.is_counting ? 1 : 0));
  }
}

// Programs divide used_memory by maxmemory, so in a cache it is the figure that the limit applies
// to.
void memory_section(Report& report) {
  const command::Caches& caches = report.request.caches;
  const uint32_t database = report.request.database;
  const uint64_t allocated = allocated_bytes();
  const uint64_t used =
      caches.rules.is_cache(database) ? caches.pool_of(database).bytes : allocated;
  uint64_t resident = process_memory("VmRSS");
  uint64_t peak = std::max(process_memory("VmHWM"), used);
  uint64_t physical =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  storage::StoreStats store = report.node.store.stats();
  report.field("used_memory", used);
  report.field("used_memory_human", human_bytes(used));
  report.field("used_memory_rss", resident);
  report.field("used_memory_rss_human", human_bytes(resident));
  report.field("used_memory_peak", peak);
  report.field("used_memory_peak_human", human_bytes(peak));
  report.field("total_system_memory", physical);
  report.field("total_system_memory_human", human_bytes(physical));
  cache_fields(report);
  report.field("allocator_allocated", allocated);
  const double fragmentation =
      allocated == 0 ? 0.0 : static_cast<double>(resident) / static_cast<double>(allocated);
  report.field("mem_fragmentation_ratio", fmt::format("{:.2f}", fragmentation));
  report.field("mem_allocator", has_jemalloc() ? "jemalloc" : "libc");
  report.field("overflow_memory_bytes", overflow::bytes());
  report.field("overflow_memory_peak_bytes", overflow::peak_bytes());
  report.field("store_cache_max_bytes", cache_bytes_of(report.config));
  report.field("store_cache_used_bytes", store.cache_bytes_used);
  report.field("store_cache_dirty_bytes", store.cache_bytes_dirty);
}

// Without Redis' files, its fields describe checkpoints.
void report_checkpoints(Report& report, const storage::StoreStats& store) {
  const replica::NodeState& state = report.node.state;
  const uint64_t applied = state.applied_index.load();
  const uint64_t checkpoint = state.checkpoint_index.load();
  report.field("rdb_changes_since_last_save", applied > checkpoint ? applied - checkpoint : 0);
  report.field("rdb_bgsave_in_progress", state.checkpoint_running.load() ? 1 : 0);
  report.field("rdb_last_save_time", state.checkpoint_unix_s.load());
  report.field("rdb_last_bgsave_status", state.checkpoint_refused.load() ? "err" : "ok");
  report.field("rdb_last_bgsave_time_sec", store.checkpoint_last_ms / 1000);
  report.field("aof_rewrite_in_progress", 0);
}

// What is in progress is read first, so the other fields are at least as new.
void report_redis_files(Report& report, const DumpSaver& saver) {
  const bool is_saving = saver.is_saving();
  const bool is_rewriting = saver.is_rewriting();
  const DumpSaver::Report& dump = saver.dump_report();
  const DumpSaver::Report& aof = saver.aof_report();
  const bool has_failed = dump.failed.load() || report.node.state.checkpoint_refused.load();
  report.field("rdb_changes_since_last_save", saver.changes_since_dump());
  report.field("rdb_bgsave_in_progress", is_saving ? 1 : 0);
  report.field("rdb_last_save_time", saver.saved_unix_s());
  report.field("rdb_last_bgsave_status", has_failed ? "err" : "ok");
  report.field("rdb_last_bgsave_time_sec", dump.last_duration_s.load());
  report.field("rdb_saves", dump.saves.load());
  report.field("aof_rewrite_in_progress", is_rewriting ? 1 : 0);
  report.field("aof_rewrite_scheduled", 0);
  report.field("aof_last_rewrite_time_sec", aof.last_duration_s.load());
  report.field("aof_last_bgrewrite_status", aof.failed.load() ? "err" : "ok");
  report.field("aof_rewrites", aof.saves.load());
}

void persistence_section(Report& report) {
  const replica::NodeState& state = report.node.state;
  storage::StoreStats store = report.node.store.stats();
  uint64_t applied = state.applied_index.load();
  const bool loading = state.loading.active() || state.loading.prepares();
  report.field("loading", loading || state.joining() ? 1 : 0);
  if (loading) {
    const auto progress = state.loading.progress(applied, report.node.clock.monotonic());
    report.field("loading_start_time", progress.began_unix_s);
    report.field("loading_loaded_perc", progress.percent);
    report.field("loading_eta_seconds", progress.left.count());
  }
  report.field("async_loading", 0);
  if (report.node.dump_saver != nullptr) {
    report_redis_files(report, *report.node.dump_saver);
  } else {
    report_checkpoints(report, store);
  }
  report.field("aof_enabled", 1);
  report.field("aof_last_write_status", state.lacks_space() ? "err" : "ok");
  report.field("aof_current_size", state.wal_bytes.load());
  report.field("wal_segments", state.wal_segments.load());
  report.field("wal_syncs", state.wal_syncs.load());
  report.field("wal_appended_bytes", state.wal_appended_bytes.load());
  report.field("store_file_bytes", store.file_bytes);
  report.field("store_damaged", state.scrub.damaged.load() ? 1 : 0);
  report.field("store_last_scrub_time", state.scrub.intact_unix_s.load());
  report.field("backup_dir", backup_folder_of(report.config));
  report.field("checkpoints", state.checkpoints.load());
  report.field("checkpoint_last_ms", store.checkpoint_last_ms);
}

void stats_section(Report& report) {
  uint64_t errors = 0;
  for (const auto& [word, count] : report.stats.errors) errors += count;
  report.field("total_connections_received", report.stats.connections_accepted);
  report.field("total_commands_processed", report.stats.commands);
  report.field("instantaneous_ops_per_sec", report.stats.commands_per_second);
  report.field("total_net_input_bytes", report.stats.input_bytes);
  report.field("total_net_output_bytes", report.stats.output_bytes);
  report.field("rejected_connections", report.stats.connections_rejected);
  report.field("sync_full", 0);
  report.field("sync_partial_ok", 0);
  report.field("sync_partial_err", 0);
  report.field("expired_keys", report.node.state.expired_keys.load());
  report.field("evicted_keys", report.node.state.evicted_keys.load());
  report.field("evicted_clients", report.stats.closed_for_memory);
  report.field("keyspace_hits", report.stats.keyspace_hits);
  report.field("keyspace_misses", report.stats.keyspace_misses);
  report.field("pubsub_channels", report.stats.channels);
  report.field("pubsub_patterns", report.stats.patterns);
  report.field("latest_fork_usec", 0);
  report.field("total_forks", 0);
  report.field("client_output_buffer_limit_disconnections", report.stats.closed_for_output);
  report.field("tracking_total_keys", report.stats.tracking_keys);
  report.field("tracking_total_items", report.stats.tracking_items);
  report.field("tracking_total_prefixes", report.stats.tracking_prefixes);
  report.field("total_error_replies", errors);
  constexpr std::pair<std::string_view, std::string_view> kDenials[] = {
      {"auth", "auth"},       {"cmd", "command"},       {"key", "key"},
      {"channel", "channel"}, {"tls_cert", "tls-cert"}, {"db", "database"}};
  for (const auto& [name, reason] : kDenials) {
    const auto found = report.stats.denials.find(reason);
    report.field(fmt::format("acl_access_denied_{}", name),
                 found == report.stats.denials.end() ? 0 : found->second);
  }
}

void replication_section(Report& report) {
  const replica::NodeState& state = report.node.state;
  report.text +=
      replication_lines(*report.request.topology, report.config, state.applied_index.load());
  report.field("master_failover_state", "no-failover");
  report.field("master_replid", report.node.identity.cluster + "00000000");
  report.field("master_replid2", std::string(40, '0'));
  report.field("master_repl_offset", state.applied_index.load());
  report.field("second_repl_offset", -1);
  report.field("repl_backlog_active", 0);
}

void cpu_section(Report& report) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  auto seconds = [](const timeval& time) {
    return fmt::format("{}.{:06}", time.tv_sec, time.tv_usec);
  };
  report.field("used_cpu_sys", seconds(usage.ru_stime));
  report.field("used_cpu_user", seconds(usage.ru_utime));
}

void modules_section(Report&) {}

std::map<std::string_view, CommandStats> stats_by_name(const LoopStats& stats) {
  std::map<std::string_view, CommandStats> by_name;
  for (const auto& [spec, of_spec] : stats.by_command) by_name[spec->name].add(of_spec);
  return by_name;
}

void commandstats_section(Report& report) {
  for (const auto& [name, stats] : stats_by_name(report.stats)) {
    double per_call = stats.calls == 0 ? 0.0
                                       : static_cast<double>(stats.microseconds) /
                                             static_cast<double>(stats.calls);
    report.field(
        fmt::format("cmdstat_{}", name),
        fmt::format("calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}",
                    stats.calls, stats.microseconds, per_call, stats.rejected, stats.failed));
  }
}

void latencystats_section(Report& report) {
  for (const auto& [name, stats] : stats_by_name(report.stats)) {
    if (stats.calls == 0) continue;
    report.field(fmt::format("latency_percentiles_usec_{}", name),
                 fmt::format("p50={},p99={},p99.9={}", stats.percentile(0.5),
                             stats.percentile(0.99), stats.percentile(0.999)));
  }
}

void errorstats_section(Report& report) {
  for (const auto& [word, count] : report.stats.errors) {
    report.field("errorstat_" + word, fmt::format("count={}", count));
  }
}

void cluster_section(Report& report) {
  report.field("cluster_enabled", report.config.server.mode == ServerMode::kCluster ? 1 : 0);
}

void keyspace_section(Report& report) {
  for (const auto& [number, counts] : report.request.databases) {
    report.field(fmt::format("db{}", number),
                 fmt::format("keys={},expires={},avg_ttl=0", counts.keys, counts.expiring));
  }
}

void raft_section(Report& report) {
  const replica::NodeState& state = report.node.state;
  int64_t lease_ns = state.lease_until_ns.load() - report.node.clock.monotonic().count();
  report.field("raft_node_id", report.node.identity.node);
  report.field("raft_cluster_id", report.node.identity.cluster);
  report.field("raft_feature_level", state.feature_level.load());
  report.field("raft_peer_port_closed", report.node.peers.is_closed() ? 1 : 0);
  report.field("raft_role", state.leader.load() ? "leader" : "follower");
  report.field("raft_leader_id", state.leader_id.load());
  report.field("raft_term", state.term.load());
  report.field("raft_commit_index", state.commit_index.load());
  report.field("raft_applied_index", state.applied_index.load());
  report.field("raft_checkpoint_index", state.checkpoint_index.load());
  report.field("raft_lease_ms", std::max<int64_t>(lease_ns / 1'000'000, 0));
  report.field("raft_revision", state.revision.load());
}

void watch_section(Report& report) {
  report.field("watch_enabled", report.config.watch.enabled ? 1 : 0);
  if (!report.config.watch.enable_metrics) return;
  report.field("watchers", report.stats.watchers);
  report.field("watch_events_sent", report.stats.events_sent);
  report.field("watch_event_queue", report.stats.events_queued);
  report.field("watch_watchers_behind", report.stats.watchers_behind);
  report.field("watch_catch_ups", report.stats.watch_catch_ups);
  report.field("watch_lost", report.stats.watches_lost);
  report.field("watch_watchers_dropped", report.stats.watchers_dropped);
  const replica::NodeState& state = report.node.state;
  report.field("watch_history_max_bytes", state.history_max_bytes.load());
  report.field("watch_history_bytes", state.history_bytes.load());
  report.field("watch_history_floor_id",
               EventId{state.history_floor_revision.load(), state.history_floor_change.load()});
  report.field("watch_history_last_id",
               EventId{state.history_last_revision.load(), state.history_last_change.load()});
}

struct Section {
  std::string_view name;
  std::string_view title;
  bool in_default;
  void (*write)(Report&);
};

constexpr Section kSections[] = {
    {"server", "Server", true, server_section},
    {"clients", "Clients", true, clients_section},
    {"memory", "Memory", true, memory_section},
    {"persistence", "Persistence", true, persistence_section},
    {"stats", "Stats", true, stats_section},
    {"replication", "Replication", true, replication_section},
    {"cpu", "CPU", true, cpu_section},
    {"modules", "Modules", true, modules_section},
    {"commandstats", "Commandstats", false, commandstats_section},
    {"latencystats", "Latencystats", false, latencystats_section},
    {"errorstats", "Errorstats", true, errorstats_section},
    {"cluster", "Cluster", true, cluster_section},
    {"keyspace", "Keyspace", true, keyspace_section},
    {"raft", "Raft", true, raft_section},
    {"watch", "Watch", true, watch_section},
};

bool wants(const InfoRequest& request, const Section& section) {
  if (request.sections.empty()) return section.in_default;
  return std::ranges::any_of(request.sections, [&](const std::string& name) {
    return name == section.name || name == "all" || name == "everything" ||
           (name == "default" && section.in_default);
  });
}

}  // namespace

// Counts from a view that was lost are still good enough to show.
KeyCounts count_keys(LocalReader& reader) {
  KeyCounts all;
  static_cast<void>(reader.look([&all](const command::DataView& view) {
    const command::KeyStore keys(view);
    all.clear();
    for (const uint32_t database : view.databases().in_use()) {
      const command::Databases::Counts counts = keys.counts(database);
      if (counts.keys != 0) all.emplace_back(database, counts);
    }
  }));
  return all;
}

bool shows_role(const InfoRequest& request) {
  return wants(request, *std::ranges::find(kSections, &replication_section, &Section::write));
}

std::string info_text(const InfoRequest& request, NodeServices& node, const LoopStats& stats) {
  std::shared_ptr<const Config> config = node.settings.snapshot();
  Report report{node, stats, *config, request};
  for (const Section& section : kSections) {
    if (!wants(request, section)) continue;
    if (!report.text.empty()) report.text.append("\r\n");
    report.text += fmt::format("# {}\r\n", section.title);
    section.write(report);
  }
  return report.text;
}

}  // namespace kvorum::server
