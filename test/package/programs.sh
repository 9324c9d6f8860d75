#!/bin/sh
# Installs what the tests of packages need: Debian machines with systemd, emulators, checkers for workflows and scripts,
# and a server for repositories, releases and images; also the C and C++ libraries in the versions of RHEL 9.
set -eu
cd "$(dirname "$0")/../.."
sh deploy/release/programs.sh >&2
sh deploy/helm/clients.sh >&2
apt-get install -y --no-install-recommends e2fsprogs kmod systemd-container qemu-system-x86 qemu-user shellcheck >&2
# Here, because the first build takes longer than a test may.
sh test/bench/tailscale.sh >/dev/null
[ ! -x build/package-programs/bin/gitea ] || [ ! -d build/oldest-libraries ] || exit 0
command -v micromamba >/dev/null || { echo "programs.sh: install micromamba, which brings actionlint and Gitea" >&2; exit 69; }
micromamba create -y -q -p "$PWD/build/package-programs" -c conda-forge actionlint gitea >&2
micromamba create -y -q -p "$PWD/build/oldest-libraries" -c conda-forge sysroot_linux-64=2.34 libstdcxx-ng=11.2.0 >&2
