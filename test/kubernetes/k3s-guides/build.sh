#!/bin/sh
# build.sh: builds k3s from its Go module into build/k3s, unless it is there. The source is not changed. The first build takes about
# 15 minutes on two processors. The folder then holds k3s's programs in bin/, its installer, and a list of its images.
set -eu
cd "$(dirname "$0")/../../.."
module=github.com/k3s-io/k3s@v1.35.1-0.20260211145931-c5b158798933
version=v1.35.1+k3s1

target=$PWD/build/k3s
[ "$(cat "$target/source" 2>/dev/null)" != "$module" ] || exit 0
if ! command -v go >/dev/null; then
  echo "build.sh: cannot build k3s: Go is not installed" >&2
  exit 69
fi
echo "building k3s from $module" >&2
# Always the same folder, because the path is a part of each key in Go's build cache.
work=$target/work
rm -rf "$target"
mkdir -p "$target/bin"
trap 'rm -rf "$work"' EXIT
# k3s replaces most of Kubernetes' modules with its own, and Go honours that only in the main module.
(cd / && go mod download "$module")
cp -r --no-preserve=mode "$(cd / && go list -m -f '{{.Dir}}' "$module")" "$work"
cp -r "$work/manifests/." "$work/pkg/deploy/embed"

flags="-s -w -X github.com/k3s-io/k3s/pkg/version.Version=$version -X github.com/k3s-io/k3s/pkg/version.UpstreamGolang=$(go env GOVERSION)"
for stamped in k8s.io/client-go/pkg/version k8s.io/component-base/version; do flags="$flags -X $stamped.gitVersion=$version"; done
tags="ctrd no_cri_dockerd netcgo osusergo providerless urfave_cli_no_docs sqlite_omit_load_extension"
# Without inlining and debug information the compiler needs about half the time.
build() { GOGC=400 CGO_CFLAGS=-O1 go -C "$work" build -mod=mod -tags "$tags" -gcflags='all=-l -dwarf=false' -ldflags "$flags" -o "$target/bin/$1" "$2"; }
build k3s ./cmd/server
build containerd-shim-runc-v2 github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2
for name in containerd crictl ctr kubectl; do ln -s k3s "$target/bin/$name"; done
cp "$work/install.sh" "$target"
# The names of the images that this build asks for.
grep -aohE 'rancher/(mirrored-(pause|coredns-coredns|metrics-server)|klipper-(lb|helm)):v?[0-9.]*[0-9](-build[0-9]{8})?' "$target/bin/k3s" | sort -u >"$target/images"
echo "$module" >"$target/source"
