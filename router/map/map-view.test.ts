/** The map's view of hosts with and without a description. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { mapView } from "./map-view.ts";
import { SelfDescription } from "./self-description.ts";

const idOf = (key: string) => `02:00:00:00:00:0${key}`;

function meshStatus(): RouterStatus {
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
  return {
    mesh: { key: "1", id: idOf("1"), connections: [], peers: new Map(peers.map((one) => [one.key, one])) },
    members: { hosts: [{ peer: "5", id: idOf("5"), name: "h5" }] },
    ipam: {
      disputed: [],
      owners: [],
      allocations: [],
    },
    datapath: { asOf: 0, encrypted: true, peers: [] },
  } as unknown as RouterStatus;
}

const facts = {
  mtu: 1_376,
  fastPath: null,
  warnings: ["look"],
  warningCounts: [],
  address: null,
  exposed: false,
  ready: true,
  flows: [],
  cutOff: [],
  traffic: [],
  published: [],
};

test("the map has all hosts, what they said and how old that is, with containers", () => {
  const endOf = (address: string) => ({
    type: "container" as const,
    address,
    name: null,
    host: idOf(address === "10.32.0.9" ? "2" : "3"),
  });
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
  const said: HostDescription = {
    version: "9",
    cutOff: [],
    paths: [],
    warnings: [],
    warningCounts: [],
    published: [],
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
    confined: false,
  }));
  const map = mapView(meshStatus(), {
    time: 10_000,
    now: 5_000,
    own: new SelfDescription().describe(meshStatus(), 0, facts),
    descriptions: new Map([
      ["2" as PeerKey, { at: 1_000, description: said }],
      ["5" as PeerKey, { at: 1_000, description: { ...said, flows: [forged] } }],
    ]),
    // The topology has forgotten the last host.
    overview: { hosts: () => hosts, containers: () => [db] },
    directory: { of: () => [] },
    protectionAt: () => ({ state: "protected", ingress: ["shop/db"], egress: [], openPorts: [], ownNetworks: [] }),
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
  // Two hosts have never said that they enforce their policies.
  expect(map.hosts.map(({ containers }) => containers[0]?.protection?.state).join()).toBe(
    "protected,protected,unknown,unknown,protected",
  );
});
