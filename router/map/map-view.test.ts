/** The map's view of hosts with and without a description, and losses between two readings. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { Description } from "../../gossip/survey/description.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { mapView } from "./map-view.ts";
import { SelfDescription } from "./self-description.ts";

const idOf = (key: string) => `02:00:00:00:00:0${key}`;

function statusWith(bytes: number, asOf = 0, path: object = { kind: "direct" }): RouterStatus {
  const peer = (key: string, rest: object) => ({
    key,
    id: idOf(key),
    name: `h${key}`,
    underlay: undefined,
    connections: [{ peer: "1" }],
    reachable: true,
    stale: false,
    ...rest,
  });
  const peers = [peer("3", { reachable: false }), peer("1", {}), peer("2", {}), peer("4", { stale: true })];
  const counts = {
    framesIn: 0,
    framesOut: 0,
    bytesIn: bytes,
    bytesOut: 2 * bytes,
    probes: bytes / 100,
    probesLost: bytes / 1_000,
  };
  return {
    mesh: { key: "1", id: idOf("1"), connections: [], peers: new Map(peers.map((one) => [one.key, one])) },
    members: { hosts: [{ peer: "5", id: idOf("5"), name: "h5" }] },
    ipam: {
      disputed: [],
      owners: [],
      allocations: [],
    },
    datapath: {
      asOf,
      encrypted: true,
      peers: [{ key: "2", path, why: "it answers", session: {}, candidates: [], drops: {}, ...counts }],
    },
  } as unknown as RouterStatus;
}

const facts = {
  mtu: 1_376,
  fastPath: null,
  warnings: ["look"],
  address: null,
  exposed: false,
  ready: true,
  flows: [],
  cutOff: [],
  traffic: [],
};

test("losses are those of the last two seconds; without two readings, or after a long time, there are none", () => {
  const self = new SelfDescription();
  const after = (at: number, bytes: number, path?: object) =>
    self.describe(statusWith(bytes, at, path), at, facts).paths[0];
  expect(after(1_000, 0)).toMatchObject({ to: idOf("2"), path: "sleeve", encrypted: true, loss: null });
  expect(after(1_300, 9_000)?.loss).toBeNull();
  expect(after(2_000, 10_000)?.loss).toBe(0.1);
  expect(after(4_000, 10_000)?.loss).toBeNull();
  // A new path has new counters.
  expect(after(6_000, 100)?.loss).toBeNull();
  expect(after(900_000, 10_000)?.loss).toBeNull();
  expect(after(900_001, 0, { kind: "fast" })).toMatchObject({ path: "fast", encrypted: false });
  const [relayed] = new SelfDescription().describe(statusWith(0, 0, { kind: "relay", via: "4" }), 0, facts).paths;
  expect(relayed).toMatchObject({ path: "relay", via: idOf("4") });
});

test("the map has all hosts, what they said and how old that is, with containers", () => {
  const endOf = (address: string) => ({ address, name: null, host: idOf(address === "10.32.0.9" ? "2" : "3") });
  const flow = {
    from: endOf("10.32.0.8"),
    policies: [],
    protocol: "tcp",
    port: 80,
    bytesOut: 1,
    bytesIn: 2,
    lastMs: 3,
    verdict: "allowed",
  } as const;
  const said: Description = {
    version: "9",
    cutOff: [],
    paths: [],
    warnings: [],
    behindNat: true,
    address: null,
    exposed: false,
    ready: true,
    flows: ["10.32.0.9", "10.32.0.9", "10.32.0.7"].map((to) => ({ ...flow, to: endOf(to) })),
    traffic: [],
  };
  const forged = { ...flow, from: { ...flow.from, host: idOf("5") }, to: endOf("10.32.0.9"), bytesOut: 9 };
  const db = {
    id: "b",
    name: "db",
    addresses: ["10.32.0.9"],
    networks: [],
    names: [],
    health: "ok",
    bytesIn: 0,
    bytesOut: 0,
  } as const;
  const hosts = ["1", "2", "3", "4", "5"].map((key) => ({
    key: key as PeerKey,
    id: idOf(key),
    name: `h${key}`,
    downSince: null,
    ephemeral: false,
  }));
  const map = mapView(statusWith(0), {
    time: 10_000,
    now: 5_000,
    own: new SelfDescription().describe(statusWith(0), 0, facts),
    descriptions: new Map([
      ["2" as PeerKey, { at: 1_000, description: said }],
      ["5" as PeerKey, { at: 1_000, description: { ...said, flows: [forged] } }],
    ]),
    // The topology has forgotten the last host.
    overview: { hosts: () => hosts, containers: () => [db] },
  });
  expect(map).toMatchObject({ self: idOf("1"), time: 10_000 });
  // The last flow of h2's report is between two addresses of h3.
  // The one that h5 made up does not hide the first.
  expect(map.flows).toMatchObject([forged, { from: { host: idOf("3") }, to: { address: "10.32.0.9" } }]);
  expect(map.hosts.map(({ name, state, describedMs, version }) => [name, state, describedMs, version])).toEqual([
    ["h1", "self", 0, expect.any(String)],
    ["h2", "reachable", 4_000, "9"],
    ["h3", "away", null, null],
    ["h4", "stale", null, null],
    ["h5", "away", 4_000, "9"],
  ]);
  expect(map.hosts[1]).toMatchObject({
    containers: [db],
  });
});
