/** A rented server and three machines behind NATs, for the page's tests and the documentation's pictures. The figures are invented. */
import type { MapHostView, MapPathView } from "../../api/mesh-map.ts";
import { generatedMesh, idOf, type MeshAnswers } from "./generated-mesh.ts";

const names = ["vps", "home", "office", "laptop"];

/** For each host: name, address and network. */
const containers: readonly (readonly (readonly [string, string, string?])[])[] = [
  [
    ["proxy", "10.32.0.2"],
    ["grafana", "10.32.0.3"],
    ["api", "10.47.0.2", "shop"],
  ],
  [
    ["web", "10.40.0.2"],
    ["photos", "10.40.0.3"],
    ["backup", "10.40.0.4"],
  ],
  [
    ["git", "10.36.0.2"],
    ["db", "10.47.0.130", "shop"],
  ],
  [
    ["dev", "10.44.0.2"],
    ["notebook", "10.44.0.3"],
  ],
];

/** Two hosts, their round trip in milliseconds, and bytes a second. */
const pairs = [
  [0, 1, 14, 2e6],
  [0, 2, 9, 3e5],
  [0, 3, 31, 2e3],
  [1, 2, 18, 9e5],
  [1, 3, 36, 1e3],
  [2, 3, 40, 8e3],
] as const;

/** `warnings`: those of `home`. */
export function exampleMesh(warnings: readonly string[] = []): MeshAnswers {
  const { map, members, networks } = generatedMesh({ hosts: names.length, containersEach: 0 });
  const hosts = map.hosts.map((host, number) => ({
    ...host,
    ...hostOf(number),
    warnings: number === 1 ? warnings : [],
  }));
  const endOf = (host: number, at: number) => {
    const [name = "", address = ""] = containers[host]?.[at] ?? [];
    return { name, address, host: idOf(host) };
  };
  const flow = { protocol: "tcp", bytesOut: 4e6, bytesIn: 9e7, lastMs: 2_000, policies: ["default/web"] };
  const flows = [
    { ...flow, from: endOf(0, 0), to: endOf(1, 0), port: 80, verdict: "allowed" },
    { ...flow, from: endOf(3, 0), to: endOf(2, 0), port: 22, verdict: "denied", bytesOut: 180, bytesIn: 0 },
  ] as const;
  const office = { id: idOf(2), name: "office" };
  return {
    map: { ...map, hosts, flows },
    members: {
      ...members,
      members: members.members.map((one, at) => ({ ...one, name: names[at] ?? "old", by: one.by && "vps" })),
    },
    networks: [
      ...networks,
      { name: "shop", number: 1, subnet: "10.47.0.0/24", ipv6: false, hosts: ["vps", "office"], warnings: [] },
    ],
    routes: [
      { network: "192.168.5.0/24", host: office, state: "active", twoWay: false, conflict: null, services: null },
    ],
  };
}

function hostOf(number: number): Pick<MapHostView, "name" | "behindNat" | "containers" | "paths"> {
  return {
    name: names[number] ?? "",
    behindNat: number > 0,
    containers: (containers[number] ?? []).map(([name, address, network = "weave"]) => ({
      id: name,
      name,
      addresses: [address],
      networks: [network],
      names: [`${name}.weave.internal`],
      health: "ok",
      bytesIn: null,
      bytesOut: null,
    })),
    paths: pairs.filter(([a, b]) => a === number || b === number).map((pair) => pathOf(number, pair)),
  };
}

function pathOf(from: number, [a, b, ms, bytes]: (typeof pairs)[number]): MapPathView {
  const way =
    a === 2
      ? { path: "relay", via: idOf(0), why: "the direct path does not work, and the relay answers" }
      : { path: "sleeve", via: null, why: "the peer answers probes sent directly to it" };
  return {
    ...way,
    to: idOf(from === a ? b : a),
    rttMicros: 1_000 * ms,
    loss: 0,
    bytesInPerSecond: bytes,
    bytesOutPerSecond: bytes,
    encrypted: true,
  };
}
