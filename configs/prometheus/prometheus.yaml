# Scrapes one cluster: prometheus --config.file prometheus.yaml --enable-feature=exemplar-storage
global:
  scrape_interval: 15s
  evaluation_interval: 1m
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: tradepost   # another name: tradepost metrics rules --job NAME
    scheme: https         # or http behind a proxy
    authorization:        # a connector's token, which every node takes; or start the nodes with --open-metrics
      credentials_file: /etc/prometheus/tradepost.token
    static_configs:
      - targets: ["hq1.example:8400", "hq2.example:8400", "hq3.example:8400", "lisbon.example:8400"]
