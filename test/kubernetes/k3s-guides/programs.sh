#!/bin/sh
# programs.sh: installs and builds what the tests on real k3s need: machines with systemd, a repository of packages, Helm, and k3s.
set -eu
cd "$(dirname "$0")/../../.."
sh deploy/release/programs.sh >&2
command -v systemd-nspawn >/dev/null || apt-get install -y --no-install-recommends systemd-container >&2
sh deploy/helm/clients.sh
sh test/kubernetes/k3s-guides/build.sh
sh test/kubernetes/real-cluster/go-build.sh metrics-server
