#!/bin/bash
# Usage: configs/packaging/try/chart.sh IMAGE
# Installs the chart on a real Kubernetes API server and simulates the kubelet: each pod runs in the image's read-only
# file system and its own network namespace, with the arguments, configuration and secrets from the API server.
# Needs root, buildah, helm, etcd, kube-apiserver, kubectl, jq, openssl and curl. Runs in isolated namespaces.
set -euo pipefail
[ "${2:-}" = --inside ] || exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$1" --inside
chart=$(realpath "$(dirname "$0")/../chart")
container=$(buildah from --pull-never "$1")
image=$(buildah mount "$container")
trap 'buildah rm "$container" >/dev/null' EXIT
mount -t tmpfs -o mode=755 none /mnt
mkdir -p /run/netns && mount -t tmpfs none /run/netns
cd /mnt
ip link set lo up
ip link add pods up type bridge
ip address add 10.9.0.1/24 dev pods

await() {
  for _ in {1..180}; do "$@" &>/dev/null && return; sleep 1; done
  tail ./*.log
  "$@"
}

in_pod() {
  local pod=$1 vars
  shift
  mapfile -t vars <"$pod.env"
  ip netns exec "$pod" env "${vars[@]}" TMPDIR=/tmp chroot --userspec 65532:65532 "$pod" /usr/bin/tradepost "$@"
}

# start_pod RELEASE ORDINAL ADDRESS [COMMAND...]
start_pod() {
  local pod=$1-$2 spec args
  spec=$(kubectl get statefulset "$1" -o json | jq '.spec.template.spec.containers[0]')
  spec=${spec//'$(POD)'/$pod}
  mapfile -t args < <(jq -r '.args[]' <<<"$spec")
  jq -r '.env[] | select(.value) | "\(.name)=\(.value)"' <<<"$spec" >"$pod.env"
  cp -a "$image" "$pod"
  mkdir "$pod"/{proc,etc/tradepost,etc/tradepost-join}
  echo "$3 $pod.$1-nodes.default.svc" >>hosts
  ln hosts "$pod/etc/hosts"
  kubectl get configmap "$1" -o json | jq -r '.data["tradepost.yaml"]' >"$pod/etc/tradepost/tradepost.yaml"
  kubectl get secret "$1-join" --ignore-not-found -o "jsonpath={.data.$pod}" | base64 -d >"$pod/etc/tradepost-join/$pod"
  mount --bind "$pod" "$pod"
  for writable in var/lib/tradepost tmp; do mount --bind "$pod/$writable" "$pod/$writable"; done
  mount -o remount,bind,ro "$pod"
  mount -t proc none "$pod/proc"
  ip netns add "$pod"
  ip link add "$pod" up master pods type veth peer eth0 netns "$pod"
  printf 'link set lo up\nlink set eth0 up\naddress add %s/24 dev eth0\n' "$3" | ip -n "$pod" -batch -
  in_pod "$pod" "${args[@]}" &>"$pod.log" &
  if (($# > 3)); then in_pod "$pod" "${@:4}"; fi
  for probe in liveness readiness; do await curl -f --noproxy '*' "http://$3:8400$(jq -r ".${probe}Probe.httpGet.path" <<<"$spec")"; done
  await curl -f --noproxy '*' "http://$3:8400/readyz"
}

token=$(openssl rand -hex 16)
echo "$token,admin,1,system:masters" >tokens
openssl genrsa -out accounts.key
etcd &>etcd.log &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.9.0.1 --cert-dir certs --token-auth-file tokens --service-cluster-ip-range 10.8.0.0/24 \
  --service-account-issuer try --service-account-key-file accounts.key --service-account-signing-key-file accounts.key &>apiserver.log &
export KUBECONFIG=$PWD/kubeconfig KUBECACHEDIR=$PWD/cache
kubectl config set-cluster try --server https://127.0.0.1:6443 --insecure-skip-tls-verify
kubectl config set-credentials try --token "$token"
kubectl config set-context try --cluster try --user try
kubectl config use-context try
await kubectl get --raw /readyz
await kubectl label namespace default pod-security.kubernetes.io/warn=restricted

echo "== every option is valid and meets the restricted Pod Security Standard"
helm lint --strict "$chart" --set image="$1"
helm template all "$chart" --set image="$1",external.domain=example.com,filesSecret=s3,storage.className=fast |
  kubectl create --dry-run=server --validate=strict --warnings-as-errors -f -

echo "== three masters"
helm install crm "$chart" --set image="$1"
start_pod crm 0 10.9.0.10 init --site hq
mkdir join
for i in 1 2; do in_pod crm-0 node add hq --role master >join/crm-$i; done
kubectl create secret generic crm-join --from-file join
for i in 1 2; do start_pod crm $i 10.9.0.1$i; done
three_vote() { in_pod crm-0 node list | grep -q "3 of 3 voters"; }
await three_vote

echo "== an edit on a replica reaches the masters"
in_pod crm-0 node add lisbon --city Lisbon | kubectl create secret generic lisbon-join --from-file lisbon-0=/dev/stdin
helm install lisbon "$chart" --set image="$1",role=replica
kubectl get statefulset lisbon -o json | jq -e '.spec.template.spec.containers[0].readinessProbe.httpGet.path == "/livez"'
start_pod lisbon 0 10.9.0.20
in_pod lisbon-0 record create account name=Acme
arrived() { in_pod crm-2 record list account | grep Acme; }
await arrived
in_pod crm-0 node list
echo passed
