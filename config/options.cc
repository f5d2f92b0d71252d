#include "config/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <limits>

#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/text.h"
#include "config/write_limits.h"

namespace kvorum::config {

namespace {

void add_listening(Rows& rows) {
  rows.push_back(
      {"server.bind", "bind", "bind", kAtStart, list(FIELD(server.bind)),
       "Addresses to listen on. An address that starts with - is skipped if this machine does not "
       "have it. * means every IPv4 address, and ::* every IPv6 address."});
  rows.push_back({"server.port", "port", "port", kAtStart, number(FIELD(server.port), 0, 65535),
                  "TCP port for clients without TLS. 0 disables this port."});
  rows.push_back(
      {"server.mode", "server.mode", "", kAtStart,
       choice(FIELD(server.mode), {{"standalone", static_cast<int64_t>(ServerMode::kStandalone)},
                                   {"cluster", static_cast<int64_t>(ServerMode::kCluster)}}),
       "How the node presents itself to clients. Choose cluster for Redis Cluster clients, which "
       "then see one shard that owns all slots. Replication works in both modes."});
  rows.push_back({"server.follower_role", "server.follower_role", "", kAtStart,
                  choice(FIELD(server.follower_role),
                         {{"master", static_cast<int64_t>(FollowerRole::kMaster)},
                          {"replica", static_cast<int64_t>(FollowerRole::kReplica)}}),
                  "Role that INFO and HELLO report on a node that is not the leader. In Sentinel "
                  "and cluster mode, such a node always reports replica."});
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
                  cluster_setting("requirepass", secret(FIELD(server.requirepass))),
                  "Password that clients must send with AUTH. Empty sets no password. You can also "
                  "set it with the environment variable KVORUM_SERVER_REQUIREPASS, or as the first "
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
       "Number of client threads, which serve connections. 0 is automatic: (cores - 1) / 2, from "
       "1 to 8, and at most one thread for each 256 MiB of storage.cache_bytes."});
  rows.push_back(
      {"server.max_clients", "maxclients", "max-clients", kAtRunTime,
       number(FIELD(server.max_clients), 1, 1'000'000),
       "Maximum number of simultaneous connections. Further ones are refused with an error."});
  rows.push_back(
      {"server.databases", "databases", "", kAtStart, number(FIELD(server.databases), 1, 1 << 16),
       "Number of databases that clients can select. Use the same number on every node."});
  rows.push_back({"server.idle_timeout_s", "timeout", "", kAtRunTime,
                  number(FIELD(server.idle_timeout_s), 0, kSecondsMax),
                  "Seconds after which an idle connection is closed. 0 disables it. Subscribers "
                  "are never closed for being idle."});
  rows.push_back({"server.tcp_keepalive_s", "tcp-keepalive", "", kAtRunTime,
                  number(FIELD(server.tcp_keepalive_s), 0, 32767),
                  "Seconds of silence after which TCP probes a client. 0 disables it. Applies to "
                  "new connections."});
  rows.push_back(
      {"server.request_timeout_ms", "server.request_timeout_ms", "", kAtRunTime,
       number(FIELD(server.request_timeout_ms), 1, kSecondsMax),
       "Milliseconds that a command may wait for a leader and for its commit before it fails with "
       "an error. The execution time of a large write does not count. Reads of very many elements "
       "wait in a queue, and this timeout also limits that wait."});
  rows.push_back({"server.max_command_bytes", "client-query-buffer-limit", "", kAtRunTime,
                  bytes(FIELD(server.max_command_bytes), kMiB, kGiB),
                  "Maximum size of a command with all its arguments. A longer command closes the "
                  "connection."});
  rows.push_back({"server.max_bulk_bytes", "proto-max-bulk-len", "", kAtRunTime,
                  bytes(FIELD(server.max_bulk_bytes), kMiB, kGiB),
                  "Maximum size of one argument of a command."});
  rows.push_back({"server.max_inflight_bytes", "server.max_inflight_bytes", "", kAtStart,
                  bytes(FIELD(server.max_inflight_bytes), 0, kTiB),
                  "Maximum size of the writes that wait to be logged, for each client thread. "
                  "Above it, the thread stops reading requests. 0 is automatic: the threads share "
                  "a sixteenth of "
                  "storage.cache_bytes, and each gets 1 to 64 MiB."});
  rows.push_back(
      {"server.max_pending_bytes", "maxmemory-clients", "", kAtRunTime,
       bytes(FIELD(server.max_pending_bytes), 0, kTiB),
       "Maximum total size of pending client data: incomplete or waiting commands, and unread "
       "replies. Above it, the clients with the most pending data get an error or are closed. 0 is "
       "automatic: a "
       "quarter of the machine's memory, up to 1280 MiB (256 MiB if storage.cache_bytes is "
       "set), but never less than a quarter of storage.cache_bytes."});
  rows.push_back({"server.max_subscription_bytes", "server.max_subscription_bytes", "", kAtRunTime,
                  bytes(FIELD(server.max_subscription_bytes), kMiB, kTiB),
                  "Maximum memory for the channels, patterns and watches of one connection. Each "
                  "takes about 600 bytes plus four times the length of its name."});
  rows.push_back(
      {"server.max_compared_patterns", "server.max_compared_patterns", "", kAtRunTime,
       number(FIELD(server.max_compared_patterns), 0, kSecondsMax),
       "Maximum number of complex patterns that one connection may subscribe to. A pattern is "
       "complex if it has a wildcard other than a final *. Every message and change is compared "
       "with every complex pattern. Other patterns cost nothing until they match."});
  rows.push_back({"server.output_buffer_normal", "server.output_buffer_normal", "", kAtRunTime,
                  limit(FIELD(server.output_buffer_normal)),
                  "Limits for the unsent replies of a client: hard limit, soft limit and seconds. "
                  "The client is closed when its replies reach the hard limit, or stay above the "
                  "soft limit for that many seconds. A size of 0 means no limit."});
  rows.push_back({"server.output_buffer_pubsub", "server.output_buffer_pubsub", "", kAtRunTime,
                  limit(FIELD(server.output_buffer_pubsub)),
                  "Like server.output_buffer_normal, for clients that subscribe to channels, "
                  "patterns or watches."});
}

void add_node(Rows& rows) {
  rows.push_back(
      {"node.data_dir", "dir", "data-dir", kAtStart, path(FIELD(node.data_dir)),
       "Folder for the log and the data. Created if missing. Only one node can use it at a time."});
  rows.push_back({"node.backup_dir", "node.backup_dir", "", kAtStart, text(FIELD(node.backup_dir)),
                  "Folder that RAFT BACKUP writes to, outside node.data_dir. Empty means the name "
                  "of node.data_dir with -backups appended."});
  rows.push_back(
      {"node.site", "node.site", "site", kAtStart, site_name(FIELD(node.site)),
       "Name of the data centre or zone in which this node runs. RAFT MOVE and a takeover choose "
       "the voters by site. Empty means that the node belongs to no named site."});
  rows.push_back(
      {"node.rdb_format", "node.rdb_format", "", kAtRunTime,
       choice(FIELD(node.rdb_format), {{"redis", static_cast<int64_t>(RdbFormat::kRedis)},
                                       {"valkey", static_cast<int64_t>(RdbFormat::kValkey)}}),
       "Server for which RDB exports are written: redis or valkey. It matters only for hash fields "
       "that expire, which the two servers store differently."});
}

void add_consensus(Rows& rows) {
  rows.push_back({"raft.tick_ms", "raft.tick_ms", "", kAtStart,
                  number(FIELD(raft.tick_ms), 1, 1000),
                  "Resolution of Raft's timers, in milliseconds."});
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
       "Milliseconds that a leader waits for its own disk to store a write that a majority has "
       "already stored. The leader then hands over to another node. It also hands over if its disk "
       "stays much slower than the others. 0 disables both rules."});
  rows.push_back(
      {"raft.peer_port", "raft.peer_port", "peer-port", kAtStart,
       number(FIELD(raft.peer_port), 0, 65535),
       "TCP port for the other members. 0 is automatic: server.port + 1000, or tls.port + 1000 "
       "if server.port is 0."});
  rows.push_back(
      {"raft.join", "raft.join", "join", kAtStart, words(FIELD(raft.join)),
       "Peer addresses (host:port) of all members, separated by commas. Include this node, so that "
       "all members can use the same list. A node with an empty data folder joins the cluster of "
       "the listed nodes, or creates a cluster with them if none has data. If the list is empty, "
       "such a node creates its own cluster at once."});
  rows.push_back(
      {"raft.replica", "raft.replica", "replica", kAtStart, yes_no(FIELD(raft.replica)),
       "Whether a node with an empty data folder joins as a read replica, which has no vote. After "
       "the node has joined, use RAFT PROMOTE, RAFT DEMOTE or RAFT MOVE instead."});
  rows.push_back({"raft.advertise", "raft.advertise", "", kAtStart, text(FIELD(raft.advertise)),
                  "Address (host:port) at which other members reach this node. Empty means the "
                  "peer port at the first address of server.bind. If that is a wildcard address, "
                  "the node uses its own entry in raft.join, or else the address from which it "
                  "reaches the listed nodes, or else its host name."});
  rows.push_back({"raft.advertise_client", "raft.advertise_client", "", kAtStart,
                  text(FIELD(raft.advertise_client)),
                  "Address (host:port) at which clients reach this node. Sentinel clients, Cluster "
                  "clients and RAFT MEMBERS see this address. Empty means the host of "
                  "raft.advertise with server.port, unless Redis' options announce another."});
  rows.push_back({"raft.secret", "raft.secret", "", kAtRunTime, secret(FIELD(raft.secret)),
                  "Secret with which the members authenticate each other. Use a long, random text. "
                  "If it is empty, the members generate a secret. Once clients must log in, give a "
                  "new member the reply of RAFT SECRET here. You can also set it with "
                  "KVORUM_RAFT_SECRET or KVORUM_RAFT_SECRET_FILE."});
  rows.push_back({"raft.snapshot_bytes_per_second", "raft.snapshot_bytes_per_second", "", kAtStart,
                  bytes(FIELD(raft.snapshot_bytes_per_second), 0, kTiB),
                  "Maximum rate at which a snapshot is sent to a member. The limit keeps the "
                  "transfer from slowing down writes. 0 means no limit."});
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
  rows.push_back(
      {"raft.max_uncommitted_bytes", "raft.max_uncommitted_bytes", "", kAtStart,
       bytes(FIELD(raft.max_uncommitted_bytes), 0, kTiB),
       "Maximum total size of uncommitted writes. Further writes wait. 0 is automatic: an "
       "eighth of storage.cache_bytes, from 4 to 64 MiB."});
  rows.push_back({"raft.max_tail_bytes", "raft.max_tail_bytes", "", kAtStart,
                  bytes(FIELD(raft.max_tail_bytes), 0, kTiB),
                  "Maximum size of applied log entries kept in memory for nodes that are behind. A "
                  "node that is further behind receives a snapshot. 0 is automatic: an eighth of "
                  "storage.cache_bytes, from 4 to 128 MiB."});
  rows.push_back(
      {"raft.max_catch_up_bytes", "raft.max_catch_up_bytes", "", kAtStart,
       bytes(FIELD(raft.max_catch_up_bytes), 0, kTiB),
       "Maximum size of the log that is kept on disk while a node receives a snapshot and catches "
       "up. If clients write more meanwhile, that node needs another snapshot. This log never "
       "takes more than half of the free disk space. 0 sets no further limit."});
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
                  "Consistency level of reads on new connections. A client can choose another "
                  "level with CLIENT CONSISTENCY."});
}

void add_scrub(Rows& rows) {
  rows.push_back({"storage.scrub_interval_s", "storage.scrub_interval_s", "", kAtRunTime,
                  number(FIELD(storage.scrub_interval_s), 0, kSecondsMax),
                  "Seconds between scrubs, which read the whole store from the disk to find "
                  "damage. With 0, a scrub runs only on demand: for RAFT CHECK, for a backup, or "
                  "if a copy turns out to be damaged."});
  rows.push_back({"storage.scrub_bytes_per_second", "storage.scrub_bytes_per_second", "",
                  kAtRunTime, bytes(FIELD(storage.scrub_bytes_per_second), 0, kTiB),
                  "Maximum rate at which a periodic scrub reads the disk. 0 means no limit."});
}

void add_storage(Rows& rows) {
  rows.push_back(
      {"storage.cache_bytes", "storage.cache_bytes", "", kAtStart,
       bytes(FIELD(storage.cache_bytes), 0, 10 * kTiB),
       "The node's memory budget for data, the log and events. The data on disk may be far larger. "
       "0 is automatic: (memory - 1 GiB) / 2, but at least 256 MiB, or half of the memory if there "
       "is less "
       "than 512 MiB. The memory is what the machine, its container and ulimit allow."});
  rows.push_back({"storage.max_key_bytes", "storage.max_key_bytes", "", kAtStart,
                  bytes(FIELD(storage.max_key_bytes), 1, kMiB), "Maximum size of a key."});
  rows.push_back({"storage.max_value_bytes", "storage.max_value_bytes", "", kAtStart,
                  bytes(FIELD(storage.max_value_bytes), 1, kGiB / 2),
                  "Maximum size of a string, or of one element of a collection."});
  rows.push_back(
      {"storage.max_bulk_rows", "storage.max_bulk_rows", "", kAtRunTime,
       number(FIELD(storage.max_bulk_rows), 0, kTiB),
       "Maximum number of elements that a write such as SUNIONSTORE or COPY may change without "
       "naming them. Set it to keep such writes short, because all other writes wait for them. A "
       "member of a sorted set counts as 3. Use at least 16384, or 0 for no limit."});
  rows.push_back(
      {"storage.checkpoint_interval_s", "storage.checkpoint_interval_s", "", kAtRunTime,
       number(FIELD(storage.checkpoint_interval_s), 1, kSecondsMax),
       "Seconds between checkpoints of the data, if there were writes. After a burst "
       "of writes, one is taken once the node has been quiet for a twentieth of this time."});
  rows.push_back({"storage.checkpoint_log_bytes", "storage.checkpoint_log_bytes", "", kAtRunTime,
                  bytes(FIELD(storage.checkpoint_log_bytes), kMiB, kTiB),
                  "Amount of new log after which a checkpoint is taken early. The node caps it at "
                  "half of storage.cache_bytes. A restart replays at most about this much log."});
  rows.push_back({"storage.wal_segment_bytes", "storage.wal_segment_bytes", "", kAtStart,
                  bytes(FIELD(storage.wal_segment_bytes), kMiB, kGiB),
                  "Size of one file of the write-ahead log."});
  rows.push_back(
      {"storage.min_free_bytes", "storage.min_free_bytes", "", kAtRunTime,
       noted(FIELD(given.min_free_bytes), bytes(FIELD(storage.min_free_bytes), 0, kTiB)),
       "Free disk space below which writes fail with NOSPACE; reads continue. On a disk below "
       "256 MiB, the default is a quarter of the disk. Up to 64 MiB more are reserved in a file in "
       "the data folder, in case other programs fill the disk."});
  rows.push_back({"storage.archive_log_bytes", "storage.archive_log_bytes", "", kAtStart,
                  bytes(FIELD(storage.archive_log_bytes), 0, kTiB),
                  "Maximum size of the log that is kept for an archiver (kvorum backup --archive) "
                  "that is behind. The entries are dropped earlier if the disk is nearly full."});
  add_scrub(rows);
  rows.push_back({"expiry.max_batch", "expiry.max_batch", "", kAtRunTime,
                  number(FIELD(expiry.max_batch), 1, 1'000'000),
                  "Maximum number of expired keys that one log entry removes."});
}

void add_acl(Rows& rows) {
  rows.push_back({"acl.file", "aclfile", "", kAtStart, text(FIELD(acl.file)),
                  "File with users, one per line: user <name> <rule> ... A start applies the lines "
                  "that were edited since the previous start. ACL LOAD applies the whole file, and "
                  "ACL SAVE writes "
                  "it. Empty means no file; users are replicated and durable without one."});
  rows.push_back({"acl.log_max_entries", "acllog-max-len", "", kAtRunTime,
                  number(FIELD(acl.log_max_entries), 0, 100'000),
                  "Maximum number of entries in ACL LOG."});
}

void add_scripts(Rows& rows) {
  rows.push_back(
      {"scripts.max_steps", "scripts.max_steps", "", kAtRunTime,
       number(FIELD(scripts.max_steps), 10'000, 100'000'000'000),
       "Number of steps after which a Lua script is stopped and rolled back. A Lua instruction is "
       "one step, and a command is a few hundred. All other writes wait for a script that writes. "
       "A million steps take about 5 ms."});
  rows.push_back(
      {"scripts.max_memory_bytes", "scripts.max_memory_bytes", "", kAtRunTime,
       noted(FIELD(given.max_memory_bytes), bytes(FIELD(scripts.max_memory_bytes), kMiB, kGiB)),
       "Memory use at which a Lua script is stopped and rolled back. If you do not set this "
       "option, the limit is a quarter of storage.cache_bytes, from 64 MiB to 1 GiB. With less "
       "than 512 MiB of memory, it is 32 MiB."});
}

void add_watch(Rows& rows) {
  rows.push_back({"watch.enabled", "watch.enabled", "", kAtStart, yes_no(FIELD(watch.enabled)),
                  "Whether to serve __watch__ subscriptions."});
  rows.push_back({"watch.event_queue_size", "watch.event_queue_size", "", kAtStart,
                  number(FIELD(watch.event_queue_size), 1, 100'000'000),
                  "Maximum number of events waiting for one client thread. A thread that falls "
                  "further behind reads the events from the history."});
  rows.push_back({"watch.watcher_buffer_size", "watch.watcher_buffer_size", "", kAtStart,
                  number(FIELD(watch.watcher_buffer_size), 1, 100'000'000),
                  "Maximum number of unsent events for one watcher. Their size is also limited, by "
                  "server.output_buffer_pubsub. A slower watcher is served from the history."});
  rows.push_back({"watch.enable_metrics", "watch.enable_metrics", "", kAtStart,
                  yes_no(FIELD(watch.enable_metrics)), "Whether INFO includes watch statistics."});
  rows.push_back(
      {"watch.notify_keyspace_events", "notify-keyspace-events", "", kAtRunTime,
       cluster_setting("notify-keyspace-events", notify_flags(FIELD(watch.notify_keyspace_events))),
       "Redis keyspace notifications to publish, in Redis' letters. K and E select the __keyspace "
       "and __keyevent channels. A selects all classes of events except m (a read found no key), n "
       "(new key), o (overwritten) and c (type changed). Empty disables the notifications."});
  rows.push_back({"watch.progress_interval_ms", "watch.progress_interval_ms", "", kAtRunTime,
                  number(FIELD(watch.progress_interval_ms), 100, 86'400'000),
                  "Milliseconds between the `sync` messages that report the progress of a "
                  "__watch__@ subscription."});
  rows.push_back({"watch.stalled_reader_timeout_s", "watch.stalled_reader_timeout_s", "",
                  kAtRunTime, number(FIELD(watch.stalled_reader_timeout_s), 0, 86'400),
                  "Seconds after which a watcher is disconnected if data is waiting for it and it "
                  "reads none. 0 disables this."});
  rows.push_back(
      {"watch.history.max_bytes", "watch.history.max_bytes", "", kAtRunTime,
       noted(FIELD(given.history_max_bytes), bytes(FIELD(watch.history.max_bytes), 0, kTiB)),
       "Maximum size of the history of changes, from which watches resume and slow "
       "watchers catch up. 0 disables the history. On a disk below 512 MiB, the default "
       "is an eighth of the disk. The leader's setting applies to all nodes of a cluster."});
  rows.push_back({"watch.history.max_age", "watch.history.max_age", "", kAtRunTime,
                  number(FIELD(watch.history.max_age_s), 0, 31'536'000),
                  "Maximum age of changes in the history, in seconds. 0 means no limit. The "
                  "leader's setting applies to all nodes of a cluster."});
  rows.push_back({"watch.history.versioned_prefixes", "watch.history.versioned_prefixes", "",
                  kAtRunTime,
                  cluster_setting("watch.history.versioned_prefixes",
                                  key_prefixes(FIELD(watch.history.versioned_prefixes))),
                  "Prefixes of the keys whose values and replaced values the history records, in "
                  "all databases. A final * is ignored, so * means all keys. Of other keys, the "
                  "history records only the events, so an empty list keeps no values. The list "
                  "applies to the whole cluster."});
  rows.push_back({"watch.history.secret_prefixes", "watch.history.secret_prefixes", "", kAtRunTime,
                  cluster_setting("watch.history.secret_prefixes",
                                  key_prefixes(FIELD(watch.history.secret_prefixes))),
                  "Prefixes of the keys whose values the history never records, even under "
                  "watch.history.versioned_prefixes. A final * is ignored. An empty list makes no "
                  "exception. The list applies to "
                  "the whole cluster."});
}

void add_tracking(Rows& rows) {
  rows.push_back({"tracking.table_max_keys", "tracking-table-max-keys", "", kAtRunTime,
                  number(FIELD(tracking.table_max_keys), 0, kIntMax),
                  "Maximum number of keys remembered for client-side caching (CLIENT TRACKING), "
                  "divided equally among the client threads. Above it, the node invalidates some "
                  "keys in the clients' caches. It also does so once their names take half of "
                  "server.max_pending_bytes. 0 means any number of keys."});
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
  add_etcd(rows);
  add_node(rows);
  add_consensus(rows);
  add_log_memory(rows);
  add_reads(rows);
  add_storage(rows);
  add_scripts(rows);
  add_cache(rows);
  add_watch(rows);
  add_tracking(rows);
  add_diagnostics(rows);
  add_command_log(rows);
  add_announcements(rows);
  add_tuning(rows);
  add_redis_settings(rows);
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
  const std::string wanted = lower_case(name);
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
  const std::string wanted = lower_case(name);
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
  for (const DatabaseLimit& own : config.cache.databases) {
    require(own.database < server.databases,
            "cache.databases lists database {}, but server.databases allows only 0 to {}",
            own.database, server.databases - 1);
  }
  require(config.etcd.database == 0 || config.etcd.database >= server.databases,
          "etcd.database must not be a database for Redis' keys: choose {} or higher",
          server.databases);
  check_tls(config, errors);
  check_ignored_protection(config, errors);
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
