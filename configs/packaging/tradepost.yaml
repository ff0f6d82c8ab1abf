# Node configuration. `tradepost node config schema` lists all settings. The deployment guide is /usr/share/doc/tradepost/operations/deployment.md.
dir: /var/lib/tradepost
listen:
  sync: 127.0.0.1:7400  # on a master, use an address that replicas can reach, e.g. hq1.example:7400
  raft: 127.0.0.1:7401  # on a master, use an address that the other masters can reach
  http: 127.0.0.1:8400  # for remote access, use :8400 and set web_cert and web_key, or behind_proxy: true
# web_cert: /etc/tradepost/web.crt
# web_key: /etc/tradepost/web.key

# On a master:
# backup:
#   target: /var/backups/tradepost
