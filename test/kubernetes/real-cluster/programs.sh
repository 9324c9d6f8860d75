#!/bin/sh
# programs.sh: installs one version of Kubernetes, an etcd and CoreDNS in build/kubernetes. With micromamba they come from conda-forge within
# seconds. Without it Go builds them from their modules, which takes ten to thirty minutes the first time.
set -eu
cd "$(dirname "$0")/../../.."
version=$(cat test/kubernetes/real-cluster/version)
programs="etcd kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy"

target=$PWD/build/kubernetes
if [ ! -x "$target/coredns/bin/coredns" ]; then
  if command -v micromamba >/dev/null; then
    micromamba create -y -q -p "$target/coredns" -c conda-forge coredns=1.8.4 >&2
  else
    echo "mesh.test.ts will fail without CoreDNS: install micromamba, or put a static CoreDNS at $target/coredns/bin/coredns" >&2
  fi
fi
[ "$(cat "$target/version" 2>/dev/null)" != "$version" ] || exit 0
mkdir -p "$target"
if command -v micromamba >/dev/null; then
  # The only etcd of conda-forge is older than Kubernetes asks for, and does for one that is alone.
  micromamba create -y -q -p "$target/packages" -c conda-forge "kubernetes-server=$version" "kubernetes-node=$version" etcd >&2
  place=packages/bin
else
  # shellcheck disable=SC2086 # several names
  sh test/kubernetes/real-cluster/go-build.sh $programs
  place=../go
fi
for program in $programs; do ln -sf "$place/$program" "$target/$program"; done
echo "$version" >"$target/version"
