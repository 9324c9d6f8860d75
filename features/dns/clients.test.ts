/** The order in which a container's networks are searched for a name. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { parseAddressWithPrefix } from "../../base/address.ts";
import type { Prefix } from "../../base/ip.ts";
import type { Attachment } from "../../host/attachment.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { clientsOf, networkAt, networksOf, networksOfSandbox } from "./clients.ts";

const [back, front] = [9, 4];
const subnets = [
  { network: front, name: "front", range: "10.44.4.0/24" as Prefix },
  { network: back, name: "back", range: "10.44.9.0/24" as Prefix },
];

test("a container searches its separate networks by name and then the default one, however Docker connected them", () => {
  fc.assert(
    fc.property(fc.shuffledSubarray([defaultNetwork, front, back], { minLength: 3 }), (joined) => {
      const attached = joined.map((network, rank) => {
        const addresses = [parseAddressWithPrefix(`10.44.${network}.2/24`)];
        return { containerId: `endpoint${rank}`, sandbox: "site", rank, network, addresses, ipv6: [] };
      });
      const clients = clientsOf(attached as unknown as Attachment[], subnets);
      expect(networksOfSandbox(clients, "site")).toEqual([back, front, defaultNetwork]);
      for (const network of joined) {
        expect(networksOf(clients, `10.44.${network}.2`)).toEqual([back, front, defaultNetwork]);
        expect(networkAt(clients, `10.44.${network}.2`)).toBe(network);
      }
    }),
  );
});
