/** Turns a seed into a configuration in which two given features meet, and lists the paths that a test tries in it. */
import {
  type Configuration,
  type Container,
  confinable,
  drawConfiguration,
  type Feature,
  features,
  type Host,
  hosts,
  isRestricted,
  lanGateway,
  lanSubnet,
  type Network,
  networks,
  type Outsider,
  type Policy,
  withMeshList,
} from "./configuration.ts";
import { drawFrom } from "./draw.ts";

/** The address that a client dials. */
export type Target =
  /** The address of a container or a host in a network of the mesh. */
  | { readonly kind: "mesh"; readonly machine: string; readonly network: Network }
  /** The public address of a host, or the address of a machine outside the mesh. */
  | { readonly kind: "outside"; readonly machine: Host | Outsider }
  | { readonly kind: "service"; readonly network: Network }
  /** A published port at the public address of `machine`. */
  | {
      readonly kind: "docker -p" | "weave publish";
      readonly machine: Host;
      readonly port: number;
      readonly container: string;
    };

/** A client and its target. The test connects along each path with several protocols, ports and IP families. */
export interface Path {
  readonly from: string;
  readonly to: Target;
}

export const pairs = features.flatMap((first, at) => features.slice(at + 1).map((second) => [first, second] as const));

/** Any `pairs.length` consecutive seeds cover all pairs. */
export const pairOf = (seed: number) => pairs[seed % pairs.length] as (typeof pairs)[number];

/** Five has no common factor with the number of pairs, so each pair also meets under a mesh-wide list. */
const hasMeshList = (seed: number) => seed % 5 === 4;

/** Draws configurations until the seed's pair meets on a path. Each other feature is on in about half of them. */
export function configurationOf(seed: number): Configuration {
  const draw = drawFrom(seed);
  const pair = pairOf(seed);
  for (;;) {
    const drawn = drawConfiguration(draw, new Set([...pair, ...draw.subset(features, 0.5)]));
    const configuration = hasMeshList(seed) ? withMeshList(draw, drawn) : drawn;
    const meets = (path: Path) => featuresOn(configuration, path).isSupersetOf(new Set(pair));
    if (pathsOf(configuration).some(meets)) return configuration;
  }
}

/** Whether the machine is a container whose host is confined to other networks. */
export function isCutOff({ containers, confinement }: Configuration, machine: string): boolean {
  const container = containers.find(({ name }) => name === machine);
  if (confinement === undefined || container?.host !== confinable) return false;
  return !container.networks.some((network) => confinement.includes(network));
}

export const selects = ({ direction, subject }: Policy, wanted: Policy["direction"], container?: Container) =>
  direction === wanted && container?.app === subject.app && container.namespace === subject.namespace;

/** Returns the paths from every machine to every target, except those on which weave has no say. */
export function pathsOf(configuration: Configuration): readonly Path[] {
  const { containers, exposures, publications } = configuration;
  const targets: Target[] = [
    ...containers.flatMap(({ name, networks }) =>
      networks.map((network) => ({ kind: "mesh", machine: name, network }) as const),
    ),
    ...hosts.map((machine) => ({ kind: "mesh", machine, network: "weave" }) as const),
    ...exposures.flatMap(({ host, network }) =>
      network === "weave" ? [] : ({ kind: "mesh", machine: host, network } as const),
    ),
    ...([...hosts, "internet", "lan"] as const).map((machine) => ({ kind: "outside", machine }) as const),
    ...networks
      .filter((network) => containers.some((container) => container.isReplica && container.networks.includes(network)))
      .map((network) => ({ kind: "service", network }) as const),
    ...containers.flatMap(({ name, host, dockerPort: port }) =>
      port === undefined ? [] : ({ kind: "docker -p", machine: host, port, container: name } as const),
    ),
    ...publications.map(
      ({ host, port, container }) => ({ kind: "weave publish", machine: host, port, container }) as const,
    ),
  ];
  const isContainer = (name: string) => containers.some((container) => container.name === name);
  const concernsWeave = ({ from, to }: Path) => {
    // Only its own host knows such a container, and a confined host gets no facts about other hosts' ports.
    if ("port" in to && (to.kind === "weave publish" || to.machine !== confinable) && isCutOff(configuration, from))
      return false;
    if (to.kind === "service") return isContainer(from);
    if (to.kind === "mesh") return to.machine !== from;
    // The LAN's host does not forward to the internet.
    if (to.kind !== "outside") return from !== "lan" || to.machine === lanGateway;
    return isContainer(from) || (to.machine === "lan" && from !== "lan" && from !== "internet");
  };
  const clients = [...containers.map(({ name }) => name), ...hosts, "internet", "lan"];
  return clients.flatMap((from) => targets.map((to) => ({ from, to }))).filter(concernsWeave);
}

/** Returns the features whose rules a connection along the path must pass, or that are set for the container it leads to. */
export function featuresOn(configuration: Configuration, { from, to }: Path): ReadonlySet<Feature> {
  const { containers, policies, exposures, confinement, routes } = configuration;
  const client = containers.find(({ name }) => name === from);
  const servers = containers.filter(({ name, isReplica, networks }) => {
    if (to.kind === "service") return isReplica && networks.includes(to.network);
    return name === ("container" in to ? to.container : to.machine);
  });
  const dialled = "machine" in to ? to.machine : undefined;
  const network = "network" in to ? to.network : undefined;
  const isPort = "port" in to;
  const uses = (route: string) => routes.some(({ network }) => network === route) && client?.routes.includes(route);
  const isOn: Record<Feature, boolean | undefined> = {
    policy: policies.some(
      (policy) => selects(policy, "egress", client) || servers.some((server) => selects(policy, "ingress", server)),
    ),
    allowlist: isRestricted(configuration, client),
    network: network === "back" || [client, ...servers].some((container) => container?.networks.join() === "back"),
    exposure: exposures.some(
      (exposure) =>
        ([from, dialled].includes(exposure.host) && exposure.network === network) ||
        (isPort && exposure.host === dialled) ||
        (from === "lan" && exposure.from.length > 0) ||
        (to.kind === "service" && exposure.host === client?.host && exposure.network === network),
    ),
    confinement:
      confinement !== undefined &&
      [from, dialled, client?.host, ...servers.map(({ host }) => host)].includes(confinable),
    route:
      (dialled === "lan" && uses(lanSubnet)) ||
      (to.kind !== "mesh" && uses("default")) ||
      (from === "lan" && to.kind === "mesh" && routes.some(({ host, twoWay }) => host === lanGateway && twoWay)),
    service: to.kind === "service" || (isPort && servers.some(({ isReplica }) => isReplica)),
    // A connection dials only one port, so the two kinds meet at a container that has both.
    "docker -p": isPort && servers.some(({ dockerPort }) => dockerPort !== undefined),
    "weave publish": to.kind === "weave publish",
  };
  return new Set(features.filter((feature) => isOn[feature]));
}
