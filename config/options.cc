#include "config/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <limits>

#include "config/option_rows.h"
#include "config/text.h"
#include "config/write_limits.h"

namespace kvorum::config {

namespace {

// Also notes that the option was set (Config::Given).
Value noted(BoolField given, Value value) {
  value.parse = [given, parse = value.parse](Config& config, std::string_view text) {
    MaybeError error = parse(config, text);
    if (!error) given(config) = true;
    return error;
  };
  value.is_noted = true;
  return value;
}

void add_listening(Rows& rows) {
  rows.push_back({"server.bind", "bind", "bind", kAtStart, list(FIELD(server.bind)),
                  "Addresses to listen on. An address that starts with - may be missing on this "
                  "machine. * means every IPv4 address, ::* every IPv6 address."});
  rows.push_back({"server.port", "port", "port", kAtStart, number(FIELD(server.port), 0, 65535),
                  "TCP port for clients. 0 disables TCP."});
  rows.push_back(
      {"server.mode", "server.mode", "", kAtStart,
       choice(FIELD(server.mode), {{"standalone", static_cast<int64_t>(ServerMode::kStandalone)},
                                   {"cluster", static_cast<int64_t>(ServerMode::kCluster)}}),
       "How the node presents itself: standalone, or cluster for clients of Redis Cluster. They "
       "see one shard that owns all slots."});
  rows.push_back(
      {"server.follower_role", "server.follower_role", "", kAtStart,
       choice(FIELD(server.follower_role),
              {{"master", static_cast<int64_t>(FollowerRole::kMaster)},
               {"replica", static_cast<int64_t>(FollowerRole::kReplica)}}),
       "What INFO and HELLO call a node that is not the leader: master or replica. In Sentinel and "
       "cluster mode, it is always a replica."});
  rows.push_back({"server.unix_socket", "unixsocket", "unix-socket", kAtStart,
                  text(FIELD(server.unix_socket)),
                  "Path of an additional unix socket to listen on. Empty disables it."});
  rows.push_back({"server.unix_socket_perm", "unixsocketperm", "", kAtStart,
                  octal(FIELD(server.unix_socket_perm), 0777),
                  "Permissions of the unix socket, in octal. 0 applies the umask."});
  rows.push_back({"server.tcp_backlog", "tcp-backlog", "", kAtStart,
                  number(FIELD(server.tcp_backlog), 1, 65535),
                  "Maximum number of connections waiting to be accepted. The kernel's somaxconn "
                  "limits it too."});
  rows.push_back({"server.protected_mode", "protected-mode", "", kAtRunTime,
                  yes_no(FIELD(server.protected_mode)),
                  "Whether to refuse clients on other machines while no password is set."});
  rows.push_back({"server.requirepass", "requirepass", "requirepass", kAtRunTime,
                  secret(FIELD(server.requirepass)),
                  "Password that clients must send with AUTH. Empty disables it. It can also be "
                  "set with the environment variable KVORUM_SERVER_REQUIREPASS, or as the first "
                  "line of the file named by KVORUM_SERVER_REQUIREPASS_FILE."});
  rows.push_back({"server.pid_file", "pidfile", "pid-file", kAtStart, text(FIELD(server.pid_file)),
                  "File to write the process id to. Empty disables it."});
  rows.push_back({"server.enable_debug_command", "enable-debug-command", "", kAtStart,
                  choice(FIELD(server.enable_debug_command),
                         {{"no", static_cast<int64_t>(DebugCommand::kNo)},
                          {"local", static_cast<int64_t>(DebugCommand::kLocal)},
                          {"yes", static_cast<int64_t>(DebugCommand::kYes)}}),
                  "Who may use DEBUG, which can block all other clients: no (nobody), local "
                  "(clients on this machine) or yes (everybody)."});
}

void add_clients(Rows& rows) {
  Value threads = number(FIELD(server.io_threads), 0, 64);
  threads.config_text = [](const Config& config) { return std::to_string(io_threads_of(config)); };
  rows.push_back(
      {"server.io_threads", "io-threads", "io-threads", kAtStart, std::move(threads),
       "Number of threads that serve client connections. With 0, it follows the available cores."});
  rows.push_back(
      {"server.max_clients", "maxclients", "max-clients", kAtRunTime,
       number(FIELD(server.max_clients), 1, 1'000'000),
       "Maximum number of simultaneous connections. Further ones are refused with an error."});
  rows.push_back({"server.databases", "databases", "", kAtStart,
                  number(FIELD(server.databases), 1, 1 << 16),
                  "Number of databases that clients can select. Every node should have the same."});
  rows.push_back({"server.idle_timeout_s", "timeout", "", kAtRunTime,
                  number(FIELD(server.idle_timeout_s), 0, kSecondsMax),
                  "Seconds after which an idle connection is closed. 0 disables it. Subscribers "
                  "are never closed for being idle."});
  rows.push_back({"server.tcp_keepalive_s", "tcp-keepalive", "", kAtRunTime,
                  number(FIELD(server.tcp_keepalive_s), 0, 32767),
                  "Seconds of silence after which TCP probes a client. 0 disables it. Applies to "
                  "new connections."});
  rows.push_back({"server.request_timeout_ms", "server.request_timeout_ms", "", kAtRunTime,
                  number(FIELD(server.request_timeout_ms), 1, kSecondsMax),
                  "Milliseconds that a command may wait for a leader and for its commit before it "
                  "fails with an error. The time that a large write takes does not count. Reads of "
                  "very many elements run one after the other, and "
                  "wait no longer for each other."});
  rows.push_back(
      {"server.max_command_bytes", "client-query-buffer-limit", "", kAtRunTime,
       noted(FIELD(given.max_command_bytes), bytes(FIELD(server.max_command_bytes), kMiB, kGiB)),
       "Maximum size of a command with all its arguments. A longer command closes the "
       "connection."});
  rows.push_back({"server.max_bulk_bytes", "proto-max-bulk-len", "", kAtRunTime,
                  bytes(FIELD(server.max_bulk_bytes), kMiB, kGiB),
                  "Maximum size of one argument of a command."});
  rows.push_back(
      {"server.max_inflight_bytes", "server.max_inflight_bytes", "", kAtStart,
       bytes(FIELD(server.max_inflight_bytes), 0, kTiB),
       "Maximum total size of writes waiting to be logged. Above it, connections are "
       "not read until there is room. 0 means a sixteenth of the cache, at most 64 MiB."});
  rows.push_back({"server.max_pending_bytes", "maxmemory-clients", "", kAtRunTime,
                  bytes(FIELD(server.max_pending_bytes), 0, kTiB),
                  "Maximum total size of pending client data: incomplete or waiting commands, and "
                  "unread replies. Above it, the clients with the most pending data are closed. 0 "
                  "means a quarter of storage.cache_bytes, but at least 1280 MiB (256 MiB if "
                  "that option is set) or a quarter of the memory."});
  rows.push_back({"server.max_subscription_bytes", "server.max_subscription_bytes", "", kAtRunTime,
                  bytes(FIELD(server.max_subscription_bytes), kMiB, kTiB),
                  "Maximum memory for the channels, patterns and watches of one connection. Each "
                  "takes about 600 bytes plus four times the length of its name."});
  rows.push_back({"server.max_compared_patterns", "server.max_compared_patterns", "", kAtRunTime,
                  number(FIELD(server.max_compared_patterns), 0, kSecondsMax),
                  "Maximum number of complex patterns per connection: those with more than a * at "
                  "their end. Every message and change is compared with each of them. Simpler "
                  "patterns cost nothing until they match."});
  rows.push_back(
      {"server.output_buffer_normal", "server.output_buffer_normal", "", kAtRunTime,
       limit(FIELD(server.output_buffer_normal)),
       "Limits for the unsent replies of a client. It is closed when they reach the first size, or "
       "stay above the second size for the given number of seconds. 0 means no limit."});
  rows.push_back({"server.output_buffer_pubsub", "server.output_buffer_pubsub", "", kAtRunTime,
                  limit(FIELD(server.output_buffer_pubsub)),
                  "Like server.output_buffer_normal, for clients that subscribe to channels, "
                  "patterns or watches."});
}

void add_consensus(Rows& rows) {
  rows.push_back(
      {"node.data_dir", "dir", "data-dir", kAtStart, path(FIELD(node.data_dir)),
       "Folder for the log and the data. Created if missing. Only one node can use it at a time."});
  rows.push_back({"node.backup_dir", "node.backup_dir", "", kAtStart, text(FIELD(node.backup_dir)),
                  "Folder that RAFT BACKUP writes to, outside node.data_dir. Empty means the name "
                  "of node.data_dir with -backups appended."});
  rows.push_back({"node.site", "node.site", "site", kAtStart, site_name(FIELD(node.site)),
                  "Name of the data centre or zone in which this node runs. RAFT MOVE and a "
                  "takeover choose the voters by it."});
  rows.push_back(
      {"node.rdb_format", "node.rdb_format", "", kAtRunTime,
       choice(FIELD(node.rdb_format), {{"redis", static_cast<int64_t>(RdbFormat::kRedis)},
                                       {"valkey", static_cast<int64_t>(RdbFormat::kValkey)}}),
       "Which server can load an exported RDB file if hash fields expire: redis or valkey."});
  rows.push_back({"raft.tick_ms", "raft.tick_ms", "", kAtStart,
                  number(FIELD(raft.tick_ms), 1, 1000),
                  "Milliseconds per tick, the resolution of the times below."});
  rows.push_back({"raft.heartbeat_interval_ms", "raft.heartbeat_interval_ms", "", kAtStart,
                  number(FIELD(raft.heartbeat_interval_ms), 1, 60'000),
                  "Milliseconds between the leader's heartbeats."});
  rows.push_back({"raft.election_timeout_ms", "raft.election_timeout_ms", "", kAtStart,
                  number(FIELD(raft.election_timeout_ms), 10, 600'000),
                  "Milliseconds without a leader before a node starts an election. The actual "
                  "timeout is random, up to twice as long."});
  rows.push_back({"raft.clock_drift_ms", "raft.clock_drift_ms", "", kAtStart,
                  number(FIELD(raft.clock_drift_ms), 0, 600'000),
                  "Milliseconds that the clocks of two nodes may drift apart during one election "
                  "timeout. The leader's lease is shortened by this time."});
  rows.push_back(
      {"raft.disk_stall_ms", "raft.disk_stall_ms", "", kAtStart,
       number(FIELD(raft.disk_stall_ms), 0, 600'000),
       "Milliseconds that a leader waits for its disk while a majority of the other nodes has "
       "stored the same write. Then another node takes over, as it does if the leader's disk stays "
       "much slower than theirs. 0 disables both."});
  rows.push_back({"raft.peer_port", "raft.peer_port", "peer-port", kAtStart,
                  number(FIELD(raft.peer_port), 0, 65535),
                  "TCP port for the other members. 0 means server.port + 1000, or tls.port + 1000 "
                  "if server.port is 0."});
  rows.push_back({"raft.join", "raft.join", "join", kAtStart, words(FIELD(raft.join)),
                  "Peer addresses (host:port) of the members, this node included, so all can have "
                  "the same list. A node with an empty data folder joins their cluster, or founds "
                  "one if all of them are empty. Without a list it founds a cluster at once."});
  rows.push_back({"raft.replica", "raft.replica", "replica", kAtStart, yes_no(FIELD(raft.replica)),
                  "Whether a node with an empty data folder joins as a read replica, which gets no "
                  "vote. Later the cluster decides: see RAFT PROMOTE, DEMOTE and MOVE."});
  rows.push_back(
      {"raft.advertise", "raft.advertise", "", kAtStart, text(FIELD(raft.advertise)),
       "host:port at which other members reach this node. Empty means the peer port at the first "
       "address of server.bind. If that means every address, it is the entry of raft.join that is "
       "on this machine, or else the address from which it reaches that list, or its name."});
  rows.push_back({"raft.advertise_client", "raft.advertise_client", "", kAtStart,
                  text(FIELD(raft.advertise_client)),
                  "host:port at which clients reach this node, as announced to Sentinel and "
                  "Cluster clients and shown by RAFT MEMBERS. Empty means "
                  "the host of raft.advertise with server.port."});
  rows.push_back({"raft.secret", "raft.secret", "", kAtRunTime, secret(FIELD(raft.secret)),
                  "Secret shared by all members. It should be long and random. Without one, no "
                  "node may connect while server.requirepass is set, and only nodes on the same "
                  "machine while server.protected_mode is on. It can also be set with "
                  "KVORUM_RAFT_SECRET or KVORUM_RAFT_SECRET_FILE, like server.requirepass."});
  rows.push_back({"raft.snapshot_bytes_per_second", "raft.snapshot_bytes_per_second", "", kAtStart,
                  bytes(FIELD(raft.snapshot_bytes_per_second), 0, kTiB),
                  "Maximum rate at which a snapshot is sent to a member, so that writes do not "
                  "suffer. 0 means no limit."});
  rows.push_back({"raft.hold_feature_level", "raft.hold_feature_level", "", kAtRunTime,
                  yes_no(FIELD(raft.hold_feature_level)),
                  "Whether to keep the cluster's feature level as it is. Set it on any member "
                  "before an upgrade, so that you can still return to the previous version."});
  rows.push_back({"raft.check_interval_s", "raft.check_interval_s", "", kAtRunTime,
                  number(FIELD(raft.check_interval_s), 0, kSecondsMax),
                  "Seconds between comparisons of the data on all members, which run in small "
                  "steps. A member that differs from the majority receives the majority's data. 0 "
                  "compares only on RAFT CHECK."});
}

void add_log_memory(Rows& rows) {
  rows.push_back({"raft.max_uncommitted_bytes", "raft.max_uncommitted_bytes", "", kAtStart,
                  bytes(FIELD(raft.max_uncommitted_bytes), 0, kTiB),
                  "Maximum total size of uncommitted writes. Further writes wait. 0 means an "
                  "eighth of the cache, at most 64 MiB."});
  rows.push_back({"raft.max_tail_bytes", "raft.max_tail_bytes", "", kAtStart,
                  bytes(FIELD(raft.max_tail_bytes), 0, kTiB),
                  "Maximum size of applied log entries kept in memory for nodes that are behind. A "
                  "node that is further behind receives a snapshot. 0 means an eighth of the "
                  "cache, at most 128 MiB."});
  rows.push_back({"raft.max_catch_up_bytes", "raft.max_catch_up_bytes", "", kAtStart,
                  bytes(FIELD(raft.max_catch_up_bytes), 0, kTiB),
                  "Maximum size of the log that is kept on disk while a node receives a snapshot "
                  "and catches up after it. If more is written meanwhile, it needs another "
                  "snapshot. At most half of the free disk is used; 0 means only that limit."});
}

void add_reads(Rows& rows) {
  rows.push_back({"reads.default_consistency", "reads.default_consistency", "", kAtRunTime,
                  choice(FIELD(reads.default_consistency),
                         {{"lease", static_cast<int64_t>(Consistency::kLease)},
                          {"leaseread", static_cast<int64_t>(Consistency::kLease)},
                          {"linearizable", static_cast<int64_t>(Consistency::kLinearizable)},
                          {"linearizableread", static_cast<int64_t>(Consistency::kLinearizable)},
                          {"eventual", static_cast<int64_t>(Consistency::kEventual)},
                          {"eventualconsistency", static_cast<int64_t>(Consistency::kEventual)}}),
                  "Consistency of new connections until they change it with CLIENT CONSISTENCY."});
}

void add_scrub(Rows& rows) {
  rows.push_back(
      {"storage.scrub_interval_s", "storage.scrub_interval_s", "", kAtRunTime,
       number(FIELD(storage.scrub_interval_s), 0, kSecondsMax),
       "Seconds between scrubs, which read the whole store from the disk to find damage. "
       "0 scrubs only on RAFT CHECK, or if a copy turns out to be damaged."});
  rows.push_back({"storage.scrub_bytes_per_second", "storage.scrub_bytes_per_second", "",
                  kAtRunTime, bytes(FIELD(storage.scrub_bytes_per_second), 0, kTiB),
                  "Maximum speed of the regular scrub. 0 means no limit."});
}

void add_storage(Rows& rows) {
  rows.push_back(
      {"storage.cache_bytes", "storage.cache_bytes", "", kAtStart,
       bytes(FIELD(storage.cache_bytes), 0, 10 * kTiB),
       "The node's memory budget: for data, the log and events. There may be far more data on "
       "disk. 0 means half of the memory beyond the first GiB that the machine, its container and "
       "ulimit allow, but at least 256 MiB or half of that memory."});
  rows.push_back({"storage.max_key_bytes", "storage.max_key_bytes", "", kAtStart,
                  bytes(FIELD(storage.max_key_bytes), 1, kMiB), "Maximum size of a key."});
  rows.push_back(
      {"storage.max_value_bytes", "storage.max_value_bytes", "", kAtStart,
       noted(FIELD(given.max_value_bytes), bytes(FIELD(storage.max_value_bytes), 1, kGiB / 2)),
       "Maximum size of a value."});
  rows.push_back({"storage.max_bulk_rows", "storage.max_bulk_rows", "", kAtRunTime,
                  number(FIELD(storage.max_bulk_rows), 0, kTiB),
                  "How many elements a write such as SUNIONSTORE or COPY may change that are not "
                  "among its arguments. A member of a sorted set counts as 3. All other writes "
                  "wait meanwhile. At least 16384, or 0 for no limit."});
  rows.push_back({"storage.checkpoint_interval_s", "storage.checkpoint_interval_s", "", kAtRunTime,
                  number(FIELD(storage.checkpoint_interval_s), 1, kSecondsMax),
                  "Seconds between checkpoints of the data, if there were writes."});
  rows.push_back({"storage.checkpoint_log_bytes", "storage.checkpoint_log_bytes", "", kAtRunTime,
                  bytes(FIELD(storage.checkpoint_log_bytes), kMiB, kTiB),
                  "Bytes of log after which a checkpoint is taken early, at most half of "
                  "storage.cache_bytes. A restart replays at most about this much."});
  rows.push_back({"storage.wal_segment_bytes", "storage.wal_segment_bytes", "", kAtStart,
                  bytes(FIELD(storage.wal_segment_bytes), kMiB, kGiB),
                  "Size of one file of the write-ahead log."});
  rows.push_back(
      {"storage.min_free_bytes", "storage.min_free_bytes", "", kAtRunTime,
       bytes(FIELD(storage.min_free_bytes), 0, kTiB),
       "Free disk space below which writes fail with NOSPACE; reads continue. Up to 64 MiB of it "
       "are reserved in a file in the data folder, in case other programs fill the disk."});
  rows.push_back({"storage.archive_log_bytes", "storage.archive_log_bytes", "", kAtStart,
                  bytes(FIELD(storage.archive_log_bytes), 0, kTiB),
                  "Size up to which the write-ahead log keeps entries that an archive (kvorum "
                  "backup --archive) lacks. They are dropped earlier if the disk is nearly full."});
  add_scrub(rows);
  rows.push_back({"expiry.max_batch", "expiry.max_batch", "", kAtRunTime,
                  number(FIELD(expiry.max_batch), 1, 1'000'000),
                  "Maximum number of expired keys that one log entry removes."});
}

void add_acl(Rows& rows) {
  rows.push_back({"acl.file", "aclfile", "", kAtStart, text(FIELD(acl.file)),
                  "File with the initial users, one per line: user <name> <rule> ... It applies "
                  "if the cluster never had users, and after ACL LOAD. ACL SAVE writes it."});
  rows.push_back({"acl.log_max_entries", "acllog-max-len", "", kAtRunTime,
                  number(FIELD(acl.log_max_entries), 0, 100'000),
                  "Maximum number of entries in ACL LOG."});
}

void add_scripts(Rows& rows) {
  rows.push_back(
      {"scripts.max_steps", "scripts.max_steps", "", kAtRunTime,
       noted(FIELD(given.max_steps), number(FIELD(scripts.max_steps), 10'000, 100'000'000'000)),
       "Work after which a Lua script is stopped and rolled back. An instruction is one "
       "step, a command a few hundred. All other writes wait for a script that writes, "
       "about 5 ms for a million steps."});
  rows.push_back(
      {"scripts.max_memory_bytes", "scripts.max_memory_bytes", "", kAtRunTime,
       noted(FIELD(given.max_memory_bytes), bytes(FIELD(scripts.max_memory_bytes), kMiB, kGiB)),
       "Memory after which a Lua script is stopped and rolled back. Unless this is set, a node "
       "allows its clients a quarter of storage.cache_bytes, from 64 MiB to 1 GiB."});
}

void add_watch(Rows& rows) {
  rows.push_back({"watch.enabled", "watch.enabled", "", kAtStart, yes_no(FIELD(watch.enabled)),
                  "Whether to serve __watch__ subscriptions."});
  rows.push_back({"watch.event_queue_size", "watch.event_queue_size", "", kAtStart,
                  number(FIELD(watch.event_queue_size), 1, 100'000'000),
                  "Maximum number of events waiting for one client thread. It reads further events "
                  "from the history."});
  rows.push_back(
      {"watch.watcher_buffer_size", "watch.watcher_buffer_size", "", kAtStart,
       number(FIELD(watch.watcher_buffer_size), 1, 100'000'000),
       "Maximum number of unsent events for one watcher. Their size is also limited, to 1 MiB or "
       "half of server.output_buffer_pubsub. A slower watcher is served from the history."});
  rows.push_back({"watch.enable_metrics", "watch.enable_metrics", "", kAtStart,
                  yes_no(FIELD(watch.enable_metrics)), "Whether INFO includes watch statistics."});
  rows.push_back({"watch.notify_keyspace_events", "notify-keyspace-events", "", kAtRunTime,
                  notify_flags(FIELD(watch.notify_keyspace_events)),
                  "Redis keyspace notifications to publish, in Redis' letters: K and E for the "
                  "__keyspace and __keyevent channels, A for all classes of events except m (a "
                  "read found no key), n (a new key), o (overwritten) and c (another type). Empty "
                  "disables them."});
  rows.push_back({"watch.progress_interval_ms", "watch.progress_interval_ms", "", kAtRunTime,
                  number(FIELD(watch.progress_interval_ms), 100, 86'400'000),
                  "Milliseconds between the `sync` messages that tell a __watch__@ subscription "
                  "how far it has come."});
  rows.push_back({"watch.stalled_reader_timeout_s", "watch.stalled_reader_timeout_s", "",
                  kAtRunTime, number(FIELD(watch.stalled_reader_timeout_s), 0, 86'400),
                  "Seconds after which a watcher is disconnected if data is waiting for it and it "
                  "reads none. 0 disables this."});
  rows.push_back(
      {"watch.history.max_bytes", "watch.history.max_bytes", "", kAtRunTime,
       bytes(FIELD(watch.history.max_bytes), 0, kTiB),
       "Maximum size of the history of changes, from which watches resume and slow ones catch up. "
       "0 disables the history. The leader's setting applies to all nodes of a cluster."});
  rows.push_back({"watch.history.max_age", "watch.history.max_age", "", kAtRunTime,
                  number(FIELD(watch.history.max_age_s), 0, 31'536'000),
                  "Maximum age of changes in the history, in seconds. 0 means no limit. The "
                  "leader's setting applies to all nodes of a cluster."});
}

void add_tracking(Rows& rows) {
  rows.push_back({"tracking.table_max_keys", "tracking-table-max-keys", "", kAtRunTime,
                  number(FIELD(tracking.table_max_keys), 0, kIntMax),
                  "Maximum number of keys remembered for client-side caching (CLIENT TRACKING), "
                  "divided equally among the client threads. Above it, clients are told to forget "
                  "some of them. 0 means no limit."});
}

void add_diagnostics(Rows& rows) {
  auto level = [](LogLevel value) { return static_cast<int64_t>(value); };
  rows.push_back(
      {"log.level", "loglevel", "log-level", kAtRunTime,
       choice(FIELD(log.level), {{"trace", level(LogLevel::kTrace)},
                                 {"debug", level(LogLevel::kDebug)},
                                 {"verbose", level(LogLevel::kDebug)},
                                 {"info", level(LogLevel::kInfo)},
                                 {"notice", level(LogLevel::kInfo)},
                                 {"warning", level(LogLevel::kWarning)},
                                 {"error", level(LogLevel::kError)},
                                 {"critical", level(LogLevel::kCritical)},
                                 {"off", level(LogLevel::kOff)},
                                 {"nothing", level(LogLevel::kOff)}}),
       "Minimum severity of logged messages: trace, debug, info, warning, error, critical or off. "
       "Redis' verbose, notice and nothing are accepted as debug, info and off."});
  rows.push_back({"log.format", "log.format", "", kAtStart,
                  choice(FIELD(log.format), {{"text", static_cast<int64_t>(LogFormat::kText)},
                                             {"json", static_cast<int64_t>(LogFormat::kJson)}}),
                  "Format of the log: text, or json with one object per line."});
  rows.push_back({"log.file", "logfile", "log-file", kAtStart, text(FIELD(log.file)),
                  "File to log to. Empty means standard error."});
  rows.push_back(
      {"log.rotate_bytes", "log.rotate_bytes", "", kAtStart,
       bytes(FIELD(log.rotate_bytes), 0, kTiB),
       "Size at which the log file is renamed and a new one is started. 0 disables rotation."});
  rows.push_back({"log.rotate_files", "log.rotate_files", "", kAtStart,
                  number(FIELD(log.rotate_files), 1, 1000),
                  "Maximum number of renamed log files to keep."});
  rows.push_back({"slowlog.slower_than_us", "slowlog-log-slower-than", "", kAtRunTime,
                  number(FIELD(slowlog.slower_than_us), -1, kIntMax),
                  "Execution time in microseconds from which a command is recorded in SLOWLOG. 0 "
                  "records every command, -1 none."});
  rows.push_back({"slowlog.max_entries", "slowlog-max-len", "", kAtRunTime,
                  number(FIELD(slowlog.max_entries), 0, 1'000'000),
                  "Maximum number of commands in SLOWLOG."});
  rows.push_back(
      {"latency.monitor_threshold_ms", "latency-monitor-threshold", "", kAtRunTime,
       number(FIELD(latency.monitor_threshold_ms), 0, kIntMax),
       "Duration in milliseconds from which an event is recorded in LATENCY. 0 disables it."});
}

Rows make_rows() {
  Rows rows;
  add_listening(rows);
  add_clients(rows);
  add_tls(rows);
  add_acl(rows);
  add_audit(rows);
  add_sentinel(rows);
  add_http(rows);
  add_dns(rows);
  add_services(rows);
  add_consul(rows);
  add_consensus(rows);
  add_log_memory(rows);
  add_reads(rows);
  add_storage(rows);
  add_scripts(rows);
  add_watch(rows);
  add_tracking(rows);
  add_diagnostics(rows);
  add_command_log(rows);
  add_tuning(rows);
  add_redis_options(rows);
  return rows;
}

}  // namespace

std::string Option::long_flag() const {
  std::string flag = path;
  std::replace(flag.begin(), flag.end(), '_', '-');
  return flag;
}

std::string Option::section() const {
  size_t dot = path.rfind('.');
  return dot == std::string::npos ? std::string() : path.substr(0, dot);
}

std::string Option::name() const {
  return path.substr(path.rfind('.') + 1);
}

std::span<const Option> directive_options() {
  // Never destroyed, because an embedded node may still run during exit().
  static const Rows& kRows = *new Rows(make_rows());
  return kRows;
}

std::span<const Option> options() {
  const std::span<const Option> all = directive_options();
  const auto has_value = [](const Option& option) { return option.value.parse != nullptr; };
  return {all.begin(), std::partition_point(all.begin(), all.end(), has_value)};
}

const Option* find_directive(std::string_view name) {
  const std::string wanted = to_lower(name);
  for (const Option& option : directive_options()) {
    if (option.config_name == wanted) return &option;
  }
  return find_path(wanted);
}

std::string_view usual_spelling(std::string_view path) {
  constexpr std::string_view kAround = "raft.";
  const bool nested = path == "raft.watch" || path.starts_with("raft.watch.");
  return path.substr(nested ? kAround.size() : 0);
}

const Option* find_path(std::string_view path) {
  path = usual_spelling(path);
  for (const Option& option : options()) {
    if (option.in_file() && option.path == path) return &option;
  }
  return nullptr;
}

const Option* find_config_name(std::string_view name) {
  const std::string wanted = to_lower(name);
  for (const Option& option : options()) {
    if (option.config_name == wanted) return &option;
  }
  return usual_spelling(wanted) != wanted ? find_path(wanted) : nullptr;
}

namespace {

bool is_inside(const std::filesystem::path& path, const std::filesystem::path& folder) {
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

}  // namespace

std::vector<std::string> validate(const Config& config) {
  std::vector<std::string> errors;
  auto require = [&]<class... Args>(bool fine, fmt::format_string<Args...> sentence,
                                    Args&&... args) {
    if (!fine) errors.push_back(fmt::format(sentence, std::forward<Args>(args)...));
  };
  const Config::Server& server = config.server;
  const Config::Raft& raft = config.raft;
  require(((server.port != 0 || config.tls.port != 0) && !server.bind.empty()) ||
              !server.unix_socket.empty() || config.embedded,
          "nothing to listen on: set server.port and server.bind, or server.unix_socket");
  // sun_path in a unix socket's address has 108 bytes, including the terminating zero.
  constexpr size_t kUnixPathBytesMax = 107;
  require(server.unix_socket.size() <= kUnixPathBytesMax,
          "server.unix_socket is {} bytes long; the system allows {}", server.unix_socket.size(),
          kUnixPathBytesMax);
  const uint64_t bulk_rows = config.storage.max_bulk_rows;
  require(bulk_rows == 0 || bulk_rows >= kBulkRowsMin,
          "storage.max_bulk_rows ({}) must be at least {}, or 0 for no limit", bulk_rows,
          kBulkRowsMin);
  require(server.requirepass.empty() || !config.redis.protects_default_user,
          "server.requirepass would not replace the passwords of the configured default user: use "
          "ACL SETUSER default resetpass >password");
  check_tls(config, errors);
  check_audit(config, errors);
  check_sentinel(config, errors);
  require(!is_inside(backup_folder_of(config), whole_path(config.node.data_dir)),
          "node.backup_dir ({}) must be outside node.data_dir ({})", config.node.backup_dir,
          config.node.data_dir);
  require(raft.tick_ms <= raft.heartbeat_interval_ms,
          "raft.tick_ms ({}) must not be more than raft.heartbeat_interval_ms ({})", raft.tick_ms,
          raft.heartbeat_interval_ms);
  require(
      raft.heartbeat_interval_ms * 2 <= raft.election_timeout_ms,
      "raft.heartbeat_interval_ms ({}) must be at most half of raft.election_timeout_ms ({}), or "
      "one late heartbeat starts an election",
      raft.heartbeat_interval_ms, raft.election_timeout_ms);
  require(
      raft.clock_drift_ms + raft.heartbeat_interval_ms < raft.election_timeout_ms,
      "raft.clock_drift_ms ({}) leaves no lease: with raft.heartbeat_interval_ms ({}) it must be "
      "less than raft.election_timeout_ms ({})",
      raft.clock_drift_ms, raft.heartbeat_interval_ms, raft.election_timeout_ms);
  return errors;
}

}  // namespace kvorum::config
