/**
 * The address that a container last had on each network, and the notice when it gets another one
 * (ipam-crdt/README.md#leases). Clients that resolved the container's name once keep using the old address. Pure.
 */
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import { abridged } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import type { EndpointRow } from "./endpoint-row.ts";

export interface LastAddress {
  readonly network: number;
  readonly address: Ipv4;
  /** Set if this address has replaced another one against the user's will. */
  readonly change?: AddressChange | undefined;
}

export interface AddressChange {
  readonly from: Ipv4;
  /** When the address changed, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly cause: ChangeCause;
}

export type ChangeCause =
  /** The container differs from its predecessor in its namespace, or in these labels that policies select. */
  | { readonly kind: "namespace" }
  | { readonly kind: "labels"; readonly keys: readonly string[] }
  /** The lease had ended: `--ip` or a full subnet gave the address to another container or host. */
  | { readonly kind: "taken" }
  /** The lease was intact, but the router did not know which container was asking for an address. */
  | { readonly kind: "unidentified" };

/** How long a change is reported. A day is long enough for an administrator to see what happened overnight. */
export const reportedForMs: Millis = 24 * 3_600_000;

/**
 * Returns the notices about recent changes. Containers with the same cause share one, because a reboot may move them all.
 * @param lastOf returns the stored address of an interface's container on the interface's network
 * @param unixMs the wall clock, in milliseconds since the Unix epoch
 */
export function changeNoticesOf(
  rows: readonly EndpointRow[],
  lastOf: (row: EndpointRow) => LastAddress | undefined,
  unixMs: number,
): readonly string[] {
  const changes = rows.flatMap((row) => describeChange(row, lastOf(row), unixMs) ?? []);
  return Array.from(
    Map.groupBy(changes, ({ advice }) => advice),
    ([advice, alike]) => `${alike.map(({ what }) => what).join(", ")}, ${advice}`,
  );
}

/** Returns undefined if there is nothing to report about this interface. */
function describeChange(row: EndpointRow, last: LastAddress | undefined, unixMs: number) {
  if (last?.change === undefined || row.inside === undefined || row.isThrowAway) return undefined;
  const { from, atMs, cause } = last.change;
  if (Math.abs(unixMs - atMs) >= reportedForMs || !row.addresses.some(({ address }) => address === last.address))
    return undefined;
  const [reason, prevention] = explain(cause, row);
  return {
    what: `container ${row.name} changed from ${formatIpv4(from)} to ${formatIpv4(last.address)}`,
    advice:
      `because ${reason}. Reload or restart clients that cached the old address, such as nginx. ` +
      `To keep the address next time, ${prevention}. This notice ends 24 hours after the change`,
  };
}

function explain(cause: ChangeCause, { runtime }: EndpointRow): readonly [reason: string, prevention: string] {
  const fix = runtime?.kind === "docker" || runtime?.kind === "podman" ? "set it with --ip" : "request a fixed address";
  switch (cause.kind) {
    case "namespace":
      return ["its namespace changed", fix];
    case "labels":
      return [`a label that policies select changed (${abridged(cause.keys, 3)})`, fix];
    case "taken":
      return ["the old one was given away while the container was stopped", fix];
    case "unidentified":
      if (runtime?.kind === "docker")
        return [
          "Docker did not say which container it was starting",
          `start containers one at a time and leave --deferred-starts on, use Docker 29 or later, or ${fix}`,
        ];
      if (runtime?.kind === "podman")
        return ["podman's event log did not have its labels", `check events_logger in containers.conf, or ${fix}`];
      return ["the old one was not available", fix];
  }
}
