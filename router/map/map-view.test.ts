/** The map's view of hosts with and without a description, and rates between two readings. */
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
  const counts = { framesIn: 0, framesOut: 0, bytesIn: bytes, bytesOut: 2 * bytes, probes: bytes / 100, probesLost: 1 };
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
  routed: undefined,
  flows: [],
  cutOff: [],
  traffic: [],
};

test("rates are those of the last two seconds; without two readings, or after a long time, there are none", () => {
  const self = new SelfDescription();
  const after = (at: number, bytes: number, path?: object) =>
    self.describe(statusWith(bytes, at, path), at, facts).paths[0];
  const first = after(1_000, 0);
  expect(first).toMatchObject({ to: idOf("2"), path: "sleeve", encrypted: true, loss: null, bytesInPerSecond: null });
  expect(after(1_300, 9_000)).toMatchObject({ loss: null, bytesInPerSecond: null });
  expect(after(2_000, 10_000)).toMatchObject({ loss: 0, bytesInPerSecond: 10_000, bytesOutPerSecond: 20_000 });
  expect(after(3_000, 10_000)).toMatchObject({ bytesInPerSecond: 5_000 });
  expect(after(4_000, 12_000, { kind: "relay", via: "4" })).toMatchObject({ path: "relay", bytesInPerSecond: 1_000 });
  expect(after(4_000, 12_000)).toMatchObject({ path: "sleeve", bytesInPerSecond: 1_000 });
  expect(after(6_000, 100)).toMatchObject({ loss: null, bytesInPerSecond: 0 });
  expect(after(900_000, 10_000)?.bytesInPerSecond).toBeNull();
  // Plain routes carry plaintext, and are counted by flows alone; a relay is named.
  const routes = new SelfDescription();
  const routedAt = (at: number, bytes: number) => {
    const routed = new Map([["2" as PeerKey, { bytesIn: bytes, bytesOut: 3 * bytes }]]);
    return routes.describe(statusWith(0, at, { kind: "fast" }), at, { ...facts, ...(bytes > 0 && { routed }) })
      .paths[0];
  };
  expect(routedAt(1_000, 0)).toMatchObject({ path: "fast", encrypted: false, bytesInPerSecond: null });
  expect(routedAt(2_000, 0)?.bytesInPerSecond).toBeNull();
  expect([routedAt(4_000, 1_000), routedAt(6_000, 5_000)][1]).toMatchObject({
    bytesInPerSecond: 2_000,
    bytesOutPerSecond: 6_000,
  });
  // Flows older than an hour leave the sum, and another path has other counters.
  expect(routedAt(8_000, 100)?.bytesInPerSecond).toBeNull();
  expect(routes.describe(statusWith(900_000, 10_000), 10_000, facts).paths[0]?.bytesInPerSecond).toBeNull();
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
    descriptions: new Map([["2" as PeerKey, { at: 1_000, description: said }]]),
    // The topology has forgotten the last host.
    overview: { hosts: () => hosts, containers: () => [db] },
  });
  expect(map).toMatchObject({ self: idOf("1"), time: 10_000 });
  // The last flow of h2's report is between two addresses of h3.
  expect(map.flows).toMatchObject([{ from: { host: idOf("3") }, to: { address: "10.32.0.9" } }]);
  expect(map.hosts.map(({ name, state, describedMs, version }) => [name, state, describedMs, version])).toEqual([
    ["h1", "self", 0, expect.any(String)],
    ["h2", "reachable", 4_000, "9"],
    ["h3", "away", null, null],
    ["h4", "stale", null, null],
    ["h5", "away", null, null],
  ]);
  expect(map.hosts[1]).toMatchObject({
    containers: [db],
  });
});
