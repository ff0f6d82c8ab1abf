# A replica that serves the branches around it: tradepost serve --config configs/relay.yaml
dir: /var/lib/tradepost
city: Nairobi
country: KE
relay: true             # serve other replicas at the sync address
listen:
  http: 127.0.0.1:8400  # for other machines: :8400, with web_cert and web_key, or web_proxy: true
  sync: 10.8.0.5:7400
advertise:
  sync: nairobi.example:7400 # if the branches reach it under another address
log_level: info
log_format: text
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
