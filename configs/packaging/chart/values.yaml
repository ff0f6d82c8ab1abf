image: ""            # where you have pushed what `make image` builds, with its tag
imagePullSecrets: []

role: master         # or replica: one pod, the node of a branch
masters: 3           # before lowering it, remove the last ones from the cluster

# Only for `helm install`: the site of head office. One master then begins a new cluster.
initSite: ""

# Pods that have no node yet join with the key of their own name in this Secret. Default: RELEASE-join.
joinSecret: ""

# For branches outside Kubernetes: each master gets a Service of its own, and is known as POD.DOMAIN:7400.
external:
  domain: ""
  type: LoadBalancer

# As in tradepost.yaml; the chart sets dir, listen and advertise.sync|raft. Port 8400 has no TLS: put an Ingress in front.
settings:
  log_format: json

# A Secret whose keys become files in /etc/tradepost-files, as for backup.credentials_file.
filesSecret: ""

storage:
  size: 20Gi
  className: ""

spreadBy: kubernetes.io/hostname  # no two masters share this; "" lets them, for a trial
resources:
  requests: {cpu: 500m, memory: 1Gi}
nodeSelector: {}
tolerations: []
podAnnotations: {}
