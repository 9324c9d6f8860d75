#!/bin/sh
# build.sh TREE ARCHITECTURE: in the folder TREE what every package of weave has, for amd64 or arm64: programs as JavaScript,
# native parts, units, manual, documentation, and a list of what is inside with all licences. The same commit makes the same
# bytes, wherever it lies. Debian's cross compiler makes what this machine is not.
set -eu
tree=$(readlink -f "$1")
architecture=$2
cd "$(dirname "$0")/../.."
./weave --install boringssl >&2
./weave --install dev >&2

# The installation has compiled the native parts for this machine.
native=build
if [ "$architecture" != "$(dpkg --print-architecture)" ]; then
  [ "$architecture" = arm64 ] || { echo "build.sh: build for $architecture on a machine of that architecture" >&2; exit 69; }
  sh deploy/package/cross.sh >&2
  native=build/arm64/build
fi

umask 022
mkdir -p "$tree/build" "$tree/deploy" "$tree/man"
for part in datapath.node host.node weave-attach weave-bpf weave-cni weave-datapath weave-line; do
  install -m 755 "$native/$part" "$tree/build/"
done
cp build/*.bpf.o "$tree/build/"
cp -r deploy/systemd deploy/monitoring deploy/cloud-init "$tree/deploy/"
cp -r build/map "$tree/build/"
cp -r README.md CHANGELOG.md LICENSE docs "$tree/"
install -m 755 weave "$tree/"
install -D -t "$tree/router" router/supervisor.sh
./weave man "$tree/man" >&2
"$(echo node_modules/node-linux-*/bin/node)" deploy/package/bundle.ts "$tree" "$architecture" >&2
chmod -R u=rwX,go=rX "$tree"
