#!/bin/sh
# native.sh ARCHITECTURE: compiles a package's native parts for amd64 or arm64 into build/ARCHITECTURE/build.
# It uses Debian's compiler, even if a newer g++ comes first in PATH, because that one's programs would need a libstdc++ that
# the hosts lack. It needs root only to install missing Debian packages.
set -eu
cd "$(dirname "$0")/../.."
architecture=$1
place=$PWD/build/$architecture
./weave --install compiler
mkdir -p "$place/bin"
exec 9>"$place/lock"
flock 9

if [ "$architecture" = "$(dpkg --print-architecture)" ]; then
  sh deploy/clone/apt-install.sh g++
  compiler='/usr/bin/g++ "$@"'
elif [ "$architecture" = arm64 ]; then
  sh deploy/clone/apt-install.sh g++-aarch64-linux-gnu mmdebstrap
  # Unpack the arm64 versions of the libraries that the build needs and that the cross compiler does not include.
  if [ ! -d "$place/libraries/usr/include/bpf" ]; then
    rm -rf "$place/libraries" "$place/libraries.new"
    # This variant runs no maintainer scripts, so it needs no chroot.
    # shellcheck source=/dev/null
    mmdebstrap --variant=extract --mode=chrootless --skip=check/chrootless --architectures=arm64 \
      --include=libbpf-dev,libsodium-dev,libssl-dev,nlohmann-json3-dev \
      "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$place/libraries.new"
    mv "$place/libraries.new" "$place/libraries"
  fi
  # The cross compiler's C library comes first: libbpf-dev brings another one, whose linker script has absolute paths.
  compiler='/usr/bin/aarch64-linux-gnu-g++ "$@" -L/usr/aarch64-linux-gnu/lib -Llibraries/usr/lib/aarch64-linux-gnu \
    -idirafter libraries/usr/include -idirafter libraries/usr/include/aarch64-linux-gnu'
else
  echo "native.sh: build for $architecture on a machine of that architecture" >&2
  exit 69
fi
printf '#!/bin/sh\nexec %s\n' "$compiler" >"$place/bin/g++"
chmod +x "$place/bin/g++"

# Build in a copy of the sources, which has its own folder build/. With hooks.node, tests check the package's ciphers.
rm -rf "$place"/*/native "$place"/weave-cli
tar -c Makefile deploy/clone ./*/native weave-cli/lab/native node_modules/node-api-headers | tar -x -C "$place"
export PATH="$place/bin:$PATH"
sh "$place/datapath/native/boringssl.sh"
make -C "$place" all build/testing/hooks.node CXX=g++
