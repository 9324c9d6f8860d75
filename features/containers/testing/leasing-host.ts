/** One host's stored containers, with the real allocator, and with clocks that the test sets. */
import { formatIpv4 } from "../../../base/address.ts";
import type { IpamRequest } from "../../../ipam-crdt/ipam-types.ts";
import { addressIn, allocated, started } from "../../../ipam-crdt/testing/started-world.ts";
import { MemoryDisk } from "../../../ipam-crdt/testing/world.ts";
import type { FeatureContext } from "../../feature.ts";
import { EndpointTable } from "../endpoint-table.ts";
import { StoredContainers } from "../stored-containers.ts";
import { rowFilesInMemory } from "./memory-mesh.ts";

/** @param isSelected tells whether a policy tests the label with this key */
export function leasingHost(isSelected = (_key: string) => true) {
  const world = started(1);
  const time = { ms: 0, bootedAtMs: 0 };
  const table = new EndpointTable(rowFilesInMemory());
  const context = {
    store: new MemoryDisk(),
    ipam: () => world.node(0).ipam?.status(),
    request: async (body: IpamRequest) => world.request(world.node(0), body),
    clock: { now: () => time.ms },
  } as unknown as FeatureContext;
  const deps = {
    ...context,
    imageLabels: async () => undefined,
    unixMs: () => time.ms,
    uptimeMs: () => time.ms - time.bootedAtMs,
    isSelected,
  };
  return {
    time,
    table,
    /** Returns the stored containers of a new router on the same disk. */
    launch: () => new StoredContainers(deps, table),
    /** Returns a new address, without its prefix length. */
    allocate: (owner: string) => addressIn(allocated(world, 0, owner)).replace(/\/.*/, ""),
    leased: () => [...context.ipam().leases.keys()].map(formatIpv4),
  };
}
