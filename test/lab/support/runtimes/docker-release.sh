#!/bin/sh
# docker-release.sh RELEASE: prints a folder in build/ with the programs of that release of Docker: daemon, client, Compose and
# containerd. They run with Debian 12's C library and runc. The first time needs Debian's mirror. The daemon of 29 is built
# from the Go module proxy. That takes longer than a test may wait: run this script first.
set -eu
cd "$(dirname "$0")/../../../.."
root=$PWD/build/docker/$1
mkdir -p build/docker
exec 9>"$root.lock"
flock 9

unpack() {
  sh test/unpack-debian.sh "$1" "$new/files" docker.io docker-cli docker-compose containerd
  find "$new/files" -type f -perm -u+x \( -name 'docker*' -o -name 'containerd*' \) -path '*/usr/*' ! -path '*/share/*' \
    -exec mv -t "$new" {} +
  rm -r "$new/files"
}

# build VERSION MODULE_VERSION
build() {
  source=$(go mod download -json "github.com/moby/moby/v2@$2" | sed -n 's/.*"Dir": "\(.*\)",/\1/p')
  cp -r --no-preserve=mode "$source" "$new/source"
  # Without the tag, Go 1.27 selects a part of golang.org/x/net 0.54 that lacks a constant which gRPC needs.
  CGO_ENABLED=0 go build -C "$new/source" -mod=mod -tags http2legacy -trimpath -gcflags='all=-N -l -dwarf=false' -o "$new/" \
    -ldflags "-s -w -X github.com/moby/moby/v2/dockerversion.Version=$1" ./cmd/dockerd ./cmd/docker-proxy
  rm -r "$new/source"
}

if [ ! -d "$root" ]; then
  new=$root.new
  rm -rf "$new"
  case $1 in
    26) unpack trixie ;;
    28) unpack forky ;;
    29)
      unpack forky
      rm "$new/dockerd" "$new/docker-proxy"
      build 29 v2.0.0-beta.15
      ;;
    *)
      echo "unknown release of Docker: $1" >&2
      exit 64
      ;;
  esac
  # A suite that is still in development replaces its Docker without notice, and the tests would then check another release.
  found=$("$new/dockerd" --version)
  case $found in
    "Docker version $1."* | "Docker version $1,"*) ;;
    *)
      echo "docker-release.sh: expected Docker $1, but got: $found. Change this script to build $1 from its Go module" >&2
      exit 69
      ;;
  esac
  mv "$new" "$root"
fi
echo "$root"
