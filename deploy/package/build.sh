#!/bin/sh
# build.sh TREE ARCHITECTURE: writes to the folder TREE the files that all of weave's packages share, for amd64 or
# arm64: the programs as JavaScript, native parts, systemd units, manual pages, documentation, and an inventory with all
# licences. The same commit gives the same bytes in any directory.
set -eu
tree=$(readlink -f "$1")
architecture=$2
cd "$(dirname "$0")/../.."
# The bundler is a development dependency.
./weave --install npm >&2
# The inventory reads the licences of the map's npm packages. A clone without development dependencies has deleted
# these packages after it built the map, so build the map again.
[ -d router/map/page/node_modules ] || rm -rf build/map
./weave --install map >&2

sh deploy/package/native.sh "$architecture" >&2
native=build/$architecture/build

umask 022
mkdir -p "$tree/build" "$tree/deploy" "$tree/man"
for part in datapath.node host.node weave-attach weave-bpf weave-cni weave-datapath weave-line; do
  install -m 755 "$native/$part" "$tree/build/"
done
cp "$native"/*.bpf.o "$tree/build/"
cp -r deploy/systemd deploy/monitoring deploy/cloud-init "$tree/deploy/"
# Include the Helm chart, which `weave cluster k3s` passes to k3s. This copy names the image by tag and not by digest,
# because the image contains this package.
mkdir -p "$tree/deploy/helm"
cp -r deploy/helm/weave "$tree/deploy/helm/"
[ -z "${WEAVE_IMAGE:-}" ] || sed -i "s|^image: .*|image: $WEAVE_IMAGE|" "$tree/deploy/helm/weave/values.yaml"
cp -r build/map "$tree/build/"
cp -r README.md CHANGELOG.md LICENSE docs "$tree/"
install -m 755 weave "$tree/"
install -D -t "$tree/router" router/supervisor.sh
install -D -t "$tree/weave-cli/lab" weave-cli/lab/namespaces.sh
./weave man "$tree/man" >&2
"$(echo node_modules/node-linux-*/bin/node)" deploy/package/bundle.ts "$tree" "$native" >&2
chmod -R u=rwX,go=rX "$tree"
