# Example tradepost.yaml of a replica. join writes the first two lines; docs/reference/configuration.md lists all settings.
url: https://lisbon.crm.internal
proxy: http://proxy:3128  # only if the branch has no direct connection
backup:                   # see docs/operations/second-copy.md
  target: /var/backups/tradepost
