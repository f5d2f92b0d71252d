# All options of kvorum, with their defaults as comments. Every option is also a flag, with
# dashes instead of underscores: --server.io-threads 2. Flags override this file. Options
# marked CONFIG SET can also be changed at run time, under the name given there. CONFIG
# REWRITE saves such changes to this file. Sizes accept KiB, MiB and GiB (kb, mb and gb mean
# the same).

server:
  # Addresses to listen on. An address that starts with - is skipped if this machine does not have
  # it. * means every IPv4 address, and ::* every IPv6 address.
  #bind: ["127.0.0.1", "-::1"]

  # TCP port for clients without TLS. 0 disables this port.
  #port: 6379

  # How the node presents itself to clients. Choose cluster for Redis Cluster clients, which then
  # see one shard that owns all slots. Replication works in both modes.
  #mode: standalone

  # Role that INFO and HELLO report on a node that is not the leader. In Sentinel and cluster mode,
  # such a node always reports replica.
  #follower_role: master

  # Path of an additional unix socket to listen on. Empty disables it.
  #unix_socket: ""

  # Permissions of the unix socket, in octal. 0 applies the umask.
  #unix_socket_perm: 0

  # Maximum number of connections waiting to be accepted. The kernel's somaxconn limits it too.
  #tcp_backlog: 4096

  # Whether to refuse clients on other machines while no password is set.
  # CONFIG SET protected-mode
  #protected_mode: true

  # Password that clients must send with AUTH. Empty sets no password. You can also set it with the
  # environment variable KVORUM_SERVER_REQUIREPASS, or as the first line of the file named by
  # KVORUM_SERVER_REQUIREPASS_FILE.
  # CONFIG SET requirepass
  #requirepass: ""

  # File to write the process id to. Empty disables it.
  #pid_file: ""

  # Who may use DEBUG, which can block all other clients: no (nobody), local (clients on this
  # machine) or yes (everybody).
  #enable_debug_command: no

  # Number of client threads, which serve connections. 0 is automatic: (cores - 1) / 2, from 1 to 8,
  # and at most one thread for each 256 MiB of storage.cache_bytes.
  #io_threads: 0

  # Maximum number of simultaneous connections. Further ones are refused with an error.
  # CONFIG SET maxclients
  #max_clients: 10000

  # Number of databases that clients can select. Use the same number on every node.
  #databases: 16

  # Seconds after which an idle connection is closed. 0 disables it. Subscribers are never closed
  # for being idle.
  # CONFIG SET timeout
  #idle_timeout_s: 0

  # Seconds of silence after which TCP probes a client. 0 disables it. Applies to new connections.
  # CONFIG SET tcp-keepalive
  #tcp_keepalive_s: 300

  # Milliseconds that a command may wait for a leader and for its commit before it fails with an
  # error. The execution time of a large write does not count. Reads of very many elements wait in a
  # queue, and this timeout also limits that wait.
  # CONFIG SET server.request_timeout_ms
  #request_timeout_ms: 5000

  # Maximum size of a command with all its arguments. A longer command closes the connection.
  # CONFIG SET client-query-buffer-limit
  #max_command_bytes: 520MiB

  # Maximum size of one argument of a command.
  # CONFIG SET proto-max-bulk-len
  #max_bulk_bytes: 512MiB

  # Maximum size of the writes that wait to be logged, for each client thread. Above it, the thread
  # stops reading requests. 0 is automatic: the threads share a sixteenth of storage.cache_bytes,
  # and each gets 1 to 64 MiB.
  #max_inflight_bytes: 0

  # Maximum total size of pending client data: incomplete or waiting commands, and unread replies.
  # Above it, the clients with the most pending data get an error or are closed. 0 is automatic: a
  # quarter of the machine's memory, up to 1280 MiB (256 MiB if storage.cache_bytes is set), but
  # never less than a quarter of storage.cache_bytes.
  # CONFIG SET maxmemory-clients
  #max_pending_bytes: 0

  # Maximum memory for the channels, patterns and watches of one connection. Each takes about 600
  # bytes plus four times the length of its name.
  # CONFIG SET server.max_subscription_bytes
  #max_subscription_bytes: 64MiB

  # Maximum number of complex patterns that one connection may subscribe to. A pattern is complex if
  # it has a wildcard other than a final *. Every message and change is compared with every complex
  # pattern. Other patterns cost nothing until they match.
  # CONFIG SET server.max_compared_patterns
  #max_compared_patterns: 1000

  # Limits for the unsent replies of a client: hard limit, soft limit and seconds. The client is
  # closed when its replies reach the hard limit, or stay above the soft limit for that many
  # seconds. A size of 0 means no limit.
  # CONFIG SET server.output_buffer_normal
  #output_buffer_normal: 0 0 0

  # Like server.output_buffer_normal, for clients that subscribe to channels, patterns or watches.
  # CONFIG SET server.output_buffer_pubsub
  #output_buffer_pubsub: 32MiB 8MiB 60

tls:
  # TCP port for clients that use TLS. 0 disables it. To allow only TLS, also set server.port to 0.
  #port: 0

  # PEM file with this node's certificate, followed by any intermediate certificates. Leave it empty
  # only if no port for clients uses TLS. All TLS files are reloaded when they change.
  # CONFIG SET tls-cert-file
  #cert_file: ""

  # PEM file with the private key of tls.cert_file. Leave it empty only if tls.cert_file is empty.
  # CONFIG SET tls-key-file
  #key_file: ""

  # PEM file with the certificate authorities that sign client certificates. It may be empty if
  # tls.ca_folder is set, or if no port asks for client certificates.
  # CONFIG SET tls-ca-cert-file
  #ca_file: ""

  # Whether clients need a certificate: yes, no or optional. With optional, a client may have none,
  # but an invalid one is refused.
  # CONFIG SET tls-auth-clients
  #auth_clients: yes

  # Field of a client certificate that names the user to log in as: CN or URI. With off, a
  # certificate logs nobody in.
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

  # PEM file with the certificate authorities that sign the members' certificates. It must not be
  # empty if tls.peers is on. The peer port accepts every certificate that they sign, so use these
  # authorities for nothing else.
  # CONFIG SET tls.peer_ca_file
  #peer_ca_file: ""

  # Passphrase of the private keys. Leave it empty if they are not encrypted. You can also set it
  # with KVORUM_TLS_KEY_PASSWORD or KVORUM_TLS_KEY_PASSWORD_FILE.
  # CONFIG SET tls-key-file-pass
  #key_password: ""

  # Folder with further certificate authorities for clients, prepared with openssl rehash. Empty
  # means only those of tls.ca_file.
  # CONFIG SET tls-ca-cert-dir
  #ca_folder: ""

  # Allowed ciphers of TLS 1.2, as a list for OpenSSL. Empty means ECDHE with AES-GCM or ChaCha20.
  # CONFIG SET tls-ciphers
  #ciphers: ""

  # Allowed cipher suites of TLS 1.3, separated by colons. Empty means OpenSSL's defaults.
  # CONFIG SET tls-ciphersuites
  #ciphersuites: ""

acl:
  # File with users, one per line: user <name> <rule> ... A start applies the lines that were edited
  # since the previous start. ACL LOAD applies the whole file, and ACL SAVE writes it. Empty means
  # no file; users are replicated and durable without one.
  #file: ""

  # Maximum number of entries in ACL LOG.
  # CONFIG SET acllog-max-len
  #log_max_entries: 128

audit:
  # File that gets a line of JSON for each change of users, options, members and audited keys. Empty
  # disables the audit log. Set it on every member.
  #file: ""

  # Prefixes of the keys whose changes are audited, in all databases. A final * is ignored, so *
  # means all keys. If the list is empty, no keys are audited.
  #prefixes: []

  # Maximum size of the records that wait to be written to audit.file. Further records are dropped,
  # and the file reports their number.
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

  # Addresses at which clients reach the members' Sentinel ports. Each entry is host:port=host:port,
  # with a member's raft.advertise_client first and its Sentinel address second. If the list is
  # empty or lacks a member, that member's two ports are assumed to be as far apart as this node's.
  #advertise: []

http:
  # Port for metrics, health probes, the dashboard and the HTTP API. 0 disables it.
  #port: 0

  # Addresses of the HTTP port, in the format of server.bind.
  #bind: ["127.0.0.1", "-::1"]

  # Host names under which clients may use the dashboard and the HTTP API. IP addresses and
  # localhost always work, even if the list is empty.
  #hosts: []

  # Whether the HTTP port speaks only HTTPS, with tls.cert_file and tls.key_file.
  #tls: false

  # Whether every HTTPS connection needs a certificate from tls.ca_file, also for metrics and
  # probes: no, optional or yes. The routes for data need one anyway if all Redis clients do.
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

  # Additional zones to serve. The node always serves dns.domain and the names that have an SOA
  # record, even if the list is empty.
  #zones: []

  # Name of this server in generated SOA and NS records.
  #nameserver: "localhost"

  # Seconds for which resolvers may cache a record, unless its key expires earlier.
  #ttl: 30

  # Seconds for which resolvers may cache that a record does not exist.
  #negative_ttl: 1

  # Whether priority, weight and ttl in the JSON of an instance apply on the DNS port. Turn it off
  # if your programs mean something else by these fields.
  #instance_details: true

  # Milliseconds without a leader after which the node answers SERVFAIL, except for Consul's names.
  #max_stale: 10000

  # Whether to keep answering from old data after dns.max_stale has passed.
  #serve_stale: false

  # Maximum number of UDP answers per second to one network that is not trusted. 0 disables the
  # limit.
  #rate_limit: 1000

  # Networks without a rate limit, such as 10.0.0.0/8. If empty, loopback and private networks are
  # trusted, unless dns.rate_limit is below its default.
  #trusted_networks: []

  # Servers that may transfer zones and are notified of changes, as ip or ip:port. If the list is
  # empty, zone transfers are refused.
  #secondaries: []

  # Restricts the DNS server to the permissions of this user. If empty, it needs no user.
  #user: ""

  # Password of dns.user. If empty, the default user logs in with server.requirepass.
  #password: ""

  # Key that signs zone transfers and NOTIFY, as [algorithm:]name:secret with the secret in base64.
  # If it is set, unsigned transfers are refused. If it is empty, transfers need no signature.
  #tsig_key: ""

  # Key that dynamic updates must be signed with, in the format of dns.tsig_key. If it is empty,
  # updates are refused.
  #update_key: ""

  # Records that dynamic updates may change, as name or name/type, where one label may be *. If
  # empty, all may be changed.
  #update_names: []

  # Maximum memory for DNS records. Beyond it, the largest services are left out. 0 is automatic:
  # half of storage.cache_bytes, but at least 256 MiB.
  #cache_bytes: 0

services:
  # Prefix of the keys that hold service instances. Keys with a slash in front of the prefix count
  # too.
  #prefix: "services/"

  # Which keys under services.prefix count as instances. With all, every key that holds an address,
  # a host, a URL or JSON with a host counts. With auto, nested settings such as web/config/database
  # are left out.
  #instances: auto

  # Milliseconds that services get to renew their registrations after the cluster was unavailable.
  # It also applies to etcd's leases. 0 lets both expire like other keys.
  #grace_ms: 10000

  # Networks to which HTTP and TCP health checks may connect, such as 10.0.0.0/8. If the list is
  # empty, these checks do not run.
  #check_networks: []

  # PEM file with the certificate authorities that HTTPS checks trust. Empty means the system's
  # authorities.
  #check_ca_file: ""

  # Restricts health checks and the Consul port to the permissions of this user when they maintain
  # the registry. If empty, they need no user.
  #user: ""

  # Password of services.user. If empty, the default user logs in with server.requirepass.
  #password: ""

consul:
  # Port for Consul's HTTP API, usually 8500. 0 disables it.
  #port: 0

  # Addresses of the Consul port, in the format of server.bind.
  #bind: ["127.0.0.1", "-::1"]

  # Host names under which browsers may use the Consul port. IP addresses and localhost always work,
  # even if the list is empty.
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

  # Name of the common node in Consul's catalog. That node holds the instances that Redis clients
  # register. Use the same name on all members.
  #node_name: "kvorum"

  # Name of this member's own node in Consul's catalog, on which its callers on the loopback address
  # register. If empty, it is the host name. A member that advertises a loopback address uses the
  # common node instead.
  #agent_name: ""

  # Whether all callers of the Consul port register on the node consul.node_name. Otherwise each
  # machine gets its own node in the catalog. Turn it on behind a proxy.
  #shared_agent: false

etcd:
  # Port for etcd's API, usually 2379. 0 disables it.
  #port: 0

  # Addresses of the etcd port, in the format of server.bind.
  #bind: ["127.0.0.1", "-::1"]

  # URLs of this member's etcd port, which clients get from MemberList. If the list is empty, the
  # URL follows from etcd.bind and from the address that the member announces.
  #advertise_urls: []

  # Whether the etcd port speaks only TLS, with tls.cert_file and tls.key_file.
  #tls: false

  # Whether every connection to the etcd port needs a certificate from tls.ca_file: no, optional or
  # yes. Calls need one anyway if all Redis clients do.
  #auth_clients: no

  # Maximum number of simultaneous connections to the etcd port.
  #max_connections: 10000

  # Age in seconds after which old revisions are compacted. The lowest value among the members with
  # etcd.port applies. With 0, this member leaves compaction to the clients.
  #auto_compaction_s: 86400

  # Interval of the progress notifications for idle watches that ask for them.
  #progress_interval_ms: 5000

  # Number of the database in which this node shows etcd's keys to Redis clients, read-only. It must
  # be server.databases or higher. With 0, Redis clients cannot see these keys.
  #database: 0

node:
  # Folder for the log and the data. Created if missing. Only one node can use it at a time.
  #data_dir: "data"

  # Folder that RAFT BACKUP writes to, outside node.data_dir. Empty means the name of node.data_dir
  # with -backups appended.
  #backup_dir: ""

  # Name of the data centre or zone in which this node runs. RAFT MOVE and a takeover choose the
  # voters by site. Empty means that the node belongs to no named site.
  #site: ""

  # Server for which RDB exports are written: redis or valkey. It matters only for hash fields that
  # expire, which the two servers store differently.
  # CONFIG SET node.rdb_format
  #rdb_format: redis

raft:
  # Resolution of Raft's timers, in milliseconds.
  #tick_ms: 10

  # Milliseconds between the leader's heartbeats.
  #heartbeat_interval_ms: 50

  # Milliseconds without a leader before a node starts an election. The actual timeout is random, up
  # to twice as long.
  #election_timeout_ms: 300

  # Milliseconds that the clocks of two nodes may drift apart during one election timeout. The
  # leader's lease is shortened by this time.
  #clock_drift_ms: 60

  # Milliseconds that a leader waits for its own disk to store a write that a majority has already
  # stored. The leader then hands over to another node. It also hands over if its disk stays much
  # slower than the others. 0 disables both rules.
  #disk_stall_ms: 2000

  # TCP port for the other members. 0 is automatic: server.port + 1000, or tls.port + 1000 if
  # server.port is 0.
  #peer_port: 0

  # Peer addresses (host:port) of all members, separated by commas. Include this node, so that all
  # members can use the same list. A node with an empty data folder joins the cluster of the listed
  # nodes, or creates a cluster with them if none has data. If the list is empty, such a node
  # creates its own cluster at once.
  #join: ""

  # Whether a node with an empty data folder joins as a read replica, which has no vote. After the
  # node has joined, use RAFT PROMOTE, RAFT DEMOTE or RAFT MOVE instead.
  #replica: false

  # Address (host:port) at which other members reach this node. Empty means the peer port at the
  # first address of server.bind. If that is a wildcard address, the node uses its own entry in
  # raft.join, or else the address from which it reaches the listed nodes, or else its host name.
  #advertise: ""

  # Address (host:port) at which clients reach this node. Sentinel clients, Cluster clients and RAFT
  # MEMBERS see this address. Empty means the host of raft.advertise with server.port, unless Redis'
  # options announce another.
  #advertise_client: ""

  # Secret with which the members authenticate each other. Use a long, random text. If it is empty,
  # the members generate a secret. Once clients must log in, give a new member the reply of RAFT
  # SECRET here. You can also set it with KVORUM_RAFT_SECRET or KVORUM_RAFT_SECRET_FILE.
  # CONFIG SET raft.secret
  #secret: ""

  # Maximum rate at which a snapshot is sent to a member. The limit keeps the transfer from slowing
  # down writes. 0 means no limit.
  #snapshot_bytes_per_second: 64MiB

  # Whether to keep the cluster's feature level as it is. Set it on any member before an upgrade, so
  # that you can still return to the previous version.
  # CONFIG SET raft.hold_feature_level
  #hold_feature_level: false

  # Seconds between comparisons of the data on all members, which run in small steps. A member that
  # differs from the majority receives the majority's data. 0 compares only on RAFT CHECK.
  # CONFIG SET raft.check_interval_s
  #check_interval_s: 300

  # Maximum total size of uncommitted writes. Further writes wait. 0 is automatic: an eighth of
  # storage.cache_bytes, from 4 to 64 MiB.
  #max_uncommitted_bytes: 0

  # Maximum size of applied log entries kept in memory for nodes that are behind. A node that is
  # further behind receives a snapshot. 0 is automatic: an eighth of storage.cache_bytes, from 4 to
  # 128 MiB.
  #max_tail_bytes: 0

  # Maximum size of the log that is kept on disk while a node receives a snapshot and catches up. If
  # clients write more meanwhile, that node needs another snapshot. This log never takes more than
  # half of the free disk space. 0 sets no further limit.
  #max_catch_up_bytes: 0

reads:
  # Consistency level of reads on new connections. A client can choose another level with CLIENT
  # CONSISTENCY.
  # CONFIG SET reads.default_consistency
  #default_consistency: lease

storage:
  # The node's memory budget for data, the log and events. The data on disk may be far larger. 0 is
  # automatic: (memory - 1 GiB) / 2, but at least 256 MiB, or half of the memory if there is less
  # than 512 MiB. The memory is what the machine, its container and ulimit allow.
  #cache_bytes: 0

  # Maximum size of a key.
  #max_key_bytes: 64KiB

  # Maximum size of a string, or of one element of a collection.
  #max_value_bytes: 512MiB

  # Maximum number of elements that a write such as SUNIONSTORE or COPY may change without naming
  # them. Set it to keep such writes short, because all other writes wait for them. A member of a
  # sorted set counts as 3. Use at least 16384, or 0 for no limit.
  # CONFIG SET storage.max_bulk_rows
  #max_bulk_rows: 0

  # Seconds between checkpoints of the data, if there were writes. After a burst of writes, one is
  # taken once the node has been quiet for a twentieth of this time.
  # CONFIG SET storage.checkpoint_interval_s
  #checkpoint_interval_s: 60

  # Amount of new log after which a checkpoint is taken early. The node caps it at half of
  # storage.cache_bytes. A restart replays at most about this much log.
  # CONFIG SET storage.checkpoint_log_bytes
  #checkpoint_log_bytes: 256MiB

  # Size of one file of the write-ahead log.
  #wal_segment_bytes: 64MiB

  # Free disk space below which writes fail with NOSPACE; reads continue. On a disk below 256 MiB,
  # the default is a quarter of the disk. Up to 64 MiB more are reserved in a file in the data
  # folder, in case other programs fill the disk.
  # CONFIG SET storage.min_free_bytes
  #min_free_bytes: 64MiB

  # Maximum size of the log that is kept for an archiver (kvorum backup --archive) that is behind.
  # The entries are dropped earlier if the disk is nearly full.
  #archive_log_bytes: 1GiB

  # Seconds between scrubs, which read the whole store from the disk to find damage. With 0, a scrub
  # runs only on demand: for RAFT CHECK, for a backup, or if a copy turns out to be damaged.
  # CONFIG SET storage.scrub_interval_s
  #scrub_interval_s: 86400

  # Maximum rate at which a periodic scrub reads the disk. 0 means no limit.
  # CONFIG SET storage.scrub_bytes_per_second
  #scrub_bytes_per_second: 16MiB

expiry:
  # Maximum number of expired keys that one log entry removes.
  # CONFIG SET expiry.max_batch
  #max_batch: 1000

scripts:
  # Number of steps after which a Lua script is stopped and rolled back. A Lua instruction is one
  # step, and a command is a few hundred. All other writes wait for a script that writes. A million
  # steps take about 5 ms.
  # CONFIG SET scripts.max_steps
  #max_steps: 1000000000

  # Memory use at which a Lua script is stopped and rolled back. If you do not set this option, the
  # limit is a quarter of storage.cache_bytes, from 64 MiB to 1 GiB. With less than 512 MiB of
  # memory, it is 32 MiB.
  # CONFIG SET scripts.max_memory_bytes
  #max_memory_bytes: 1GiB

cache:
  # Which keys are evicted when the data reach cache.max_bytes. The policies are those of Redis,
  # such as allkeys-lru or volatile-ttl. It applies to the whole cluster, in all databases that
  # cache.databases does not list.
  # CONFIG SET maxmemory-policy
  #policy: noeviction

  # Size of the data at which cache.policy evicts keys. It may exceed the memory. 0 means no limit.
  # As maxmemory at a start, it also sets storage.cache_bytes.
  # CONFIG SET maxmemory
  #max_bytes: 0

  # Databases that have an eviction policy and a limit of their own. 1:allkeys-lru:512mb makes
  # database 1 a cache, and 0:noeviction exempts database 0 from cache.policy. The list applies to
  # the whole cluster. If it is empty, cache.policy applies to all databases.
  # CONFIG SET cache.databases
  #databases: []

  # Number of keys that the leader compares for each key that it evicts. More samples give a better
  # choice, and take more time.
  # CONFIG SET maxmemory-samples
  #samples: 5

  # How slowly the access counter of the LFU policies grows. With 10, it reaches its maximum of 255
  # after about a million uses.
  # CONFIG SET lfu-log-factor
  #lfu_log_factor: 10

  # Minutes after which the access counter of the LFU policies drops by one. 0 means that it never
  # drops.
  # CONFIG SET lfu-decay-time
  #lfu_decay_minutes: 1

watch:
  # Whether to serve __watch__ subscriptions.
  #enabled: true

  # Maximum number of events waiting for one client thread. A thread that falls further behind reads
  # the events from the history.
  #event_queue_size: 100000

  # Maximum number of unsent events for one watcher. Their size is also limited, by
  # server.output_buffer_pubsub. A slower watcher is served from the history.
  #watcher_buffer_size: 100000

  # Whether INFO includes watch statistics.
  #enable_metrics: true

  # Redis keyspace notifications to publish, in Redis' letters. K and E select the __keyspace and
  # __keyevent channels. A selects all classes of events except m (a read found no key), n (new
  # key), o (overwritten) and c (type changed). Empty disables the notifications.
  # CONFIG SET notify-keyspace-events
  #notify_keyspace_events: ""

  # Milliseconds between the `sync` messages that report the progress of a __watch__@ subscription.
  # CONFIG SET watch.progress_interval_ms
  #progress_interval_ms: 5000

  # Seconds after which a watcher is disconnected if data is waiting for it and it reads none. 0
  # disables this.
  # CONFIG SET watch.stalled_reader_timeout_s
  #stalled_reader_timeout_s: 60

  history:
    # Maximum size of the history of changes, from which watches resume and slow watchers catch up.
    # 0 disables the history. On a disk below 512 MiB, the default is an eighth of the disk. The
    # leader's setting applies to all nodes of a cluster.
    # CONFIG SET watch.history.max_bytes
    #max_bytes: 128MiB

    # Maximum age of changes in the history, in seconds. 0 means no limit. The leader's setting
    # applies to all nodes of a cluster.
    # CONFIG SET watch.history.max_age
    #max_age: 86400

    # Prefixes of the keys whose values and replaced values the history records, in all databases. A
    # final * is ignored, so * means all keys. Of other keys, the history records only the events,
    # so an empty list keeps no values. The list applies to the whole cluster.
    # CONFIG SET watch.history.versioned_prefixes
    #versioned_prefixes: []

    # Prefixes of the keys whose values the history never records, even under
    # watch.history.versioned_prefixes. A final * is ignored. An empty list makes no exception. The
    # list applies to the whole cluster.
    # CONFIG SET watch.history.secret_prefixes
    #secret_prefixes: []

tracking:
  # Maximum number of keys remembered for client-side caching (CLIENT TRACKING), divided equally
  # among the client threads. Above it, the node invalidates some keys in the clients' caches. It
  # also does so once their names take half of server.max_pending_bytes. 0 means any number of keys.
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
