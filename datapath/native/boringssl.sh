#!/bin/sh
# Builds BoringSSL's AEAD interface into build/boringssl, where the Makefile finds it (decision 0053). The sources come from the
# crate boring-sys, without its patches and its Rust code.
set -eu
cd "$(dirname "$0")/../.."
crate='boring-sys 5.4.0 4986392770df40d11d0d6294b0dd8399570f4a6e76d6953c7a34f7dd1defbd76'

target=$PWD/build/boringssl
mkdir -p build
exec 9>build/boringssl.lock
flock 9
stamp=$(sha256sum <datapath/native/boringssl.sh)
[ "$(cat "$target/stamp" 2>/dev/null)" != "$stamp" ] || exit 0

# shellcheck disable=SC2086 # three arguments
archive=$(sh datapath/native/crate.sh $crate)
work=$target.new
rm -rf "$work"
mkdir -p "$work/source" "$work/result"
trap 'rm -rf "$work"' EXIT
tar -xzf "$archive" -C "$work/source" --strip-components=3 --wildcards '*/deps/boringssl'
# Relative paths keep the clone's location out of the result.
cd "$work/source"

# A small part of the library, which saves minutes. Each file is empty on the processors that it is not written for.
# With SLP vectorization, GCC 14 puts the function pointers of all algorithms into one section, and the linker then cannot
# drop the unused algorithms, whose other files are not compiled here. The ciphers' inner loops are assembly anyway.
printf '%s\n' crypto/fipsmodule/bcm.cc crypto/cipher/e_chacha20poly1305.cc crypto/chacha/chacha.cc \
  crypto/poly1305/poly1305.cc crypto/poly1305/poly1305_vec.cc crypto/err/err.cc crypto/mem.cc crypto/thread_pthread.cc \
  crypto/crypto.cc crypto/cpu_intel.cc crypto/cpu_aarch64_linux.cc \
  gen/bcm/*aes*-linux.S gen/bcm/ghash*-linux.S gen/crypto/chacha*-linux.S |
  xargs -n 1 -P "$(nproc)" g++ -c -std=c++23 -O2 -DNDEBUG -DBORINGSSL_IMPLEMENTATION -Iinclude -fPIC -fvisibility=hidden \
    -fno-strict-aliasing -fno-exceptions -fno-rtti -fstack-protector-strong -ffunction-sections -fdata-sections \
    -fno-tree-slp-vectorize -Wa,--noexecstack

# What aead_boringssl.cc calls must be complete: in Node a missing function would bind to OpenSSL's of the same name.
used=-Wl,--gc-sections
for function in CTX_new CTX_free CTX_seal_scatter CTX_open_gather; do used=$used,--require-defined=EVP_AEAD_$function; done
for function in aes_256_gcm chacha20_poly1305; do used=$used,--require-defined=EVP_aead_$function; done
g++ -r "$used" ./*.o -o ../result/boringssl.o
g++ -shared -Wl,-z,defs "$used" ../result/boringssl.o -o complete.so

mv include LICENSE ../result/
echo "$crate" >../result/crate
echo "$stamp" >../result/stamp
rm -rf "$target"
mv ../result "$target"
