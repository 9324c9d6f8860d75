/**
 * A mesh of any size as a router would show it, the same for the same question: hosts talk to some others and keep way to more, a
 * few pairs are in trouble, and traffic changes from second to second. For sizes that no machine can bring up.
 */
import type { RouteView } from "../../api/announced-routes.ts";
import type { MembersView } from "../../api/members.ts";
import type { MapContainerView, MapHostView, MapPathView, MapView } from "../../api/mesh-map.ts";
import type { NetworkView } from "../../api/networks.ts";

/** The answers of a router that the page reads. */
export interface MeshAnswers {
  readonly map: MapView;
  readonly members: MembersView;
  readonly networks: readonly NetworkView[];
  readonly routes: readonly RouteView[];
}

/** The most that a host reports (`api/map-types.ts`). */
const pathsEach = 64;
/** Those that do one job talk to each other, and to few others. */
const groupSize = 9;

export function generatedMesh({
  hosts,
  containersEach,
}: {
  readonly hosts: number;
  readonly containersEach: number;
}): MeshAnswers {
  const time = Date.now();
  const numbers = Array.from({ length: hosts }, (_, index) => index);
  const map = {
    self: idOf(0),
    time,
    hosts: numbers.map((number) => hostOf(number, hosts, containersEach, time)),
    flows: [],
  };
  const networks = [{ name: "weave", number: 0, subnet: "10.32.0.0/12", ipv6: false, hosts: null, warnings: [] }];
  return { map, members: membersOf(hosts, time), networks, routes: [] };
}

/** The first host is the admin, and one more host was ejected. */
function membersOf(hosts: number, time: number): MembersView {
  const seconds = Math.floor(time / 1_000);
  return {
    admission: "invitation",
    fingerprint: "f".repeat(64),
    admin: true,
    adminHeardMs: 0,
    members: Array.from({ length: hosts + 1 }, (_, number) => ({
      key: String(number),
      id: idOf(number),
      name: nameOf(number),
      state: number === 0 ? "admin" : number < hosts ? "member" : "ejected",
      by: number === 0 ? null : nameOf(0),
      at: seconds - 3_600 * (hosts - number),
      reachable: number < hosts,
      invitation: null,
      networks: null,
      ephemeralSeconds: null,
      cluster: null,
    })),
    invitations: [
      {
        id: "3f2a9c0b11de",
        by: nameOf(0),
        uses: 1,
        used: 0,
        networks: null,
        ephemeralSeconds: null,
        cluster: null,
        expires: seconds + 3_600,
      },
    ],
  };
}

function nameOf(number: number): string {
  return `${places[number % places.length]}-${1 + Math.floor(number / places.length)}`;
}

function hostOf(number: number, hosts: number, containersEach: number, time: number): MapHostView {
  const others = Array.from({ length: hosts }, (_, other) => other)
    .filter((other) => other !== number)
    .toSorted((one, other) => Number(isBusy(number, other, hosts)) - Number(isBusy(number, one, hosts)))
    .slice(0, pathsEach);
  const isAway = hosts > 3 && number % 97 === 41;
  return {
    id: idOf(number),
    name: nameOf(number),
    state: number === 0 ? "self" : isAway ? "away" : "reachable",
    downSince: isAway ? time - 610_000 : null,
    ephemeral: false,
    underlay: `192.0.2.${number % 250}:6783`,
    describedMs: isAway ? 610_000 : 900,
    version: "0.3.0",
    connections: others.map(idOf),
    containers: Array.from({ length: containersEach }, (_, index) => containerOf(number, index)),
    paths: isAway ? [] : others.map((other) => pathOf(number, other, hosts, time)),
    warnings: number % 89 === 7 ? ["the clock is 3 s behind other hosts'"] : [],
    address: null,
    exposed: false,
    behindNat: false,
    cutOff: [],
    morePaths: Math.max(0, hosts - 1 - pathsEach),
  };
}

function containerOf(host: number, index: number): MapContainerView {
  const name = services[(host + index) % services.length] as string;
  const address = addressOf(host * 4096 + index + 1);
  const id = `${host}c${index}`.padStart(12, "0");
  return {
    id,
    name: `${name}-${host}`,
    addresses: [address],
    networks: ["weave"],
    names: [`${name}.weave.internal`],
    health: "ok",
    bytesIn: null,
    bytesOut: null,
  };
}

function pathOf(from: number, to: number, hosts: number, time: number): MapPathView {
  const pair = Math.min(from, to) * 31 + Math.max(from, to) * 17;
  const busy = isBusy(from, to, hosts);
  const isRelayed = busy && pair % 53 === 12;
  const isLossy = busy && pair % 71 === 59;
  const wave = 1 + Math.sin(time / 2_000 + pair);
  const path = isRelayed ? "relay" : busy ? (pair % 3 === 0 ? "fast" : "sleeve") : "idle";
  return {
    to: idOf(to),
    path,
    via: isRelayed ? idOf((Math.max(from, to) + 3) % hosts) : null,
    why: reasons[path] as string,
    rttMicros: busy ? 180 + (pair % 40) * 35 : null,
    loss: busy ? (isLossy ? 0.04 : 0) : null,
    bytesInPerSecond: busy ? Math.round(10 ** (3 + (pair % 5)) * wave) : 0,
    bytesOutPerSecond: busy ? Math.round(10 ** (3 + (pair % 4)) * wave) : 0,
    encrypted: path !== "fast",
  };
}

function isBusy(one: number, other: number, hosts: number): boolean {
  if (hosts <= groupSize) return true;
  const isNear = Math.floor(one / groupSize) === Math.floor(other / groupSize);
  return isNear ? (one + other) % 3 !== 0 : (one * other) % 211 === 8;
}

const reasons: Readonly<Record<string, string>> = {
  relay: "the direct path has not answered for 40 s",
  fast: "both hosts trust the network between them, and its probes arrive",
  sleeve: "it answers directly",
  idle: "nothing was sent for a minute",
};

export function idOf(number: number): string {
  return `02:00:00:00:${[number >> 8, number & 255].map((byte) => byte.toString(16).padStart(2, "0")).join(":")}`;
}

/** The address at this offset in the range. */
function addressOf(offset: number): string {
  return `10.${32 + (offset >> 16)}.${(offset >> 8) & 255}.${offset & 255}`;
}

const places = ["ams", "fra", "par", "dub", "mad", "waw"];
const services = ["web", "api", "db", "cache", "queue", "search", "mail"];
