/** The life cycle's access to the kernel, beside `FeatureContext.kernel`. A simulator has its own. */
import { attachContainer, detachContainers } from "../../host/attach.ts";
import { changePortIdentity, interfacesIn } from "../../host/attached-interface.ts";
import { isWaiting } from "../../host/attachment.ts";
import { pathInDocker } from "../../host/docker-daemon.ts";
import { Reconciler } from "../../host/kernel/reconciler.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { getLink, listLinks } from "../../host/netlink/link.ts";
import { dropWaitingPackets } from "../../host/netlink/neighbour.ts";
import { type NetnsIdentity, namespacesByIdentity, netnsIdentityIfAny, ownNetnsIdentity } from "../../host/netns.ts";

/** Where the container's end of a port's veth pair is. */
export type PortLocation = "gone" | "in the host" | "in a container";

/** A container's network namespace. */
export interface Namespace {
  /** A path by which the router can enter it now. */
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

  /** The names of the links that have a carrier. A port loses it when its other end leaves the container. */
  async workingLinks(): Promise<ReadonlySet<string>> {
    return new Set([...(await linkSummaries()).values()].flatMap(({ hasCarrier, name }) => (hasCarrier ? name : [])));
  },

  /** The indexes that the other ends of these veths have in their namespaces. A missing veth is left out. */
  async peerIndexesOf(ports: readonly string[]): Promise<readonly number[]> {
    const links = await Promise.all([...new Set(ports)].map((port) => getLink(port)));
    return links.flatMap((link) => link?.parent?.index ?? []);
  },

  /** The names of a namespace's Ethernet interfaces that are up. Kernel modules put others into each namespace, which are down. */
  async ethernetsIn(netns: string): Promise<readonly string[]> {
    const links = await listLinks(undefined, netns);
    return links.filter(({ isEthernet, isUp }) => isEthernet && isUp).map(({ name }) => name);
  },

  /** `key`: as `Sandbox.key`. A Docker with a mount namespace of its own, such as Ubuntu's snap, has the file only there. */
  async namespaceOfSandbox(key: string): Promise<Namespace | undefined> {
    return (await namespaceAt(key)) ?? namespaceAt(pathInDocker(key) ?? key);
  },

  /** A new reconciler each time, because a path may mean another namespace later. @throws as `Kernel.set` */
  writeInside: (netns: string, owner: string, state: KernelState) => new Reconciler(netns).set(owner, state),

  /** Discards the packets in the namespace that wait for a neighbour's MAC. */
  dropWaitingPackets: (netns: string) => dropWaitingPackets(() => true, netns),
};

/** Undefined: the path is no network namespace, or is the host's. */
async function namespaceAt(netns: string): Promise<Namespace | undefined> {
  const identity = await netnsIdentityIfAny(netns);
  return identity === undefined || identity === ownNetnsIdentity ? undefined : { netns, identity };
}
