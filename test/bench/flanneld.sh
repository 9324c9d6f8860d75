#!/bin/sh
# flanneld.sh VERSION FILE: builds Flannel's daemon from its Go module, which takes some minutes. The backend for Tencent's cloud is
# left out, because not every module proxy serves its SDK. VXLAN does not use it.
set -eu
export GOFLAGS='' GOGC=400
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
module=github.com/flannel-io/flannel@$1
go -C "$work" mod download "$module"
cp -r --no-preserve=mode "$(go -C "$work" list -m -f '{{.Dir}}' "$module")/." "$work"
sed -i '\|/backend/tencentvpc"|d' "$work/main.go"
go -C "$work" build -trimpath -gcflags=all=-dwarf=false -ldflags '-s -w' -o "$2" .
