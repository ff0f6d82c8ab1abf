# Example tradepost.yaml of a master. init and join write the first line; docs/reference/configuration.md lists all settings.
url: https://hq1.example.com
log_format: json
backup:                 # see docs/operations/backup.md
  target: /var/backups/tradepost
  every: 6h
  keep: {last: 4, daily: 7, weekly: 4, monthly: 0}
sign_in:                # see docs/administration/authentication.md
  domain: example.com   # one passkey works on every node in this domain
