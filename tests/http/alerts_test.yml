# For `promtool test rules`. Each series is healthy for 30 minutes, and then shows one problem.
rule_files:
  - ../../tools/monitoring/alerts.yml

tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="kvorum"}', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: KvorumNodeDown, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumNodeDown", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'up{job="kvorum"}', values: 1x30 1x30}
      - {series: 'kvorum_raft_has_leader', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: KvorumNoLeader, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumNoLeader", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="member_down", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="member_down", instance="b"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="member_down", instance="cut off", subject="a"}', values: 1x61}
      - {series: 'kvorum_raft_has_leader{instance="a"}', values: 1x61}
    alert_rule_test:
      - {alertname: KvorumMemberDown, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumMemberDown", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="leader_silent", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="leader_silent", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumLeaderSilent, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumLeaderSilent", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="peer_port_closed", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="peer_port_closed", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumPeerPortClosed, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumPeerPortClosed", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="rival_clusters", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="rival_clusters", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumRivalClusters, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumRivalClusters", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="lost_writes", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="lost_writes", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumLostWrites, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumLostWrites", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_ready', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: KvorumNotReady, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumNotReady", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_unresponsive_parts', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumNodeStuck, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumNodeStuck", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="too_few_voters", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="too_few_voters", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumTooFewVoters, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumTooFewVoters", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_raft_term', values: 2x30 2+1x30}
    alert_rule_test:
      - {alertname: KvorumFrequentElections, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumFrequentElections", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="member_behind", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="member_behind", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumMemberLags, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumMemberLags", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="replica_behind", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="replica_behind", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumReplicaLags, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumReplicaLags", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="disk_low", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="disk_low", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumDiskLow, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumDiskLow", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="store_damaged", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="store_damaged", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumStoreDamaged, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumStoreDamaged", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_audit_failing{instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_audit_dropped_total{instance="b"}', values: 0x30 1+1x30}
    alert_rule_test:
      - {alertname: KvorumAuditLogIncomplete, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumAuditLogIncomplete", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 2}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="writes_refused", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="writes_refused", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumWritesRefused, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumWritesRefused", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_fsync_duration_seconds_bucket{le="0.01"}', values: 0+60x30 1800x30}
      - {series: 'kvorum_fsync_duration_seconds_bucket{le="2"}', values: 0+60x61}
      - {series: 'kvorum_fsync_duration_seconds_bucket{le="+Inf"}', values: 0+60x61}
    alert_rule_test:
      - {alertname: KvorumSlowDisk, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumSlowDisk", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_commit_duration_seconds_bucket{le="0.01"}', values: 0+60x30 1800x30}
      - {series: 'kvorum_commit_duration_seconds_bucket{le="2"}', values: 0+60x61}
      - {series: 'kvorum_commit_duration_seconds_bucket{le="+Inf"}', values: 0+60x61}
    alert_rule_test:
      - {alertname: KvorumSlowCommits, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumSlowCommits", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="too_many_clients", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="too_many_clients", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumTooManyClients, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumTooManyClients", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="keys_unreadable", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="keys_unreadable", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumKeysUnreadable, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumKeysUnreadable", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_watchers_dropped_total', values: 3x30 3+1x30}
    alert_rule_test:
      - {alertname: KvorumWatchersDropped, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumWatchersDropped", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_errors_total{error="WRONGPASS"}', values: 0+1x30 30+60x30}
    alert_rule_test:
      - {alertname: KvorumFailedLogins, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumFailedLogins", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_archive_lag_seconds{archive="auto"}', values: 1x30 1+60x30}
    alert_rule_test:
      - {alertname: KvorumArchiveBehind, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumArchiveBehind", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_archive_damage_timestamp_seconds{archive="auto"}', values: 0x30 1850x5 0x30}
    alert_rule_test:
      - {alertname: KvorumArchiveDamaged, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumArchiveDamaged"})
        eval_time: 1473m
        exp_samples: []
      - expr: count(ALERTS{alertname="KvorumArchiveDamaged", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_archive_lag_seconds{archive="auto"}', values: 1x30 stale}
    alert_rule_test:
      - {alertname: KvorumArchiveMissing, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumArchiveMissing", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_problem{problem="certificate_expires", instance="a"}', values: 0x30 1x30}
      - {series: 'kvorum_problem{problem="certificate_expires", instance="b"}', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: KvorumCertificateExpires, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumCertificateExpires", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 1}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_dns_dropped_total{reason="rate_limit"}', values: 0x27 900x9 900+600x30}
      - {series: 'kvorum_dns_dropped_total{reason="overload"}', values: 0x27 900x9 900+600x30}
    alert_rule_test:
      - {alertname: KvorumDnsDropsQueries, eval_time: 29m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumDnsDropsQueries", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 2}]

  - interval: 1m
    input_series:
      - {series: 'kvorum_dns_responses_total{rcode="SERVFAIL", instance="a"}', values: 0x27 900x9 900+600x30}
      - {series: 'kvorum_dns_updates_total{rcode="SERVFAIL", instance="b"}', values: 0x27 900x9 900+600x30}
      - {series: 'kvorum_dns_responses_total{rcode="NXDOMAIN", instance="c"}', values: 0x27 900x9 900+600x30}
    alert_rule_test:
      - {alertname: KvorumDnsFails, eval_time: 29m, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="KvorumDnsFails", alertstate="firing"})
        eval_time: 60m
        exp_samples: [{labels: "{}", value: 2}]
