# A sample configuration of Prometheus for areg, whose hosts need a metrics.listen that Prometheus can reach.

rule_files:
  - areg.rules.yml

# Without an Alertmanager, alerts appear only on the page /alerts of Prometheus.
alerting:
  alertmanagers:
    - static_configs:
        - targets: []  # for example "localhost:9093"

scrape_configs:
  - job_name: areg  # The rules need this name.
    scrape_interval: 5s  # A longer one delays the alerts.
    static_configs:
      # One entry for each cluster. Its label names the cluster even when no host answers.
      - labels:
          cluster: first
        targets: ["10.0.0.1:9600", "10.0.0.2:9600", "10.0.0.3:9600", "10.0.0.4:9600", "10.0.0.5:9600"]

  - job_name: areg-s3  # The rules need this name, too.
    scrape_interval: 5s
    static_configs:
      - labels:
          cluster: first
        targets: []  # the --metrics of each S3 gateway, for example "10.0.0.1:9680"

  - job_name: node
    static_configs:
      - labels:
          cluster: first
        targets: []  # the node exporter of the machine that runs areg-backup, for example "10.0.0.9:9100"
