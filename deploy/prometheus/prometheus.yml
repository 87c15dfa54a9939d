# Example Prometheus configuration for the regions of deploy/up.sh. Keep the job name `globalstate`, because alerts.yml
# and the Grafana dashboard depend on it. /metrics needs no token.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
# alerting:
#   alertmanagers:
#     - static_configs: [{targets: ["127.0.0.1:9093"]}]
scrape_configs:
  - job_name: globalstate
    # scheme: https                            # through a TLS proxy, whose GS_PROXY_METRICS_FROM must list this server
    static_configs:
      - targets: ["127.0.0.1:8087"]
        labels: {instance: eu-west}            # alerts and graphs display this region name
      - targets: ["127.0.0.1:8097"]
        labels: {instance: us-east}
      - targets: ["127.0.0.1:8107"]
        labels: {instance: ap-south}
      # With GS_STANDBY (deploy/up.sh --standby), list each process of a region instead of the region's proxy:
      # - targets: ["127.0.0.1:8091"]
      #   labels: {instance: eu-west, process: a}
      # - targets: ["127.0.0.1:8094"]
      #   labels: {instance: eu-west, process: b}
      # With GS_SHARD (deploy/up.sh --shards 2), list each shard of a region instead of the region's router:
      # - targets: ["127.0.0.1:8117"]
      #   labels: {instance: eu-west, shard: "0"}
      # - targets: ["127.0.0.1:8147"]
      #   labels: {instance: eu-west, shard: "1"}
