#!/bin/sh
# apt-install.sh PACKAGE...: installs the Debian or Ubuntu packages that are missing, through sudo unless it runs as root.
# 'a|b' stands for a package whose name differs between releases. It never removes a package, even to resolve a conflict.
set -eu
. "$(dirname "$0")/steps.sh"

is_installed() {
  # shellcheck disable=SC2046,SC2016 # several names, and a format of dpkg
  dpkg-query --show --showformat='${db:Status-Status}\n' $(echo "$1" | tr '|' ' ') 2>/dev/null | grep -qx installed
}

# sudo would drop the proxy settings.
as_root() {
  sudo env ${http_proxy:+"http_proxy=$http_proxy"} ${https_proxy:+"https_proxy=$https_proxy"} ${no_proxy:+"no_proxy=$no_proxy"} "$@"
}

missing=
for package; do
  is_installed "$package" || missing="$missing${missing:+, }$package"
done
[ -n "$missing" ] || exit 0

command -v apt-get >/dev/null ||
  stop "these Debian packages are needed: $missing" "this system has no apt-get. Install its equivalents, then run this again"

sudo=
if [ "$(id -u)" != 0 ]; then
  say "these packages are missing, and installing them requires root: $missing"
  # Any prompt for the password appears here, before the progress line.
  command -v sudo >/dev/null && sudo true ||
    stop "run this once as root, then try again:" "  apt-get update && apt-get satisfy --no-install-recommends '$missing'"
  sudo=as_root
else
  say "these packages are missing: $missing"
fi

log=$(mktemp -t weave-apt-XXXXXX.log)
# A broken third-party source must not stop us. If a source that we need is broken, the next step says so.
step "updating the package lists" $sudo sh -c 'apt-get update || true'
step "installing packages" $sudo env DEBIAN_FRONTEND=noninteractive \
  apt-get satisfy --yes --no-install-recommends --no-remove -o DPkg::Lock::Timeout=300 "$missing"
rm "$log"
