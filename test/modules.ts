/**
 * The project's modules: which folder may import which, and which files may touch the machine. `architecture.test.ts` enforces
 * the table and compares it with the one in `docs/design/architecture.md`. A folder inside a module may have a row of its own.
 */

export interface Module {
  readonly job: string;
  /** Modules that its product code may import. An asterisk stands for any name. A feature's list adds to the default row. */
  readonly imports: readonly string[];
  /**
   * Present in a pure module, which has no clock, entropy, files or sockets: the files that are exceptions, each with the Node
   * modules and packages that it may import.
   */
  readonly shells?: Readonly<Record<string, readonly string[]>>;
  /** Packages that its pure files may import. */
  readonly packages?: readonly string[];
}

const protobuf = "protobufjs/minimal.js";

export const modules: Readonly<Record<string, Module>> = {
  base: {
    job: "types and functions that every module uses",
    imports: [],
    packages: ["valibot"],
    shells: {
      "barrier.ts": [],
      "controller.ts": [],
      "process-progress.ts": ["node:fs", "node:timers/promises"],
      "store.ts": ["node:sqlite", "node:fs", "node:path"],
      "store-reserve.ts": ["node:sqlite", "node:fs", "node:path"],
      "streams.ts": ["node:stream"],
      "unix-socket.ts": ["node:net"],
    },
  },
  crypto: {
    job: "identity, session keys",
    imports: ["base"],
    shells: {
      "primitives.ts": ["node:crypto", "node:fs", "tweetnacl"],
    },
  },
  gossip: {
    job: "signed records that all hosts share; broadcast, unicast, reconciliation",
    imports: ["base", "crypto"],
    shells: {},
    packages: [protobuf, "valibot"],
  },
  "mesh/members": {
    job: "who is a member, invitations, admins",
    imports: ["base", "crypto", "gossip", "api"],
    shells: { "handlers.ts": [] },
    packages: [protobuf, "valibot", "@scure/base", "@scure/bip39", "@scure/bip39/wordlists/english.js"],
  },
  mesh: {
    job: "peers, topology, routes, connection maker, control wire",
    imports: ["base", "crypto", "gossip"],
    shells: {
      "egress.ts": ["node:net"],
      "tcp.ts": ["node:net", "node:dns/promises", "node:os", "node:timers/promises", "node:tls"],
      "tls.ts": ["node:crypto", "node:net", "node:tls"],
      "tls-guard/guarded-stream.ts": ["node:net", "node:stream"],
      "tls-guard/handshake-keys.ts": ["node:crypto"],
      "tls-guard/handshake-queue.ts": ["node:process"],
      "tls-guard/record-filter.ts": [],
      "tunnel.ts": ["node:events", "node:http", "node:net", "node:querystring", "node:stream", "node:tls"],
    },
    packages: [protobuf, "valibot"],
  },
  "ipam-crdt": {
    job: "the ring, the allocator, the store check",
    imports: ["base", "crypto", "gossip"],
    shells: {},
    packages: [protobuf, "valibot"],
  },
  "gossip/survey": {
    job: "asks other hosts for their paths, traffic and flows",
    imports: ["base", "crypto", "api"],
    shells: {},
    packages: [protobuf, "valibot"],
  },
  datapath: {
    job: "the overlay wire, sessions, tables; the native thread that moves packets, and its process",
    imports: ["base", "crypto"],
    shells: {
      "process-client.ts": ["node:net", "node:child_process", "node:fs", "node:module", "node:path", "node:url"],
      "process-stream.ts": [],
    },
    packages: [protobuf, "valibot"],
  },
  "datapath/kernel": {
    job: "direct paths that the kernel forwards by itself: VXLAN, or routes with and without tunnels",
    imports: ["base", "host", "ipam-crdt", "datapath"],
  },
  "datapath/flood-filter": {
    job: "drops floods of datagrams from strangers in the kernel",
    imports: ["base", "host", "datapath", "datapath/kernel", "api"],
  },
  host: { job: "everything that changes the host's network", imports: ["base"] },
  api: { job: "the HTTP API, and files and options that router and commands share", imports: ["base"] },
  features: {
    job: "the interface between the router and its features",
    imports: [
      "base",
      "crypto",
      "gossip",
      "gossip/survey",
      "mesh/members",
      "mesh",
      "ipam-crdt",
      "datapath",
      "host",
      "api",
    ],
  },
  "features/*": {
    job: "each feature. It needs a row of its own only to import more",
    imports: [
      "base",
      "crypto",
      "gossip",
      "mesh/members",
      "mesh",
      "ipam-crdt",
      "datapath",
      "host",
      "api",
      "features",
      "features/decision",
    ],
  },
  "features/decision": {
    job: "decides whether a connection may pass, from the models that other features contribute",
    imports: ["gossip/survey"],
  },
  "features/containers": {
    job: "the endpoint table, the host's record and the directory; attach and detach",
    imports: ["features/networks"],
  },
  "features/host-access": {
    job: "access between the host and the mesh: the host's address, expose, gateways, the ingress guard",
    imports: ["features/containers", "features/networks"],
  },
  cni: {
    job: "the CNI plugins: their executable, and the router's answers to it",
    imports: ["base", "host", "api", "features", "features/networks", "features/containers"],
  },
  "features/docker": {
    job: "the router as Docker's network and address plugin",
    imports: ["features/containers", "features/dns", "features/networks"],
  },
  "features/podman": {
    job: "the router as podman's network plugin (netavark)",
    imports: ["features/containers", "features/networks"],
  },
  "features/dns": {
    job: "names of containers: answers DNS queries from the directory",
    imports: ["features/containers", "features/host-access", "features/networks", "features/subnet-routes"],
    shells: {
      "dns-address.ts": [],
      "local-names.ts": [],
      "feature.ts": [],
      "datagram-socket.ts": ["node:dgram"],
      "mesh-names.ts": [],
      "host-resolver.ts": ["node:util"],
      "platform.ts": [],
      "resolved-rules.ts": [],
      "handlers.ts": [],
      "sandbox.ts": ["node:dgram", "node:fs", "node:net"],
      "server.ts": [],
      "socket-transport.ts": ["node:net", "node:timers/promises"],
      "fair-queue.ts": [],
      "query-sockets.ts": ["node:dgram"],
      "upstream.ts": ["node:crypto", "node:fs", "node:net"],
    },
    packages: ["dns-packet", "valibot"],
  },
  "features/policy/objects": {
    job: "policies, pods and namespaces: checks what others wrote, and keeps it",
    imports: ["base", "host", "api", "features"],
    shells: {},
    packages: ["valibot"],
  },
  "features/policy/compiler": {
    job: "compiles policies to nftables rules",
    imports: ["base", "host", "api", "features/policy/objects"],
    shells: { "names.ts": ["node:crypto"] },
  },
  "features/policy": {
    job: "NetworkPolicy on this host: applies the compiled rules and admits containers",
    imports: ["features/containers", "features/dns", "features/policy/objects", "features/policy/compiler"],
  },
  "features/cluster": {
    job: "the node role of a host, and the warning of a cluster's stolen token",
    imports: ["features/containers"],
  },
  "features/lan": {
    job: "LAN ports: elects the port that forwards for a LAN, and takes over",
    imports: ["features/containers", "features/networks"],
  },
  "features/flows": {
    job: "counts and records which containers communicate",
    imports: ["gossip/survey", "features/containers", "features/policy", "features/policy/objects"],
  },
  "features/suggest": {
    job: "suggests policies from the recorded flows",
    imports: ["features/containers", "features/policy", "features/policy/objects", "features/policy/compiler"],
  },
  "features/plan": {
    job: "predicts which recorded connections a change denies or allows",
    imports: [
      "features/allowlists",
      "features/containers",
      "features/host-access",
      "features/networks",
      "features/policy",
      "features/policy/objects",
      "features/publish",
      "features/subnet-routes",
      "features/suggest",
    ],
  },
  "features/allowlists": {
    job: "egress allowlists: a container reaches only the names and networks that its lists allow",
    imports: ["features/containers", "features/dns", "features/networks", "features/policy"],
  },
  "features/multicast": {
    job: "which hosts listen to which multicast groups",
    imports: ["features/containers", "features/networks"],
  },
  "features/publish": {
    job: "forwards ports of a host to containers on other hosts",
    imports: [
      "features/containers",
      "features/host-access",
      "features/networks",
      "features/dns",
      "features/subnet-routes",
    ],
  },
  "features/discovery": {
    job: "lists the containers of trusted hosts, with their labels, through a read-only subset of Docker's API",
    imports: ["gossip/survey", "features/containers", "features/networks"],
  },
  "features/mesh-file": {
    job: "reads the settings that a mesh file describes, and asks other hosts for theirs",
    imports: [
      "gossip/survey",
      "features/containers",
      "features/discovery",
      "features/host-access",
      "features/dns",
      "features/networks",
      "features/policy/objects",
      "features/publish",
      "features/subnet-routes",
    ],
  },
  "features/services": {
    job: "one address for all replicas of a name, translated inside each client",
    imports: ["features/containers", "features/dns"],
  },
  "features/confinement": {
    job: "reports the settings that weaken the confinement of hosts",
    imports: ["features/containers", "features/dns", "features/lan", "features/networks", "features/subnet-routes"],
  },
  "features/sources": {
    job: "which source addresses can come from the mesh",
    imports: ["features/containers", "features/publish", "features/subnet-routes"],
  },
  "features/subnet-routes": {
    job: "routes to networks behind hosts: announcements, the choice of gateways, failover",
    imports: ["features/containers", "features/host-access", "datapath/kernel"],
  },
  kube: {
    job: "the Kubernetes agent, in the router's process or beside a host's router",
    imports: ["base", "host", "api"],
    shells: {
      "agent.ts": ["node:crypto", "node:timers/promises"],
      "api-server.ts": ["node:http", "node:https", "node:tls"],
      "beside-host.ts": [],
      "collection.ts": [],
      "dialling.ts": ["node:fs", "node:path"],
      "enrolment.ts": ["node:crypto"],
      "host-network.ts": ["node:fs"],
      "network-condition.ts": [],
      "pods.ts": [],
      "policies.ts": [],
      "probes.ts": ["node:net"],
      "readiness.ts": [],
      "repeat.ts": [],
      "service-account.ts": ["node:fs", "node:path"],
      "service-offer.ts": [],
      "service-ranges.ts": [],
      "standard-plugins.ts": ["node:fs", "node:path"],
    },
  },
  "kube/controller": {
    job: "has the routers of Nodes admitted and ejected, and writes to Nodes",
    imports: ["base", "crypto", "mesh/members", "api", "kube", "router"],
  },
  "router/status": {
    job: "answers of `weave status`, `weave ps --all-hosts`, `weave trace` and `weave ipam`",
    imports: [
      "base",
      "gossip",
      "gossip/survey",
      "features",
      "mesh/members",
      "mesh",
      "ipam-crdt",
      "datapath",
      "host",
      "api",
      "features/networks",
      "features/containers",
      "datapath/kernel",
    ],
  },
  "router/metrics": {
    job: "metrics for Prometheus",
    imports: ["base", "api"],
  },
  "router/map": {
    job: "the map's data and its web server",
    imports: ["base", "mesh", "gossip/survey", "host", "api", "features/containers", "features/flows", "router/status"],
  },
  router: {
    job: "the daemon: starts and composes the modules",
    imports: [
      "base",
      "crypto",
      "gossip",
      "mesh/members",
      "mesh",
      "ipam-crdt",
      "gossip/survey",
      "datapath",
      "datapath/kernel",
      "datapath/flood-filter",
      "host",
      "api",
      "features",
      "features/*",
      "cni",
      "kube",
      "router/status",
      "router/metrics",
      "router/map",
    ],
  },
  "weave-cli/lab": { job: "virtual hosts, links and faults on one machine", imports: ["base", "host", "api"] },
  "weave-cli/doctor": {
    job: "`weave doctor`: finds what is wrong with this host",
    imports: ["base", "host", "api", "weave-cli", "datapath/kernel"],
  },
  "weave-cli/trace": {
    job: "`weave trace`: tests a connection, and explains a failure",
    imports: ["base", "host", "api", "weave-cli"],
  },
  "weave-cli/mesh-file": {
    job: "`weave apply`, `weave diff` and `weave export`: checks a mesh file with the router's own readers, and plans its steps",
    imports: [
      "base",
      "api",
      "weave-cli",
      "mesh/members",
      "features",
      "features/allowlists",
      "features/containers",
      "features/discovery",
      "features/host-access",
      "features/networks",
      "features/policy",
      "features/policy/objects",
      "features/publish",
      "features/subnet-routes",
    ],
  },
  "weave-cli": {
    job: "the `weave` command",
    imports: [
      "base",
      "host",
      "api",
      "kube",
      "kube/controller",
      "weave-cli/lab",
      "weave-cli/doctor",
      "weave-cli/trace",
      "weave-cli/mesh-file",
    ],
  },
  "router/map/page": { job: "the web page that shows the mesh", imports: ["api"] },
  deploy: { job: "systemd units, packages, image, Helm chart and Kubernetes manifests", imports: ["weave-cli"] },
  "test/bench": { job: "side-by-side benchmarks", imports: ["*"] },
  test: { job: "tests that span modules: simulation, labs, real clients, fuzzing", imports: ["*"] },
  docs: { job: "how it works, protocols, operations, decisions", imports: [] },
};
