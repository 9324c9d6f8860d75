#!/bin/sh
# discovery-client.sh traefik|prometheus|caddy: prints a directory in build/ with the root file system of an image that has this
# program in /usr/bin, and BusyBox. The programs are unmodified; caddy is caddy-docker-proxy. It installs nothing on the machine.
# The first time needs root and Debian's mirror. Traefik also needs micromamba, and caddy needs Go and some minutes to compile.
set -eu
cd "$(dirname "$0")/../../.."
program=$1
case $program in
  traefik) version=3.7.1 tool=micromamba ;;
  prometheus) version=bookworm tool=apt-get ;;
  caddy) version=v2.13.1 tool=go ;;
  *) echo "usage: discovery-client.sh traefik|prometheus|caddy" >&2; exit 64 ;;
esac
mkdir -p build/go
root=$(realpath build/go)/$program-$version
exec 9>"$root.lock"
flock 9

if [ ! -d "$root" ]; then
  command -v $tool >/dev/null || { echo "discovery-client.sh: install $tool, which provides $program"; exit 69; }
  work=$root.partial
  rm -rf "$work"
  trap 'rm -rf "$work"' EXIT
  sh test/unpack-debian.sh bookworm "$work/root" busybox-static libc6
  case $program in
    traefik)
      micromamba create -y -q -p "$work/conda" -c conda-forge "traefik=$version"
      install -D "$work/conda/bin/traefik" "$work/root/usr/bin/traefik"
      ;;
    prometheus)
      sh test/unpack-debian.sh $version "$work/root" prometheus
      ;;
    caddy)
      module=github.com/lucaslorentz/caddy-docker-proxy/v2@$version
      export GOFLAGS=-buildvcs=false GOGC=400 CGO_ENABLED=0
      go mod download "$module"
      cp -r --no-preserve=mode "$(go list -m -f '{{.Dir}}' "$module")" "$work/source"
      install -D test/lab/applications/caddy-docker-proxy.go "$work/source/caddy/main.go"
      go -C "$work/source" build -trimpath -gcflags=all=-dwarf=false -ldflags '-s -w' -o "$work/root/usr/bin/" ./caddy
      ;;
  esac
  cd "$work/root"
  rm -r usr/share/doc usr/lib/*/gconv
  chroot . /bin/busybox --install -s /bin
  printf '%s\n' root:x:0:0::/tmp:/bin/sh nobody:x:65534:65534::/tmp:/bin/sh >etc/passwd
  printf '%s\n' root:x:0: nogroup:x:65534: >etc/group
  install -d -m 1777 tmp
  mv "$work/root" "$root"
fi >&2
echo "$root"
