# Settings of this machine's node. `tradepost node config schema` lists all; /usr/share/doc/tradepost/operate.md leads through a deployment.
dir: /var/lib/tradepost
listen:
  sync: 127.0.0.1:7400  # a master: an address that branches reach, as hq1.example:7400
  raft: 127.0.0.1:7401  # a master: an address that the other masters reach
  http: 127.0.0.1:8400  # for other machines: :8400, with web_cert and web_key, or web_proxy: true
# web_cert: /etc/tradepost/web.crt
# web_key: /etc/tradepost/web.key

# A master:
# backup:
#   target: /var/backups/tradepost
#   recipients: [age1…]  # printed by: age-keygen -o backup.key
