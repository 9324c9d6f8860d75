#!/bin/sh
# cross.sh: compiles the native parts for arm64 into build/arm64/build, with Debian's cross compiler.
# It needs root only to install that compiler and mmdebstrap.
set -eu
cd "$(dirname "$0")/../.."
place=$PWD/build/arm64
sh deploy/clone/apt-install.sh g++-aarch64-linux-gnu mmdebstrap
mkdir -p "$place/bin"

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
cat >"$place/bin/g++" <<END
#!/bin/sh
exec aarch64-linux-gnu-g++ "\$@" -L/usr/aarch64-linux-gnu/lib -Llibraries/usr/lib/aarch64-linux-gnu \\
  -idirafter libraries/usr/include -idirafter libraries/usr/include/aarch64-linux-gnu
END
chmod +x "$place/bin/g++"

# Build in a copy of the sources, which has its own folder build/. With hooks.node, tests check the ciphers in an
# emulator.
rm -rf "$place"/*/native "$place"/weave-cli
tar -c Makefile ./*/native weave-cli/lab/native node_modules/node-api-headers | tar -x -C "$place"
export PATH="$place/bin:$PATH"
sh "$place/datapath/native/boringssl.sh"
make -C "$place" all build/testing/hooks.node CXX=g++
