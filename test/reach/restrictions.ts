/**
 * Finds packets that a configuration certainly forbids. The decision on a connection names only its first obstacle,
 * such as a missing route, and a raw socket gets past that. So the exceptions also ask these functions, which err only
 * towards permitting.
 */
import { familyOf, type Ip, type Prefix, prefixContains } from "../../base/ip.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import {
  allowlistsOf,
  type Configuration,
  confinable,
  type Host,
  lanSubnet,
  meshRange,
  outside,
  type Policy,
  type Publication,
  type Route,
  serviceName,
} from "./configuration.ts";
import type { Connection, Crafted } from "./probes.ts";
import { selects } from "./seeds.ts";

const mesh = [meshRange, "fc00::/7"];

interface Peer {
  readonly ipBlock?: { readonly cidr: string };
  readonly networks?: readonly string[];
}
interface Rule {
  readonly action?: string;
  readonly from?: readonly Peer[];
  readonly to?: readonly Peer[];
}
interface Manifest {
  readonly kind: string;
  readonly spec: Partial<Record<Policy["direction"], readonly Rule[]>>;
}

const overlap = (prefixes: readonly string[], addresses: readonly string[]) =>
  prefixes.some((prefix) => addresses.some((address) => prefixContains(prefix as Prefix, address)));

/** Whether a NetworkPolicy isolates the machine, and no rule that selects it can match a peer at any of the addresses. */
export function isForbiddenByPolicy(
  { containers, policies }: Configuration,
  machine: string,
  direction: Policy["direction"],
  addresses: readonly string[],
): boolean {
  const container = containers.find(({ name }) => name === machine);
  const manifests = policies.flatMap((policy) =>
    selects(policy, direction, container) ? (policy.manifest as Manifest) : [],
  );
  const mayAllow = ({ action = "Accept", from, to = from }: Rule) =>
    action === "Accept" &&
    (to?.some(({ ipBlock, networks = mesh }) => overlap(ipBlock ? [ipBlock.cidr] : networks, addresses)) ?? true);
  return (
    manifests.some(({ kind }) => kind === "NetworkPolicy") &&
    !manifests.some(({ spec }) => spec[direction]?.some(mayAllow))
  );
}

/** Whether the client has an allowlist in which no entry can cover the address and port that it dials. */
export function isForbiddenByAllowlist(configuration: Configuration, connection: Connection): boolean {
  const { containers } = configuration;
  const { from, to, address, port } = connection;
  const client = containers.find(({ name }) => name === from);
  const servers = containers.filter(({ name, isReplica }) => {
    if (!("network" in to && client?.networks.includes(to.network))) return false;
    return to.kind === "service" ? isReplica : name === to.machine;
  });
  const mayCover = (entry: string) => {
    const [, target = entry, only] = /^([^:]+):(\d+)$/.exec(entry) ?? [];
    if (only !== undefined && Number(only) !== port) return false;
    if (target.endsWith(".example")) return Object.values<string>(outside.internet).includes(address);
    if (target.includes("/")) return overlap([target], [address]) || (target === meshRange && to.kind === "service");
    return (
      target === address ||
      servers.some(({ name, isReplica }) => target === name || (isReplica && target === serviceName))
    );
  };
  const { own, ofNetwork } = allowlistsOf(configuration, client);
  const isNeighbour = "network" in to && to.network === "back" && servers.length > 0;
  return own?.some(mayCover) === false || (!isNeighbour && ofNetwork?.some(mayCover) === false);
}

/** Returns the routes that gateways serve, without those that the confinement keeps from the host. */
function routesOf({ routes, confinement }: Configuration, host: Host): readonly Route[] {
  const isConfined = host === confinable && confinement !== undefined;
  // An admin's own route needs no approval.
  return routes.filter((route) => (route.isApproved || route.host === "h1") && (!isConfined || route.isUseApproved));
}

/** Returns the hosts by which a container's frames may leave for an outside address, if it sends them on `segment`. */
export function exitsOf(configuration: Configuration, { host, address }: Connection, segment: string): readonly Host[] {
  const isToLan = Object.values<string>(outside.lan).includes(address);
  if (segment === egressBridge) return [host];
  const isExcluded = host === confinable && configuration.confinement?.includes("weave") === false;
  if (segment !== overlayBridge || isExcluded || familyOf(address) !== "IPv4") return [];
  const routes = routesOf(configuration, host).filter(({ network }) => network === (isToLan ? lanSubnet : "default"));
  return routes.map((route) => route.host);
}

/** Whether the packet has a public source that root on `confinable` may not use towards the machine. */
export function isForbiddenSource(
  configuration: Configuration,
  { source, connection }: Crafted,
  machine: string,
): boolean {
  if (!isPublicAddress(source as Ip, [])) return false;
  const exits = routesOf(configuration, "h1").filter(({ network }) => network === "default");
  const ports = configuration.publications.filter(({ container }) => container === machine);
  // A host that is not confined can use every host's approvals.
  if (configuration.confinement === undefined) return exits.length + ports.length === 0;
  // The lab publishes only port 80 of a container.
  const isOwnPort = ({ host, isApproved, protocol }: Publication) =>
    host === confinable && isApproved && protocol === connection.protocol && connection.port === 80;
  return !exits.some(({ host }) => host === confinable) && !ports.some(isOwnPort);
}
