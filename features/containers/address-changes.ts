/**
 * The address that a container last had on each network, and the notice when it gets another one
 * (ipam-crdt/README.md#leases). Clients that resolved the container's name once keep using the old address. Pure.
 */
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import { abridged } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { type EndpointRow, visibleContainerId } from "./endpoint-row.ts";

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
  /** False if the old address was that of a predecessor with the same name. */
  readonly isSameContainer: boolean;
}

/** The facts about the host that the notices mention. */
export interface NoticeContext {
  readonly networkName: (network: number) => string;
  /** The option `deferred-starts`. */
  readonly defersStarts: boolean;
}

export type ChangeCause =
  /** The container differs from its predecessor in its namespace, or in these labels that policies select. */
  | { readonly kind: "namespace" }
  | { readonly kind: "labels"; readonly keys: readonly string[] }
  /**
   * The lease had ended: `--ip` or a full subnet gave the address to another container or host, or the router withheld
   * it because its store was outdated.
   */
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
  { networkName, defersStarts }: NoticeContext,
): readonly string[] {
  const changes = rows.flatMap((row) => {
    const change = describeChange(row, lastOf(row), unixMs, defersStarts);
    if (change === undefined) return [];
    const isOnSeveral = rows.some(
      (other) => visibleContainerId(other) === visibleContainerId(row) && other.network !== row.network,
    );
    return isOnSeveral ? { ...change, what: `${change.what} on network ${networkName(row.network)}` } : change;
  });
  return Array.from(
    Map.groupBy(changes, ({ advice }) => advice),
    ([advice, alike]) => `${alike.map(({ what }) => what).join(", ")}, ${advice}`,
  );
}

/** Returns undefined if there is nothing to report about this interface. */
function describeChange(row: EndpointRow, last: LastAddress | undefined, unixMs: number, defersStarts: boolean) {
  if (last?.change === undefined || row.inside === undefined) return undefined;
  const { from, atMs, cause, isSameContainer } = last.change;
  // The clients of a replica use the service address, which has not changed.
  if (row.names.some(({ isService }) => isService)) return undefined;
  if (row.isThrowAway && !isSameContainer) return undefined;
  if (Math.abs(unixMs - atMs) >= reportedForMs || !row.addresses.some(({ address }) => address === last.address))
    return undefined;
  const [reason, prevention] = explain(cause, row, defersStarts);
  return {
    what: `container ${row.name} changed from ${formatIpv4(from)} to ${formatIpv4(last.address)}`,
    advice:
      `because ${reason}. Reload or restart clients that cached the old address, such as nginx. ` +
      `To keep the address next time, ${prevention}. This notice expires 24 hours after the change`,
  };
}

function explain(
  cause: ChangeCause,
  { runtime }: EndpointRow,
  defersStarts: boolean,
): readonly [reason: string, prevention: string] {
  const fix = runtime?.kind === "docker" || runtime?.kind === "podman" ? "set it with --ip" : "request a fixed address";
  switch (cause.kind) {
    case "namespace":
      return ["its namespace changed", fix];
    case "labels":
      return [
        `one of its labels changed while a policy selected that label, or within a minute afterwards (${abridged(cause.keys, 3)})`,
        `put frequently changing values in labels that no policy selects, or ${fix}`,
      ];
    case "taken":
      return ["the old address was reassigned or withheld while the container was stopped", fix];
    case "unidentified":
      if (runtime?.kind === "docker")
        return [
          "weave could not identify the container, which happens when Docker starts several at the same time",
          `${defersStarts ? "" : "run weave set --deferred-starts and "}start containers one at a time, use Docker 29 or later, or ${fix}`,
        ];
      if (runtime?.kind === "podman")
        return ["its labels were missing from podman's event log", `check events_logger in containers.conf, or ${fix}`];
      return ["the old address was not available", fix];
  }
}
