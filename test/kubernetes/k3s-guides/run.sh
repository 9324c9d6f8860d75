#!/bin/sh
# run.sh DIR: tests the release that deploy/release/build.sh wrote to DIR with k3s's official installer, program and images, which
# guide.test.ts cannot reach. This machine becomes the server, so use one that you throw away. Needs root, systemd, Docker, the internet,
# skopeo and jq.
#
#     this machine 203.0.113.1 --- 203.0.113.2 NAT 192.168.77.1 --- home1 192.168.77.11, home2 192.168.77.12
set -eu
[ $# = 1 ] || { echo "usage: run.sh DIR" >&2; exit 64; }
release=$(readlink -f "$1")
cd "$(dirname "$0")/../../.."
version=v$(cat test/kubernetes/real-cluster/version)
server=203.0.113.1
images=/var/lib/rancher/k3s/agent/images
work=$(mktemp -d)
prefix=weave-k3s-$$
export KUBECONFIG=/etc/rancher/k3s/k3s.yaml

finish() {
  status=$?
  set +e
  if [ $status != 0 ]; then
    weave status
    kubectl describe nodes,pods --all-namespaces
    kubectl --namespace kube-system logs job/helm-install-weave
    kubectl --namespace weave logs --selector=app.kubernetes.io/name --all-containers --prefix --tail=100
    for name in home1 home2; do docker logs --tail=100 "$prefix-$name"; done
  fi
  docker rm --force --volumes "$prefix-home1" "$prefix-home2" "$prefix-nat"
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
    --volume "$work/$1.id:/etc/machine-id:ro" --volume "$images:$images:ro" --entrypoint sh "rancher/k3s:$version-k3s1" -ec "$4"
}

# The image is not published yet, so the nodes import it from a file.
mkdir -p $images
skopeo copy "oci:$release/image" "docker-archive:$images/weave.tar:weave:candidate"

docker network create --subnet 203.0.113.0/24 --gateway $server "$prefix-internet"
docker network create --subnet 192.168.77.0/24 --gateway 192.168.77.254 "$prefix-home"
start nat internet 203.0.113.2 'exec sleep 86400'
docker network connect --ip 192.168.77.1 "$prefix-home" "$prefix-nat"
nsenter --net --target "$(docker inspect --format '{{.State.Pid}}' "$prefix-nat")" sh -ec '
  sysctl -w net.ipv4.ip_forward=1
  iptables -t nat -A POSTROUTING -d 203.0.113.0/24 -j MASQUERADE
  iptables -A INPUT -s 203.0.113.0/24 -j DROP'
# The server needs br_netfilter, and Docker's bridges must act as plain switches all the same.
iptables -I DOCKER-USER -m physdev --physdev-is-bridged -s 192.168.77.0/24 -j ACCEPT
iptables -t nat -I POSTROUTING -m physdev --physdev-is-bridged -s 192.168.77.0/24 -j ACCEPT

apt-get install -y "$release"/files/weave_*_amd64.deb
weave launch
weave cluster k3s --json --image weave:candidate $server >"$work/prepared"
INSTALL_K3S_VERSION=$version+k3s1 sh -ec "$(jq -r .commands.server "$work/prepared")"
agent=$(jq -r .commands.agent "$work/prepared" | sed 's/.* | //; s/ sh -s - / k3s agent /')
for number in 1 2; do
  start home$number home 192.168.77.1$number "ip route add 203.0.113.0/24 via 192.168.77.1; exec env $agent"
done
eventually kubectl get nodes home1 home2
kubectl wait nodes --all --for=condition=NetworkUnavailable=False --timeout=10m

sed 's|BUSYBOX|busybox:1.37|' test/kubernetes/k3s-guides/pods.yaml | kubectl apply --filename=-
kubectl rollout status daemonset/web --timeout=10m
kubectl wait pod/stranger --for=condition=Ready --timeout=5m
for pod in $(kubectl get pods --selector=app=web --output=name); do
  eventually kubectl exec "$pod" -- wget -T 5 -qO- http://web.default.svc.cluster.local
done
eventually kubectl top node home1
eventually docker run --rm --network weave busybox:1.37 wget -T 5 -qO- http://web.default.svc.cluster.local
# Traefik, behind k3s's load balancer.
kubectl create ingress web --rule='/*=web:80'
eventually docker exec "$prefix-nat" wget -T 5 -qO- http://$server
