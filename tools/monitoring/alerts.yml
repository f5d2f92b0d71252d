# Alert rules for Prometheus. `critical` means that clients get errors now, or data are at risk.
# docs/operations/troubleshooting.md has an entry for each alert, and docs/reference/metrics.md
# explains the metrics.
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
          description: Start the missing nodes, or repair the network between them.

      - alert: KvorumRivalClusters
        expr: max by (cluster) (kvorum_raft_rival_clusters) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another cluster serves the data of cluster {{ $labels.cluster }} after a takeover"
          description: Clients may write to both. Choose one, and stop the other with RAFT TAKEOVER YIELD.

      - alert: KvorumLostWrites
        expr: max by (cluster) (kvorum_raft_members_with_lost_writes) > 0
        labels: {severity: critical}
        annotations:
          summary: "A member has committed writes that cluster {{ $labels.cluster }} has lost"
          description: A node ran on an old copy of its disk. Keep the data folder of the member that has stopped.

      - alert: KvorumNotReady
        expr: kvorum_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs but is not ready"
          description: It is loading, catching up, or cut off from the majority. Read its log.

      - alert: KvorumNodeStuck
        expr: kvorum_unresponsive_parts > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A thread of {{ $labels.instance }} does not respond"
          description: Look at SLOWLOG GET, the disk and the load of the machine.

      - alert: KvorumTooFewVoters
        expr: max by (cluster) (kvorum_raft_members{kind="voter"}) < 3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} would not survive the loss of a voter"
          description: Add nodes. RAFT MEMBERS shows why a member does not vote yet.

      - alert: KvorumFrequentElections
        expr: max by (cluster) (changes(kvorum_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} keeps electing leaders"
          description: Check the network and the disks, or raise raft.election_timeout_ms.

      - alert: KvorumMemberLags
        expr: kvorum_raft_member_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} is far behind the leader"
          description: Check its disk and its network. RAFT MEMBERS shows its address.

      - alert: KvorumReplicaLags
        expr: kvorum_raft_member_lag_seconds{kind="replica"} > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.member }} is {{ $value | humanizeDuration }} behind the leader"
          description: A takeover could lose that much. Check the replica, its disk and its link.

      - alert: KvorumDiskLow
        expr: kvorum_disk_free_bytes < kvorum_disk_used_bytes + 2^30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little room for a second copy of its data"
          description: Snapshots and backups need that room. Enlarge the disk or delete data.

      - alert: KvorumStoreDamaged
        expr: max_over_time(kvorum_store_damaged[10m]) == 1
        labels: {severity: critical}
        annotations:
          summary: "The store of {{ $labels.instance }} is damaged"
          description: It is rebuilt if another voter is intact. Check its log and its disk.

      - alert: KvorumAuditLogIncomplete
        expr: kvorum_audit_failing == 1 or increase(kvorum_audit_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write all of its audit log"
          description: Check the disk of audit.file, or raise audit.queue_bytes.

      - alert: KvorumWritesRefused
        expr: kvorum_writes_refused == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because a disk is full"
          description: Enlarge the disk or delete data.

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
        expr: kvorum_clients / kvorum_clients_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse connections"
          description: Look for leaked connections in CLIENT LIST, or raise maxclients.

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
          description: Its archiver is down, its folder is full or missing, or it has no base backup. Read the archiver's output.

      - alert: KvorumArchiveDamaged
        expr: >-
          time() - max by (cluster, archive) (max_over_time(kvorum_archive_damage_timestamp_seconds[1d]) > 0)
          < 86400
        labels: {severity: warning}
        annotations:
          summary: "Files of archive {{ $labels.archive }} of cluster {{ $labels.cluster }} are missing or damaged"
          description: The archiver's output names them, and kvorum check shows what can be restored. The alert clears after a day.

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
        expr: kvorum_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.use }} on {{ $labels.instance }} has less than 14 days left"
          description: Renew the certificate. The node needs no restart; see docs/operations/tls.md.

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
