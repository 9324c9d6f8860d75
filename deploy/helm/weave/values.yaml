# One image for all containers, with tag or digest. A release's chart names its own image here.
image: weave:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The token that `weave invite --cluster NAME` prints. Empty: the cluster founds a mesh with the Secret `controller.secret`.
join: ""

# Options of `weave launch` for all nodes; see `weave launch --help-all`.
options:
  # The range of pod addresses. It must not overlap nodes or Services.
  ipalloc-range: 10.32.0.0/13
  # Interfaces and networks outside the mesh that may connect to pods through a node. NodePorts work without it.
  # expose-from: wg0,10.244.0.0/16
# true: the cluster keeps its pod network, and weave gives pods further interfaces through Multus. NetworkPolicy does not apply
# to them. Do not change this after the installation.
secondary: false

# For a cluster in several sites (docs/guides/kubernetes-sites.md): the public address of each node that all sites reach, such as
# `server: 203.0.113.1`. The controller then makes each node's address on the mesh its InternalIP.
sites: {}

# true: run k3s's CoreDNS on each node, and let its metrics-server ask kubelets by name. `weave cluster k3s` sets this.
k3s: false

services:
  # true: the containers and programs of the mesh's other hosts reach all ClusterIPs, and find their names.
  offer: false
  # A domain that the cluster's DNS serves, of the form NAME.local. Each cluster of a mesh needs its own.
  domain: cluster.local

# For nodes whose network permits only HTTPS (docs/guides/https.md).
https:
  # A Secret in the release's namespace with the keys HTTPS_PROXY and NO_PROXY.
  proxySecret: ""
  # A file on each node with further trusted CAs, for an https:// proxy.
  caFile: ""

# The controller has the nodes' routers admitted and ejected.
controller:
  # A Secret in the release's namespace, for use without `join`. Its key `secret` holds at least 32 random characters, or a token.
  secret: weave-admin
  # How long a Node must be gone before its router is ejected and its addresses return.
  reclaimAfter: 5m
  # Root on the controller's node can read the Secret, so choose nodes that you trust. Empty: control-plane nodes, and nodes
  # with the label node-restriction.kubernetes.io/weave-controller.
  nodeSelector: {}
  # In addition to the taints of control-plane nodes and of nodes without a network.
  tolerations: []

# For the Prometheus operator. Every host that reaches the nodes can then read the metrics, which contain the names of all nodes.
podMonitor:
  enabled: false
  interval: 30s
  # Labels by which your Prometheus selects monitors.
  labels: {}

# Folders of the nodes' container runtime for plugins and networks.
cni:
  binDir: /opt/cni/bin
  confDir: /etc/cni/net.d

# Nodes on which weave runs. Pods on other nodes have no addresses of the mesh.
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
