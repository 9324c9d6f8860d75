/** The order in which a container's networks are searched for a name. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseAddressWithPrefix } from "../../base/address.ts";
import type { Prefix } from "../../base/ip.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { inSandbox, rowOf } from "../containers/testing/memory-mesh.ts";
import { clientNetworkAt, clientsOf, networksOf } from "./clients.ts";

const [back, front] = [9, 4];
const names = new Map([
  [back, "back"],
  [front, "front"],
  [defaultNetwork, "weave"],
]);
const subnets = [
  { network: front, range: "10.44.4.0/24" as Prefix },
  { network: back, range: "10.44.9.0/24" as Prefix },
];

test.each([
  { preferred: undefined, order: [back, front, defaultNetwork] },
  { preferred: front, order: [front, back, defaultNetwork] },
  { preferred: defaultNetwork, order: [back, front, defaultNetwork] },
])(
  "with a priority for $preferred a container searches $order, however Docker connected them",
  async ({ preferred, order }) => {
    await fc.assert(
      fc.property(fc.shuffledSubarray([defaultNetwork, front, back], { minLength: 3 }), (joined) => {
        const attached = joined.map((network, rank) => {
          const addresses = [parseAddressWithPrefix(`10.44.${network}.2/24`)];
          const priority = network === preferred ? 1 : undefined;
          return { priority, containerId: `endpoint${rank}`, ...inSandbox("site"), network, addresses, ipv6: [] };
        });
        const clients = clientsOf(attached as unknown as Attachment[], subnets, (network) => names.get(network));
        expect(networksOf(clients, "site")).toEqual(order);
        for (const network of joined) {
          expect(networksOf(clients, `10.44.${network}.2`)).toEqual(order);
          expect(clientNetworkAt(clients, `10.44.${network}.2`)).toBe(network);
        }
      }),
    );
  },
);

test("a container of Docker also searches the network that weave attach gave it, and no other container does", () => {
  const ofDocker = (container: string, address: string) =>
    rowOf(`endpoint of ${container}`, address, inSandbox(container, container));
  const rows = [
    rowOf("web", "10.44.9.2", { network: back }),
    ofDocker("web", "10.32.0.1"),
    ofDocker("db", "10.32.0.2"),
  ];
  const clients = clientsOf(rows, subnets, (network) => names.get(network));
  for (const client of ["web", "10.32.0.1", "10.44.9.2"])
    expect(networksOf(clients, client)).toEqual([back, defaultNetwork]);
  expect(networksOf(clients, "db")).toEqual([defaultNetwork]);
});
