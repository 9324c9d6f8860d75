/** Which floating addresses a confined host accepts before a container gets its row. */

import { expect, test } from "vitest";
import { type Cidr, parseCidr, parseIpv4 } from "../../base/address.ts";
import type { FeatureContext } from "../feature.ts";
import { home, TestMesh } from "../testing/test-mesh.ts";
import { FloatingAddresses } from "./floating.ts";

/** A host that is confined to `robots`, in a mesh in which another host has already reserved `address`. */
function admitOnConfinedHost(address: string): Promise<void> {
  const context = {
    ...new TestMesh().launch(home),
    ipam: () => ({ range: parseCidr("10.32.0.0/12"), separateNetworks: [] }),
    confinement: () => [{ name: "robots", number: 1, subnet: parseCidr("10.36.0.0/20") as Cidr }],
    addressUsers: () => ({ floating: new Map([[parseIpv4(address), []]]) }),
    endpoints: { all: () => [] },
  } as unknown as FeatureContext;
  return new FloatingAddresses(context).admit({ allowed: [address], addresses: [] });
}

test("a reserved address outside the host's networks is refused at once, so that the controller never tries to borrow it", async () => {
  await expect(admitOnConfinedHost("10.32.9.1")).rejects.toMatchObject({
    code: "NETWORK_REFUSED",
    message: expect.stringContaining("confined to robots"),
  });
  await expect(admitOnConfinedHost("10.36.9.1")).resolves.toBeUndefined();
});
