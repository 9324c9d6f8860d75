/**
 * A configuration of the lab in README.md, and how one is drawn at random. It names machines and not their addresses in
 * the mesh, so a seed means the same in every lab.
 */
import type { Draw } from "./draw.ts";

export const features = [
  "policy",
  "allowlist",
  "network",
  "exposure",
  "confinement",
  "route",
  "service",
  "docker -p",
  "weave publish",
] as const;
export type Feature = (typeof features)[number];

export const hosts = ["h1", "h2", "h3"] as const;
export type Host = (typeof hosts)[number];
export const isHost = (machine: string): machine is Host => hosts.some((host) => host === machine);
/** The host that a configuration may confine. */
export const confinable = "h3";
/** The host that is connected to the LAN. */
export const lanGateway = "h2";

export const networks = ["weave", "back"] as const;
export type Network = (typeof networks)[number];

/** The machines outside the mesh, with their addresses. */
export const outside = {
  internet: { IPv4: "198.51.100.7", IPv6: "2001:db8:100::7" },
  lan: { IPv4: "192.168.5.7", IPv6: "fd05::7" },
} as const;
export type Outsider = keyof typeof outside;
export const lanSubnet = "192.168.5.0/24";
/** The name of the machine `internet` in public DNS. */
export const siteName = "site.example";
export const serviceName = "svc";
/** Every machine has TCP and UDP servers at these ports. */
export const serverPorts = [80, 81] as const;

export interface Container {
  readonly name: string;
  readonly host: Host;
  /** False for a namespace that `weave attach` connects. */
  readonly isDocker: boolean;
  readonly networks: readonly Network[];
  /** The entries of the label `weave.egress`, if it has that label. */
  readonly allowlist?: readonly string[];
  /** The host's port that `-p` forwards to port 80, for TCP and UDP. */
  readonly dockerPort?: number;
  readonly namespace: string;
  /** The value of the label `app`. */
  readonly app: string;
  readonly isReplica: boolean;
  /** The values of `weave.route`. */
  readonly routes: readonly string[];
}

/** The properties that Docker cannot change in an existing container. */
export type Creation = Pick<Container, "name" | "host" | "isDocker" | "networks" | "allowlist" | "dockerPort">;

export interface Policy {
  readonly direction: "ingress" | "egress";
  /** The policy selects the containers that have this `app` in this namespace. */
  readonly subject: Pick<Container, "namespace" | "app">;
  readonly manifest: object;
}

export interface Exposure {
  readonly host: Host;
  readonly network: Network;
  /** The values of `--from`. */
  readonly from: readonly string[];
}

export interface Route {
  readonly host: Host;
  readonly network: typeof lanSubnet | "default";
  readonly twoWay: boolean;
  readonly isApproved: boolean;
  /** Whether the host that may be confined is approved to use the route. */
  readonly isUseApproved: boolean;
}

/** A port of `weave publish`, which leads to port 80. */
export interface Publication {
  readonly host: Host;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
  readonly container: string;
  readonly network: Network;
  readonly masquerade: boolean;
  readonly isApproved: boolean;
}

export interface Configuration {
  readonly containers: readonly Container[];
  readonly policies: readonly Policy[];
  readonly exposures: readonly Exposure[];
  /** The networks of the host `confinable`, if it is confined. */
  readonly confinement?: readonly Network[];
  /** The entries of the mesh-wide allowlist of the network `back`, if it has one. */
  readonly meshList?: readonly string[];
  readonly routes: readonly Route[];
  readonly publications: readonly Publication[];
}

/**
 * Starting a Docker container costs more than all the rest of a configuration. So these two run throughout, and only
 * `job` is created for each configuration.
 */
export const lastingContainers: readonly Creation[] = [
  { name: "web", host: "h2", isDocker: true, networks: ["weave", "back"], dockerPort: 8080 },
  {
    name: "agent",
    host: "h1",
    isDocker: true,
    networks: ["weave"],
    allowlist: ["web:80", "job", serviceName, `${siteName}:80`, `${lanSubnet}:81`],
  },
];

const apps = ["red", "green", "blue"];
export const meshRange = "10.32.0.0/13";
const allowlistEntries = [
  "web",
  "web:81",
  "box1",
  "box2:80",
  "box3",
  serviceName,
  `${serviceName}:80`,
  siteName,
  "*.example:81",
  lanSubnet,
  `${outside.internet.IPv4}:80`,
  "203.0.113.0/24",
  "2001:db8::/32",
  `${meshRange}:80`,
];
const ipBlocks = [
  { cidr: "0.0.0.0/0" },
  { cidr: "0.0.0.0/0", except: [meshRange] },
  { cidr: meshRange },
  { cidr: lanSubnet },
  { cidr: "198.51.100.0/24" },
  { cidr: "203.0.113.0/24" },
  { cidr: "172.16.0.0/12" },
  { cidr: "2000::/3" },
  { cidr: "fc00::/7" },
];

/** Draws a configuration that may use the features in `enabled`, beside those of `lastingContainers`. */
export function drawConfiguration(draw: Draw, enabled: ReadonlySet<Feature>): Configuration {
  const containers = drawContainers(draw, enabled);
  const publications = enabled.has("weave publish") ? drawPublications(draw, containers) : [];
  const isNeeded = (host: Host, network: Network) =>
    network !== "weave" && publications.some((port) => port.host === host && port.network === network);
  const exposures = hosts.flatMap((host) =>
    networks
      .filter((network) => isNeeded(host, network) || (enabled.has("exposure") && draw.chance(0.4)))
      .map((network) => ({
        host,
        network,
        from: host === lanGateway && network === "weave" ? draw.pick([[], ["lan"], [lanSubnet]]) : [],
      })),
  );
  const approvals = () => ({ isApproved: draw.chance(0.85), isUseApproved: draw.chance(0.5) });
  const routes: Route[] = [
    { host: lanGateway, network: lanSubnet, twoWay: draw.chance(0.4), ...approvals() },
    { host: draw.pick(["h1", "h2"]), network: "default", twoWay: false, ...approvals() },
  ];
  return {
    containers,
    policies: enabled.has("policy") ? draw.list(1, 4, (index) => drawPolicy(draw, `p${index}`, containers)) : [],
    exposures,
    ...(enabled.has("confinement") && { confinement: draw.pick([["weave"], ["back"], ["weave", "back"]]) }),
    routes: enabled.has("route") ? draw.subset(routes, 0.7) : [],
    publications,
  };
}

/**
 * Gives the network `back` a mesh-wide allowlist, and puts `job` on it beside `web`. The boxes leave the network, because
 * `weave attach` cannot add a container to a network with a list.
 */
export function withMeshList(draw: Draw, configuration: Configuration): Configuration {
  const networksOf = ({ name, isDocker, networks, routes }: Container): readonly Network[] => {
    if (!isDocker) return ["weave"];
    if (name !== "job" || networks.includes("back")) return networks;
    return routes.length > 0 ? ["weave", "back"] : draw.pick([["back"], ["weave", "back"]]);
  };
  const containers = configuration.containers.map((container) => ({ ...container, networks: networksOf(container) }));
  const publications = configuration.publications.filter(({ container, network }) =>
    containers.some(({ name, networks }) => name === container && networks.includes(network)),
  );
  const meshList = draw.subset(allowlistEntries, draw.pick([0, 0.2, 0.4]));
  return { ...configuration, containers, publications, meshList };
}

/** Returns the entries of each allowlist that applies to the container. */
export function allowlistsOf({ meshList }: Configuration, container: Container | undefined) {
  return { own: container?.allowlist, ofNetwork: container?.networks.includes("back") ? meshList : undefined };
}

export function isRestricted(configuration: Configuration, container: Container | undefined): boolean {
  return Object.values(allowlistsOf(configuration, container)).some((entries) => entries !== undefined);
}

function drawContainers(draw: Draw, enabled: ReadonlySet<Feature>): readonly Container[] {
  const drawNetworks = (): readonly Network[] =>
    enabled.has("network") ? draw.pick([["weave"], ["back"], ["weave", "back"]]) : ["weave"];
  const job: Creation = {
    name: "job",
    host: draw.pick(hosts),
    isDocker: true,
    networks: drawNetworks(),
    ...(enabled.has("allowlist") && { allowlist: draw.subset(allowlistEntries, draw.pick([0, 0.2, 0.4])) }),
    ...(enabled.has("docker -p") && { dockerPort: 8081 }),
  };
  const boxes = hosts.map((host, at) => ({ name: `box${at + 1}`, host, isDocker: false, networks: drawNetworks() }));
  return [...lastingContainers, job, ...boxes].map((creation) => ({
    ...creation,
    namespace: draw.pick(["default", "default", "shop"]),
    app: draw.pick(apps),
    isReplica: enabled.has("service") && draw.chance(0.3),
    routes: enabled.has("route") && creation.networks.includes("weave") ? draw.subset([lanSubnet, "default"], 0.4) : [],
  }));
}

function drawPublications(draw: Draw, containers: readonly Container[]): readonly Publication[] {
  return draw.list(1, 3, (index) => {
    const container = draw.pick(containers);
    return {
      host: draw.pick(hosts),
      port: 9000 + index,
      protocol: draw.pick(["tcp", "udp"]),
      container: container.name,
      network: draw.pick(container.networks),
      masquerade: draw.chance(0.3),
      isApproved: draw.chance(0.8),
    };
  });
}

function drawPolicy(draw: Draw, name: string, containers: readonly Container[]): Policy {
  const { namespace, app } = draw.pick(containers);
  const direction = draw.pick(["ingress", "egress"]);
  const podSelector = { matchLabels: { app } };
  const peers = direction === "ingress" ? "from" : "to";
  const drawSelector = () => ({
    matchLabels: draw.chance(0.7) ? { app: draw.pick(apps) } : { "weave.host": draw.pick(hosts) },
  });
  const drawPort = () => ({ port: draw.pick(serverPorts), protocol: draw.pick(["TCP", "UDP"]) });
  const policy = { direction, subject: { namespace, app } };

  if (draw.chance(0.7)) {
    const drawPeer = () =>
      draw.chance(0.5)
        ? { ipBlock: draw.pick(ipBlocks) }
        : { podSelector: drawSelector(), ...(draw.chance(0.6) && { namespaceSelector: {} }) };
    const rules = draw.list(0, 2, () => ({
      ...(draw.chance(0.85) && { [peers]: draw.list(1, 3, drawPeer) }),
      ...(draw.chance(0.5) && { ports: draw.list(1, 2, drawPort) }),
    }));
    const spec = { podSelector, policyTypes: [direction === "ingress" ? "Ingress" : "Egress"], [direction]: rules };
    const manifest = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { namespace, name }, spec };
    return { ...policy, manifest };
  }

  // The peers of two rules are of different kinds, because weave refuses a rule that an earlier one hides.
  const candidates = [
    { pods: { podSelector: drawSelector() } },
    direction === "egress" ? { networks: [draw.pick(ipBlocks).cidr] } : { namespaces: {} },
  ];
  const rules = candidates.slice(...draw.pick([[0, 1], [1], [0]] as number[][])).map((peer) => {
    const { port, protocol } = drawPort();
    return {
      action: draw.pick(["Deny", "Deny", "Accept", "Pass"]),
      [peers]: [peer],
      ...(draw.chance(0.4) && { protocols: [{ [protocol.toLowerCase()]: { destinationPort: { number: port } } }] }),
    };
  });
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": namespace } };
  const spec = {
    tier: draw.pick(["Admin", "Baseline"]),
    priority: draw.below(1_000),
    subject: { pods: { namespaceSelector, podSelector } },
    [direction]: rules,
  };
  const apiVersion = "policy.networking.k8s.io/v1alpha2";
  return { ...policy, manifest: { apiVersion, kind: "ClusterNetworkPolicy", metadata: { name }, spec } };
}
