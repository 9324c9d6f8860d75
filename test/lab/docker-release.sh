#!/bin/sh
# docker-release.sh RELEASE: prints a folder in build/ with the programs of that release of Docker: daemon, client, Compose and
# containerd. They run with Debian 12's C library and runc. The first time needs Debian's mirror.
set -eu
cd "$(dirname "$0")/../.."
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

if [ ! -d "$root" ]; then
  new=$root.new
  rm -rf "$new"
  case $1 in
    26) unpack trixie ;;
    28) unpack forky ;;
    *)
      echo "unknown release of Docker: $1" >&2
      exit 64
      ;;
  esac
  mv "$new" "$root"
fi
echo "$root"
