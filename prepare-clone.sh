#!/bin/sh
# prepare-clone.sh NODE FLAGS [WHAT]: the installer behind `./weave --install`. NODE is the path that the pinned Node will have,
# and FLAGS are the flags that ./weave passes to it. Running it again repeats only the steps whose inputs have changed.
set -eu

usage='usage: ./weave --install [WHAT]

Install what a clone needs. ./weave, ./test/run and npm test do this automatically.
Root is needed only to install missing Debian packages, which is done with sudo.

  (nothing)  everything that weave needs to run: Debian packages, npm packages, Node 26 and the native code
  dev        also everything that the tests need, including Docker, podman and Chromium
  check      the formatter, linter and type checker
  compiler   only the Debian packages that weave needs
  node       Node 26 and the npm packages that weave uses; needs no compiler, and root only if libatomic1 is missing
  npm        also the npm packages that the tests use
  map        the web page that `weave map` serves
  boringssl  the faster encryption library that the packages use; to go back to OpenSSL, remove build/boringssl'

cd "$(dirname "$0")"
root=$PWD
node=$1
flags=$2
kind=${3:-}
log=$root/build/installation.log
. deploy/clone/steps.sh
. deploy/clone/ownership.sh

# Each line names a package, and a program or file that shows it to be installed. So Docker's own packages count as well as Debian's.
# 'a|b' stands for a package whose name differs between Debian 12 and 13 and Ubuntu 22.04 and 24.04.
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
dbus-daemon|dbus dbus-daemon
debian-archive-keyring /usr/share/keyrings/debian-archive-keyring.gpg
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
docker-cli|docker.io /usr/bin/docker
docker-compose /usr/bin/docker-compose
containernetworking-plugins /usr/lib/cni/bridge
busybox-static /bin/busybox
python3 python3
python3-dbus /usr/lib/python3/dist-packages/dbus
python3-gi /usr/lib/python3/dist-packages/gi
python3-pip pip3'

# The tests need these too, but installing them would start and enable their daemons. Of 'a|b', each one that exists is unpacked.
unpacked_packages='avahi-daemon avahi-utils bird2 firewalld liblxc-common liblxc1|liblxc1t64 lxc|lxc-utils miniupnpd-nftables libnginx-mod-stream prometheus python3-firewall python3-nftables redis-server redis-tools squid ufw wireguard-go wireguard-tools'

# Prints a field of os-release(5).
os_release() { [ ! -r /etc/os-release ] || (. /etc/os-release && eval "echo \"\${$1:-}\""); }

check_system() {
  getconf GNU_LIBC_VERSION >/dev/null 2>&1 ||
    stop "this system has no glibc, which weave's copy of Node needs" "use Debian or Ubuntu, in a virtual machine if need be: see docs/guides/laptop-lab.md"
  case $(os_release ID)-$(os_release VERSION_ID) in
    debian-? | debian-1[01] | ubuntu-1?.* | ubuntu-2[01].*)
      stop "this is $(os_release PRETTY_NAME), but weave needs Debian 12, Ubuntu 22.04 or later" \
        "upgrade it, or use a virtual machine: see docs/guides/laptop-lab.md"
      ;;
  esac
  # The npm packages come after the Debian packages, which take minutes.
  [ -x "$node" ] || require_npm
}

require_npm() {
  command -v npm >/dev/null && return 0
  [ -z "${SUDO_USER:-}" ] ||
    stop "npm is not in the PATH that sudo sets" "run ./weave --install${kind:+ $kind} without sudo first, or install npm: sudo apt-get install npm"
  stop "npm is missing" "install it: sudo apt-get install npm"
}

check_write_access() {
  mkdir -p build 2>/dev/null || true
  for path in build build/lock "$log" node_modules; do
    [ ! -w "$path" ] || continue
    [ -e "$path" ] || [ "$path" = build ] || continue
    [ ! -O . ] || stop "$path in $root belongs to another user" "take it back: sudo chown -R $(id -u):$(id -g) '$root'"
    stop "weave must install into $root, but you may not write there" "run ./weave --install${kind:+ $kind} once as its owner"
  done
}

# install_debian LIST...
install_debian() {
  missing=$(printf '%s\n' "$@" | while read -r package needed; do
    case $needed in
      /*) [ -e "$needed" ] || echo "$package" ;;
      *) PATH="$PATH:/usr/sbin:/sbin" command -v "$needed" >/dev/null || echo "$package" ;;
    esac
  done | sort -u)
  # shellcheck disable=SC2086 # several packages
  [ -z "$missing" ] || sh deploy/clone/apt-install.sh $missing
}

install_test_packages() {
  # Ubuntu has Chromium only as a snap. Only the map's tests in `./test/run --slow` use it.
  [ "$(os_release ID)" = ubuntu ] || test_packages="$test_packages
chromium chromium"
  install_debian "$product_packages" "$check_packages" "$test_packages"
}

# Unpacks $unpacked_packages into build/debian, and installs only the libraries that they depend on.
unpack_debian() {
  grep -qsxF "$unpacked_packages" build/debian/ready && return 0
  if ! command -v apt-get >/dev/null; then
    say "apt-get is not available, so the tests that need these packages will fail: $unpacked_packages"
    return 0
  fi
  rm -rf build/debian
  mkdir -p build/debian/lists/partial
  step "downloading the servers that the tests use" download_unpacked_packages
  for package in build/debian/*.deb; do dpkg-deb -x "$package" build/debian; done
  # shellcheck disable=SC2046 # several packages
  sh deploy/clone/apt-install.sh $(for package in build/debian/*.deb; do dpkg-deb -f "$package" Depends; done |
    sed 's/([^)]*)//g; s/ //g' | tr , '\n' | grep '^lib' | grep -v 'libjs-\|liblxc' | sort -u)
  echo "$unpacked_packages" >build/debian/ready
}

# Uses package lists of its own, because the machine's may be stale or absent, and only root can update them.
download_unpacked_packages() (
  cd build/debian || exit
  set -- -o Dir::State::Lists="$PWD/lists" -o Dir::Cache="$PWD/lists" -o APT::Sandbox::User=root
  # An unreachable third-party source must not stop this. If Debian's is unreachable, no package is found below.
  apt-get "$@" update || true
  apt-cache "$@" pkgnames >lists/names
  names=
  for package in $unpacked_packages; do
    found=$(grep -Ex "$package" lists/names) || { echo "apt cannot find package $package" && exit 1; }
    names="$names $found"
  done
  # shellcheck disable=SC2086 # several packages
  apt-get "$@" download $names && rm -r lists
)

# npm_install ARGUMENT...: installs by lock file.
# This is not `npm ci`, which refuses a lock file that lacks the optional packages of other platforms; not every registry has them.
# npm runs on the pinned Node once that exists, because on an older Node it silently skips the native parts of our tools.
# Debian's npm then needs to be told where Debian keeps its modules.
npm_install() {
  PATH="${node%/*}:$PATH" NODE_PATH="${NODE_PATH:+$NODE_PATH:}/usr/share/nodejs:/usr/lib/nodejs" \
    npm install --no-save --ignore-scripts --no-audit --no-fund --loglevel=error "$@"
}

# Node needs libatomic. The compiler's packages bring it, but a minimal system lacks it.
install_node_libraries() { "$node" --version >/dev/null 2>&1 || sh deploy/clone/apt-install.sh libatomic1; }

# install_npm product|dev. The stamp build/npm holds the lock file's hash and that word.
install_npm() {
  wanted=$1
  # A developer's packages stay.
  [ ! -d node_modules/vitest ] || wanted=dev
  stamp="$(sha256sum <package-lock.json | cut -d' ' -f1) $wanted"
  if [ ! -x "$node" ] || ! grep -qsx "$stamp" build/npm || { [ "$wanted" = dev ] && [ ! -d node_modules/vitest ]; }; then
    require_npm
    rm -f build/npm
    if [ ! -x "$node" ] || [ "$wanted" = product ]; then
      step "installing Node 26 and weave's npm packages" npm_install --omit=dev
      [ -x "$node" ] || stop "npm did not install $node" "Node is an optional package: remove 'omit=optional' from your npm configuration"
    fi
    if [ "$wanted" = dev ]; then
      install_node_libraries
      step "installing the npm packages for development" npm_install --include=dev
    fi
    # Either step may have replaced Node.
    install_node_libraries
  fi
  echo "$stamp" >build/npm
}

# build_native GOAL
build_native() {
  files=$(make --dry-run locked=1 "$1" 2>/dev/null | grep -c '^echo "compile ' || true)
  step "compiling the native code" make "$1"
}

is_map_built() {
  [ -e build/map/index.html ] &&
    [ -z "$(find router/map/page -name node_modules -prune -o -type f -newer build/map/index.html -print)" ]
}

install_map_packages() {
  [ router/map/page/node_modules/.package-lock.json -nt router/map/page/package-lock.json ] && return 0
  require_npm
  step "installing the map's npm packages" npm_install --prefix router/map/page --include=dev
}

# Bundles the page from router/map/page into build/map. The page has npm packages of its own, which only developers keep.
build_map() {
  is_map_built && return 0
  install_map_packages
  # With another NODE_ENV the page would differ, and packages would not be reproducible.
  step "building the map" env NODE_ENV=production "$node" router/map/page/node_modules/vite/bin/vite.js build router/map/page --logLevel warn
  grep -qs ' dev$' build/npm || rm -rf router/map/page/node_modules
}

# Fills Node's compile cache. A router that has to strip its own types keeps 20 MB more for as long as it runs, and starts four
# times slower. A cache entry holds only for the flags that it was made with.
precompile_router() {
  precompile "$flags $("$node" -p 'require("./host/program.ts").routerFlags.join(" ")')" router/main
  # This program may become the router, and then Node never saves its cache.
  precompile "$flags" weave-cli/launch/launch
}

# precompile FLAGS MODULE
precompile() {
  # shellcheck disable=SC2086,SC2016 # several flags, and JavaScript
  step "precompiling $2" env MODULE="$root/$2.ts" NODE_COMPILE_CACHE="$compile_cache" "$node" $1 --input-type=module \
    -e 'await import(process.env.MODULE)'
}

case $kind in
  '' | dev | check | compiler | node | npm | map | boringssl) ;;
  -h | --help)
    echo "$usage"
    exit
    ;;
  *)
    printf "weave: cannot install '%s'\n%s\n" "$kind" "$usage" >&2
    exit 64
    ;;
esac
# A user without write access can still use a map that is built.
if [ "$kind" = map ] && is_map_built; then
  exit
fi
check_system
restore_ownership_on_exit
check_write_access
# One installation at a time. A second one waits, and then finds everything done.
exec 9>build/lock
flock --nonblock 9 || { say "waiting for another installation in this clone to finish" && flock 9; }
# Sources that change during the build are newer than this stamp, so the next run builds them.
touch build/ready.started

case $kind in
  compiler) install_debian "$product_packages" ;;
  node) install_npm product ;;
  npm) install_npm dev ;;
  map)
    install_npm product >&2
    build_map >&2
    ;;
  check)
    install_debian "$check_packages"
    install_npm dev
    install_map_packages
    ;;
  dev)
    install_test_packages
    unpack_debian
    install_npm dev
    build_native testing
    precompile_router
    install_map_packages
    build_map
    mv build/ready.started build/ready
    ;;
  '' | boringssl)
    install_debian "$product_packages"
    install_npm product
    [ "$kind" != boringssl ] || step "building BoringSSL" sh datapath/native/boringssl.sh
    build_native all
    precompile_router
    mv build/ready.started build/ready
    ;;
esac
