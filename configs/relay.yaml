# Example tradepost.yaml of a relay, a replica that serves nearby replicas.
url: https://nairobi.crm.internal
relay: true
advertise:
  sync: nairobi.example.com:7400  # only if replicas cannot reach it at the host of its URL
