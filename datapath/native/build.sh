#!/bin/sh
# Builds build/datapath.node when a source of it changed. Needs g++, make, nlohmann-json3-dev, libsodium-dev, libssl-dev (its
# headers), linux-libc-dev, and the npm package node-api-headers; nothing is downloaded. libsodium is linked in, bound inside the
# module (-Bsymbolic). So is BoringSSL, if boringssl.sh has built it. Otherwise the calls of aead_openssl.cc bind to the OpenSSL
# inside Node. build/datapath-openssl.node always uses OpenSSL, for tests.
#
# build.sh sanitized   builds build/sanitized/build/datapath.node for AddressSanitizer and UndefinedBehaviorSanitizer,
# and puts the process that loads it beside it. Preload the sanitizers' libraries to load it
set -eu
cd "$(dirname "$0")/../.."

output=build/datapath.node
objects=build/datapath
compiling='-O2 -fstack-protector-strong -D_FORTIFY_SOURCE=2'
linking=
if [ "${1:-}" = sanitized ]; then
  output=build/sanitized/build/datapath.node
  objects=build/sanitized/objects
  linking='-fsanitize=address,undefined'
  # vptr: it asks the kernel what the process may no longer ask, and Node has a C++ library of its own.
  compiling="-O1 -g -fno-omit-frame-pointer -fno-sanitize-recover=all -D_GLIBCXX_ASSERTIONS $linking -fno-sanitize=vptr"
  mkdir -p build/sanitized/build build/sanitized/datapath
  cp datapath/process.js build/sanitized/datapath/
fi
mkdir -p build
# Tests that run beside each other each ask for it.
exec 9>build/datapath.lock
flock 9
boringssl=
if [ -e build/boringssl ]; then
  # The pinned version may have changed.
  sh datapath/native/boringssl.sh
  boringssl=build/boringssl/boringssl.o
fi
stamp=$(cat datapath/native/*.cc datapath/native/*.h datapath/native/build.sh $boringssl | sha256sum | cut -d' ' -f1)
if [ -e "$output" ] && [ "$(cat "$output.stamp" 2>/dev/null)" = "$stamp" ]; then
  exit 0
fi

compile() {
  make -s -j"$(nproc)" -f datapath/native/objects.mk OBJECTS="$objects" SCRIPT=datapath/native/build.sh "$@"
}
flags="$compiling -fPIC -fvisibility=hidden -DNAPI_VERSION=9 -Inode_modules/node-api-headers/include"
common=$(cd datapath/native && for source in *.cc; do
  case $source in
    aead_*) ;;
    *) echo "$objects/${source%.cc}.o" ;;
  esac
done)
# shellcheck disable=SC2086
compile FLAGS="$flags" $common "$objects/aead_openssl.o"
if [ -n "$boringssl" ]; then
  # The library's headers may have changed with it.
  [ -z "$(find "$boringssl" -newer "$objects/aead_boringssl.o" 2>/dev/null)" ] || rm "$objects/aead_boringssl.o"
  compile FLAGS="$flags -isystem build/boringssl/include" "$objects/aead_boringssl.o"
fi

# link_addon FILE OBJECT...: with these objects for aead.h.
link_addon() {
  file=$1
  shift
  # shellcheck disable=SC2086
  g++ -shared $linking -Wl,-Bsymbolic -Wl,-z,relro,-z,now -Wl,--exclude-libs,ALL -Wl,--gc-sections $common "$@" \
    -l:libsodium.a -lpthread -o "$file.new"
  mv "$file.new" "$file"
}
link_addon "${output%.node}-openssl.node" "$objects/aead_openssl.o"
if [ -n "$boringssl" ]; then
  link_addon "$output" "$objects/aead_boringssl.o" "$boringssl"
else
  link_addon "$output" "$objects/aead_openssl.o"
fi
echo "$stamp" >"$output.stamp"
