# Example Prometheus configuration for RobustMQ; docs/monitoring.md explains it. Paths are relative to this file.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: robustmq # alerts.yml expects this name
    scheme: https
    authorization:
      credentials_file: robustmq.token # from: robust-ctl token add prometheus --role viewer
    # tls_config:
    #   ca_file: ca.pem # if the system does not trust the CA of the broker's certificate
    static_configs:
      - targets: ["broker.example:58080"] # list every node
