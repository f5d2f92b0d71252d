# Three nodes, on ports 7001 to 7003 of the host. See README.md in this folder.
name: kvorum

x-node: &node
  build:
    context: ../..
    dockerfile: tools/packaging/Dockerfile
  command: >-
    --bind 0.0.0.0 --port 6379 --peer-port 7379 --data-dir /var/lib/kvorum
    --join node1:7379,node2:7379,node3:7379
  environment:
    KVORUM_SERVER_REQUIREPASS: ${KVORUM_PASSWORD:?set it to the password for clients}
    KVORUM_RAFT_SECRET: ${KVORUM_SECRET:?set it to a long random secret for the members}
    # The root is read-only, and memory overflows here while the data volume is full.
    TMPDIR: /var/lib/kvorum-backups
  restart: unless-stopped
  stop_grace_period: 5m
  read_only: true
  cap_drop: [ALL]

services:
  node1:
    <<: *node
    ports: ["127.0.0.1:7001:6379"]
    volumes: ["data1:/var/lib/kvorum", "backups1:/var/lib/kvorum-backups"]
  node2:
    <<: *node
    ports: ["127.0.0.1:7002:6379"]
    volumes: ["data2:/var/lib/kvorum", "backups2:/var/lib/kvorum-backups"]
  node3:
    <<: *node
    ports: ["127.0.0.1:7003:6379"]
    volumes: ["data3:/var/lib/kvorum", "backups3:/var/lib/kvorum-backups"]

volumes:
  data1:
  data2:
  data3:
  backups1:
  backups2:
  backups3:
