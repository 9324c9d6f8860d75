/** Addresses get names and hosts. */
import { expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { endsKnown } from "./flow-ends.ts";
import type { RouterStatus } from "./router-status.ts";

test("an end is known by its name, as a container here, or by the host that owns its address", () => {
  const status = {
    mesh: { id: "n1", name: "h1", peers: new Map([["2", { id: "n2", name: "h2" }]]) },
    members: { hosts: [] },
    ipam: {
      disputed: [],
      owners: [],
      allocations: [],
      ownerOf: () => undefined,
      explainAddress: (address: number) => ({
        holding: address === 0x0a20_0009 ? { kind: "elsewhere", peers: ["2"] } : { kind: "free" },
      }),
    },
  } as unknown as RouterStatus;
  const web = { owner: "c", services: {}, host: { id: "n3", name: "" }, away: false, name: "web.weave.internal" };
  const container = { id: "c1", addresses: ["10.32.0.1/12"], ipv6: ["fd00::1/64"] } as unknown as ContainerView;
  const host = { ...container, id: "weave:expose", addresses: ["10.32.0.3/12"], ipv6: [] };
  const endOf = endsKnown(status, [{ ...web, addresses: ["10.32.0.2"] }], [container, host]);
  expect(endOf("10.32.0.3").name).toBe("h1");
  expect(["10.32.0.1", "fd00::1", "10.32.0.2", "10.32.0.9", "192.0.2.1", "fd00::9"].map(endOf)).toEqual([
    { address: "10.32.0.1", name: "c1", host: "n1" },
    { address: "fd00::1", name: "c1", host: "n1" },
    { address: "10.32.0.2", name: "web.weave.internal", host: "n3" },
    { address: "10.32.0.9", name: null, host: "n2" },
    { address: "192.0.2.1", name: null, host: null },
    { address: "fd00::9", name: null, host: null },
  ]);
});
