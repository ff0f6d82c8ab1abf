# A master at head office: tradepost serve --config configs/master.yaml
dir: /var/lib/tradepost
city: Amsterdam
country: NL
preset: region          # Raft timing: region (voters within 30 ms) or wide
raft_log: wal           # or bbolt
listen:
  sync: 10.1.0.11:7400  # replicas and joining nodes
  raft: 10.1.0.11:7401  # the other masters
  http: 127.0.0.1:8400  # for other machines: :8400, with web_cert and web_key, or web_proxy: true
  gossip: 10.1.0.11:7946
log_level: info
log_format: json
open_metrics: true      # /metrics without a token: for a scraper on a closed network
web_proxies: []         # proxies in front on other machines, as 10.1.0.5: whom they ask for is believed
egress_allow: []        # private networks that the node may call, as that of your own OpenID provider: docs/sign-in.md
file_mb: 10             # the longest file that people may attach to a record here, up to 100
audit_mb: 4096          # what the record of who saw and did what may take; then its oldest entries go
watch:                  # how many different records somebody may see in an hour: docs/insider.md
  records: 2000         # on the screen
  exports: 10000        # in files
  connectors: 20000     # by a program
load: 50000             # records a second that the node looks at for one user, program or address, over a minute; 0: no limit
wan:                    # see docs/wan.md
  every: 30m            # between two rounds of probes; 0s: only when somebody asks
  networks: {}          # of clients elsewhere, by site or city: {porto: [10.2.0.0/16]}
scrub:                  # verifies the node's files in the background
  every: 24h            # a round over each file takes so long; 0s: no scrub
  mb_per_second: 4      # at most
sign_in:                # of people, see docs/sign-in.md
  domain: ""            # parent domain of all nodes' names, as example.com, so that one passkey opens each of them
  idle: 30m             # who does nothing for so long is signed out
  most: 12h             # and so long after signing in
  openid: []            # providers that vouch for people
company:                # what customers see, see docs/portal.md
  name: Tradepost       # in letters, and above their portal
  colour: ""            # of the portal, as "#1864ab"
web_address: ""         # as people reach this node in a browser, https://hq.example.com: letters hold links to it
mail:                   # by which server the node writes to people; none: you pass links on yourself
  server: ""            # host:port, as mail.example.com:587; if it is in your own network, name that in egress_allow
  from: ""              # as Acme <service@example.com>
  user: ""
  password_file: ""     # as /etc/tradepost/mail.password
backup:                 # see docs/backup.md
  target: ""            # as /var/backups/tradepost, or s3://bucket/prefix?endpoint=https://s3.example.com
  credentials_file: ""  # for S3, as ~/.aws/credentials
  recipients: []        # public keys that age-keygen has printed
  every: 6h
  keep: {last: 4, daily: 7, weekly: 4, monthly: 0}
