/**
 * The order of a container's networks, for its DNS names and for its multicast
 * (features/dns/README.md#the-owner-of-a-name).
 */
import { defaultNetworkName } from "./network.ts";

/**
 * Sorts a container's networks: the separate networks by priority and then by name, and the default network last. On
 * the default network every member can publish any DNS name, which must not override the names of other networks. The
 * order of the interfaces is ignored, because Docker connects them in a different order at each start.
 */
export function inNetworkOrder<Item extends { readonly priority?: number | undefined }>(
  networks: readonly Item[],
  nameOf: (network: Item) => string,
): readonly Item[] {
  const isDefault = (network: Item) => nameOf(network) === defaultNetworkName;
  return networks.toSorted((a, b) => {
    if (isDefault(a) !== isDefault(b)) return isDefault(a) ? 1 : -1;
    const byPriority = (b.priority ?? 0) - (a.priority ?? 0);
    if (byPriority !== 0) return byPriority;
    if (nameOf(a) === nameOf(b)) return 0;
    return nameOf(a) < nameOf(b) ? -1 : 1;
  });
}
