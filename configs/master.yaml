# Example master configuration: tradepost serve --config configs/master.yaml
dir: /var/lib/tradepost
url: https://hq1.example.com # see docs/operations/urls.md
listen:                 # optional; by default, all interfaces and no gossip
  sync: 10.1.0.11:7400  # for replicas and joining nodes
  raft: 10.1.0.11:7401  # for the other masters
  gossip: 10.1.0.11:7946
log_level: info
log_format: json
public_metrics: true    # serve /metrics without authentication; use only on a private network
trusted_proxies: []     # remote reverse proxies trusted to report the client address, e.g. 10.1.0.5
mcp_writers: []         # service accounts that may create and update records through MCP
egress_allow: []        # private networks the node may connect to, e.g. for your OpenID provider; see docs/administration/authentication.md
file_mb: 100            # maximum attachment size on this node, up to 4096
pdf_fonts: []           # font files for Chinese, Japanese, Korean, Thai and other scripts in PDF reports
audit_mb: 4096          # maximum audit log size; the oldest events are deleted first
read_quota:             # hourly quotas of distinct records read per user; see docs/administration/audit.md
  records: 2000         # viewed on screen
  exports: 10000        # exported to files
  service_accounts: 20000 # read by a service account
rate_limit: 50000       # rate limit: records scanned per second per user, service account or address, averaged over a minute; 0 disables it
wan:                    # see docs/operations/placement.md
  every: 4h             # probe interval; 0s probes only on request
  networks: {}          # networks of remote clients, by site or city, e.g. {porto: [10.2.0.0/16]}
sign_in:                # user sign-in; see docs/administration/authentication.md
  domain: ""            # parent domain of all nodes, e.g. example.com, so that one passkey works on every node
  idle_timeout: 30m     # session idle timeout
  max_age: 12h          # maximum session lifetime
  openid: []            # OpenID Connect identity providers
files:                  # see docs/operations/files.md
  bucket: ""            # e.g. s3://bucket/prefix?endpoint=https://s3.example.com; empty: the data directory
  credentials_file: ""  # e.g. ~/.aws/credentials
backup:                 # see docs/operations/backup.md
  target: ""            # e.g. /var/backups/tradepost or s3://bucket/prefix?endpoint=https://s3.example.com
  credentials_file: ""  # for S3, e.g. ~/.aws/credentials
  recipients: []        # age public keys that decrypt backups besides the recovery key
  every: 6h
  keep: {last: 4, daily: 7, weekly: 4, monthly: 0}
