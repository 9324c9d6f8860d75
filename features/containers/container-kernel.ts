/**
 * The kernel operations that a container's life cycle needs beyond `FeatureContext.kernel`. The simulator replaces
 * them.
 */
import { attachContainer, detachContainers } from "../../host/containers/attach.ts";
import { changePortIdentity, interfacesIn } from "../../host/containers/attached-interface.ts";
import { isWaiting } from "../../host/containers/attachment.ts";
import { Reconciler } from "../../host/kernel/reconciler.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { getLink, listLinks } from "../../host/netlink/link.ts";
import { dropWaitingPackets } from "../../host/netlink/neighbour.ts";
import { type NetnsIdentity, namespacesByIdentity, netnsIdentityIfAny, ownNetnsIdentity } from "../../host/netns.ts";
import { pathInDocker } from "../../host/runtimes/docker-daemon.ts";

/** Where the container's end of a port's veth pair is. */
export type PortLocation = "gone" | "in the host" | "in a container";

/** A container's network namespace. */
export interface Namespace {
  /** A path by which the router can currently enter the namespace. */
  readonly netns: string;
  readonly identity: NetnsIdentity;
}

export type ContainerKernel = typeof containerKernel;

export const containerKernel = {
  attachContainer,
  detachContainers,
  changePortIdentity,
  interfacesIn,
  namespacesByIdentity,
  namespaceAt,

  async locatePort(port: string): Promise<PortLocation> {
    const link = await getLink(port);
    if (link === undefined) return "gone";
    return isWaiting(link) ? "in the host" : "in a container";
  },

  /**
   * Returns the names of the links that have a carrier. A port loses its carrier when its veth peer leaves the
   * container.
   */
  async workingLinks(): Promise<ReadonlySet<string>> {
    return new Set([...(await linkSummaries()).values()].flatMap(({ hasCarrier, name }) => (hasCarrier ? name : [])));
  },

  /** The indexes that the other ends of these veths have in their namespaces. A missing veth is left out. */
  async peerIndexesOf(ports: readonly string[]): Promise<readonly number[]> {
    const links = await Promise.all([...new Set(ports)].map((port) => getLink(port)));
    return links.flatMap((link) => link?.parent?.index ?? []);
  },

  /**
   * Returns the names of a namespace's Ethernet interfaces that are up. This leaves out the devices that kernel modules
   * create in every namespace, because those are down.
   */
  async ethernetsIn(netns: string): Promise<readonly string[]> {
    const links = await listLinks(undefined, netns);
    return links.filter(({ isEthernet, isUp }) => isEthernet && isUp).map(({ name }) => name);
  },

  /**
   * Finds the namespace of a Docker sandbox. `key` is the path of its namespace file (`Sandbox.key`). If Docker has a
   * mount namespace of its own, as in Ubuntu's snap, the file exists only there.
   */
  async namespaceOfSandbox(key: string): Promise<Namespace | undefined> {
    return (await namespaceAt(key)) ?? namespaceAt(pathInDocker(key) ?? key);
  },

  /**
   * Applies a state inside a network namespace. Each call uses a new reconciler, because the same path may later refer
   * to another namespace.
   * @throws as `Kernel.set`
   */
  writeInside: (netns: string, owner: string, state: KernelState) => Reconciler.real(netns).set(owner, state),

  /** Discards the packets in the namespace that wait for a neighbour's MAC. */
  dropWaitingPackets: (netns: string) => dropWaitingPackets(() => true, netns),
};

/** Identifies the network namespace at a path. Returns undefined if there is none, or if it is the host's own. */
async function namespaceAt(netns: string): Promise<Namespace | undefined> {
  const identity = await netnsIdentityIfAny(netns);
  return identity === undefined || identity === ownNetnsIdentity ? undefined : { netns, identity };
}
