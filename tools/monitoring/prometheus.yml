# Scrapes three nodes that have `http.port: 9379`. The alerts and the Grafana dashboard need the
# job name `kvorum` and the label `cluster`. For another cluster, add another list of targets.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]

scrape_configs:
  - job_name: kvorum
    # With `http.tls`, add:
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/kvorum-ca.crt}
    static_configs:
      - targets: ["10.0.0.1:9379", "10.0.0.2:9379", "10.0.0.3:9379"]
        labels:
          cluster: main
