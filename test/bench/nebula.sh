#!/bin/sh
# Builds nebula and nebula-cert from Nebula's Go module, and prints their folder. Go downloads the toolchain that Nebula needs.
# Not every module proxy serves three of its dependencies. So this build cannot configure the host's resolver, uses the netlink
# library instead of Nebula's fork of it, and has an older gVisor, which computes checksums only on processors without AVX2.
set -eu
cd "$(dirname "$0")/../.."
version=v1.12.0
target=$PWD/build/nebula-$version
if [ ! -x "$target/nebula" ]; then
  export GOFLAGS='' GOGC=400 CGO_ENABLED=0 GOTOOLCHAIN=go1.27.3
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  go mod download "github.com/slackhq/nebula@$version"
  cp -r --no-preserve=mode "$(go list -m -f '{{.Dir}}' "github.com/slackhq/nebula@$version")/." .
  cat >hostdns.go <<END
package nebula
type hostDNS struct{}
func (*hostDNS) Start() {}
func (*hostDNS) Recover() {}
func (*hostDNS) Restore() {}
func loadHostDNSConfig(...any) (any, error) { return nil, nil }
func newHostDNSFromConfig(...any) (*hostDNS, error) { return nil, nil }
END
  sed -i 's|DefinedNet/netlink|vishvananda/netlink|' overlay/tun_linux.go
  go mod edit -droprequire github.com/DefinedNet/dnsconfig -droprequire github.com/DefinedNet/netlink \
    -require github.com/vishvananda/netlink@v1.3.1 -replace gvisor.dev/gvisor=gvisor.dev/gvisor@v0.0.0-20260224225140-573d5e7127a8
  go build -mod=mod -ldflags '-s -w' -o "$target/" ./cmd/nebula-cert ./cmd/nebula
fi >&2
echo "$target"
