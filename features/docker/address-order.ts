/**
 * The order of a container's addresses. The first is the one that its host name, its default route and its published
 * ports use (features/docker/README.md#the-first-of-several-addresses). Pure.
 */
import { dockerPartOf, type Sandbox } from "../../host/containers/attachment.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";

type Precedence = NonNullable<Sandbox["precedence"]>;

/** Docker's major and minor version. Both are 0 if the version is unknown. */
export type Release = readonly [major: number, minor: number];

/**
 * Returns a new interface's position among those that the container has. It is final, because a server may bind the
 * address of the host name at any time.
 */
export function positionAmong(
  siblings: readonly Sandbox[],
  precedence: Precedence,
  { release, isRunning }: { readonly release: Release; readonly isRunning: boolean },
): Pick<Sandbox, "order" | "precedence"> {
  if (!isRunning && isHostsFileSorted(release)) return { order: 0, precedence };
  return { order: siblings.reduce((next, { order }) => Math.max(next, order + 1), 0) };
}

/**
 * Whether /etc/hosts is sorted before the container's first instruction. Releases 26 and 27 sort it themselves, and
 * since 28.1 the router can. The others list the networks in the order in which they connected them, which is random.
 */
function isHostsFileSorted([major, minor]: Release): boolean {
  return major >= 26 && !(major === 28 && minor === 0);
}

/** Sorts a container's interfaces. At its start, this is the order in which Docker chooses a gateway among bridges. */
export function inAddressOrder(rows: readonly EndpointRow[]): readonly EndpointRow[] {
  const keyOf = (row: EndpointRow) => {
    const { order = 0, precedence } = dockerPartOf(row)?.sandbox ?? {};
    return { order, priority: 0, isInternal: false, network: "", ...precedence };
  };
  return rows.toSorted((one, other) => {
    const [a, b] = [keyOf(one), keyOf(other)];
    const byName = a.network < b.network ? -1 : Number(a.network > b.network);
    return a.order - b.order || b.priority - a.priority || Number(a.isInternal) - Number(b.isInternal) || byName;
  });
}
