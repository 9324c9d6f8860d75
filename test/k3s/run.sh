#!/bin/sh
# run.sh DIR: tests the release that deploy/release/build.sh wrote to DIR on real k3s, in the layout of docs/guides/k3s.md. Needs root,
# Docker, Docker Hub, skopeo, openssl, helm and kubectl. It changes kernel settings, so use a machine that you throw away.
#
#     server 203.0.113.1 --- 203.0.113.2 NAT 192.168.77.1 --- home1 192.168.77.11, home2 192.168.77.12
set -eu
[ $# = 1 ] || { echo "usage: run.sh DIR" >&2; exit 64; }
release=$(readlink -f "$1")
cd "$(dirname "$0")/../.."
k3s=rancher/k3s:v$(cat test/cluster/version)-k3s1
server=203.0.113.1
work=$(mktemp -d)
prefix=weave-k3s-$$
export KUBECONFIG="$work/kubeconfig"

finish() {
  status=$?
  set +e
  if [ $status != 0 ]; then
    kubectl describe nodes,pods --all-namespaces
    kubectl --namespace weave logs --selector=app.kubernetes.io/name --all-containers --prefix --tail=100
    for name in server home1 home2; do docker logs --tail=100 "$prefix-$name"; done
  fi
  docker rm --force --volumes "$prefix-server" "$prefix-home1" "$prefix-home2" "$prefix-nat"
  docker network rm "$prefix-internet" "$prefix-home"
  rm -rf "$work"
  exit $status
}
trap finish EXIT

eventually() {
  for _ in $(seq 100); do
    if "$@"; then return; fi
    sleep 3
  done
  return 1
}

# start NAME NETWORK ADDRESS SCRIPT
start() {
  tr -d - </proc/sys/kernel/random/uuid >"$work/$1.id"
  docker run --detach --privileged --name "$prefix-$1" --hostname "$1" --network "$prefix-$2" --ip "$3" --tmpfs /run --tmpfs /var/run \
    --volume "$work/$1.id:/etc/machine-id:ro" --volume "$work/images:/var/lib/rancher/k3s/agent/images" \
    --entrypoint sh "$k3s" -ec "$4"
}

# The image is not published yet, so the nodes import it from a file.
mkdir "$work/images"
skopeo copy "oci:$release/image" "docker-archive:$work/images/weave.tar:weave:candidate"
tar -xzf "$release/files/weave-$(sed -n 's/^version: //p' deploy/helm/weave/Chart.yaml).tgz" -C "$work"
sed -i 's/^image: .*/image: weave:candidate/' "$work/weave/values.yaml"

docker network create --subnet 203.0.113.0/24 --gateway 203.0.113.254 "$prefix-internet"
docker network create --subnet 192.168.77.0/24 --gateway 192.168.77.254 "$prefix-home"
# Docker's bridges must act as plain switches. A new network may turn this setting on. Each node has its own copy.
modprobe br_netfilter
sysctl -w net.bridge.bridge-nf-call-iptables=0
start nat internet 203.0.113.2 'exec sleep 86400'
docker network connect --ip 192.168.77.1 "$prefix-home" "$prefix-nat"
nsenter --net --target "$(docker inspect --format '{{.State.Pid}}' "$prefix-nat")" sh -ec '
  sysctl -w net.ipv4.ip_forward=1
  iptables -t nat -A POSTROUTING -d 203.0.113.0/24 -j MASQUERADE
  iptables -A INPUT -s 203.0.113.0/24 -j DROP'

agent_secret=$(sh -ec "$(sed -n 's/^server# agent_secret=/echo /p' docs/guides/k3s.md)")
start server internet $server "agent_secret=$agent_secret; exec k3s $(sed -n '/^server# curl /,/[^\\]$/{s/.* sh -s - //;p;}' docs/guides/k3s.md)"
agent_flags=$(sed -n 's/^home1# .* sh -s - //p' docs/guides/k3s.md)
eventually docker cp "$prefix-server:/etc/rancher/k3s/k3s.yaml" "$KUBECONFIG"
sed -i "s/127.0.0.1/$server/" "$KUBECONFIG"
eventually kubectl get node server
token=$(docker exec "$prefix-server" cat /var/lib/rancher/k3s/server/agent-token)
for number in 1 2; do
  start home$number home 192.168.77.1$number \
    "ip route add 203.0.113.0/24 via 192.168.77.1; exec k3s agent --server https://$server:6443 --token $token $agent_flags"
done
eventually kubectl get nodes home1 home2

# status_for TOKEN PATH: prints the HTTP status with which k3s answers. A token ends in `::USER:PASSWORD`.
status_for() {
  curl --silent --insecure --max-time 20 --output /dev/null --write-out '%{http_code}' --user "${1#*::}" "https://$server:6443/v1-k3s/$2"
}
# The nodes' token is valid, but lacks the rights of a server.
[ "$(status_for "$token" config)" = 200 ]
[ "$(status_for "$(docker exec "$prefix-server" cat /var/lib/rancher/k3s/server/token)" encrypt/status)" = 200 ]
[ "$(status_for "$token" encrypt/status)" = 403 ]

sh test/k3s/check.sh "$work/weave" busybox:1.37 server $server

# The parts that only k3s has: its tunnels to kubelets, its DNS, and its load balancer in front of its ingress.
for pod in $(kubectl get pods --selector=app=web --output=name); do
  eventually kubectl exec "$pod" -- wget -T 5 -qO- http://web.default.svc.cluster.local
done
kubectl create ingress web --rule='/*=web:80'
eventually curl --fail --max-time 5 http://$server
