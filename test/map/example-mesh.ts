/** A mesh of any size as a router would show it, for the page's tests. The figures are invented. */
import type { RouteView } from "../../api/announced-routes.ts";
import type { MembersView } from "../../api/members.ts";
import type {
  MapFlowView,
  MapHostView,
  MapPathView,
  MapPortView,
  MappedContainerView,
  MapView,
} from "../../api/mesh-map.ts";
import type { ServiceView } from "../../api/services.ts";

/** The answers of a router that the page reads. */
export interface MeshAnswers {
  readonly map: MapView;
  readonly members: MembersView;
  readonly routes: readonly RouteView[];
  readonly services: readonly ServiceView[];
}

export const longName = "monitoring/prometheus-kube-state-metrics-7f9c6d5b8-x2x4q";
const services = ["proxy", "grafana", "shop-frontend-1", "shop-api-1", "photos", "shop-database-1", "backup", "git"];

/**
 * Each host has three containers, and talks to the next. `home` and `office` need a relay, a container of `home` is refused
 * by one of `office`, and one is unhealthy. The fourth host is down. `vps` publishes a port of its own and one of `home`.
 * A container of `office` reaches 30 sites, and is refused one more.
 */
export function exampleMesh(size: number): MeshAnswers {
  const numbers = Array.from({ length: size }, (_, number) => number);
  const flows = numbers.slice(1).flatMap((to) => [flowOf([to - 1, 0], [to, 0]), flowOf([to >> 2, 1], [to, 2])]);
  const refused = { ...flowOf([1, 1], [2, 0]), verdict: "denied", policies: ["shop/db"], bytesIn: 0 } as const;
  const hosts = numbers.map((number) => hostOf(number, numbers));
  const members = hosts.map(({ id, name }) => ({ id, name, key: id.replaceAll(":", "f"), state: "member" }));
  const host = { id: idOf(2), name: "office" };
  return {
    map: { self: idOf(0), time: Date.now(), hosts, flows: [...flows, flowOf([2, 1], [1, 0]), refused, ...siteFlows()] },
    members: { admin: true, members } as unknown as MembersView,
    services: [],
    routes: [
      {
        network: "192.168.5.0/24",
        host,
        state: "active",
        twoWay: false,
        conflict: null,
        names: [],
        unaccepted: null,
        services: null,
      },
    ],
  };
}

/** The flows of visitors of both published ports. A host reports them as one flow for each port, but the page must not rely on that. */
export function visitorFlows(count: number): readonly MapFlowView[] {
  return Array.from({ length: count }, (_, at) => ({
    ...flowOf([0, 0], [at % 2, 1]),
    from: { type: "internet", name: null, address: `198.51.100.${at}`, host: null },
    bytesIn: 10 ** 7,
  }));
}

function siteFlows(): readonly MapFlowView[] {
  const to = (name: string, address: string | null) => ({
    ...flowOf([2, 1], [0, 0]),
    to: { type: "name", name, address, host: null } as const,
  });
  const refusal = {
    protocol: "dns",
    port: null,
    verdict: "denied",
    reason: "egress_label",
    policies: [],
    bytesIn: 0,
  } as const;
  return [
    ...Array.from({ length: 30 }, (_, at) => to(`site${at}.example.com`, `203.0.113.${at}`)),
    { ...to("cache.example.org", null), ...refusal },
  ];
}

function portOf(hostPort: number, container: [host: number, at: number]): MapPortView {
  const { name, addresses } = containerOf(...container);
  return {
    address: null,
    dead: false,
    hostPorts: `${hostPort}/tcp`,
    ports: "80/tcp",
    name: name ?? "",
    target: addresses[0] ?? null,
  };
}

function hostOf(number: number, numbers: readonly number[]): MapHostView {
  const isDown = number === 3;
  return {
    id: idOf(number),
    name: ["vps", "home", "office", "laptop"][number] ?? `worker-${number}`,
    state: number === 0 ? "self" : isDown ? "away" : "reachable",
    downSince: isDown ? Date.UTC(2020, 2, 1, 12) : null,
    ephemeral: false,
    confined: false,
    underlay: `192.0.2.${number % 250}:6783`,
    describedMs: 900,
    version: "0.3.0",
    containers: [0, 1, 2].map((at) => containerOf(number, at)),
    paths: numbers.slice(0, 32).flatMap((other) => (other === number ? [] : pathOf(number, other))),
    warnings: number === 1 ? [`container ${"4f".repeat(32)} of ${"x".repeat(70)} sends from 10.40.0.7`] : [],
    address: null,
    exposed: false,
    published: number === 0 ? [portOf(443, [0, 1]), portOf(8_080, [1, 1])] : [],
    behindNat: number === 1 || number === 2,
    cutOff: [],
  };
}

function containerOf(host: number, at: number): MappedContainerView {
  const name = host === 4 && at === 1 ? longName : (services[(3 * host + at) % services.length] ?? "");
  return {
    id: `${host}c${at}`.padStart(64, "a"),
    name,
    addresses: [`10.${32 + (host >> 8)}.${host & 255}.${at + 1}`],
    networks: ["weave"],
    names: [`${name}.weave.internal`],
    health: host === 3 ? "unknown" : host === 1 && at === 2 ? "unhealthy" : "ok",
    bytesIn: 10 ** (4 + ((host + at) % 5)),
    bytesOut: 23_000,
    protection: { state: "protected", ingress: ["shop/web"], egress: [], openPorts: [], ownNetworks: [] },
  };
}

function flowOf(...ends: readonly [from: [host: number, at: number], to: [host: number, at: number]]): MapFlowView {
  const endOf = ([host, at]: [number, number]) => {
    const { name, addresses } = containerOf(host, at);
    return { type: "container" as const, name, address: addresses[0] ?? "", host: idOf(host) };
  };
  const bytes = { bytesOut: 180, bytesIn: 10 ** (4 + (ends[1][0] % 5)), lastMs: 2_000 };
  const verdict = { verdict: "allowed", policies: ["shop/web"] } as const;
  return { from: endOf(ends[0]), to: endOf(ends[1]), protocol: "tcp", port: 80, ...bytes, ...verdict };
}

function pathOf(from: number, to: number): MapPathView {
  const way =
    from * to === 2
      ? { path: "relay", via: idOf(0), why: "the direct path is down, and the relay is responding" }
      : { path: "sleeve", via: null, why: "the peer responds to direct probes" };
  const underlay = { endpoint: `198.51.100.${way.via === null ? to + 1 : 1}:6783`, interface: "eth0" };
  return { ...way, ...underlay, to: idOf(to), rttMicros: 7_000 * (from + to), loss: 0, encrypted: true };
}

function idOf(number: number): string {
  return `02:00:00:00:${[number >> 8, number & 255].map((byte) => byte.toString(16).padStart(2, "0")).join(":")}`;
}
