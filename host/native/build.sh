#!/bin/sh
# Builds build/host.node, build/weave-attach, build/bpf.node and the BPF programs when their sources changed. Needs g++,
# linux-libc-dev and the npm package node-api-headers. Without clang or libbpf-dev it skips BPF, which only an option uses.
set -eu
cd "$(dirname "$0")/../.."

bpf=$(command -v clang >/dev/null && [ -e /usr/include/bpf/libbpf.h ] && echo -bpf || true)
stamp=$(cat host/native/*.c host/native/*.cc host/native/*.h host/native/build.sh | sha256sum | cut -d' ' -f1)$bpf
if [ -e build/host.node ] && [ -e build/weave-attach ] && [ "$(cat build/host.node.stamp 2>/dev/null)" = "$stamp" ]; then
  exit 0
fi
mkdir -p build
checked='-std=c++17 -O2 -Wall -Wextra -Werror -fstack-protector-strong -D_FORTIFY_SOURCE=2 -Wl,-z,relro,-z,now'
addon="$checked -fPIC -shared -fvisibility=hidden -DNAPI_VERSION=9 -Inode_modules/node-api-headers/include"
# To names of their own first: a router that runs keeps the file that it loaded.
# shellcheck disable=SC2086
g++ $addon \
  host/native/module.cc host/native/kernel_watch.cc host/native/drop_log.cc host/native/nftables.cc host/native/lan_socket.cc \
  -o build/host.node.new
# Static: it starts in a third of the time.
# shellcheck disable=SC2086
g++ $checked -static host/native/attach.cc -o build/weave-attach.new
if [ -n "$bpf" ]; then
  # shellcheck disable=SC2086
  g++ $addon host/native/bpf.cc -lbpf -o build/bpf.node.new
  # libbpf reads the maps' types from the debug information (-g), which shall not name this folder.
  for source in host/native/*.bpf.c; do
    clang -target bpf -O2 -g -fdebug-prefix-map="$PWD"=. -Wall -Wextra -Werror -idirafter "/usr/include/$(uname -m)-linux-gnu" \
      -c "$source" -o "build/$(basename "$source" .c).o"
  done
  mv build/bpf.node.new build/bpf.node
fi
mv build/host.node.new build/host.node
mv build/weave-attach.new build/weave-attach
echo "$stamp" >build/host.node.stamp
