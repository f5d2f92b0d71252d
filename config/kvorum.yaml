# All options of kvorum, with their defaults as comments. Every option is also a flag, with
# dashes instead of underscores: --server.io-threads 2. Flags override this file. Options
# marked CONFIG SET can also be changed at run time, under the name given there. CONFIG
# REWRITE saves such changes to this file. Sizes accept KiB, MiB and GiB (kb, mb and gb mean
# the same).

server:
  # Addresses to listen on. An address that starts with - may be missing on this machine. * means
  # every IPv4 address, ::* every IPv6 address.
  #bind: ["127.0.0.1", "-::1"]

  # TCP port for clients. 0 disables TCP.
  #port: 6379

  # How the node presents itself: standalone, or cluster for clients of Redis Cluster. They see one
  # shard that owns all slots.
  #mode: standalone

  # What INFO and HELLO call a node that is not the leader: master or replica. In Sentinel and
  # cluster mode, it is always a replica.
  #follower_role: master

  # Path of an additional unix socket to listen on. Empty disables it.
  #unix_socket: ""

  # Permissions of the unix socket, in octal. 0 applies the umask.
  #unix_socket_perm: 0

  # Maximum number of connections waiting to be accepted. The kernel's somaxconn limits it too.
  #tcp_backlog: 511

  # Whether to refuse clients on other machines while no password is set.
  # CONFIG SET protected-mode
  #protected_mode: true

  # Password that clients must send with AUTH. Empty disables it. It can also be set with the
  # environment variable KVORUM_SERVER_REQUIREPASS, or as the first line of the file named by
  # KVORUM_SERVER_REQUIREPASS_FILE.
  # CONFIG SET requirepass
  #requirepass: ""

  # File to write the process id to. Empty disables it.
  #pid_file: ""

  # Who may use DEBUG, which can block all other clients: no (nobody), local (clients on this
  # machine) or yes (everybody).
  #enable_debug_command: no

  # Number of threads that serve client connections. With 0, it follows the available cores.
  #io_threads: 0

  # Maximum number of simultaneous connections. Further ones are refused with an error.
  # CONFIG SET maxclients
  #max_clients: 10000

  # Number of databases that clients can select. Every node should have the same.
  #databases: 16

  # Seconds after which an idle connection is closed. 0 disables it. Subscribers are never closed
  # for being idle.
  # CONFIG SET timeout
  #idle_timeout_s: 0

  # Seconds of silence after which TCP probes a client. 0 disables it. Applies to new connections.
  # CONFIG SET tcp-keepalive
  #tcp_keepalive_s: 300

  # Milliseconds that a command may wait for a leader and for its commit before it fails with an
  # error. The time that a large write takes does not count. Reads of very many elements run one
  # after the other, and wait no longer for each other.
  # CONFIG SET server.request_timeout_ms
  #request_timeout_ms: 5000

  # Maximum size of a command with all its arguments. A longer command closes the connection.
  # CONFIG SET client-query-buffer-limit
  #max_command_bytes: 520MiB

  # Maximum size of one argument of a command.
  # CONFIG SET proto-max-bulk-len
  #max_bulk_bytes: 512MiB

  # Maximum total size of writes waiting to be logged. Above it, connections are not read until
  # there is room. 0 means a sixteenth of the cache, at most 64 MiB.
  #max_inflight_bytes: 0

  # Maximum total size of pending client data: incomplete or waiting commands, and unread replies.
  # Above it, the clients with the most pending data are closed. 0 means a quarter of
  # storage.cache_bytes, but at least 1280 MiB (256 MiB if that option is set) or a quarter of the
  # memory.
  # CONFIG SET maxmemory-clients
  #max_pending_bytes: 0

  # Maximum memory for the channels, patterns and watches of one connection. Each takes about 600
  # bytes plus four times the length of its name.
  # CONFIG SET server.max_subscription_bytes
  #max_subscription_bytes: 64MiB

  # Maximum number of complex patterns per connection: those with more than a * at their end. Every
  # message and change is compared with each of them. Simpler patterns cost nothing until they
  # match.
  # CONFIG SET server.max_compared_patterns
  #max_compared_patterns: 1000

  # Limits for the unsent replies of a client. It is closed when they reach the first size, or stay
  # above the second size for the given number of seconds. 0 means no limit.
  # CONFIG SET server.output_buffer_normal
  #output_buffer_normal: 0 0 0

  # Like server.output_buffer_normal, for clients that subscribe to channels, patterns or watches.
  # CONFIG SET server.output_buffer_pubsub
  #output_buffer_pubsub: 32MiB 8MiB 60

tls:
  # TCP port for clients that use TLS. 0 disables it. To allow only TLS, also set server.port to 0.
  #port: 0

  # PEM file with this node's certificate, followed by any intermediate ones. All files of this
  # section are reloaded when they change.
  # CONFIG SET tls-cert-file
  #cert_file: ""

  # PEM file with the key of tls.cert_file.
  # CONFIG SET tls-key-file
  #key_file: ""

  # PEM file with the authorities that sign the certificates of clients.
  # CONFIG SET tls-ca-cert-file
  #ca_file: ""

  # Whether clients need a certificate: yes, no or optional. With optional, a client may have none,
  # but an invalid one is refused.
  # CONFIG SET tls-auth-clients
  #auth_clients: yes

  # The field of a client's certificate that logs it in as the user of that name: CN, URI or off.
  # CONFIG SET tls-auth-clients-user
  #auth_clients_user: off

  # Allowed versions: TLSv1.2, TLSv1.3 or both.
  # CONFIG SET tls-protocols
  #protocols: ["TLSv1.2", "TLSv1.3"]

  # Whether members use TLS with each other, and accept nothing else. It must be the same on all
  # members.
  #peers: false

  # PEM file with the certificate that this node shows to other members. It must be valid for both
  # servers and clients. Empty means tls.cert_file.
  # CONFIG SET tls.peer_cert_file
  #peer_cert_file: ""

  # PEM file with the key of tls.peer_cert_file. Empty means tls.key_file.
  # CONFIG SET tls.peer_key_file
  #peer_key_file: ""

  # PEM file with the authorities that sign the certificates of members. The peer port accepts every
  # certificate that they sign, so use them for nothing else.
  # CONFIG SET tls.peer_ca_file
  #peer_ca_file: ""

  # Passphrase of the keys, if they are encrypted. It can also be set with KVORUM_TLS_KEY_PASSWORD
  # or KVORUM_TLS_KEY_PASSWORD_FILE.
  # CONFIG SET tls-key-file-pass
  #key_password: ""

  # Folder with further authorities for clients, prepared with openssl rehash.
  # CONFIG SET tls-ca-cert-dir
  #ca_folder: ""

  # Allowed ciphers of TLS 1.2, as a list for OpenSSL. Empty means ECDHE with AES-GCM or ChaCha20.
  # CONFIG SET tls-ciphers
  #ciphers: ""

  # Allowed cipher suites of TLS 1.3, separated by colons. Empty means OpenSSL's.
  # CONFIG SET tls-ciphersuites
  #ciphersuites: ""

acl:
  # File with the initial users, one per line: user <name> <rule> ... It applies if the cluster
  # never had users, and after ACL LOAD. ACL SAVE writes it.
  #file: ""

  # Maximum number of entries in ACL LOG.
  # CONFIG SET acllog-max-len
  #log_max_entries: 128

audit:
  # File that gets a line of JSON for each change of users, options, members and audited keys. Empty
  # disables the audit log. Set it on every member.
  #file: ""

  # Prefixes of the keys whose changes are audited, in all databases. A final * is ignored, so *
  # means all keys.
  #prefixes: []

  # Maximum size of the records that wait for audit.file. Further ones are dropped, and the file
  # says how many.
  #queue_bytes: 32MiB

sentinel:
  # Port on which this node answers like a Redis Sentinel, at the addresses of server.bind. Clients
  # usually expect 26379. 0 disables it.
  #port: 0

  # Name under which Sentinel clients ask for the leader.
  #master_name: "mymaster"

  # Password of the Sentinel port. If empty, this port needs no login, even if the data port does.
  # It only shows the addresses and states of the members.
  #password: ""

  # Whether the Sentinel port speaks only TLS, with the settings of tls.port.
  #tls: false

  # Where clients reach the members' Sentinel ports, as host:port=host:port: a member's
  # raft.advertise_client, then its Sentinel. Members that are not listed are assumed to have the
  # same distance between the two ports as this node.
  #advertise: []

http:
  # Port for metrics, health checks and the dashboard. 0 disables it.
  #port: 0

  # Addresses of the HTTP port, in the format of server.bind.
  #bind: ["127.0.0.1", "-::1"]

  # Host names under which the dashboard and its API may be used, besides localhost and IP
  # addresses.
  #hosts: []

  # Whether the HTTP port speaks only HTTPS, with tls.cert_file and tls.key_file.
  #tls: false

  # Whether HTTPS clients need a certificate from tls.ca_file: no, optional or yes.
  #auth_clients: no

  # Maximum number of simultaneous HTTP connections. Beyond it, a new connection replaces an idle
  # one.
  #max_connections: 1000

dns:
  # UDP and TCP port for DNS queries. 0 disables it.
  #port: 0

  # Addresses of the DNS port, in the format of server.bind.
  #bind: ["127.0.0.1", "-::1"]

  # Prefix of the keys that hold DNS records, as in dns.example.com/A.
  #record_prefix: "dns."

  # Zone in which services appear.
  #domain: "service.kvorum"

  # Zones to serve, besides dns.domain and the names that have an SOA record.
  #zones: []

  # Name of this server in generated SOA and NS records.
  #nameserver: "localhost"

  # Seconds for which resolvers may cache a record, unless its key expires earlier.
  #ttl: 30

  # Seconds for which resolvers may cache that a record does not exist.
  #negative_ttl: 1

  # Milliseconds without a leader after which the node answers SERVFAIL.
  #max_stale: 10000

  # Whether to keep answering beyond dns.max_stale.
  #serve_stale: false

  # Maximum number of UDP answers per second to one network that is not trusted. 0 disables the
  # limit.
  #rate_limit: 1000

  # Networks without a rate limit, such as 10.0.0.0/8. If empty, loopback and private networks are
  # trusted, unless dns.rate_limit is below its default.
  #trusted_networks: []

  # Servers that may transfer zones and are notified of changes, as ip or ip:port.
  #secondaries: []

  # The DNS port logs in as this user to read and update its keys.
  #user: "default"

  # Password of dns.user. If empty, the default user logs in with server.requirepass.
  #password: ""

  # Key that signs transfers and NOTIFY, as [algorithm:]name:secret with the secret in base64. With
  # it, unsigned transfers are refused.
  #tsig_key: ""

  # Key that dynamic updates must be signed with, in the format of dns.tsig_key. Without it, updates
  # are refused.
  #update_key: ""

  # Records that dynamic updates may change, as name or name/type, where one label may be *. If
  # empty, all may be changed.
  #update_names: []

  # Maximum memory for DNS records. Beyond it, the largest services are left out. 0 means half of
  # storage.cache_bytes, but at least 256 MiB.
  #cache_bytes: 0

services:
  # Prefix of the keys that hold instances of services. It also counts with a leading slash.
  #prefix: "services/"

  # Which keys are instances. all: every key that holds an address, a host, a URL or JSON with a
  # host. auto: the same without nested settings, such as web/config/database. plain: only named
  # instances with an address or host:port.
  #instances: auto

  # Milliseconds that registrations get to renew after the cluster was unavailable. 0 lets them
  # expire like other keys.
  #grace_ms: 10000

  # Networks to which HTTP and TCP checks may connect, such as 10.0.0.0/8. If there are none, these
  # checks do not run.
  #check_networks: []

  # Certificate authorities that HTTPS checks trust. If empty, those of the system.
  #check_ca_file: ""

  # Health checks and the Consul port log in as this user to maintain the registry.
  #user: "default"

  # Password of services.user. If empty, the default user logs in with server.requirepass.
  #password: ""

consul:
  # Port for Consul's HTTP API, usually 8500. 0 disables it.
  #port: 0

  # Addresses of the Consul port, in the format of server.bind.
  #bind: ["127.0.0.1", "-::1"]

  # Host names under which browsers may use the Consul port, besides localhost and IP addresses.
  #hosts: []

  # Whether the Consul port speaks only HTTPS, with tls.cert_file, tls.key_file and
  # http.auth_clients.
  #tls: false

  # Maximum number of simultaneous connections to the Consul port. Each blocking query needs one.
  #max_connections: 10000

  # Prefix of the keys that hold Consul's KV entries and sessions.
  #prefix: "consul/"

  # Name of the datacenter that the Consul port reports.
  #datacenter: "dc1"

  # Name of the common node, which has the instances of loopback callers and of Redis clients. Give
  # all members the same.
  #node_name: "kvorum"

  # Whether callers on other machines register on the common node too, instead of on a node for
  # their IP address. Set it behind a proxy.
  #shared_agent: false

node:
  # Folder for the log and the data. Created if missing. Only one node can use it at a time.
  #data_dir: "data"

  # Folder that RAFT BACKUP writes to, outside node.data_dir. Empty means the name of node.data_dir
  # with -backups appended.
  #backup_dir: ""

  # Name of the data centre or zone in which this node runs. RAFT MOVE and a takeover choose the
  # voters by it.
  #site: ""

  # Which server can load an exported RDB file if hash fields expire: redis or valkey.
  # CONFIG SET node.rdb_format
  #rdb_format: redis

raft:
  # Milliseconds per tick, the resolution of the times below.
  #tick_ms: 10

  # Milliseconds between the leader's heartbeats.
  #heartbeat_interval_ms: 50

  # Milliseconds without a leader before a node starts an election. The actual timeout is random, up
  # to twice as long.
  #election_timeout_ms: 300

  # Milliseconds that the clocks of two nodes may drift apart during one election timeout. The
  # leader's lease is shortened by this time.
  #clock_drift_ms: 60

  # Milliseconds that a leader waits for its disk while a majority of the other nodes has stored the
  # same write. Then another node takes over, as it does if the leader's disk stays much slower than
  # theirs. 0 disables both.
  #disk_stall_ms: 2000

  # TCP port for the other members. 0 means server.port + 1000, or tls.port + 1000 if server.port is
  # 0.
  #peer_port: 0

  # Peer addresses (host:port) of the members, this node included, so all can have the same list. A
  # node with an empty data folder joins their cluster, or founds one if all of them are empty.
  # Without a list it founds a cluster at once.
  #join: ""

  # Whether a node with an empty data folder joins as a read replica, which gets no vote. Later the
  # cluster decides: see RAFT PROMOTE, DEMOTE and MOVE.
  #replica: false

  # host:port at which other members reach this node. Empty means the peer port at the first address
  # of server.bind. If that means every address, it is the entry of raft.join that is on this
  # machine, or else the address from which it reaches that list, or its name.
  #advertise: ""

  # host:port at which clients reach this node, as announced to Sentinel and Cluster clients and
  # shown by RAFT MEMBERS. Empty means the host of raft.advertise with server.port.
  #advertise_client: ""

  # Secret shared by all members. It should be long and random. Without one, no node may connect
  # while server.requirepass is set, and only nodes on the same machine while server.protected_mode
  # is on. It can also be set with KVORUM_RAFT_SECRET or KVORUM_RAFT_SECRET_FILE, like
  # server.requirepass.
  # CONFIG SET raft.secret
  #secret: ""

  # Maximum rate at which a snapshot is sent to a member, so that writes do not suffer. 0 means no
  # limit.
  #snapshot_bytes_per_second: 64MiB

  # Whether to keep the cluster's feature level as it is. Set it on any member before an upgrade, so
  # that you can still return to the previous version.
  # CONFIG SET raft.hold_feature_level
  #hold_feature_level: false

  # Seconds between comparisons of the data on all members, which run in small steps. A member that
  # differs from the majority receives the majority's data. 0 compares only on RAFT CHECK.
  # CONFIG SET raft.check_interval_s
  #check_interval_s: 300

  # Maximum total size of uncommitted writes. Further writes wait. 0 means an eighth of the cache,
  # at most 64 MiB.
  #max_uncommitted_bytes: 0

  # Maximum size of applied log entries kept in memory for nodes that are behind. A node that is
  # further behind receives a snapshot. 0 means an eighth of the cache, at most 128 MiB.
  #max_tail_bytes: 0

  # Maximum size of the log that is kept on disk while a node receives a snapshot and catches up
  # after it. If more is written meanwhile, it needs another snapshot. At most half of the free disk
  # is used; 0 means only that limit.
  #max_catch_up_bytes: 0

reads:
  # Consistency of new connections until they change it with CLIENT CONSISTENCY.
  # CONFIG SET reads.default_consistency
  #default_consistency: lease

storage:
  # The node's memory budget: for data, the log and events. There may be far more data on disk. 0
  # means half of the memory beyond the first GiB that the machine, its container and ulimit allow,
  # but at least 256 MiB or half of that memory.
  #cache_bytes: 0

  # Maximum size of a key.
  #max_key_bytes: 64KiB

  # Maximum size of a value.
  #max_value_bytes: 512MiB

  # How many elements a write such as SUNIONSTORE or COPY may change that are not among its
  # arguments. A member of a sorted set counts as 3. All other writes wait meanwhile. At least
  # 16384, or 0 for no limit.
  # CONFIG SET storage.max_bulk_rows
  #max_bulk_rows: 0

  # Seconds between checkpoints of the data, if there were writes.
  # CONFIG SET storage.checkpoint_interval_s
  #checkpoint_interval_s: 60

  # Bytes of log after which a checkpoint is taken early, at most half of storage.cache_bytes. A
  # restart replays at most about this much.
  # CONFIG SET storage.checkpoint_log_bytes
  #checkpoint_log_bytes: 256MiB

  # Size of one file of the write-ahead log.
  #wal_segment_bytes: 64MiB

  # Free disk space below which writes fail with NOSPACE; reads continue. Up to 64 MiB of it are
  # reserved in a file in the data folder, in case other programs fill the disk.
  # CONFIG SET storage.min_free_bytes
  #min_free_bytes: 64MiB

  # Size up to which the write-ahead log keeps entries that an archive (kvorum backup --archive)
  # lacks. They are dropped earlier if the disk is nearly full.
  #archive_log_bytes: 1GiB

  # Seconds between scrubs, which read the whole store from the disk to find damage. 0 scrubs only
  # on RAFT CHECK, or if a copy turns out to be damaged.
  # CONFIG SET storage.scrub_interval_s
  #scrub_interval_s: 86400

  # Maximum speed of the regular scrub. 0 means no limit.
  # CONFIG SET storage.scrub_bytes_per_second
  #scrub_bytes_per_second: 16MiB

expiry:
  # Maximum number of expired keys that one log entry removes.
  # CONFIG SET expiry.max_batch
  #max_batch: 1000

scripts:
  # Work after which a Lua script is stopped and rolled back. An instruction is one step, a command
  # a few hundred. All other writes wait for a script that writes, about 5 ms for a million steps.
  # CONFIG SET scripts.max_steps
  #max_steps: 1000000000

  # Memory after which a Lua script is stopped and rolled back. Unless this is set, a node allows
  # its clients a quarter of storage.cache_bytes, from 64 MiB to 1 GiB.
  # CONFIG SET scripts.max_memory_bytes
  #max_memory_bytes: 1GiB

watch:
  # Whether to serve __watch__ subscriptions.
  #enabled: true

  # Maximum number of events waiting for one client thread. It reads further events from the
  # history.
  #event_queue_size: 100000

  # Maximum number of unsent events for one watcher. Their size is also limited, to 1 MiB or half of
  # server.output_buffer_pubsub. A slower watcher is served from the history.
  #watcher_buffer_size: 10000

  # Whether INFO includes watch statistics.
  #enable_metrics: true

  # Redis keyspace notifications to publish, in Redis' letters: K and E for the __keyspace and
  # __keyevent channels, A for all classes of events except m (a read found no key), n (a new key),
  # o (overwritten) and c (another type). Empty disables them.
  # CONFIG SET notify-keyspace-events
  #notify_keyspace_events: ""

  # Milliseconds between the `sync` messages that tell a __watch__@ subscription how far it has
  # come.
  # CONFIG SET watch.progress_interval_ms
  #progress_interval_ms: 5000

  # Seconds after which a watcher is disconnected if data is waiting for it and it reads none. 0
  # disables this.
  # CONFIG SET watch.stalled_reader_timeout_s
  #stalled_reader_timeout_s: 60

  history:
    # Maximum size of the history of changes, from which watches resume and slow ones catch up. 0
    # disables the history. The leader's setting applies to all nodes of a cluster.
    # CONFIG SET watch.history.max_bytes
    #max_bytes: 128MiB

    # Maximum age of changes in the history, in seconds. 0 means no limit. The leader's setting
    # applies to all nodes of a cluster.
    # CONFIG SET watch.history.max_age
    #max_age: 86400

tracking:
  # Maximum number of keys remembered for client-side caching (CLIENT TRACKING), divided equally
  # among the client threads. Above it, clients are told to forget some of them. 0 means no limit.
  # CONFIG SET tracking-table-max-keys
  #table_max_keys: 1000000

log:
  # Minimum severity of logged messages: trace, debug, info, warning, error, critical or off. Redis'
  # verbose, notice and nothing are accepted as debug, info and off.
  # CONFIG SET loglevel
  #level: info

  # Format of the log: text, or json with one object per line.
  #format: text

  # File to log to. Empty means standard error.
  #file: ""

  # Size at which the log file is renamed and a new one is started. 0 disables rotation.
  #rotate_bytes: 100MiB

  # Maximum number of renamed log files to keep.
  #rotate_files: 5

slowlog:
  # Execution time in microseconds from which a command is recorded in SLOWLOG. 0 records every
  # command, -1 none.
  # CONFIG SET slowlog-log-slower-than
  #slower_than_us: 10000

  # Maximum number of commands in SLOWLOG.
  # CONFIG SET slowlog-max-len
  #max_entries: 128

latency:
  # Duration in milliseconds from which an event is recorded in LATENCY. 0 disables it.
  # CONFIG SET latency-monitor-threshold
  #monitor_threshold_ms: 0

commandlog:
  # Size in bytes from which a request is recorded in COMMANDLOG. 0 records all, -1 none.
  # CONFIG SET commandlog-request-larger-than
  #request_bytes: 1048576

  # Maximum number of large requests in COMMANDLOG.
  # CONFIG SET commandlog-large-request-max-len
  #max_requests: 128

  # Size in bytes from which a reply is recorded in COMMANDLOG. 0 records all, -1 none.
  # CONFIG SET commandlog-reply-larger-than
  #reply_bytes: 1048576

  # Maximum number of large replies in COMMANDLOG.
  # CONFIG SET commandlog-large-reply-max-len
  #max_replies: 128
