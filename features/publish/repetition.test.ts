/**
 * Histories in which things happen twice. The host `a` is an admin and publishes ports of containers on `b`. Both run
 * the real feature, record, directory and namespace writer. Only their kernels are models.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Revision, Variable } from "../../base/input.ts";
import type { TrackedDestination } from "../../host/filter/tracked-connections.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { Namespaces } from "../containers/namespaces.ts";
import { recordPages } from "../containers/record-entry.ts";
import { a, b, domain, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { NameIndex } from "../dns/name-index.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import { publishFeature } from "./feature.ts";
import type { PublishPlatform } from "./platform.ts";
import { protocolNumbers } from "./ports.ts";

const publicAddress = "203.0.113.1";
const [first, second, third] = ["10.40.0.2", "10.40.0.3", "10.40.0.4"];

/** The kernel of one host and of its containers. */
class Machine {
  /** The declared state, by its owner on the host or by the path of a container's namespace. */
  readonly states = new Map<string, KernelState>();
  /** The keys of `states` whose writes fail. */
  readonly refused = new Set<string>();
  readonly changes = new Revision();
  flows: readonly TrackedDestination[] = [];
  localNetworks: readonly string[] = [];
  containerWrites = 0;

  readonly platform: PublishPlatform = {
    ownAddresses: async () => [publicAddress],
    localNetworks: async () => this.localNetworks,
    ipv6Obstacle: async () => "this host has no IPv6 address",
    secondaryUplinks: async () => ({ uplinks: [], captured: [], withoutGateway: [] }),
    listeningPorts: () => ({ tcp: [], udp: [] }),
    listeningPortsOf: async () => ({ tcp: [80], udp: [80] }),
    forgetFlows: async (isMeant) => {
      this.flows = this.flows.filter((flow) => !isMeant(flow));
    },
    hasReturnRoutes: async (netns) => this.states.has(netns),
    hasIpv6Address: async () => true,
  };

  readonly set = async (key: string, state: KernelState) => {
    if (this.refused.has(key)) throw new Error("refused");
    this.states.set(key, state);
  };

  readonly containerKernel = {
    namespaceAt: async (netns: string) => ({ netns, identity: `of ${netns.split("/").at(-1)}` }),
    interfacesIn: async (_netns: string, rows: readonly EndpointRow[]) =>
      rows.map((attachment) => ({ attachment, name: "ethwe", mtu: 1_400, isUp: true })),
    writeInside: (netns: string, _owner: string, state: KernelState) => {
      this.containerWrites++;
      return this.set(netns, state);
    },
  };

  /** The container addresses that the NAT rules name. */
  targets(): readonly string[] {
    return [...new Set(JSON.stringify(this.states.get("published ports")).match(/10\.40\.0\.\d+/g))];
  }

  /** The next hops of the container's return routes. */
  nextHopsIn(container: string): readonly string[] {
    return this.#routesIn(container).flatMap((route) => route.gateway ?? []);
  }

  excludedIn(container: string): readonly string[] {
    return this.#routesIn(container).flatMap(({ type, destination }) => (type === "throw" ? destination : []));
  }

  /** Adds the conntrack entry of a client whose packets to port 80 were translated to `server`. */
  connect(protocol: "tcp" | "udp", server: string): void {
    const flow = { protocol: protocolNumbers[protocol], address: publicAddress, port: 80, server, serverPort: 80 };
    this.flows = [...this.flows, flow];
  }

  servers(): readonly unknown[] {
    return this.flows.map(({ server }) => server);
  }

  #routesIn(container: string) {
    return this.states.get(`/run/netns/${container}`)?.routes ?? [];
  }
}

async function launch(mesh: MemoryMesh, self: PeerKey, ownAddress: string) {
  const host = mesh.launch(self);
  const machine = new Machine();
  const owner = { container: "weave:expose", interface: "weave" };
  host.allocations.push({ owner, addresses: rowOf("", ownAddress).addresses });
  const configure = async (port: string) => {
    await namespaces.reconcile(port);
  };
  const namespaces: Namespaces = new Namespaces(host.table, machine.containerKernel as never, configure);
  const feature = publishFeature({
    ...host.context,
    table: host.table,
    record: host.record,
    directory: host.directory,
    namespaces,
    domain,
    names: new NameIndex({ isOwn: () => true, networkName: () => "weave" }),
    platform: machine.platform,
    kernel: { set: machine.set, watch: () => {}, changes: () => machine.changes } as never,
    ingress: {
      apply: async () => {},
      published: new Variable({}),
      gatewayFor: new Variable({ isExit: false, bridges: [] }),
    } as never,
    networks: { get: (name: string) => ({ name }), allowBetween: async () => {} } as never,
    settings: () => ({ range: parseCidr("10.32.0.0/12") as Cidr }) as never,
    present: () => new Set([a, b]),
    peerKeyOf: (name) => (name === "home" ? a : b),
    awaitRing: async () => {},
    assureForwarding: async () => {},
    port: 6783,
    isNode: false,
  });
  onTestFinished(() => host.controllers.close());
  for (const part of [feature.returnRoutes, host.record, feature, namespaces]) await part.begin?.();
  const call = async (operation: string, request: object) =>
    (feature.handlers as Record<string, (request: object) => Promise<{ changed: boolean }>>)[operation]?.(request);
  return { ...host, machine, feature, call, configure };
}

/** Returns both hosts, with the container `web1` on `b`, which has the name `web`. */
async function twoHosts() {
  const mesh = new MemoryMesh();
  mesh.admins.add(a);
  const home = await launch(mesh, a, "10.32.0.1");
  const office = await launch(mesh, b, "10.40.0.1");
  /** Waits for the barriers, and then for the models, which answer without a timer. */
  const settle = async () => {
    do {
      await mesh.settled();
      await new Promise(setImmediate);
    } while (![home, office].every(({ context }) => context.barrier.isIdle()));
  };
  const after = async <Result>(step: Result) => {
    const result = await step;
    await settle();
    return result;
  };
  const web = { name: "web", network: "weave" };
  const start = (id: string, address: string, more: Partial<EndpointRow> = {}) =>
    after(office.put(rowOf(id, address, { name: "web", ...more })));
  await start("web1", first);
  return {
    mesh,
    home,
    office,
    settle,
    start,
    stop: (id: string) => after(office.table.remove([rowOf(id, first).hostInterface])),
    add: (ports: string) => after(home.call("PUT /v1/published", { ...web, ports, masquerade: false, mayMove: false })),
    remove: (ports: string) => after(home.call("DELETE /v1/published", { ports })),
    approve: (method: "PUT" | "DELETE", ports: string) =>
      after(home.call(`${method} /v1/published/approvals`, { ...web, host: "home", ports })),
  };
}

test.each(["tcp", "udp"] as const)("a container that reuses the target's address gets no %s flow", async (protocol) => {
  const { home, office, start, stop, add } = await twoHosts();
  await add(`80/${protocol}`);
  home.machine.connect(protocol, first);
  // The router sees both changes at once.
  await Promise.all([stop("web1"), start("db", first, { name: "db" })]);
  expect([home.machine.targets(), home.machine.servers(), office.machine.nextHopsIn("db")]).toEqual([[], [], []]);
  await Promise.all([stop("db"), start("web2", first)]);
  expect([home.machine.targets(), office.machine.nextHopsIn("web2")]).toEqual([[first], ["10.32.0.1"]]);
});

test("connections may finish on a former target, until another container has its address", async () => {
  const { home, office, start, stop, add, settle } = await twoHosts();
  await add("80");
  await start("web2", second);
  home.machine.connect("tcp", first);
  office.record.annotate(rowOf("web1", first).hostInterface, { returnRoutes: undefined });
  await settle();
  expect([home.machine.targets(), home.machine.servers()]).toEqual([[second], [first]]);
  home.machine.connect("tcp", second);
  await Promise.all([stop("web1"), start("db", first, { name: "db" })]);
  expect(home.machine.servers()).toEqual([second]);
});

test("add and rm can be repeated, and only the first of each changes something", async () => {
  const { home, office, add, remove } = await twoHosts();
  const state = () => [home.machine.targets(), home.machine.servers(), office.machine.nextHopsIn("web1")];
  for (let round = 0; round < 2; round++) {
    expect(await add("80/udp")).toMatchObject({ changed: true, target: first });
    home.machine.connect("udp", first);
    expect(await add("80/udp")).toMatchObject({ changed: false, target: first });
    expect(state()).toEqual([[first], [first], ["10.32.0.1"]]);
    expect([await remove("80/udp"), await remove("80/udp")]).toEqual([{ changed: true }, { changed: false }]);
    expect(state()).toEqual([[], [], []]);
  }
});

test("an approval can be withdrawn and given again, and the port follows it", async () => {
  const { home, office, add, approve } = await twoHosts();
  const state = () => [home.machine.targets(), home.machine.servers(), office.machine.nextHopsIn("web1")];
  await add("80");
  for (let round = 0; round < 2; round++) {
    home.machine.connect("tcp", first);
    expect([await approve("DELETE", "80"), await approve("DELETE", "80")]).toEqual([
      { changed: true },
      { changed: false },
    ]);
    expect(state()).toEqual([[], [], []]);
    expect([await approve("PUT", "80"), await approve("PUT", "80")]).toEqual([{ changed: true }, { changed: false }]);
    expect(state()).toEqual([[first], [], ["10.32.0.1"]]);
  }
});

test("records that are merged again keep the flows, and rewrite no container", async () => {
  const { mesh, home, office, add, settle } = await twoHosts();
  await add("80/udp");
  home.machine.connect("udp", first);
  const { containerWrites } = office.machine;
  const authors = new Set([...mesh.values.keys()].flatMap((name) => recordPages.keyOf(name)?.host ?? []));
  expect(authors.size).toBe(2);
  for (const [name, value] of new Map(mesh.values)) mesh.set(name, value?.slice());
  await settle();
  expect([home.machine.targets(), home.machine.servers()]).toEqual([[first], [first]]);
  expect(office.machine.containerWrites).toBe(containerWrites);
});

test("the flows of a target that was written only by a failed run end too", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { home, start, stop, add } = await twoHosts();
  await add("80/udp");
  home.machine.connect("udp", first);
  home.machine.refused.add("next hops of published ports");
  await Promise.all([stop("web1"), start("web2", second)]);
  expect(home.machine.targets()).toEqual([second]);
  expect(home.context.barrier.failures()).toEqual([{ name: "the published ports", reason: "refused" }]);
  home.machine.connect("udp", second);
  await Promise.all([stop("web2"), start("web3", third)]);
  home.machine.refused.clear();
  // No input changes now, so only the retry can end the flows.
  await vi.advanceTimersByTimeAsync(5_000);
  expect(home.context.barrier.failures()).toEqual([]);
  expect([home.machine.targets(), home.machine.servers()]).toEqual([[third], []]);
});

test("a container becomes the target only when a later write of its return route succeeds", async () => {
  const { home, office, start, stop, add, settle } = await twoHosts();
  await add("80");
  office.machine.refused.add("/run/netns/web2");
  await Promise.all([stop("web1"), start("web2", first)]);
  expect(home.machine.targets()).toEqual([]);
  expect(office.feature.returnRoutes.warnings()).toEqual([expect.stringContaining("refused")]);
  office.machine.refused.clear();
  await office.configure(rowOf("web2", first).hostInterface);
  await settle();
  expect([home.machine.targets(), office.feature.returnRoutes.warnings()]).toEqual([[first], []]);
});

test("return routes follow the approved routes and the host's networks, each time that they change", async () => {
  const { mesh, home, office, add, settle } = await twoHosts();
  const [routed, local] = ["8.8.8.0/24", "9.9.9.0/24"];
  await add("80");
  for (const isThere of [true, false, true]) {
    mesh.set(routeApprovals.nameOf({ host: b, id: routed }), routeApprovals.write(isThere ? {} : undefined));
    await settle();
    expect(office.machine.excludedIn("web1").includes(routed)).toBe(isThere);
    expect(JSON.stringify(home.machine.states.get("published ports")).includes("8.8.8.0")).toBe(isThere);
    office.machine.localNetworks = isThere ? [local] : [];
    office.machine.changes.advance();
    await settle();
    expect(office.machine.excludedIn("web1").includes(local)).toBe(isThere);
  }
});
