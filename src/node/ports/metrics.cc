#include "node/ports/metrics.h"

#include <algorithm>
#include <map>
#include <set>

#include "client/instance_details.h"
#include "frontend/http/metrics_text.h"
#include "raft/configuration.h"
#include "replica/archive_feed.h"
#include "replica/members/membership.h"
#include "server/peer_services.h"
#include "server/process_memory.h"

namespace kvorum::server {

namespace {

void process_metrics(http::MetricsText& out, const NodeIdentity& identity,
                     const MetricSamples& samples) {
  out.begin("build_info", "gauge", "The version and identity of this node.");
  out.sample(fmt::format(R"(version="{}",node="{}",cluster_id="{}")", KVORUM_VERSION, identity.node,
                         identity.cluster),
             1);
  out.gauge("start_time_seconds", identity.started_at / 1000, "Unix time of the start.");
  out.gauge("resident_memory_bytes", process_memory("VmRSS"), "Memory that the process occupies.");
  out.gauge("ready", samples.ready, "Whether this node serves clients and is up to date.");
  out.gauge("unresponsive_parts", samples.unresponsive_parts, "Parts whose metrics are outdated.");
  out.begin("certificate_expiry_timestamp_seconds", "gauge", "When a certificate expires.");
  for (const Certificates::Expiry& expiry : samples.certificates) {
    out.sample(http::label("use", expiry.use),
               static_cast<uint64_t>(std::max<int64_t>(expiry.unix_s, 0)));
  }
}

void problem_metrics(http::MetricsText& out, const std::vector<Problem>& problems) {
  out.begin("problem", "gauge", "1 for each problem that this node finds in its cluster.");
  for (const ProblemKind& kind : problem_kinds()) {
    if (std::ranges::count(problems, kind.name, &Problem::name) == 0)
      out.sample(http::label("problem", kind.name), 0);
  }
  // A successor has the address of the member that it replaces.
  std::set<std::string> series;
  for (const Problem& problem : problems) {
    series.insert(fmt::format("{},{},{}", http::label("problem", problem.name),
                              http::label("level", name_of(problem.severity)),
                              http::label("subject", problem.subject)));
  }
  for (const std::string& labels : series) out.sample(labels, 1);
}

void database_metrics(http::MetricsText& out, const MetricSamples& samples) {
  using Counts = command::Databases::Counts;
  const auto by_database = [&](std::string_view name, auto count, const char* help) {
    out.begin(name, "gauge", help);
    for (const auto& [number, counts] : samples.databases) {
      out.sample(http::label("db", std::to_string(number)), counts.*count);
    }
  };
  by_database("database_keys", &Counts::keys, "Keys in a database.");
  by_database("database_expiring_keys", &Counts::expiring, "Its keys with a deadline.");
  const auto by_pool = [&](std::string_view name, auto bytes_of, const char* help) {
    out.begin(name, "gauge", help);
    for (const command::CachePool& pool : samples.cache_pools) {
      out.sample(http::label("db", pool.database ? std::to_string(*pool.database) : "shared"),
                 bytes_of(pool));
    }
  };
  by_pool(
      "eviction_used_bytes", [](const command::CachePool& pool) { return pool.bytes; },
      "Size of the data in a cache.");
  by_pool(
      "eviction_limit_bytes", [](const command::CachePool& pool) { return pool.limit.max_bytes; },
      "Size at which a cache evicts keys.");
}

std::string_view role_label(bool leads, const raft::CoreStatus& status) {
  if (leads) return "leader";
  if (raft::is_replica(status.configuration, status.id)) return "replica";
  if (raft::contains(status.configuration.learners, status.id)) return "learner";
  const bool campaigns =
      status.role == raft::Role::kCandidate || status.role == raft::Role::kPreCandidate;
  return campaigns ? "candidate" : "follower";
}

void raft_metrics(http::MetricsText& out, const replica::NodeState& state,
                  const raft::CoreStatus& status) {
  const bool leads = state.leader;
  out.gauge("raft_is_leader", leads, "Whether this node leads.");
  out.gauge("raft_has_leader", state.leader_id != 0, "Whether this node knows a leader.");
  out.gauge("raft_leader_id", state.leader_id, "The id of the leader, or 0.");
  out.gauge("raft_term", state.term, "The current term.");
  out.gauge("raft_commit_index", state.commit_index, "The last entry known to be committed.");
  out.gauge("raft_applied_index", state.applied_index, "The last entry that was executed.");
  out.gauge("raft_checkpoint_index", state.checkpoint_index, "The last entry in the checkpoint.");
  out.begin("raft_role", "gauge", "1 for the role of this node.");
  for (std::string_view role : {"leader", "follower", "candidate", "learner", "replica"}) {
    out.sample(http::label("role", role), role == role_label(leads, status));
  }
  out.begin("raft_members", "gauge", "Members of the cluster.");
  out.sample(http::label("kind", "voter"), status.configuration.voters.size());
  const auto replicas = static_cast<size_t>(
      std::ranges::count(status.configuration.members, true, &raft::Member::replica));
  out.sample(http::label("kind", "learner"), status.configuration.learners.size() - replicas);
  out.sample(http::label("kind", "replica"), replicas);
  if (!leads) return;
  out.begin("raft_member_lag_entries", "gauge", "Entries of the leader that a member lacks.");
  for (const raft::PeerStatus& member : status.progress) {
    if (member.id == status.id) continue;
    out.sample(http::label("member", std::to_string(member.id.value())),
               status.last.index.value() - member.match.value());
  }
}

void lag_metrics(http::MetricsText& out, const NodeServices& node, const MetricSamples& samples) {
  const raft::CoreStatus& status = samples.raft;
  if (const std::optional<Monotonic> staleness = node.state.staleness(node.clock.monotonic())) {
    out.begin("raft_staleness_seconds", "gauge", "Time since this node was last up to date.");
    out.seconds({}, *staleness);
  }
  if (!node.state.leader) return;
  out.begin("raft_member_lag_seconds", "gauge", "Age of the oldest entry that a member lacks.");
  for (const raft::PeerStatus& progress : status.progress) {
    const raft::Member& member = *raft::find_member(status.configuration.members, progress.id);
    const std::chrono::milliseconds lag(replica::lag_ms(progress, samples.raft_time));
    out.seconds(fmt::format("{},{},{}", http::label("member", std::to_string(member.id.value())),
                            http::label("kind", replica::kind_of(status, member)),
                            http::label("site", member.site)),
                lag);
  }
}

void storage_metrics(http::MetricsText& out, const replica::NodeState& state, const Config& config,
                     const MetricSamples& samples) {
  out.gauge("disk_used_bytes", state.disk_used_bytes, "Size of the store and the log.");
  out.gauge("disk_free_bytes", state.disk_free_bytes, "Room on the disk of the store.");
  out.gauge("wal_bytes", state.wal_bytes, "Size of the write-ahead log.");
  out.gauge("writes_refused", state.lacks_space(), "Whether the disk is too full for writes.");
  out.gauge("store_damaged", state.scrub.damaged.load(), "Whether a scrub has found damage.");
  out.gauge(
      "last_scrub_timestamp_seconds", state.scrub.intact_unix_s,
      "Unix time at which a scrub last found the store intact; 0 if none has since the start.");
  out.gauge("last_checkpoint_timestamp_seconds", state.checkpoint_unix_s,
            "Unix time of the last checkpoint, or of the start.");
  out.gauge("cache_used_bytes", samples.store.cache_bytes_used, "Data in the cache.");
  out.gauge("cache_dirty_bytes", samples.store.cache_bytes_dirty, "Changed data in the cache.");
  out.gauge("cache_max_bytes", config.storage.cache_bytes, "Size of the cache.");
  out.gauge("keys", state.key_count, "Keys in all databases.");
  out.gauge("expiring_keys", state.expiring_count, "Keys with a deadline.");
  out.gauge("watch_history_bytes", state.history_bytes, "Size of the history of changes.");
  out.gauge("audit_failing", state.audit_failing.load(), "Whether the audit log can't be written.");
  out.counter("audit_dropped_total", state.audit_dropped,
              "Records that the audit log has dropped.");
  out.counter("expired_keys_total", state.expired_keys, "Keys removed at their deadline.");
  out.counter("evicted_keys_total", state.evicted_keys, "Keys that caches have evicted.");
  out.counter("wal_written_bytes_total", state.wal_appended_bytes, "Data appended to the log.");
  out.counter("checkpoints_total", state.checkpoints, "Checkpoints taken.");
}

void archive_metrics(http::MetricsText& out, const NodeServices& node) {
  const UnixMillis now = node.state.cluster_time.at(node.clock.monotonic());
  out.begin("archive_lag_seconds", "gauge", "Age of the last moment that an archive can restore.");
  const auto archives = node.archive_feed->archives();
  for (const auto& [name, progress] : *archives) {
    out.sample(http::label("archive", name), (now - std::min(now, progress.time)) / 1000);
  }
  out.begin("archive_damage_timestamp_seconds", "gauge",
            "When an archiver last found files missing or damaged; 0 if it has not.");
  for (const auto& [name, progress] : *archives) {
    out.sample(http::label("archive", name), progress.damage_found / 1000);
  }
}

void client_metrics(http::MetricsText& out, const Config& config, const LoopStats& stats) {
  out.gauge("clients", stats.clients, "Connected clients.");
  out.gauge("clients_max", config.server.max_clients, "Maximum number of clients.");
  out.gauge("blocked_clients", stats.blocked_clients, "Clients in a blocking command.");
  out.gauge("watchers", stats.watchers, "Active watches.");
  out.gauge("watchers_behind", stats.watchers_behind, "Watchers that are catching up.");
  out.counter("commands_total", stats.commands, "Commands processed.");
  out.counter("connections_total", stats.connections_accepted, "Connections accepted.");
  out.counter("connections_rejected_total", stats.connections_rejected, "Connections refused.");
  out.counter("clients_evicted_total", stats.closed_for_memory + stats.closed_for_output,
              "Clients disconnected for their use of memory.");
  out.counter("network_received_bytes_total", stats.input_bytes, "Data received from clients.");
  out.counter("network_sent_bytes_total", stats.output_bytes, "Data sent to clients.");
  out.counter("keyspace_hits_total", stats.keyspace_hits, "Lookups that found their key.");
  out.counter("keyspace_misses_total", stats.keyspace_misses, "Lookups that found no key.");
  out.counter("watch_events_total", stats.events_sent, "Changes sent to watchers.");
  out.counter("watches_lost_total", stats.watches_lost, "Watches that missed compacted changes.");
  out.counter("watchers_dropped_total", stats.watchers_dropped, "Stalled watchers disconnected.");
}

// Scripts can start an error with any text, even a key, so only our own words become labels.
void error_metrics(http::MetricsText& out, const LoopStats& stats) {
  std::map<std::string_view, uint64_t> counts;
  for (const char* word :
       {"ERR", "WRONGTYPE", "NOAUTH", "WRONGPASS", "NOPERM", "CLUSTERDOWN", "TRYAGAIN", "UNCERTAIN",
        "LOADING", "COMPACTED", "EXECABORT", "NOSCRIPT", "NOSPACE", "other"}) {
    counts[word] = 0;
  }
  for (const auto& [word, count] : stats.errors) {
    counts[counts.contains(word) ? std::string_view(word) : "other"] += count;
  }
  out.begin("errors_total", "counter", "Error replies by their first word.");
  for (const auto& [word, count] : counts) out.sample(http::label("error", word), count);
}

void dns_metrics(http::MetricsText& out, const dns::Counters& counters) {
  const auto by_code = [&out](const dns::Counters::ByCode& counts) {
    for (const dns::ResponseCode& code : dns::kResponseCodes) {
      out.sample(http::label("rcode", code.name), counts[code.number].get());
    }
  };
  out.begin("dns_requests_total", "counter", "DNS queries and updates received.");
  out.sample(http::label("transport", "udp"), counters.udp_requests.get());
  out.sample(http::label("transport", "tcp"), counters.tcp_requests.get());
  out.begin("dns_responses_total", "counter", "Responses to DNS queries.");
  by_code(counters.responses);
  out.begin("dns_updates_total", "counter", "Responses to dynamic updates.");
  by_code(counters.updates);
  out.counter("dns_limited_total", counters.limited.get(), "DNS requests beyond the rate limit.");
  out.begin("dns_dropped_total", "counter", "DNS requests that got no response.");
  out.sample(http::label("reason", "rate_limit"), counters.dropped_by_limit.get());
  out.sample(http::label("reason", "overload"), counters.dropped_by_overload.get());
  out.begin("dns_transfers_total", "counter", "Zone transfers, by the type of their request.");
  out.sample(http::label("type", "AXFR"), counters.axfr.get());
  out.sample(http::label("type", "IXFR"), counters.ixfr.get());
}

void consul_metrics(http::MetricsText& out, const consul::Counters& counters) {
  out.begin("consul_requests_total", "counter", "Answered requests of the Consul port.");
  for (size_t digit = 2; digit < counters.replies.size(); ++digit) {
    out.sample(http::label("status", fmt::format("{}xx", digit)), counters.replies[digit]);
  }
  out.gauge("consul_blocking_queries", counters.blocking_queries,
            "Queries that wait for a change.");
  out.gauge("consul_sessions", counters.sessions, "Sessions in the cluster.");
}

void etcd_metrics(http::MetricsText& out, const etcd::Counters& counters) {
  using grpc::Code;
  static constexpr std::pair<Code, std::string_view> kFailures[] = {
      {Code::kInvalidArgument, "InvalidArgument"},
      {Code::kNotFound, "NotFound"},
      {Code::kPermissionDenied, "PermissionDenied"},
      {Code::kResourceExhausted, "ResourceExhausted"},
      {Code::kFailedPrecondition, "FailedPrecondition"},
      {Code::kOutOfRange, "OutOfRange"},
      {Code::kUnimplemented, "Unimplemented"},
      {Code::kInternal, "Internal"},
      {Code::kUnavailable, "Unavailable"},
      {Code::kDataLoss, "DataLoss"},
      {Code::kUnauthenticated, "Unauthenticated"}};
  out.begin("etcd_calls_total", "counter", "Calls of the etcd port that have begun.");
  for (size_t i = 0; i < counters.calls.size(); ++i) {
    out.sample(http::label("method", etcd::kMethodNames[i]), counters.calls[i]);
  }
  out.begin("etcd_failed_calls_total", "counter", "Calls that were answered with an error.");
  for (const auto& [code, name] : kFailures) {
    out.sample(http::label("code", name), counters.failed_calls[static_cast<size_t>(code)]);
  }
  out.begin("etcd_call_duration_seconds", "histogram", "From a call until its response begins.");
  out.durations(http::label("kind", "read"), counters.reads.buckets(), counters.reads.sum_ns());
  out.durations(http::label("kind", "write"), counters.writes.buckets(), counters.writes.sum_ns());
  out.gauge("etcd_watches", counters.watches, "Open watches of the etcd port.");
  out.gauge("etcd_slow_watches", counters.parked_watches, "Watches that wait for their client.");
  out.counter("etcd_event_messages_total", counters.event_messages, "Responses with events.");
  out.gauge("etcd_importing", counters.is_importing ? 1 : 0, "Whether an import is unfinished.");
  out.gauge("etcd_revision", counters.revision, "The current revision of etcd's keys.");
  out.gauge("etcd_compacted_revision", counters.compacted_revision, "The last compaction.");
  out.gauge("etcd_keys", counters.keys, "etcd's keys.");
  out.gauge("etcd_leases", counters.leases, "etcd's leases.");
  out.gauge("etcd_size_bytes", counters.bytes, "etcd's keys, values and uncompacted changes.");
}

void registry_metrics(http::MetricsText& out, const RegistryCounters& counters) {
  out.gauge("registry_loaded", counters.loaded ? 1 : 0, "Whether this node holds the registry.");
  out.begin("registry_instances", "gauge", "Instances by their health, including their node's.");
  for (size_t i = 0; i < counters.instances.size(); ++i) {
    const std::string_view health = client::name_of(static_cast<client::Health>(i));
    out.sample(http::label("health", health), counters.instances[i]);
  }
  out.gauge("registry_failed_nodes", counters.failed_nodes, "Nodes with a critical serfHealth.");
}

void probe_metrics(http::MetricsText& out, const checks::Counters& counters) {
  out.begin("checks_probes_total", "counter", "Probes of health checks that have ended.");
  out.sample(http::label("result", "passing"), counters.passing);
  out.sample(http::label("result", "warning"), counters.warning);
  out.sample(http::label("result", "critical"), counters.critical);
  out.sample(http::label("result", "none"), counters.without_result);
  out.begin("checks_probe_seconds_total", "counter", "The time that these probes took.");
  out.seconds({}, std::chrono::microseconds(counters.duration_us.load()));
  out.gauge("checks_scheduled", counters.scheduled, "Checks that this node probes.");
  out.gauge("checks_running", counters.running, "Probes in progress.");
  out.begin("checks_delay_seconds", "gauge", "How long the most overdue probe has waited.");
  out.seconds({}, std::chrono::milliseconds(counters.delay_ms.load()));
}

void duration_metrics(http::MetricsText& out, const replica::NodeState& state,
                      const LoopStats& stats) {
  const auto add = [&](std::string_view name, const DurationHistogram& times, const char* help) {
    out.begin(name, "histogram", help);
    out.durations({}, times.buckets(), times.sum_ns());
  };
  add("commit_duration_seconds", state.commit_times, "From proposing writes to their outcome.");
  add("fsync_duration_seconds", state.sync_times, "Writing and syncing a frame of the log.");
  add("apply_duration_seconds", state.apply_times, "Executing a log entry.");
  add("watch_delivery_duration_seconds", state.delivery_times, "Passing changes to watchers.");
  std::map<std::string_view, CommandStats> families;
  for (const auto& [spec, calls] : stats.by_command) families[spec->group].add(calls);
  out.begin("command_duration_seconds", "histogram", "Executing a command.");
  for (const auto& [family, calls] : families) {
    out.durations(http::label("family", family), calls.by_duration, calls.microseconds * 1000);
  }
}

}  // namespace

std::string metrics_text(const NodeServices& node, const Config& config,
                         const MetricSamples& samples) {
  http::MetricsText out;
  process_metrics(out, node.identity, samples);
  problem_metrics(out, samples.problems);
  raft_metrics(out, node.state, samples.raft);
  out.gauge("raft_rival_clusters", node.peers.rivals().size(),
            "Other clusters that serve the same data after a takeover.");
  out.gauge("raft_members_with_lost_writes", node.state.members_with_lost_entries.load(),
            "Members that have committed writes which this node lacks.");
  lag_metrics(out, node, samples);
  storage_metrics(out, node.state, config, samples);
  database_metrics(out, samples);
  archive_metrics(out, node);
  client_metrics(out, config, samples.loops);
  error_metrics(out, samples.loops);
  dns_metrics(out, *samples.dns);
  consul_metrics(out, *samples.consul);
  etcd_metrics(out, *samples.etcd);
  registry_metrics(out, *samples.registry);
  probe_metrics(out, samples.registry->probes);
  duration_metrics(out, node.state, samples.loops);
  return out.text();
}

}  // namespace kvorum::server
