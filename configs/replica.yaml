# Example replica configuration: tradepost serve --config configs/replica.yaml
dir: /var/lib/tradepost
url: https://lisbon.crm.internal # see docs/operations/urls.md
masters:                # in addition to the masters learned when joining
  - hq1.example:7400
  - hq2.example:7400
log_level: info
log_format: text
traces:                 # OpenTelemetry; see docs/operations/monitoring.md
  endpoint: ""          # OTLP/HTTP collector, e.g. http://127.0.0.1:4318; empty disables tracing
  sample: 0.01          # fraction of edits and requests to trace; use the same value on all nodes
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
backup:                 # see docs/operations/second-copy.md
  target: ""            # directory on a USB disk or NAS for a second copy of unsent work
