#!/bin/sh
# programs.sh: prints a directory in build/ with the root file system of the images of nginx, Python and Redis, from Debian 12's
# packages. It also has BusyBox, and the load generator hey.
# The first time needs root and Debian's mirror. It installs nothing on the machine.
set -eu
script=$(cksum <"$0")
cd "$(dirname "$0")/../../../.."
work=$PWD/build/services
mkdir -p build
exec 9>"$work.lock"
flock 9

programs='busybox-static hey nginx python3-minimal python3.11-minimal libpython3.11-minimal libpython3.11-stdlib redis-server redis-tools'
libraries='libatomic1 libc6 libcap2 libcrypt1 libexpat1 libgcc-s1 libgcrypt20 libgpg-error0 libjemalloc2 liblz4-1 liblzf1 liblzma5
  libpcre2-8-0 libssl3 libstdc++6 libsystemd0 libzstd1 zlib1g'

if [ "$(cat "$work/ready" 2>/dev/null)" != "$script" ]; then
  rm -rf "$work"
  # shellcheck disable=SC2086 # several packages
  sh test/unpack-debian.sh bookworm "$work/root" $programs $libraries
  cd "$work/root"
  rm -r usr/share/doc usr/share/man usr/lib/*/gconv
  chroot . /bin/busybox --install -s /bin
  # This compiles the modules that a web server needs, which each container would otherwise do at its start.
  chroot . /usr/bin/python3 -c 'import http.server, signal'
  printf '%s\n' root:x:0:0::/:/bin/sh nobody:x:65534:65534::/:/bin/sh >etc/passwd
  printf '%s\n' root:x:0: nogroup:x:65534: >etc/group
  install -d -m 1777 tmp
  install -d run data etc/nginx/conf.d var/lib/nginx var/log/nginx
  # As in nginx's official image, the sites are in conf.d.
  echo 'error_log stderr; events { worker_connections 1024; } http { include conf.d/*.conf; }' >etc/nginx/nginx.conf
  echo 'server { listen 80; return 200 "Welcome to nginx!\n"; }' >etc/nginx/conf.d/default.conf
  echo "$script" >"$work/ready"
fi
echo "$work/root"
