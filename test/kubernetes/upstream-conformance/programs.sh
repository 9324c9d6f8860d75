#!/bin/sh
# programs.sh: installs and builds what Kubernetes' tests of networking need beside a cluster. Needs Go and micromamba.
set -eu
cd "$(dirname "$0")/../../.."
if ! command -v go >/dev/null || ! command -v micromamba >/dev/null; then
  echo "./test/run --conformance needs Go and micromamba: install both" >&2
  exit 69
fi
packages="bind9-dnsutils crun netcat-openbsd wget"
# shellcheck disable=SC2086 # several names
if [ "$(dpkg-query --status $packages 2>/dev/null | grep -c '^Status: install ok installed')" != "$(echo $packages | wc -w)" ]; then
  apt-get install -y --no-install-recommends $packages >&2
fi
sh test/kubernetes/real-cluster/go-build.sh e2e.test ginkgo agnhost agnhost-front regression-issue-74839
