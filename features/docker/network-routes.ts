/**
 * Lets a container be on `weave` and on separate networks, whose subnets lie inside that of `weave`. Docker refuses an address
 * whose subnet overlaps a route of the container. So the routes of `weave` leave the other subnets out (decision 0077).
 */
import { type Cidr, formatCidr, subnetOf } from "../../base/address.ts";
import { ipOf, type Prefix, prefixContains } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { type Attachment, isWaiting } from "../../host/attachment.ts";
import { routesThrough } from "../../host/inside.ts";
import { getLink, listLinks } from "../../host/netlink/link.ts";
import { listRoutes, mainTable, replaceRoutes } from "../../host/netlink/route.ts";
import { deleteListed } from "../../host/netlink/rtnetlink.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { queuesByName } from "../../host/serialize.ts";
import { alignedBlocks, joined, rangeOf, without } from "../../ipam-crdt/range.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { inNetworkOrder } from "../networks/network-order.ts";
import type { DockerOverlay } from "./network-names.ts";

/** Multicast, and the broadcast address of every link. Without these routes both would leave by the default route. */
export const groupDestinations: readonly string[] = ["224.0.0.0/4", "255.255.255.255/32"];
const bySandbox = queuesByName();

/** The subnets of the separate networks that this host's Docker has. A container that starts may be on any of them. */
export function separateSubnets(overlay: DockerOverlay): readonly Cidr[] {
  const names = overlay.dockerNetworks.names();
  return overlay.networks.separate().flatMap(({ name, subnet }) => (names.includes(name) ? [subnet] : []));
}

/** The routes that Docker adds to a new interface. None if its address has the subnet's prefix, which implies the route. */
export function firstRoutes(attachment: Attachment, overlay: DockerOverlay): readonly Prefix[] {
  const others = attachment.network === defaultNetwork ? separateSubnets(overlay) : [];
  return others.length === 0 ? [] : routesAround(others, attachment, overlay);
}

/**
 * Makes the routes of a running container's interface on `weave` leave out exactly the subnets of its other networks.
 * @param sandbox as in the rows of its interfaces
 */
export async function reconcileRoutes(sandbox: string, netns: string, overlay: DockerOverlay): Promise<void> {
  if (overlay.networks.separate().length === 0) return;
  await bySandbox(sandbox, async () => {
    const attached = overlay.endpoints.all().filter((one) => one.sandbox === sandbox);
    const own = attached.find(({ network }) => network === defaultNetwork);
    // Before Docker 28 the namespace does not exist while the interface waits.
    const port = own && (await getLink(own.hostInterface));
    if (own === undefined || port === undefined || isWaiting(port)) return;
    const device = (await listLinks("veth", netns)).find(({ mac }) => mac === own.mac)?.name;
    if (device === undefined) return;
    const others = attached.flatMap(({ network, addresses }) => (network === defaultNetwork ? [] : addresses));
    const wanted: readonly string[] = routesAround(others.map(subnetOf), own, overlay);
    const whole = routesAround([], own, overlay);
    const present = (await routesThrough(device, netns)).filter(
      ({ gateway, destination }) => !gateway && whole.some((subnet) => prefixContains(subnet, ipOf(destination))),
    );
    const missing = wanted.filter((one) => !present.some(({ destination }) => destination === one));
    const outdated = present.filter(({ destination }) => !wanted.includes(destination));
    await replaceRoutes(
      missing.map((destination) => ({ table: mainTable, destination, device })),
      netns,
    );
    await deleteListed(outdated, netns);
  });
}

/**
 * Routes a running container's multicast through the first of its networks. That of a foreign container (`Joining.isForeign`) stays on its own
 * network. Does nothing until all interfaces are in the container, because Docker fails if it finds a route that it wants to add.
 */
export function reconcileMulticast(
  { sandbox, netns, isForeign }: { readonly sandbox: string; readonly netns: string; readonly isForeign: boolean },
  overlay: DockerOverlay,
): Promise<void> {
  return bySandbox(sandbox, async () => {
    const rows = overlay.endpoints.all().filter((one) => one.sandbox === sandbox);
    const [first] = isForeign
      ? []
      : inNetworkOrder(rows, ({ network }) => overlay.networks.find(network)?.name ?? defaultNetworkName);
    if (rows.some((one) => one.nameInside === undefined) || rows.find((one) => one.hasMulticast) === first) return;
    const route = { table: mainTable, device: first?.nameInside };
    if (first !== undefined)
      await replaceRoutes(
        groupDestinations.map((destination) => ({ ...route, destination })),
        netns,
      );
    else {
      const routes = await listRoutes({ family: "IPv4", table: mainTable }, netns);
      await deleteListed(
        routes.filter((one) => groupDestinations.includes(one.destination)),
        netns,
      );
    }
    for (const row of rows) overlay.containers.note(row.hostInterface, { hasMulticast: row === first });
  });
}

/** The subnet of `weave` without `others`, in each family that the interface has. */
function routesAround(others: readonly Cidr[], { ipv6 }: Attachment, overlay: DockerOverlay): readonly Prefix[] {
  const blocks = without(rangeOf(overlay.subnet()), joined(others.map(rangeOf))).flatMap(alignedBlocks);
  const prefix = ipv6.length > 0 ? overlay.ipv6Prefix() : undefined;
  return [...blocks.map(formatCidr), ...(prefix === undefined ? [] : blocks.map((block) => ipv6Of(prefix, block)))];
}
