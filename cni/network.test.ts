/** A network's own keys, where a real call would do harm if they were read wrongly. */
import { expect, test } from "vitest";
import type { Invocation } from "./invocation.ts";
import { delegateOf, meshNetworkOf, previousResultOf, readCniNetwork } from "./network.ts";

test("addresses come from the router or from another plugin, never from the interface plugin itself", () => {
  const from = (type: string) => delegateOf({ config: { ipam: { type } } } as unknown as Invocation);
  expect([from("weave-ipam"), from("host-local")]).toEqual([undefined, "host-local"]);
  for (const wrong of ["weave-net", "../weave-net"]) expect(() => from(wrong)).toThrow(/ipam\.type/);
});

function readAll(config: object) {
  const invocation = { config, arguments: new Map() } as unknown as Invocation;
  return [delegateOf, meshNetworkOf, readCniNetwork, previousResultOf].map((read) => read(invocation));
}

test.each([
  { network: 0 },
  { network: false },
  { ipam: { type: false } },
  { ipam: { subnet: 0 } },
  { mtu: "" },
  { routes: [{ dst: "10.0.0.0/8", gw: false }] },
])("a value of the wrong type does not mean the default: %j", (config) => {
  expect(() => readAll(config)).toThrow("must be");
});

test.each([{ network: "" }, { network: null }, { mtu: 0 }, { ipam: { type: "", subnet: null } }])(
  "a value that Go writes for a field that is not set means the default: %j",
  (config) => {
    expect(readAll(config)).toEqual(readAll({}));
  },
);

test("in another plugin's result null is absent, and further fields stay", () => {
  const interfaces = [{ name: "eth0", mac: null, pciID: "0000:00:01.0" }];
  const prevResult = { interfaces, ips: [{ address: "10.0.0.2/8", gateway: null, interface: null }] };
  expect(previousResultOf({ config: { prevResult } } as unknown as Invocation)).toEqual({
    interfaces: [{ name: "eth0", pciID: "0000:00:01.0" }],
    ips: [{ address: "10.0.0.2/8" }],
    routes: [],
  });
});
