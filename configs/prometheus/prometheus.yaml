# Scrapes one cluster: prometheus --config.file prometheus.yaml --enable-feature=exemplar-storage
global:
  scrape_interval: 15s
  evaluation_interval: 1m
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: tradepost   # for a different name, run: tradepost operator metrics rules --job NAME
    scheme: https         # or http behind a proxy
    authorization:        # a service account's API key, valid on every node; or start the nodes with --public-metrics
      credentials_file: /etc/prometheus/tradepost.token
    static_configs:
      - targets: ["hq1.example:8400", "hq2.example:8400", "hq3.example:8400", "lisbon.example:8400"]
