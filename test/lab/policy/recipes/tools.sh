#!/bin/sh
# tools.sh: prints a directory in build/ with the tools of docs/guides/egress-recipes.md in bin/, and the root file system of
# BuildKit's image in buildkit/. It installs nothing on the machine. The first time needs root, Debian's mirror, npm, micromamba
# and Go. Compiling BuildKit takes longer than a test may wait, so run this script first.
set -eu
cd "$(dirname "$0")/../../../.."
act=0.2.87 buildx=0.34.1 buildkit=v0.30.0 devcontainers=0.89.0
mkdir -p build/go
root=$(realpath build/go)/recipes-$act-$buildx-$buildkit-$devcontainers
exec 9>"$root.lock"
flock 9

if [ ! -d "$root" ]; then
  for tool in micromamba go npm; do command -v $tool >/dev/null || { echo "tools.sh: install $tool"; exit 69; }; done
  work=$root.partial
  rm -rf "$work"
  trap 'rm -rf "$work"' EXIT
  mkdir -p "$work/root/bin"

  micromamba create -y -q -p "$work/conda" -c conda-forge "act=$act" "docker-buildx=$buildx"
  cp "$work/conda/bin/act" "$work/conda/bin/docker-buildx" "$work/root/bin"
  npm install --silent --prefix "$work/root/npm" "@devcontainers/cli@$devcontainers"
  ln -s ../npm/node_modules/.bin/devcontainer "$work/root/bin"
  sh test/unpack-debian.sh bookworm "$work/registry" docker-registry
  cp "$work/registry/usr/bin/docker-registry" "$work/root/bin"

  image=$work/root/buildkit
  sh test/unpack-debian.sh bookworm "$image" busybox-static libc6 libseccomp2 runc
  module=github.com/moby/buildkit@$buildkit
  export GOFLAGS=-buildvcs=false GOGC=400 CGO_ENABLED=0
  go mod download "$module"
  cp -r --no-preserve=mode "$(go list -m -f '{{.Dir}}' "$module")" "$work/source"
  go -C "$work/source" build -mod=mod -trimpath -gcflags='all=-N -l -dwarf=false' -ldflags '-s -w' -o "$image/usr/bin/" \
    ./cmd/buildkitd ./cmd/buildctl
  rm -r "$image"/usr/share "$image"/usr/lib/*/gconv
  chroot "$image" /bin/busybox --install -s /bin
  install -d -m 1777 "$image/tmp"
  mv "$work/root" "$root"
fi >&2
echo "$root"
