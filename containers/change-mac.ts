/** A container whose runtime gave its interface another MAC than weave did. */
import { apiError } from "../api/error.ts";
import { type EventOutput, event } from "../base/machine.ts";
import { changeMac } from "../host/attach.ts";
import { type Attachment, listAttached } from "../host/attachment.ts";
import type { AddressOwner } from "../ipam-crdt/ipam-types.ts";

interface OtherMacPorts {
  /** Policies know it by the link-local address that follows from the MAC. */
  prepare(container: Attachment, signal: undefined): Promise<void>;
  event(event: EventOutput): void;
}

/** In the container's turn. @throws CONTAINER_UNKNOWN, MAC_TAKEN */
export async function takeMac(
  ports: OtherMacPorts,
  { container, interface: name }: AddressOwner,
  mac: string,
): Promise<void> {
  const attached = await listAttached();
  const own = attached.find((one) => one.containerId === container && one.interface === name);
  if (own === undefined) throw apiError("CONTAINER_UNKNOWN", `${container} has no interface ${name}`, { container });
  if (own.mac === mac) return;
  const other = attached.find((one) => one.mac === mac && one.network === own.network)?.containerId;
  if (other !== undefined) {
    const text = `${container} and ${other} have the same MAC ${mac}: give one of them another`;
    throw apiError("MAC_TAKEN", text, { container, mac });
  }
  // Before it may send with that MAC, as when it is attached.
  await ports.prepare({ ...own, mac }, undefined);
  await changeMac(own, mac);
  ports.event(event("info", "mac-changed", { container, interface: name, mac }));
}
