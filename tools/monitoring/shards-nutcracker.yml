# twemproxy spreads keys over two clusters, which it reaches through shards-haproxy.cfg.
kvorum:
  listen: 127.0.0.1:6379
  redis: true
  # The password of clients, and server.requirepass of all nodes.
  redis_auth: replace-this-password
  # In milliseconds. It is longer than server.request_timeout_ms, so a node can answer first.
  timeout: 10000
  # Ejecting a shard would send its keys to another, which lacks their values.
  auto_eject_hosts: false

  # The rest decides where a key is, except for the addresses. Never change it once there are data.
  hash: murmur
  hash_tag: "{}"
  distribution: ketama
  servers:
    - 127.0.0.1:6401:1 shard1
    - 127.0.0.1:6402:1 shard2
