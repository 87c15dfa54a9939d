# An example for Prometheus, with the regions of deploy/up.sh: the nodes as the job `globalstate`, which the rules of
# alerts.yml and the dashboard in deploy/grafana ask for. /metrics needs no token.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
# alerting:
#   alertmanagers:
#     - static_configs: [{targets: ["127.0.0.1:9093"]}]
scrape_configs:
  - job_name: globalstate
    # scheme: https                            # through a proxy for TLS
    static_configs:
      - targets: ["127.0.0.1:8087"]
        labels: {instance: eu-west}            # a region's name says more than its address
      - targets: ["127.0.0.1:8097"]
        labels: {instance: us-east}
      - targets: ["127.0.0.1:8107"]
        labels: {instance: ap-south}
