#!/bin/sh
# go-build.sh NAME...: builds static programs from Go modules into build/go/NAME, unless they are there. All get the same flags and
# the libraries of one version of Kubernetes, so that Go compiles these only once. A name that ends in .test is a package's tests.
set -eu
cd "$(dirname "$0")/../../.."
version=$(cat test/kubernetes/real-cluster/version)
kubernetes=k8s.io/kubernetes@v$version

# Sets the module and the package (or our own file) of a program. `libraries=own` is for a module that needs other versions of Kubernetes' libraries.
# `adapt` is a script that changes a copy of the module first.
describe() {
  module=$kubernetes libraries=shared adapt=
  case $1 in
    etcd) package=go.etcd.io/etcd/server/v3 ;;
    kube-apiserver | kube-controller-manager | kube-scheduler | kubelet | kube-proxy) package=k8s.io/kubernetes/cmd/$1 ;;
    e2e.test) package=test/kubernetes/upstream-conformance/go/network_test.go ;;
    agnhost-front) package=test/kubernetes/upstream-conformance/go/agnhost-front.go ;;
    ginkgo) package=github.com/onsi/ginkgo/v2/ginkgo ;;
    agnhost | regression-issue-74839) package=k8s.io/kubernetes/test/images/$1 ;;
    metallb-controller | metallb-speaker) module=go.universe.tf/metallb@v0.15.2 package=go.universe.tf/metallb/${1#*-} ;;
    metrics-server) module=sigs.k8s.io/metrics-server@v0.8.1 package=sigs.k8s.io/metrics-server/cmd/metrics-server ;;
    critest.test) module=sigs.k8s.io/cri-tools@v1.34.0 package=sigs.k8s.io/cri-tools/cmd/critest ;;
    watchtower) module=github.com/containrrr/watchtower@v1.7.1 package=github.com/containrrr/watchtower libraries=own ;;
    policy-suite.test)
      module=sigs.k8s.io/network-policy-api@v0.3.1 package=sigs.k8s.io/network-policy-api/conformance
      adapt=test/kubernetes/upstream-conformance/adapt-policy-suite.sh
      ;;
    *) stop "it is not listed in this script" ;;
  esac
}

stop() {
  echo "go-build.sh: cannot build $name: $*" >&2
  exit 69
}

write_go_mod() {
  printf 'module programs\ngo 1.24.0\nrequire %s %s\n' "${module%@*}" "${module#*@}"
  [ $libraries = shared ] || return 0
  [ "$module" = "$kubernetes" ] || echo "require k8s.io/kubernetes v$version"
  # In its repository the libraries are folders beside it; outside they are modules whose versions begin with 0.
  # Its other requirements are fixed too: one newer golang.org/x/sys, and Go compiles all the libraries again.
  sed -n -e "s|^\t*\(k8s.io/[a-z-]*\) => ./staging/.*|replace \1 => \1 v0.${version#*.}|p" \
    -e '/ v0\.0\.0$/!s|^\t\([a-z][^ ]*\) \(v[^ ]*\).*|replace \1 => \1 \2|p' \
    "$(GOFLAGS='' go list -m -f '{{.GoMod}}' "$kubernetes")"
}

use_adapted_copy() {
  GOFLAGS='' go mod download "$module" || stop "its module cannot be downloaded"
  cp -r --no-preserve=mode "$(GOFLAGS='' go list -m -f '{{.Dir}}' "$module")" "$work/$name"
  sh "$adapt" "$work/$name"
  echo "replace ${module%@*} => ./$name" >>"$work/go.mod"
}

export GOFLAGS="-mod=mod -gcflags=all=-dwarf=false" CGO_ENABLED=0 GOGC=400
stamped=k8s.io/component-base/version
flags="-s -w -X $stamped.gitVersion=v$version -X $stamped.gitMajor=1 -X $stamped.gitMinor=$(echo "$version" | cut -d. -f2)"
target=$PWD/build/go
mkdir -p "$target"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for name; do
  describe "$name"
  source="$module $package${adapt:+ $(cksum <"$adapt")}"
  case $package in *.go) source="$module $(cksum <"$package")" package=$PWD/$package ;; esac
  [ "$(cat "$target/$name.source" 2>/dev/null)" != "$source" ] || continue
  command -v go >/dev/null || stop "Go is not installed"
  echo "building $name from $module" >&2
  write_go_mod >"$work/go.mod"
  [ -z "$adapt" ] || use_adapted_copy
  case $name in *.test) set -- test -c -vet=off ;; *) set -- build ;; esac
  go -C "$work" "$@" -ldflags "$flags" -o "$target/$name" "$package" || stop "see above"
  echo "$source" >"$target/$name.source"
done
