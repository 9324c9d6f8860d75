/** A case that the lab cannot produce: a declaration that no honest router writes. */

import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision } from "../../base/input.ts";
import { seededRandom } from "../../base/random.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import type { DatapathContext, FeatureContext } from "../feature.ts";
import { declarations } from "./declaration.ts";
import { Networks } from "./host-networks.ts";

test.each(["0.0.0.0/0", "10.32.0.0/12"])("a host refuses the subnet %s, also before it has the ring", async (text) => {
  const meshRange = parseCidr("10.32.0.0/12") as Cidr;
  const declared = { id: "00000000", name: "db", subnet: parseCidr(text) as Cidr, used: true, ipv6: false };
  const value = declarations.write({ networks: [declared], removed: [] }) as Uint8Array;
  const values = new Map([[`${"b".repeat(64)}/networks`, value]]);
  let range: Cidr | undefined;
  const unexpected = () => expect.fail("the host began to use the network");
  const devices: DatapathContext["devices"] = { ensure: unexpected, remove: unexpected, present: () => [] };
  const context: Partial<FeatureContext> = {
    self: "a".repeat(64) as PeerKey,
    values: { get: (name) => values.get(name), all: () => values.entries() },
    share: unexpected,
    watchValues: () => {},
    revisions: { members: new Revision(), present: new Revision() } as never,
    controllers: { add: () => undefined as never },
    present: () => new Set(),
    host: () => undefined,
    ipam: () => ({ range }) as IpamStatus,
    async awaitRing() {
      range = meshRange;
    },
    confinement: () => undefined,
    members: unexpected,
    random: seededRandom(1),
    settings: () => ({ range: meshRange, defaultSubnet: meshRange, isRouted: false }),
    datapath: { devices } as DatapathContext,
    kernel: { set: async () => {}, watch: () => {}, changes: () => new Revision() } as never,
    endpoints: { all: () => [], get: () => undefined, watch: () => {} },
    event: unexpected,
    allowForwarding: unexpected,
  };
  const networks = new Networks(context as FeatureContext, {}, { isDockerRunning: () => false });
  await expect(networks.hold("db", "LAN port eth1")).rejects.toThrow("is outside the mesh range");
});
