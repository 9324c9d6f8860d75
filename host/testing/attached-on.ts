/** Attaches containers to a scratch host, and keeps the list that a router would have in its table. */
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { attachContainer, type InterfaceRequest } from "../containers/attach.ts";
import type { Attachment } from "../containers/attachment.ts";
import type { ScratchNamespace } from "./scratch-namespace.ts";

const lists = new WeakMap<ScratchNamespace, readonly Attachment[]>();

export const attachedOn = (host: ScratchNamespace) => lists.get(host) ?? [];

export async function attachOn(host: ScratchNamespace, request: InterfaceRequest): Promise<Attachment> {
  const attached = await attachContainer(host.spoofing, request, attachedOn(host));
  lists.set(host, [...attachedOn(host).filter((one) => one.hostInterface !== attached.hostInterface), attached]);
  return attached;
}

/** `last`: the last byte of the container's addresses. */
export function requestFor(
  container: ScratchNamespace,
  last: number,
  more: Partial<InterfaceRequest> = {},
): InterfaceRequest {
  return {
    netns: container.path,
    containerId: container.name,
    interface: "ethwe",
    addresses: [parseAddressWithPrefix(`10.32.0.${last}/12`) as Cidr],
    ipv6: [`fd00:77::a20:${last}/96`],
    mtu: 1400,
    network: 0,
    ...more,
  };
}
