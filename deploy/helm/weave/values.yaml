# The image for all containers, with a tag or digest. A released chart defaults to the matching image.
image: weave:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The token that `weave invite --cluster NAME` prints. If empty, the cluster bootstraps a mesh from `controller.secret`.
join: ""

# `weave launch` options for all nodes; see `weave launch --help-all`.
options:
  # The pod address range. It must not overlap nodes or Services.
  ipalloc-range: 10.32.0.0/13
  # Interfaces and networks outside the mesh that may connect to pods through a node. NodePorts work without it.
  # expose-from: wg0,10.244.0.0/16
# If true, the cluster keeps its pod network, and weave adds pod interfaces through Multus. NetworkPolicy does not apply
# to them. Do not change this after installation.
secondary: false

# For a multi-site cluster (docs/guides/kubernetes-sites.md): the public address of each node that all sites can reach, such as
# `server: 203.0.113.1`. The controller then sets each node's InternalIP to its mesh address.
sites: {}

# If true, k3s's CoreDNS runs on each node, and metrics-server contacts kubelets by name. `weave cluster k3s` sets this.
k3s: false

services:
  # If true, containers and programs on other mesh hosts can reach all ClusterIPs and resolve their names.
  offer: false
  # A domain that the cluster's DNS serves, of the form NAME.local. Each cluster in a mesh needs its own.
  domain: cluster.local

# For nodes whose network allows only HTTPS (docs/guides/https.md).
https:
  # A Secret in the release's namespace with the keys HTTPS_PROXY and NO_PROXY.
  proxySecret: ""
  # A file on each node with additional trusted CAs, for an https:// proxy.
  caFile: ""

# The controller adds each node's router to the mesh, and removes it when the Node is deleted.
controller:
  # A Secret in the release's namespace, for use without `join`. Its `secret` key contains at least 32 random characters, or a token.
  secret: weave-admin
  # How long to wait after a Node is deleted before removing its router and reclaiming its addresses.
  reclaimAfter: 5m
  # Root on the controller's node can read the Secret, so choose nodes that you trust. Defaults to control-plane nodes and nodes
  # with the node-restriction.kubernetes.io/weave-controller label.
  nodeSelector: {}
  # Additional tolerations. The controller always tolerates control-plane nodes and nodes without a network.
  tolerations: []

# For the Prometheus operator. Any host that can reach the nodes can then read the metrics, which contain the names of all nodes.
podMonitor:
  enabled: false
  interval: 30s
  # Labels that your Prometheus uses to select monitors.
  labels: {}

# Directories where the nodes' container runtime keeps CNI plugins and network configurations.
cni:
  binDir: /opt/cni/bin
  confDir: /etc/cni/net.d

# Nodes on which weave runs. Pods on other nodes do not get mesh addresses.
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - operator: Exists

resources:
  router:
    requests: { cpu: 50m, memory: 120Mi }
  controller:
    requests: { cpu: 10m, memory: 120Mi }
  datapath:
    requests: { cpu: 100m, memory: 16Mi }
