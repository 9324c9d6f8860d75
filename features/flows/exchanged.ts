/**
 * Bytes between this host and others, computed from flows, because in a routed mesh the kernel does not count by peer.
 * IPv4 only, like the routes. Cost: O(log parts) a flow, of which there may be tens of thousands.
 */
import { parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { RingPart } from "../../ipam-crdt/ipam-types.ts";
import { overlapping } from "../../ipam-crdt/range.ts";
import type { Flow } from "./flow-table.ts";

export type Exchanged = ReadonlyMap<PeerKey, { readonly bytesIn: number; readonly bytesOut: number }>;

/** `parts`: all of the range, in order. */
export function exchangedIn(flows: readonly Flow[], parts: readonly RingPart[]): Exchanged {
  const exchanged = new Map<PeerKey, { bytesIn: number; bytesOut: number }>();
  const add = (text: string, bytesIn: number, bytesOut: number) => {
    const address = parseIpv4(text);
    const owner =
      address === undefined ? undefined : overlapping(parts, { start: address, end: address + 1 })[0]?.owner;
    if (owner === undefined) return;
    const sum = exchanged.get(owner) ?? { bytesIn: 0, bytesOut: 0 };
    sum.bytesIn += bytesIn;
    sum.bytesOut += bytesOut;
    exchanged.set(owner, sum);
  };
  for (const flow of flows) {
    add(flow.client, flow.out.bytes, flow.in.bytes);
    add(flow.server, flow.in.bytes, flow.out.bytes);
  }
  return exchanged;
}
