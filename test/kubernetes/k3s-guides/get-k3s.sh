#!/bin/sh
# Stands at k3s's download address for test machines, which reach no registry. It puts the built program and the images in their places,
# and then runs k3s's own installer.
set -eu
agent=/var/lib/rancher/k3s/agent
install -m 755 /packages/k3s/k3s /usr/local/bin/k3s
mkdir -p $agent/images $agent/etc/containerd $agent/etc/kubelet.conf.d /etc/rancher/k3s
ln -sf /packages/k3s/images/*.tar $agent/images
# With this file k3s imports an image only once, and not at each start.
touch $agent/images/.cache.json
# For a kernel with control groups of version 1, and for a root that may not lower OOM scores.
printf '%s\n' 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' 'failCgroupV1: false' >$agent/etc/kubelet.conf.d/50-test.conf
printf '%s\n' 'version = 3' '[plugins."io.containerd.cri.v1.runtime"]' 'restrict_oom_score_adj = true' >$agent/etc/containerd/test.toml
printf '%s\n' "imports = [\"$agent/etc/containerd/test.toml\"]" '{{ template "base" . }}' >$agent/etc/containerd/config-v3.toml.tmpl
# The tests have no images of these two.
[ -n "${K3S_URL:-}" ] || echo 'disable: [traefik, local-storage]' >/etc/rancher/k3s/config.yaml
INSTALL_K3S_SKIP_DOWNLOAD=true exec sh /packages/k3s/install.sh "$@"
