image: ""            # the image built by `make image`, with registry and tag
imagePullSecrets: []

role: master         # or replica: a single pod for one branch
masters: 3           # before lowering this, remove the highest-numbered masters from the cluster

# The Secret with the join tokens for new pods, keyed by pod name. Default: RELEASE-join.
joinSecret: ""

# For replicas outside Kubernetes: each master gets its own Service and advertises POD.DOMAIN:7400.
external:
  domain: ""
  type: LoadBalancer

# Same keys as tradepost.yaml; the chart sets dir, listen and advertise.sync|raft. Port 8400 has no TLS: put an Ingress in front.
# Set `url` here to the address of your Ingress, such as https://crm.example.com. Links in emails need it.
settings:
  log_format: json

# A Secret whose keys become files in /etc/tradepost-files, e.g. for backup.credentials_file.
filesSecret: ""

storage:
  size: 20Gi
  className: ""

spreadBy: kubernetes.io/hostname  # anti-affinity topology key for the masters; "" disables it, for testing
resources:
  requests: {cpu: 500m, memory: 1Gi}
nodeSelector: {}
tolerations: []
podAnnotations: {}
