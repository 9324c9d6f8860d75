#!/bin/sh
# programs.sh: prints a directory in build/ with the root file system of the applications' images: Debian 12's packages, and BusyBox
# for the shell. The first time needs root and Debian's mirror. It installs nothing on the machine.
set -eu
script=$(cksum <"$0")
cd "$(dirname "$0")/../../.."
work=$PWD/build/applications
mkdir -p build
exec 9>"$work.lock"
flock 9

programs='busybox-static nginx prometheus-alertmanager etcd-server etcd-client postgresql-15 postgresql-client-15 tzdata'
# The libraries that these programs load. The packages' declared dependencies would add LLVM and Perl.
libraries='libaudit1 libc6 libcap-ng0 libcap2 libcom-err2 libcrypt1 libffi8 libgcc-s1 libgcrypt20 libgmp10 libgnutls30 libgpg-error0
  libgssapi-krb5-2 libhogweed6 libicu72 libidn2-0 libk5crypto3 libkeyutils1 libkrb5-3 libkrb5support0 libldap-2.5-0 liblz4-1 liblzma5
  libnettle8 libp11-kit0 libpam0g libpcre2-8-0 libpq5 libreadline8 libsasl2-2 libssl3 libstdc++6 libsystemd0 libtasn1-6 libtinfo6
  libunistring2 libxml2 libzstd1 zlib1g'

if [ "$(cat "$work/ready" 2>/dev/null)" != "$script" ]; then
  rm -rf "$work"
  # shellcheck disable=SC2086 # several packages
  sh test/unpack-debian.sh bookworm "$work/root" $programs $libraries
  cd "$work/root"
  rm -r usr/share/doc usr/share/locale usr/share/man usr/lib/*/gconv usr/lib/postgresql/15/lib/bitcode usr/lib/postgresql/15/lib/llvmjit*
  chroot . /bin/busybox --install -s /bin
  printf '%s\n' root:x:0:0::/:/bin/sh postgres:x:999:999::/:/bin/sh nobody:x:65534:65534::/:/bin/sh >etc/passwd
  printf '%s\n' root:x:0: postgres:x:999: nogroup:x:65534: >etc/group
  install -d -m 1777 tmp
  install -d run var/lib/nginx var/log/nginx var/run/postgresql
  install -d -m 700 var/lib/postgresql
  chown 999:999 var/lib/postgresql var/run/postgresql
  echo "$script" >"$work/ready"
fi
echo "$work/root"
