# Alert rules for Prometheus. `critical` means that clients get errors now, or data are at risk.
# docs/operations/troubleshooting.md has an entry for each alert, and docs/reference/metrics.md
# explains the metrics. kvorum_problem is the list that `kvorum status` and the dashboard show.
groups:
  - name: kvorum
    rules:
      - alert: KvorumNodeDown
        expr: up{job="kvorum"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start the node. If its data is lost, replace the member.

      - alert: KvorumNoLeader
        expr: count by (cluster) (up{job="kvorum"}) unless on (cluster) kvorum_raft_has_leader == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader and accepts no writes"
          description: "Writes and consistent reads through it fail. Start the missing voters, or repair the network between the peer ports."

      - alert: KvorumMemberDown
        expr: >-
          max by (cluster, subject)
          (kvorum_problem{problem="member_down"} and on (instance) kvorum_raft_has_leader == 1) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} does not answer"
          description: "The cluster tolerates fewer failures. Start the node, or repair its network. If its data are lost, replace the member."

      - alert: KvorumLeaderSilent
        expr: max by (cluster, subject) (kvorum_problem{problem="leader_silent"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: The leader has not described the members in time"
          description: "Their health is unknown. Check the load of the leader's machine, and the network."

      - alert: KvorumPeerPortClosed
        expr: max by (cluster, subject) (kvorum_problem{problem="peer_port_closed"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} lacks the secret between the members"
          description: "Its peer port admits no other node. Give it the reply of RAFT SECRET as raft.secret."

      - alert: KvorumRivalClusters
        expr: max by (cluster, subject) (kvorum_problem{problem="rival_clusters"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: Another cluster serves the same data"
          description: "Clients may write to both, and both grant the same locks. Choose one, and stop the other with RAFT TAKEOVER YIELD."

      - alert: KvorumLostWrites
        expr: max by (cluster, subject) (kvorum_problem{problem="lost_writes"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }}: A member has committed writes that the cluster lacks"
          description: "Acknowledged writes are missing, because a node ran on an old copy of its disk. Keep the data folder of the member that has stopped. The log names it."

      - alert: KvorumNotReady
        expr: kvorum_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs but is not ready"
          description: "Its clients wait or get errors. Read its log. If it is loading or catching up, wait: a restart only delays it."

      - alert: KvorumNodeStuck
        expr: kvorum_unresponsive_parts > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A thread of {{ $labels.instance }} does not respond"
          description: Look at SLOWLOG GET, the disk and the load of the machine.

      - alert: KvorumTooFewVoters
        expr: max by (cluster, subject) (kvorum_problem{problem="too_few_voters"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: The cluster has fewer than three voters"
          description: "The loss of one node can stop it. Add nodes until three vote. RAFT MEMBERS shows why a member does not vote yet."

      - alert: KvorumFrequentElections
        expr: max by (cluster) (changes(kvorum_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} keeps electing leaders"
          description: Check the network and the disks, or raise raft.election_timeout_ms.

      - alert: KvorumMemberLags
        expr: max by (cluster, subject) (kvorum_problem{problem="member_behind"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} is behind the leader"
          description: "It cannot lead, and its clients wait or read old data. Wait if it is catching up, or if a long write runs. Otherwise check its disk and network."

      - alert: KvorumReplicaLags
        expr: max by (cluster, subject) (kvorum_problem{problem="replica_behind"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The read replica {{ $labels.subject }} is behind the leader"
          description: "Its clients read old data, and a takeover could lose the writes that it lacks. Check the replica's disk, and the link between the sites."

      - alert: KvorumDiskLow
        expr: max by (cluster, subject) (kvorum_problem{problem="disk_low"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} has less free disk space than its data and 1 GiB"
          description: "A snapshot or a backup may not fit. Enlarge the disk, or delete keys and old backups."

      - alert: KvorumStoreDamaged
        expr: max by (cluster, subject) (max_over_time(kvorum_problem{problem="store_damaged"}[10m])) == 1
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.subject }} is damaged"
          description: "The node is rebuilt if another voter is intact. Otherwise data are at risk. Check its disk, and read its log."

      - alert: KvorumAuditLogIncomplete
        expr: kvorum_audit_failing == 1 or increase(kvorum_audit_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write all of its audit log"
          description: "Records are dropped. Clients can still write. Check the disk and the permissions of audit.file. After a burst, raise audit.queue_bytes."

      - alert: KvorumWritesRefused
        expr: max by (cluster, subject) (kvorum_problem{problem="writes_refused"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.subject }} is full"
          description: "Writes through that node that add data fail with -NOSPACE. Enlarge the disk, or delete keys. Writes resume automatically."

      - alert: KvorumSlowDisk
        expr: histogram_quantile(0.99, rate(kvorum_fsync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs more than 250 ms for some syncs"
          description: Find out what else uses the disk, or move the data to a local SSD.

      - alert: KvorumSlowCommits
        expr: histogram_quantile(0.99, rate(kvorum_commit_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Some writes through {{ $labels.instance }} take more than 500 ms"
          description: Look at SLOWLOG GET, the disks and the network between the nodes.

      - alert: KvorumTooManyClients
        expr: max by (cluster, subject) (kvorum_problem{problem="too_many_clients"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} has more than 90% of maxclients"
          description: "It will soon refuse connections. Look for leaked connections in CLIENT LIST, or raise maxclients."

      - alert: KvorumKeysUnreadable
        expr: max by (cluster, subject) (kvorum_problem{problem="keys_unreadable"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "DNS or the Consul port of {{ $labels.subject }} cannot read its keys"
          description: "That port answers with errors. Read the node's log. Usually dns.user or services.user lacks a permission."

      - alert: KvorumWatchersDropped
        expr: increase(kvorum_watchers_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has disconnected watchers"
          description: They read changes too slowly. Speed them up, or let them watch fewer keys.

      - alert: KvorumFailedLogins
        expr: rate(kvorum_errors_total{error="WRONGPASS"}[5m]) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Logins at {{ $labels.instance }} keep failing"
          description: ACL LOG on that node shows the users and their addresses.

      - alert: KvorumArchiveBehind
        expr: min by (cluster, archive) (kvorum_archive_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Archive {{ $labels.archive }} of cluster {{ $labels.cluster }} lacks recent writes"
          description: "A restore would lack the recent writes. Read the archiver's output. It may be down, or its folder may be full."

      - alert: KvorumArchiveDamaged
        expr: >-
          time() - max by (cluster, archive) (max_over_time(kvorum_archive_damage_timestamp_seconds[1d]) > 0)
          < 86400
        labels: {severity: warning}
        annotations:
          summary: "Files of archive {{ $labels.archive }} of cluster {{ $labels.cluster }} are missing or damaged"
          description: "Some points in time cannot be restored. The archiver's output names the files, and kvorum check shows what can be restored. The alert clears after a day."

      - alert: KvorumArchiveMissing
        expr: >-
          max by (cluster, archive) (max_over_time(kvorum_archive_lag_seconds[1d]))
          unless max by (cluster, archive) (kvorum_archive_lag_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} knows archive {{ $labels.archive }} any more"
          description: Start its archiver. If you have retired the archive, the alert clears after a day.

      - alert: KvorumCertificateExpires
        expr: max by (cluster, subject) (kvorum_problem{problem="certificate_expires"}) == 1
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.subject }} has less than 14 days left"
          description: "Once it has expired, connections with TLS fail. Replace the certificate that its log names. The node needs no restart."

      - alert: KvorumDnsDropsQueries
        expr: rate(kvorum_dns_dropped_total[2m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops DNS queries ({{ $labels.reason }})"
          description: For rate_limit, the log names a sender; list your resolvers in dns.trusted_networks. For overload, spread the queries over more nodes.

      - alert: KvorumDnsFails
        expr: >-
          rate(kvorum_dns_responses_total{rcode="SERVFAIL"}[2m]) > 0
          or rate(kvorum_dns_updates_total{rcode="SERVFAIL"}[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers DNS requests with SERVFAIL"
          description: The node has no leader, dns.user lacks a permission, or the records exceed dns.cache_bytes. Read its log.
