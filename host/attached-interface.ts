/** Finds and changes an interface that exists, whichever runtime put it into its container. */

import { formatCidr } from "../base/address.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { type AttachRequest, arePair } from "./attach.ts";
import type { Attachment } from "./attachment.ts";
import { linkLocalAddress } from "./bridge.ts";
import { halvesOfDefault } from "./container-route.ts";
import { routesThrough } from "./inside.ts";
import { getLink, listLinks, namesOf, setLink } from "./netlink/link.ts";
import { namespaceId } from "./netlink/namespace-id.ts";
import { mainTable, type Route, replaceRoutes } from "./netlink/route.ts";
import { deleteListed } from "./netlink/rtnetlink.ts";
import { listNamespaces } from "./netns.ts";
import { pinDefaultRoute, unpinDefaultRoute } from "./pinned-default-route.ts";
import { learnsMacs, portIdentityOf } from "./port.ts";
import { allowPort } from "./spoof.ts";

export interface InterfaceIn<Found> {
  readonly attachment: Found;
  /** Its name in the container. Docker chooses it after the attach. */
  readonly name: string;
  readonly mtu: number;
  readonly isUp: boolean;
}

/** Those of `attached` that are in a network namespace. They are found by their pairs, because a container can change its MAC. */
export async function interfacesIn<Found extends Pick<Attachment, "hostInterface">>(
  netns: string,
  attached: readonly Found[],
): Promise<readonly InterfaceIn<Found>[]> {
  const found: InterfaceIn<Found>[] = [];
  for (const inside of await listLinks("veth", netns)) {
    const [name] = (await namesOf(inside.parent?.netns !== undefined ? [inside.parent.index] : [])).values();
    const attachment = attached.find(({ hostInterface }) => hostInterface === name);
    const port = attachment && (await getLink(attachment.hostInterface));
    // Indexes repeat in other namespaces, such as those of Docker in Docker.
    if (port && arePair(port, inside) && port.parent?.netns === (await namespaceId(netns)))
      found.push({ attachment, name: inside.name, mtu: inside.mtu, isUp: inside.isUp });
  }
  return found;
}

/** The process by which a namespace was found may end before the visit. */
const passesMax = 3;

/** Attachments do not name their namespaces, so this visits all while one is outdated. It ignores the errors of `visit`. */
export async function visitNamespaces(
  outdated: () => readonly Attachment[],
  visit: (netns: string) => Promise<void>,
): Promise<void> {
  for (let pass = 0; pass < passesMax && outdated().length > 0; pass++) {
    const paths = outdated().flatMap(({ containerId }) => (containerId.startsWith("/") ? containerId : []));
    for (const netns of [...paths, ...(await listNamespaces())])
      await visit(netns).catch(() => ignoreError("namespace-may-have-ended"));
  }
}

/** Brings a change of `allowed` into force. @throws HOST_NETLINK_REFUSED */
export async function reconcileAllowed(changed: Attachment): Promise<void> {
  await allowPort(changed.hostInterface, portIdentityOf(changed));
  await setLink(changed.hostInterface, { port: { IFLA_BRPORT_LEARNING: Number(learnsMacs(changed)) } });
}

/**
 * Makes `destinations` the only networks that the container sends to its host, beside the range of a routed mesh.
 * `mayFallBack`: a default route through another interface applies again when this interface is gone.
 */
export async function routeThroughHost(
  { netns, interface: device, gateway }: Pick<AttachRequest, "netns" | "interface" | "gateway">,
  destinations: readonly string[],
  { mayFallBack }: { readonly mayFallBack: boolean },
): Promise<void> {
  const present = (await routesThrough(device, netns)).filter((one) => one.gateway === linkLocalAddress);
  // Docker connects no further network to a container that has the halves, so they are left out where they are not needed.
  const isDefault = ({ destination }: Route) => destination === "0.0.0.0/0";
  const wantsDefault = halvesOfDefault.every((half) => destinations.includes(half));
  const keepsDefault = wantsDefault && present.some(isDefault);
  if (keepsDefault || (wantsDefault && !mayFallBack)) await pinDefaultRoute(device, netns);
  if (!wantsDefault) await unpinDefaultRoute(netns);
  const wanted = destinations.filter((destination) => !(keepsDefault && halvesOfDefault.includes(destination)));
  const route = { table: mainTable, device, gateway: linkLocalAddress };
  await replaceRoutes(
    wanted.map((destination) => ({ ...route, destination })),
    netns,
  );
  const kept = [...wanted, ...(gateway === undefined ? [] : [formatCidr(gateway.range)])];
  await deleteListed(
    present.filter((one) => !kept.includes(one.destination) && !(keepsDefault && isDefault(one))),
    netns,
  );
}
