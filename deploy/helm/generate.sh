#!/bin/sh
# generate.sh: writes deploy/kubernetes, which is the chart with its default values. Run it after a change of the chart.
# generate.sh --check: fails if the chart or the manifests were changed without the other. It compares a checksum at the
# end of the manifests, and needs no helm.
set -eu
cd "$(dirname "$0")"
weave=../kubernetes/weave.yaml
monitoring=../kubernetes/monitoring.yaml
note='# Generated from deploy/helm/weave by deploy/helm/generate.sh; checksum '

sum_of_all() {
  { find weave -type f | LC_ALL=C sort | xargs cat; grep -v "^$note" $weave; cat $monitoring; } | sha256sum | cut -d' ' -f1
}

if [ "${1:-}" != --check ]; then
  sh clients.sh
  chart() { ../../build/kubernetes-clients/helm template weave weave --namespace weave "$@"; }
  { cat ../kubernetes/namespace.yaml; chart; } >$weave
  {
    echo '# For the Prometheus operator. Needs `metrics-address = 0.0.0.0:6782` in the ConfigMap weave-config.'
    chart --set podMonitor.enabled=true --show-only templates/pod-monitor.yaml
  } >$monitoring
  echo "$note$(sum_of_all)" >>$weave
fi
if [ "$(tail -n 1 $weave)" != "$note$(sum_of_all)" ]; then
  echo "deploy/kubernetes does not match deploy/helm/weave: change the chart, then run deploy/helm/generate.sh" >&2
  exit 1
fi
