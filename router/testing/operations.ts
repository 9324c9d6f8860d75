/** A router's operations that answer with something of everything, for tests of what is around them. */

import type { RouteView } from "../../api/announced-routes.ts";
import type { ContainerView } from "../../api/containers.ts";
import type { ClaimView, ExplainView, TraceEndView } from "../../api/diagnosis.ts";
import type { EventView } from "../../api/mesh-map.ts";
import type { StatusView } from "../../api/status.ts";
import type { Cidr } from "../../base/address.ts";
import { seededRandom } from "../../base/random.ts";
import { Delegations } from "../../cni/delegations.ts";
import { identityOf } from "../../crypto/identity.ts";
import { standInCrypto } from "../../crypto/stand-in.ts";
import type { Attachment } from "../../host/attachment.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import type { Operations } from "../handlers.ts";
import { flow, mapped } from "./map-views.ts";

const host = identityOf(standInCrypto, new Uint8Array(32));
const container: ContainerView = {
  id: "c",
  interface: "ethwe",
  hostInterface: null,
  mac: null,
  addresses: ["10.32.0.1/12"],
  ipv6: [],
};
const route: RouteView = {
  network: "192.168.5.0/24",
  host: { name: "n", nickname: "h1" },
  state: "active",
  twoWay: true,
  conflict: null,
};
export const status: StatusView = {
  router: {
    version: "1",
    protocol: { min: 1, max: 1 },
    name: "n",
    nickname: "h1",
    key: "k",
    pid: 1,
    uptimeMs: 1,
    longestStallMs: 1,
    encryption: true,
    mesh: "closed",
    discovery: true,
    connectionLimit: 100,
    sparse: false,
    port: 1,
    mtu: 1,
    bridge: "weave",
    stateDirectory: "/s",
    logFile: null,
    policy: { state: "failing", trouble: "nft" },
    fenced: null,
    excluded: null,
    warnings: [],
  },
  peers: [],
  connections: [],
  targets: [],
  ipam: {
    state: "ready",
    detail: "ready",
    range: null,
    mode: null,
    defaultSubnet: null,
    ipv6Prefix: null,
    meshId: null,
    allocated: 0,
    disputed: [],
    otherMeshes: [
      {
        meshId: "00",
        range: null,
        hosts: null,
        names: ["h9"],
        via: ["h9 at 10.0.0.9:6783"],
        connected: false,
        metMs: 1_000,
        advice: "reset",
      },
    ],
    owners: [],
  },
  gossip: { channels: [], neighbours: [], counters: {} },
  datapath: {
    running: false,
    pid: null,
    tap: null,
    port: null,
    answeredMs: null,
    starts: 0,
    macs: 0,
    suites: [],
    cryptoLibrary: null,
    floodFilter: { mode: "off", xdpInterfaces: [], trouble: null, flooded: [], dropped: 0 },
    relayKbits: null,
    spoofed: null,
    stormed: null,
    fastPath: null,
    totals: {},
    peers: [],
  },
};
const place: TraceEndView = { text: "h1", kind: "host", name: "n", nickname: "h1", self: true };
const claim: ClaimView = {
  name: "n",
  nickname: "h1",
  self: true,
  range: "10.32.0.0-10.47.255.255",
  origin: "first boot gave it to h1",
};
export function explained(about: string): ExplainView {
  const isPeer = about === "h2";
  return {
    about,
    sentence: "so it is",
    attention: true,
    todo: ["do it"],
    address: isPeer
      ? null
      : {
          address: "10.32.0.5",
          inRange: true,
          disputed: false,
          holding: "here",
          container: { id: "c", interface: "ethwe" },
          saidUsedBy: [],
          restsMs: null,
          claims: [claim],
        },
    peer: isPeer
      ? {
          name: "n2",
          nickname: "h2",
          key: "k2",
          self: false,
          reachable: true,
          otherMeshId: null,
          ranges: [claim.range],
          addresses: 1,
          used: 1,
          share: 1,
          disputed: [{ range: claim.range, claims: [claim] }],
          votes: true,
          records: 3,
          quarantined: [{ reason: "bad-signature", count: 1, meaning: "its signature is invalid" }],
        }
      : null,
  };
}
const address: Cidr = { address: 0x0a200001, prefixLength: 12 };
const range: Cidr = { address: 0x0a200000, prefixLength: 12 };
const attachment: Attachment = {
  network: 0,
  containerId: "c",
  interface: "eth0",
  hostInterface: "v",
  mac: "02:00:00:00:00:02",
  addresses: [address],
  ipv6: [],
};
const network = { name: "db", number: 1, subnet: range };
const networks: Operations["networks"] = {
  find: () => network,
  get: (name) => (name === "weave" ? { ...network, name, number: 0 } : network),
  separate: () => [],
  usedHere: () => [],
  list: () => [{ ...network, subnet: "10.32.0.0/12", hosts: ["h1"], warnings: [] }],
  create: async () => network,
  remove: async () => {},
  hold: async () => network,
  release: async () => {},
  during: (_name, attach) => attach(network),
  prune: async () => {},
  here: () => [0],
  watch: () => {},
};
const end = { address: "10.32.0.1", pod: null, here: false, isolatedBy: ["n/p"] };
const passes = { egressRule: null, ingressRule: "n/p ingress 1" };
/** Who follows events. */
export const listeners = new Set<(event: EventView) => void>();
const registered = {
  owner: "weave:extern",
  name: "db.weave.local",
  addresses: ["10.32.0.9"],
  services: { "_http._tcp": 80 },
};
const inForce = { state: "in-force", trouble: null } as const;
const relation = { ...inForce, source: "mesh", exempt: null, from: end, to: end } as const;
const lanPort = {
  port: "eth1",
  network: "weave",
  shareDhcp: false,
  state: "standby",
  reason: null,
  neighbours: [{ host: "h2", port: "eth1", network: "weave", forwards: true }],
} as const;
export const noObjects = { namespaces: [], pods: [], policies: [] };
export const operations: Operations = {
  status: async () => status,
  report: async () => ({
    status,
    containers: [container],
    names: {
      domain: "weave.local",
      ttl: 1,
      listening: [],
      failures: {},
      upstream: [],
      questions: { answered: 0, unknown: 0, forwarded: 0, failed: 0 },
      names: [],
      approvals: [],
    },
    events: {},
    options: {},
    internals: {},
    host: { kernel: "6", node: "24", cpus: 1, memoryBytes: 1 },
  }),
  ready: async () => ({ ready: true, checks: [{ name: "bridge", ok: true, detail: "up" }] }),
  pastEvents: () => [{ time: 1, level: "info", name: "connection-up", facts: { peer: "h2" } }],
  flows: async () => ({ flows: [flow], missed: 0 }),
  lan: { list: () => [lanPort], bridge: async () => lanPort, unbridge: async () => {} },
  multicast: async () => ({
    groups: [
      {
        network: "weave",
        group: "239.1.2.3",
        hosts: [{ name: "02:00:00:00:00:02", nickname: "h2" }],
        local: ["web"],
        sentBytesPerSecond: 12_500,
        receivedBytesPerSecond: 0,
      },
    ],
    unfiltered: [{ host: { name: "02:00:00:00:00:03", nickname: "h3" }, network: null }],
  }),
  map: async () => mapped,
  explain: (about) => explained(about),
  trace: async () => ({
    from: place,
    to: place,
    reachable: true,
    path: "local",
    via: null,
    sentence: "both are here",
    candidates: [
      { path: "sleeve", via: null, state: "in-use", why: "it answers", blocked: null, rttMicros: null, load: null },
    ],
    rttMicros: null,
    answeredMs: null,
    notes: [],
  }),
  version: () => ({ version: "1", protocol: { min: 1, max: 1 } }),
  ring: () => ({ state: "ready", range: null, meshId: null }),
  request: (async (body: { kind: string }) =>
    body.kind === "lookup"
      ? { ok: true, addresses: [] }
      : body.kind === "remove-peer"
        ? { ok: true, takenOver: 1 }
        : { ok: true, done: true }) as unknown as Operations["request"],
  containers: {
    attach: async () => ({ ...container, warnings: [] }),
    detach: async () => ({ id: "c", interface: "ethwe", released: [] }),
    list: async () => [container],
  },
  exposure: {
    expose: async () => ({ addresses: [address], from: [] }),
    hide: async () => [address],
    addresses: async () => [],
  },
  networks,
  overlay: {
    networks,
    machines: { podOf: async () => undefined },
    mtu: 1376,
    mac: "02:00:00:00:00:01",
    subnet: () => range,
    range: () => range,
    isRouted: () => false,
    assurePassage: async () => {},
    join: async () => attachment,
    leave: async () => {},
    unplug: async () => {},
    releaseIfGone: async () => {},
    takeMac: async () => {},
    attachments: async () => [],
    gateway: async () => ({ ipv4: address, ipv6: undefined }),
    allocate: async () => ({ ipv4: address, ipv6: "fd00::a20:1/108" }),
    release: async () => {},
    held: () => [],
    ensureNetwork: async () => range,
    recordsChanged: async () => {},
    dockerNetworks: { nameOf: async () => "db", read: async () => [] },
    delegations: new Delegations(),
    ready: async () => ({ ready: true, checks: [] }),
  },
  policy: {
    status: async () => ({
      ...inForce,
      dropped: { egress: 0, ingress: 1 },
      policies: [
        {
          namespace: "n",
          name: "p",
          sides: ["ingress"],
          pods: ["n/a"],
          rules: [{ rule: "ingress 1", connections: 2 }],
        },
      ],
    }),
    verdict: (_from, _to, service) => ({ ...relation, ...passes, ...service, allowed: true }),
    openings: () => ({ ...relation, openings: [{ ...passes, protocol: "UDP", firstPort: 53, lastPort: 53 }] }),
    replace: async () => ({ revision: "r" }),
    apply: async () => ({ applied: [{ namespace: "n", name: "p", selected: 1, labels: ["app=db"] }] }),
    withdraw: async () => {},
    change: async () => ({ revision: "r", refused: [{ kind: "policies", name: "n/p", reason: "wrong" }] }),
  },
  setLogLevel: () => {},
  mapLink: () => ({ url: "http://127.0.0.1:6785/#link=x", seconds: 60 }),
  events: (take) => {
    listeners.add(take);
    return () => listeners.delete(take);
  },
  names: {
    networkAt: () => 0,
    viewOf: () => registered,
    status: () => ({
      domain: "weave.local",
      ttl: 1,
      listening: ["10.32.0.1"],
      failures: { "172.17.0.1": "taken" },
      upstream: ["192.0.2.1"],
      questions: { answered: 1, unknown: 0, forwarded: 2, failed: 0 },
      names: [{ ...registered, host: { name: "02:00:00:00:00:01", nickname: "h1" }, away: false }],
      approvals: [{ name: "*.apps.weave.local", host: { name: "02:00:00:00:00:02", nickname: "h2" } }],
    }),
    refusalOf: () => undefined,
    approve: async () => {},
    revoke: async () => {},
    servedDomain: () => "weave.local",
    publish: async () => {},
    whole: (name) => name,
    add: async () => ({ ...registered, network: 0 }),
    remove: async () => 1,
    started: async () => {},
  },
  members: {
    crypto: standInCrypto,
    random: seededRandom(1),
    self: host.key,
    hasPassword: true,
    network: (name) => ({ name, number: 1, subnet: { address: 0, prefixLength: 0 } }),
    status: () => ({
      recoveryKey: host.key,
      adminHeardMs: 0,
      otherKeySeen: false,
      hosts: [
        {
          peer: host.key,
          name: host.name,
          nickname: "h1",
          state: "admin",
          by: undefined,
          at: 1,
          invitation: undefined,
          terms: noTerms,
        },
      ],
      invitations: [{ invitation: host.key, issuer: host.key, uses: 2, used: 1, terms: noTerms, expires: 2 }],
    }),
    request: async () => ({ ok: true, done: true }),
    known: () => [],
    isReachable: () => true,
    peerKeyOf: () => host.key,
    addresses: () => ["192.0.2.1:6783"],
    storePhrase: () => {},
    seconds: () => 1,
  },
  routes: {
    "GET /v1/routes": () => ({ mode: "bridged", routes: [route], exported: ["10.32.0.0/12"] }),
    "PUT /v1/routes": () => route,
    "DELETE /v1/routes": () => ({ done: true }),
    "PUT /v1/routes/approvals": () => ({ done: true }),
    "DELETE /v1/routes/approvals": () => ({ done: true }),
  },
  peerKeyOf: () => "k" as never,
  stop: async () => {},
  leave: async () => {},
};
