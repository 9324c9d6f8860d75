/** Routes in a table that weave shares with a container and its runtime. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Prefix } from "../../base/ip.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { mainTable, ownProtocol } from "../netlink/route.ts";
import { sharedRouteChanges } from "./shared-routes.ts";

const gateway = "169.254.67.83";
const claim = {
  device: "eth0",
  gateway,
  protocol: ownProtocol,
  within: ["10.0.0.0/8" as Prefix],
  except: ["10.9.0.0/16"],
};

testVariants(
  "an undeclared route within the claim is removed",
  (route: { destination: string; device: string; gateway: string | undefined; protocol: number }) =>
    sharedRouteChanges([{ table: mainTable, ...route }], { routes: [], claims: [claim] }).stale.length > 0,
  { destination: "10.1.0.0/16", device: "eth0", gateway, protocol: ownProtocol },
  true,
  [
    ["destination", "10.0.0.0/7", false],
    ["destination", "10.9.0.0/16", false],
    ["destination", "192.168.0.0/16", false],
    ["device", "tun0", false],
    ["gateway", undefined, false],
    ["protocol", 3, false],
  ],
);

const routeBy = (...devices: string[]) =>
  fc.record({
    table: fc.constant(mainTable),
    destination: fc.constantFrom("224.0.0.0/4", "10.1.0.0/16", "10.2.0.0/16"),
    device: fc.constantFrom(...devices),
    metric: fc.constantFrom(undefined, 256),
    protocol: fc.constantFrom(3, ownProtocol),
  });

test("one write reaches the declared routes, and those that yield leave a container's own in force", async () => {
  await fc.assert(
    fc.property(
      fc.array(routeBy("eth0", "tun0")),
      fc.array(routeBy("eth0")),
      fc.boolean(),
      (present, routes, yields) => {
        const declared = { routes, yields, claims: [{ device: "eth0" }] };
        const { missing, stale } = sharedRouteChanges(present, declared);
        const after = [
          ...present.filter((route) => !stale.includes(route)),
          ...missing.map((route) => ({ ...route, protocol: ownProtocol })),
        ];
        expect(sharedRouteChanges(after, declared)).toEqual({ missing: [], stale: [] });
        const own = present.filter(({ device }) => device === "tun0");
        expect(after).toEqual(expect.arrayContaining(own));
        for (const { destination } of routes) {
          const isThere = (route: { destination: string }) => route.destination === destination;
          if (yields && own.some(isThere)) expect(missing.filter(isThere)).toEqual([]);
          else expect(after.filter(isThere).map(({ device }) => device)).toContain("eth0");
        }
      },
    ),
  );
});
