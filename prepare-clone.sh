#!/bin/sh
# prepare-clone.sh NODE FLAGS [dev|npm|check|map|boringssl]: brings what weave needs and this machine lacks: Debian packages (as root, through
# apt-get), npm packages by lock file with the pinned Node among them, the native parts, and what Node (run with FLAGS) keeps
# of our sources. Idempotent; `dev` adds what tests need, `map` builds the page that `weave map` serves, and nothing else.
# `boringssl` adds the faster encryption that packages have; the clone keeps it until you remove build/boringssl.
# `npm` installs only the npm packages of `dev`, which needs no root. `check` adds the tools that check format, lint and types.
set -eu

cd "$(dirname "$0")"
node=$1
flags=$2
kind=${3:-}

say() { printf 'weave: %s\n' "$*"; }

stop() {
  printf 'weave: %s\n' "$@" >&2
  exit 69
}

# Runs a step with its output kept back unless it fails.
quietly() {
  log=build/installation.log
  if ! "$@" >"$log" 2>&1; then
    tail -n 30 "$log" >&2
    stop "this step failed: $*" "its whole output is in $PWD/$log"
  fi
}

# Prints the Debian packages whose program or header is missing, of lines "package path-or-program".
missing_packages() {
  while read -r package needed; do
    case $needed in
      '') ;;
      /*) [ -e "$needed" ] || echo "$package" ;;
      *) PATH="$PATH:/usr/sbin:/sbin" command -v "$needed" >/dev/null 2>&1 || echo "$package" ;;
    esac
  done
}

product_packages='iproute2 ip
util-linux nsenter
iputils-ping ping
ethtool ethtool
procps sysctl
g++ g++
make make
clang clang
libbpf-dev /usr/include/bpf/libbpf.h
libelf-dev /usr/include/libelf.h
zlib1g-dev /usr/include/zlib.h
libc6-dev /usr/include/stdio.h
linux-libc-dev /usr/include/linux/if_tun.h
nlohmann-json3-dev /usr/include/nlohmann/json.hpp
libsodium-dev /usr/include/sodium.h
libssl-dev /usr/include/openssl/evp.h'

check_packages='git git
make make
clang-format clang-format
cppcheck cppcheck'

test_packages='iperf3 iperf3
nginx-light nginx
curl curl
tcpdump tcpdump
nftables nft
conntrack conntrack
bind9-dnsutils dig
dnsmasq-base dnsmasq
dbus-daemon dbus-daemon
cyclonedds-tools ddsperf
musl-tools musl-gcc
groff-base groff
strace strace
ansible-core ansible-playbook
openssl openssl
iptables iptables
podman podman
runc runc
containerd containerd
docker.io dockerd
docker-compose /usr/bin/docker-compose
containernetworking-plugins /usr/lib/cni/bridge
busybox-static /bin/busybox
chromium chromium
python3 python3
python3-dbus /usr/lib/python3/dist-packages/dbus
python3-gi /usr/lib/python3/dist-packages/gi
python3-pip pip3'

# install_debian LIST...
install_debian() {
  missing=$(printf '%s\n' "$@" | missing_packages | sort -u | tr '\n' ' ')
  [ -n "$missing" ] || return 0
  if ! command -v apt-get >/dev/null 2>&1; then
    stop "these are missing: $missing" "there is no apt-get here: install what provides them, then run this again"
  fi
  if [ "$(id -u)" != 0 ]; then
    stop "these Debian packages are missing: $missing" "run as root, once: apt-get install --no-install-recommends $missing"
  fi
  say "installing Debian packages: $missing"
  quietly env DEBIAN_FRONTEND=noninteractive apt-get update
  # No word splitting of anything but our own list above.
  # shellcheck disable=SC2086
  quietly env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $missing
}

# An installation would start and enable the daemons of these packages.
unpacked_packages='avahi-daemon avahi-utils bird2 firewalld liblxc-common liblxc1 lxc miniupnpd-nftables libnginx-mod-stream prometheus python3-firewall python3-nftables redis-server redis-tools squid ufw wireguard-go wireguard-tools'

# Unpacks them into build/debian, and installs only their libraries.
unpack_debian() {
  grep -qsx "$unpacked_packages" build/debian/ready && return 0
  if ! command -v apt-get >/dev/null 2>&1 || [ "$(id -u)" != 0 ]; then
    say "skipping $unpacked_packages, which some lab tests need: they require root and apt-get"
    return 0
  fi
  say "unpacking Debian packages: $unpacked_packages"
  rm -rf build/debian
  mkdir build/debian
  download="cd build/debian && apt-get download $unpacked_packages"
  quietly sh -c "($download) || (apt-get update && $download)"
  libraries=$(for package in build/debian/*.deb; do dpkg-deb -f "$package" Depends; done | tr , '\n' | grep '^ *lib' | grep -v 'libjs-\|liblxc' | paste -sd,)
  quietly env DEBIAN_FRONTEND=noninteractive apt-get satisfy -y --no-install-recommends -o DPkg::Lock::Timeout=300 "$libraries"
  for package in build/debian/*.deb; do quietly dpkg-deb -x "$package" build/debian; done
  echo "$unpacked_packages" >build/debian/ready
}

install_npm() {
  lock=$(sha256sum package-lock.json | cut -d' ' -f1)
  if [ -x "$node" ]; then
    grep -qs "^$lock dev$" build/npm && return 0
    [ "$kind" = dev ] || ! grep -qs "^$lock product$" build/npm || return 0
  fi
  # A developer's tree stays one when the lock file changes.
  ! grep -qs ' dev$' build/npm || kind=dev
  command -v npm >/dev/null 2>&1 || stop "npm is missing" "run as root, once: apt-get install npm"
  say "installing npm packages by lock file, Node 24 among them"
  # Not `npm ci`: it refuses a lock file that lacks optional packages of other platforms, which not every registry has.
  # `install --no-save` takes versions and integrity from the same lock and leaves it alone.
  rm -f build/npm
  if [ "$kind" = dev ]; then
    quietly npm install --no-save --ignore-scripts --no-audit --no-fund
    echo "$lock dev" >build/npm
  else
    quietly npm install --no-save --ignore-scripts --no-audit --no-fund --omit=dev
    echo "$lock product" >build/npm
  fi
  [ -x "$node" ] || stop "npm did not bring $node" "is 'omit=optional' set in your npm configuration? Node comes as an optional package"
}

build_boringssl() {
  say "building BoringSSL (only if it changed)"
  quietly sh datapath/native/boringssl.sh
}

build_native() {
  say "building the native parts (only what changed)"
  if [ "$kind" = dev ]; then quietly make testing; else quietly make; fi
}

is_map_built() {
  [ -e build/map/index.html ] &&
    [ -z "$(find router/map/page -name node_modules -prune -o -type f -newer build/map/index.html -print)" ]
}

install_map_packages() {
  [ router/map/page/node_modules/.package-lock.json -nt router/map/page/package-lock.json ] && return 0
  command -v npm >/dev/null 2>&1 || stop "npm is missing" "run as root, once: apt-get install npm"
  quietly npm install --prefix router/map/page --no-save --ignore-scripts --no-audit --no-fund
}

# Bundles the page from `router/map/page/` into `build/map`, by packages of its own, which only developers keep.
build_map() {
  is_map_built && return 0
  say "building the map"
  install_map_packages
  # With another NODE_ENV the page would differ, and packages would not be reproducible.
  quietly env NODE_ENV=production "$node" router/map/page/node_modules/vite/bin/vite.js build router/map/page --logLevel warn
  grep -qs ' dev$' build/npm || rm -rf router/map/page/node_modules
}

# A router that strips its own types keeps 20 MB for it as long as it lives, and starts four times slower. What Node keeps
# holds for these flags only. It does without what it cannot keep.
prepare_router() {
  precompile "$flags $("$node" -p 'require("./host/program.ts").routerFlags.join(" ")')" router/main
  # This one may become the router, and then Node never saves its work.
  precompile "$flags" weave-cli/launch/launch
}

# precompile FLAGS MODULE...
precompile() {
  with=$1
  shift
  # shellcheck disable=SC2086
  MODULES=$* NODE_COMPILE_CACHE=build/compile-cache quietly "$node" $with --input-type=module \
    -e 'for (const file of process.env.MODULES.split(" ")) await import(`${process.cwd()}/${file}.ts`)'
}

case $kind in
  '' | dev | npm | check | map | boringssl) ;;
  *) stop "cannot install '$kind'" "use ./weave --install alone, or with dev, npm, check, map or boringssl" ;;
esac
# A user without write access can still use a map that is built.
if [ "$kind" = map ] && is_map_built; then
  exit
fi
if ! mkdir -p build 2>/dev/null || ! [ -w build ]; then
  stop "the first use installs into $PWD, which $(id -un) may not write" "run ./weave version once as its owner"
fi
# One installation at a time; a second one waits and then finds everything done.
exec 9>build/lock
flock 9
touch build/ready.started
if [ "$kind" = map ]; then
  build_map >&2
  exit
fi
if [ "$kind" = npm ]; then
  kind=dev
  install_npm
  exit
fi
if [ "$kind" = check ]; then
  install_debian "$check_packages"
  kind=dev
  install_npm
  install_map_packages
  exit
fi
if [ "$kind" = dev ]; then
  install_debian "$product_packages" "$check_packages" "$test_packages"
  unpack_debian
else
  install_debian "$product_packages"
fi
install_npm
[ "$kind" != boringssl ] || build_boringssl
build_native
prepare_router
[ "$kind" != dev ] || install_map_packages
[ "$kind" != dev ] || build_map
mv build/ready.started build/ready
