# The configuration of kvorum.service. /usr/share/kvorum/kvorum.yaml explains every option.
# The service sets node.data_dir to /var/lib/kvorum, regardless of this file.

server:
  # Set requirepass and raft.secret before you add an address that other machines can reach.
  bind: ["127.0.0.1", "-::1"]
  port: 6379

raft:
  # To join a cluster, enter a member's peer address, such as "10.0.0.1:7379", before the first
  # start. Otherwise this node forms a new cluster.
  join: ""
