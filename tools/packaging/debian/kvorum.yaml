# The configuration of kvorum.service. /usr/share/kvorum/kvorum.yaml explains every option.
# The service sets node.data_dir to /var/lib/kvorum, regardless of this file.

server:
  # Set requirepass and raft.secret before you add an address that other machines can reach.
  bind: ["127.0.0.1", "-::1"]
  port: 6379

raft:
  # For a cluster, enter the peer addresses of all members before the first start, the same on every
  # machine: ["10.0.0.1:7379", "10.0.0.2:7379", "10.0.0.3:7379"]. Without a list, this node founds a
  # cluster of its own.
  join: []
