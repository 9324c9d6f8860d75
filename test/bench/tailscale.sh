#!/bin/sh
# Builds tailscaled, tailscale and tailscale-control from Tailscale's Go module, and prints their folder. The first run takes some minutes.
# The features that are left out take long to compile, or talk to Tailscale's own servers. None of them handles packets.
set -eu
cd "$(dirname "$0")/../.."
version=v1.102.5
target=$PWD/build/tailscale-$version
if [ ! -x "$target/tailscale-control" ] || [ -n "$(find test/bench/tailscale-control.go -newer "$target/tailscale-control")" ]; then
  command -v go >/dev/null || { echo "tailscale.sh: install Go, which builds Tailscale"; exit 69; }
  echo "building Tailscale $version"
  export GOFLAGS='' GOGC=400 CGO_ENABLED=0
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  go -C "$work" mod download "tailscale.com@$version"
  cp -r --no-preserve=mode "$(go -C "$work" list -m -f '{{.Dir}}' "tailscale.com@$version")/." "$work"
  install -D test/bench/tailscale-control.go "$work/cmd/tailscale-control/main.go"
  # These files only import all features.
  rm "$work"/tstest/integration/tailscaled_deps_test_*.go
  tags=$(printf 'ts_omit_%s,' aws clientupdate drive flashappliance identityfederation kube logtail oauthkey ssh systray tap tpm webclient)
  for program in tailscaled tailscale tailscale-control; do
    go -C "$work" build -trimpath -tags "$tags" -gcflags=all=-dwarf=false -ldflags '-s -w' -o "$target/" "./cmd/$program"
  done
fi >&2
echo "$target"
