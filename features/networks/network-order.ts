/** The order of a container's networks, for its DNS names and for its multicast (decision 0116). */
import { defaultNetworkName } from "./network.ts";

/**
 * The separate networks by priority and then by name, and last the default network, because every member can publish any name on it.
 * The order of the interfaces must not count: Docker connects them in another order at each start.
 */
export function inNetworkOrder<One extends { readonly priority?: number | undefined }>(
  networks: readonly One[],
  nameOf: (network: One) => string,
): readonly One[] {
  const isDefault = (one: One) => Number(nameOf(one) === defaultNetworkName);
  return networks.toSorted(
    (a, b) =>
      isDefault(a) - isDefault(b) ||
      (b.priority ?? 0) - (a.priority ?? 0) ||
      Number(nameOf(a) > nameOf(b)) - Number(nameOf(a) < nameOf(b)),
  );
}
