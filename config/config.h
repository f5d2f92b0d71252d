// Config: all options of a node, typed, grouped like the sections of the configuration file. Each
// member has the name of its option. This is the only place with the defaults; options.h has the
// allowed values.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/eviction_policy.h"
#include "base/instance_rule.h"
#include "base/logger.h"
#include "base/notify_flags.h"

namespace kvorum {

// A connection is closed when its unsent replies reach `hard_bytes`, or stay above `soft_bytes` for
// `soft_s` seconds. 0 means no limit.
struct OutputBufferLimit {
  uint64_t hard_bytes = 0;
  uint64_t soft_bytes = 0;
  uint64_t soft_s = 0;

  bool operator==(const OutputBufferLimit&) const = default;
};

enum class Consistency : uint8_t { kLease, kLinearizable, kEventual };
enum class ServerMode : uint8_t { kStandalone, kCluster };
enum class FollowerRole : uint8_t { kMaster, kReplica };
enum class RdbFormat : uint8_t { kRedis, kValkey };
enum class DebugCommand : uint8_t { kNo, kLocal, kYes };
enum class ClientCertificates : uint8_t { kOff, kOptional, kRequired };
enum class CertificateUser : uint8_t { kOff, kCommonName, kUri };
enum class LogFormat : uint8_t { kText, kJson };
enum class EndpointType : uint8_t { kIp, kHostname, kUnknown };

struct Config {
  struct Server {
    // With a leading `-`, an address may be missing on this machine. `*` means every IPv4 address,
    // `::*` every IPv6 one.
    std::vector<std::string> bind = {"127.0.0.1", "-::1"};
    uint16_t port = 6379;  // 0: no TCP
    ServerMode mode = ServerMode::kStandalone;
    FollowerRole follower_role = FollowerRole::kMaster;
    std::string unix_socket;
    uint32_t unix_socket_perm = 0;  // 0: the umask applies
    bool protected_mode = true;
    std::string requirepass;
    std::string pid_file;
    DebugCommand enable_debug_command = DebugCommand::kNo;
    uint32_t io_threads = 0;  // 0: see io_threads_of()
    uint32_t max_clients = 10'000;
    uint32_t databases = 16;
    uint32_t tcp_backlog = 4096;     // Linux allows so many, and a fleet reconnects all at once
    uint64_t tcp_keepalive_s = 300;  // 0: off
    uint64_t idle_timeout_s = 0;     // 0: never
    uint64_t request_timeout_ms = 5000;
    uint64_t max_command_bytes = 520 << 20;
    uint64_t max_bulk_bytes = 512 << 20;
    uint64_t max_inflight_bytes = 0;  // 0: see log_memory_of()
    uint64_t max_pending_bytes = 0;   // 0: see pending_bytes_max_of()
    uint64_t max_subscription_bytes = 64 << 20;
    uint64_t max_compared_patterns = 1000;
    OutputBufferLimit output_buffer_normal;
    OutputBufferLimit output_buffer_pubsub = {32 << 20, 8 << 20, 60};
  } server;

  struct Tls {
    uint16_t port = 0;  // for clients; 0: none
    std::string cert_file;
    std::string key_file;
    std::string ca_file;
    ClientCertificates auth_clients = ClientCertificates::kRequired;
    CertificateUser auth_clients_user = CertificateUser::kOff;
    std::vector<std::string> protocols = {"TLSv1.2", "TLSv1.3"};
    bool peers = false;
    std::string peer_cert_file;  // empty: cert_file
    std::string peer_key_file;   // empty: key_file
    std::string peer_ca_file;
    std::string key_password;
    std::string ca_folder;
    std::string ciphers;       // empty: see net/tls.cc
    std::string ciphersuites;  // empty: those of OpenSSL
  } tls;

  struct Acl {
    std::string file;
    uint64_t log_max_entries = 128;
  } acl;

  struct Audit {
    std::string file;  // empty: no audit log
    std::vector<std::string> prefixes;
    uint64_t queue_bytes = uint64_t{32} << 20;
  } audit;

  struct Sentinel {
    uint16_t port = 0;  // 0: none
    std::string master_name = "mymaster";
    std::string password;  // empty: no login is needed
    bool tls = false;
    std::vector<std::string> advertise;  // <a member's client address>=<its Sentinel address>
  } sentinel;

  struct Http {
    uint16_t port = 0;  // 0: none
    std::vector<std::string> bind = {"127.0.0.1", "-::1"};
    std::vector<std::string> hosts;  // names under which browsers may reach it
    bool tls = false;
    ClientCertificates auth_clients = ClientCertificates::kOff;
    uint32_t max_connections = 1000;
  } http;

  struct Dns {
    uint16_t port = 0;  // 0: none
    std::vector<std::string> bind = {"127.0.0.1", "-::1"};
    std::string record_prefix = "dns.";
    std::string domain = "service.kvorum";
    std::vector<std::string> zones;  // besides `domain` and those with an SOA record
    std::string nameserver = "localhost";
    uint32_t ttl_s = 30;
    uint32_t negative_ttl_s = 1;
    bool instance_details = true;
    uint64_t max_stale_ms = 10'000;
    bool serve_stale = false;
    uint32_t rate_limit = 1000;  // 0: none
    std::vector<std::string> trusted_networks;
    std::vector<std::string> secondaries;
    std::string user;  // empty: the node itself
    std::string password;
    std::string tsig_key;
    std::string update_key;
    std::vector<std::string> update_names;  // empty: all
    uint64_t cache_bytes = 0;               // 0: see dns_bytes_of()
  } dns;

  struct Services {
    std::string prefix = "services/";
    InstanceRule instances = InstanceRule::kAuto;
    uint64_t grace_ms = 10'000;
    std::vector<std::string> check_networks;
    std::string check_ca_file;
    std::string user;  // empty: the node itself
    std::string password;
  } services;

  struct Consul {
    uint16_t port = 0;  // 0: none
    std::vector<std::string> bind = {"127.0.0.1", "-::1"};
    std::vector<std::string> hosts;
    bool tls = false;
    uint32_t max_connections = 10'000;
    std::string prefix = "consul/";
    std::string datacenter = "dc1";
    std::string node_name = "kvorum";
    std::string agent_name;  // empty: the host name
    bool shared_agent = false;
  } consul;

  struct Etcd {
    uint16_t port = 0;  // 0: none
    std::vector<std::string> bind = {"127.0.0.1", "-::1"};
    std::vector<std::string> advertise_urls;  // empty: derived from the addresses of the node
    bool tls = false;
    ClientCertificates auth_clients = ClientCertificates::kOff;
    uint32_t max_connections = 10'000;
    uint64_t auto_compaction_s = 86'400;  // 0: never
    uint64_t progress_interval_ms = 5000;
    uint32_t database = 0;  // 0: none
  } etcd;

  struct Node {
    std::string data_dir = "data";
    std::string backup_dir;  // empty: see backup_folder_of()
    std::string site;
    RdbFormat rdb_format = RdbFormat::kRedis;
  } node;

  struct Raft {
    uint64_t tick_ms = 10;
    uint64_t heartbeat_interval_ms = 50;
    uint64_t election_timeout_ms = 300;
    uint64_t clock_drift_ms = 60;
    uint64_t disk_stall_ms = 2000;       // 0: never hand over leadership
    uint64_t max_uncommitted_bytes = 0;  // 0: see log_memory_of(), also for the next one
    uint64_t max_tail_bytes = 0;
    uint64_t max_catch_up_bytes = 0;  // 0: only the disk limits it
    uint16_t peer_port = 0;           // 0: server.port + 1000
    std::string advertise;            // host[:port] that other members use; empty: see options.cc
    std::string advertise_client;     // the same for clients
    std::string join;                 // a member's peer address; empty: form a cluster
    bool replica = false;
    std::string secret;
    uint64_t snapshot_bytes_per_second = 64 << 20;  // 0: no limit
    bool hold_feature_level = false;
    uint64_t check_interval_s = 300;  // 0: compare members only on request
  } raft;

  struct Reads {
    Consistency default_consistency = Consistency::kLease;
  } reads;

  struct Storage {
    uint64_t cache_bytes = 0;  // 0: see cache_bytes_of()
    uint64_t max_key_bytes = 64 << 10;
    uint64_t max_value_bytes = 512 << 20;
    uint64_t max_bulk_rows = 0;  // 0: no limit
    uint64_t checkpoint_interval_s = 60;
    uint64_t checkpoint_log_bytes = 256 << 20;
    uint64_t wal_segment_bytes = 64 << 20;
    uint64_t min_free_bytes = 64 << 20;
    uint64_t archive_log_bytes = 1 << 30;
    uint64_t scrub_interval_s = 86400;  // 0: only on request
    uint64_t scrub_bytes_per_second = 16 << 20;
  } storage;

  struct Scripts {
    uint64_t max_steps = 1'000'000'000;
    uint64_t max_memory_bytes = 1 << 30;
  } scripts;

  struct Expiry {
    uint64_t max_batch = 1000;
  } expiry;

  struct Cache {
    EvictionPolicy policy = EvictionPolicy::kNone;
    uint64_t max_bytes = 0;                // 0: no limit
    std::vector<DatabaseLimit> databases;  // in ascending order
    uint64_t samples = 5;
    uint64_t lfu_log_factor = 10;
    uint64_t lfu_decay_minutes = 1;  // 0: never
  } cache;

  struct Watch {
    bool enabled = true;
    uint64_t event_queue_size = 100'000;     // events
    uint64_t watcher_buffer_size = 100'000;  // events
    bool enable_metrics = true;
    NotifyFlags notify_keyspace_events;
    uint64_t progress_interval_ms = 5000;
    uint64_t stalled_reader_timeout_s = 60;  // 0: never
    struct History {
      uint64_t max_bytes = 128 << 20;  // 0: no history
      uint64_t max_age_s = 86'400;     // 0: no limit
      std::vector<std::string> versioned_prefixes;
      std::vector<std::string> secret_prefixes;
    } history;
  } watch;

  struct Tracking {
    uint64_t table_max_keys = 1'000'000;  // 0: no limit
  } tracking;

  struct Log {
    LogLevel level = LogLevel::kInfo;
    LogFormat format = LogFormat::kText;
    std::string file;                   // empty: standard error
    uint64_t rotate_bytes = 100 << 20;  // 0: never
    uint64_t rotate_files = 5;
    bool follows_path = false;  // Redis' `logfile`, which is rotated without a signal
    // Redis' `syslog-*`: the lines also go to the system's log.
    bool syslog = false;
    std::string syslog_ident = "redis";
    int syslog_facility = 16;  // local0, as numbered in RFC 5424
  } log;

  struct Slowlog {
    int64_t slower_than_us = 10'000;  // 0: every command; -1: none
    uint64_t max_entries = 128;
  } slowlog;

  struct Commandlog {
    int64_t request_bytes = 1 << 20;  // 0: every command; -1: none
    uint64_t max_requests = 128;
    int64_t reply_bytes = 1 << 20;
    uint64_t max_replies = 128;
  } commandlog;

  struct Latency {
    uint64_t monitor_threshold_ms = 0;  // 0: off
  } latency;

  // The values that were given to Redis' options without an effect (tuning_options.cc).
  std::map<std::string, int64_t> tuning;
  std::map<std::string, std::string> tuning_texts;
  // How Redis would show a value that kvorum's own option shows otherwise (read_back.h).
  struct Spelling {
    std::string own;
    std::string redis;
  };
  std::map<std::string, Spelling> spellings;

  // Where clients find this node, in Redis' options (announce_options.cc). Empty and 0: not given.
  struct Announce {
    std::string replica_ip;
    uint16_t replica_port = 0;
    std::string cluster_ip;
    uint16_t cluster_port = 0;
    uint16_t cluster_tls_port = 0;
    std::string client_ipv4;
    std::string client_ipv6;
    uint16_t client_port = 0;
    uint16_t client_tls_port = 0;
    std::string hostname;
    EndpointType endpoint_type = EndpointType::kIp;
    std::string availability_zone;
  } announce;

  // What only Redis' options can set (redis_options.cc).
  struct Redis {
    bool replaced = false;  // the node runs in place of a Redis, and has its defaults
    bool has_conf = false;  // the configuration file is a redis.conf
    std::string dir;        // absolute; empty: there is nothing to load
    std::string dump_file = "dump.rdb";
    std::string aof_folder = "appendonlydir";
    std::string aof_file = "appendonly.aof";
    bool appendonly = false;
    bool loads_truncated = true;
    bool daemonize = false;
    bool tls_replication = false;
    bool names_users = false;            // with `user` or `aclfile`
    bool protects_default_user = false;  // their rules replace `requirepass`
    bool ignores_requirepass = false;    // for that reason, although it was given
    bool users_get_all_channels = false;
    std::vector<std::vector<std::string>> users;  // each a name and its rules
    // Old and new names of commands, in lower case. An empty name disables the command.
    std::vector<std::pair<std::string, std::string>> renamed;
  } redis;

  // Not options: whether the operator has set these, even if to their defaults.
  struct Given {
    bool max_memory_bytes = false;
    bool min_free_bytes = false;
    bool history_max_bytes = false;
    bool cache_policy = false;       // under this name
    std::set<std::string> settings;  // the cluster settings, by their names in CONFIG
  } given;

  // Not an option: secrets from files and the environment with what an editor has added to them.
  std::map<std::string, std::string> verbatim_secrets;  // by the path of the option

  // Not options: libkvorum sets these for a node inside another program.
  struct Embedded {
    uint32_t readers = 0;  // how many of the program's threads can read at once
    explicit operator bool() const { return readers != 0; }
  } embedded;
};

// Where RAFT BACKUP writes: node.backup_dir, or a folder next to node.data_dir. Absolute.
std::string backup_folder_of(const Config& config);

// Whether an option says that the node has, or will have, other members.
bool wants_members(const Config& config);

// server.io_threads. By default, half of the cores besides the applier's, at most 8, and at most
// one for each 256 MiB of the memory budget. An embedded node has one.
uint32_t io_threads_of(const Config& config);
uint32_t io_threads_of(const Config& config, uint32_t cores);
// One for each of those, at most 4.
uint32_t long_read_threads_of(const Config& config);
// storage.cache_bytes, the node's memory budget. By default half of the machine's memory beyond the
// first GiB (at most 1 GiB in an embedded node), and at least 256 MiB or half of the memory.
uint64_t cache_bytes_of(const Config& config);
// The store's share of it. The rest is for the log, events and the process itself.
uint64_t store_bytes_of(const Config& config);
// server.max_pending_bytes; by default a quarter of the budget, and at least 1280 MiB (256 MiB if
// the budget is set) or a quarter of the machine's memory.
uint64_t pending_bytes_max_of(const Config& config);
// dns.cache_bytes; by default half of the budget, and at least 256 MiB.
uint64_t dns_bytes_of(const Config& config);

// What Config::Announce says of the address for clients. Empty and 0 if it says nothing.
std::string announced_host(const Config& config);
uint16_t announced_port(const Config& config);

// The value of a secret option with the blanks that end its line in its file. A member of 1.1
// proves these bytes, and a shell's $(cat file) gives them.
std::string verbatim_secret(const Config& config, const std::string& path,
                            const std::string& secret);

// The name in log.level: "info".
const char* to_string(LogLevel level);
// The name in reads.default_consistency: "lease".
const char* to_string(Consistency consistency);

}  // namespace kvorum
