/**
 * `weave expose`, `weave hide` and the host's address when things happen twice, with the real allocator, controllers and
 * rules. Real packets are in test/lab.
 */
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { Revision } from "../../base/input.ts";
import { hostError } from "../../host/error.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import type { IpamReply, IpamRequest } from "../../ipam-crdt/ipam-types.ts";
import { allocated, range, started } from "../../ipam-crdt/testing/started-world.ts";
import { ExposedFlag } from "../containers/exposed-flag.ts";
import { hostOwner } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import { Networks } from "../networks/host-networks.ts";
import { TestMesh } from "../testing/test-mesh.ts";
import { Exposure } from "./exposure.ts";
import { HostAddress } from "./host-address.ts";
import { Ingress } from "./ingress.ts";
import type { HostAccessPlatform } from "./platform.ts";

const extra = "10.40.0.7/24";
const noDestinations = { announced: [], twoWay: [], sites: [], approved: [], exitAddresses: [] };

/** A machine whose kernel and store outlast its routers. */
class Machine {
  readonly mesh = new TestMesh();
  readonly world = started(1);
  readonly stored = new Map<string, Uint8Array>();
  readonly declared = new Map<string, KernelState>();
  /** The owners whose writes the kernel refuses. */
  readonly refused = new Set<string>();
  /** The addresses on the bridge after each write, and those among them that the ingress guard did not mention. */
  readonly history: { readonly addresses: readonly string[]; readonly unguarded: readonly string[] }[] = [];
  /** The host's addresses outside the mesh. */
  underlay: readonly string[] = [];
  /** Runs while a write is on its way to the kernel. */
  duringWrite: (() => Promise<void>) | undefined;

  /** Founds the mesh. */
  constructor() {
    allocated(this.world, 0, "first");
  }

  addresses(): readonly string[] {
    return [...this.declared.values()].flatMap(({ addresses = [] }) => addresses.map(({ address }) => address));
  }

  /** Whether the ingress guard knows the address, and has no rule that drops all connections to it. */
  isOpen(address: string): boolean {
    const rules = this.#rulesAbout(address);
    return rules.length > 0 && !rules.some((rule) => rule.includes("not_exposed") && !rule.includes("!="));
  }

  hasNat(): boolean {
    return this.declared.get("address translation")?.tables?.some(({ chains }) => chains.length > 0) ?? false;
  }

  unguarded(): readonly string[] {
    return this.history.flatMap(({ unguarded }) => unguarded);
  }

  async launch({ isAutomatic = true } = {}) {
    const context = this.#context();
    const isExposed = new ExposedFlag(context.store);
    const networks = new Networks(context, {}, { isDockerRunning: () => false });
    const access = { ...context, networks, isExposed, platform: this.#platform() };
    const destinations = async () => noDestinations;
    const ingress = new Ingress({ ...access, isNode: false, forwardingFile: "", destinations }, [], false);
    const hostAddress = new HostAddress(
      { ...access, ingress, configuredRange: range, isAccepted: () => false },
      isAutomatic,
    );
    const exposure = new Exposure({ ...access, ingress, hostAddress });
    for (const feature of [ingress, hostAddress, exposure]) await feature.begin();
    expect(await this.mesh.settled()).toEqual([]);
    const expose = async (addresses: readonly string[] = [], from?: readonly string[]) =>
      (await exposure.expose({ addresses: [...addresses], from: from && [...from] })).addresses.map(formatCidr);
    return { exposure, hostAddress, expose };
  }

  #rulesAbout(address: string): readonly string[] {
    const chains = this.declared.get("ingress")?.tables?.flatMap((table) => table.chains) ?? [];
    const rules = chains.flatMap((chain) => chain.rules.map((rule) => JSON.stringify(rule)));
    return rules.filter((rule) => rule.includes(`"${address.split("/")[0]}"`));
  }

  #context(): FeatureContext {
    const { mesh, world } = this;
    const node = world.node(0);
    const request = async (body: IpamRequest) => {
      let reply: IpamReply | undefined;
      world.request(node, body, (received) => {
        reply = received;
      });
      mesh.revisions.ipam.advance();
      if (reply?.ok !== true) throw new WeaveError(reply?.code ?? "IPAM_TIMEOUT", reply?.message ?? "no reply");
      return reply;
    };
    const set = async (owner: string, state: KernelState) => {
      if (this.refused.has(owner)) throw hostError("HOST_NETLINK_REFUSED", "the kernel refuses");
      await this.duringWrite?.();
      this.declared.set(owner, state);
      const addresses = this.addresses();
      this.history.push({ addresses, unguarded: addresses.filter((own) => this.#rulesAbout(own).length === 0) });
    };
    return {
      ...mesh.launch(node.identity.key, this.stored),
      mac: "02:00:00:00:00:01",
      mtu: 1_400,
      request,
      kernel: { set, changes: () => new Revision() },
      ipam: () => node.ipam?.status(),
      settings: () => ({ range, defaultSubnet: range, isRouted: false }),
      present: () => new Set(),
      confinement: () => undefined,
      hasNodeRole: () => false,
      underlayPeers: () => [],
      endpoints: { all: () => [] },
      datapath: { devices: { present: () => [] } },
      allowForwarding: async () => {},
    } as unknown as FeatureContext;
  }

  #platform(): HostAccessPlatform {
    const nothing = async () => {};
    return {
      listAddresses: async (device) => [
        ...[...this.declared.values()].flatMap(({ addresses = [] }) => addresses),
        ...(device === undefined ? this.underlay.map((address) => ({ device: "eth0", address })) : []),
      ],
      listBridges: async () => [],
      readFirewalldPorts: async () => undefined,
      hasIngressGuard: async () => this.declared.has("ingress"),
      nameServers: () => [],
      ownNetworks: async () => [],
      routeCovering: async () => undefined,
      routesOverlapping: async () => [],
      outsideInterfaces: async () => [],
      forwardsIpv6: async () => false,
      forwardFrom: (_kernel, wanted, _file, guard) => guard(wanted),
      allowUTurns: nothing,
      announceAddresses: nothing,
      closeWithoutAddress: nothing,
    };
  }
}

test("a repeated expose gives the same addresses, and keeps the origins unless it names others", async () => {
  const machine = new Machine();
  const { exposure, expose } = await machine.launch();
  const [own = ""] = machine.addresses();
  expect(machine.isOpen(own)).toBe(false);
  expect(await expose(["net:default", extra], ["eth1"])).toEqual([own, extra]);
  const before = new Map(machine.declared);
  expect(await expose(["net:default", extra])).toEqual([own, extra]);
  expect(machine.declared).toEqual(before);
  expect([machine.isOpen(own), machine.isOpen(extra)]).toEqual([true, true]);
  await expose([], ["eth2"]);
  expect(exposure.exposedNetworks()).toEqual([{ number: 0, from: ["eth2"] }]);
  expect(JSON.stringify(machine.declared.get("ingress"))).not.toContain("eth1");
});

test("a hidden address can be exposed again, and is never on the bridge without the guard", async () => {
  const machine = new Machine();
  const { exposure, expose } = await machine.launch();
  const [own = ""] = machine.addresses();
  for (let round = 0; round < 2; round++) {
    await expose(["net:default", extra]);
    expect([machine.addresses(), machine.isOpen(own), machine.hasNat()]).toEqual([[own, extra], true, true]);
    expect((await exposure.hide([])).map(formatCidr)).toEqual([own, extra]);
    expect([machine.addresses(), machine.isOpen(own), machine.hasNat()]).toEqual([[own], false, false]);
    expect(await exposure.hide([])).toEqual([]);
  }
  expect(machine.unguarded()).toEqual([]);
});

test("an expose whose write fails is completed without a second command, and a failed hide can be repeated", async () => {
  const machine = new Machine();
  const { exposure, expose } = await machine.launch();
  machine.refused.add("ingress");
  await expect(expose([extra])).rejects.toThrow("the kernel refuses");
  expect(await machine.mesh.settled()).not.toEqual([]);
  expect(machine.addresses()).not.toContain(extra);
  machine.refused.clear();
  await machine.mesh.pass(10_000);
  expect([machine.addresses().includes(extra), machine.isOpen(extra)]).toEqual([true, true]);

  machine.refused.add("gateway");
  await expect(exposure.hide([extra])).rejects.toThrow("the kernel refuses");
  machine.refused.clear();
  expect((await exposure.hide([extra])).map(formatCidr)).toEqual([extra]);
  expect(machine.addresses()).not.toContain(extra);
  expect([await machine.mesh.settled(), machine.unguarded()]).toEqual([[], []]);
});

test("a host that needs its address only while it is exposed releases it each time, after the bridge", async () => {
  const machine = new Machine();
  const { exposure, hostAddress, expose } = await machine.launch({ isAutomatic: false });
  hostAddress.setNeededByRoutes(false);
  await exposure.gateway({ kind: "subnet", subnet: parseCidr("10.41.0.0/24") as Cidr }, false);
  const gateway = machine.addresses();
  for (let round = 0; round < 2; round++) {
    const [own = ""] = await expose();
    expect(machine.addresses()).toContain(own);
    await exposure.hide([]);
    expect([machine.addresses(), hostAddress.inUse.get()]).toEqual([gateway, false]);
  }
  expect(machine.unguarded()).toEqual([]);
});

test("a restart keeps the address of the routes on the bridge until they say that they do not need it", async () => {
  const machine = new Machine();
  const first = await machine.launch({ isAutomatic: false });
  first.hostAddress.setNeededByRoutes(true);
  const own = formatCidr(await first.hostAddress.take());
  machine.history.length = 0;
  const { hostAddress } = await machine.launch({ isAutomatic: false });
  expect(new Set(machine.history.map(({ addresses }) => addresses.join()))).toEqual(new Set([own]));
  hostAddress.setNeededByRoutes(false);
  await machine.mesh.settled();
  expect(machine.addresses()).toEqual([]);
});

test("concurrent and repeated requests for a gateway get one address", async () => {
  const machine = new Machine();
  const { exposure } = await machine.launch();
  const gateway = () => exposure.gateway({ kind: "subnet", subnet: range }, true);
  const results = [...(await Promise.all([gateway(), gateway()])), await gateway()];
  expect(new Set(results.map(({ ipv4 }) => ipv4)).size).toBe(1);
  expect([machine.addresses().length, machine.hasNat()]).toEqual([2, true]);
});

test("a host that cannot take an address warns without failing the barrier, and takes it later", async () => {
  const machine = new Machine();
  machine.underlay = ["10.32.9.9/24"];
  const { hostAddress } = await machine.launch();
  await machine.mesh.pass(70_000);
  expect([machine.addresses(), hostAddress.warnings()]).toEqual([[], [expect.stringContaining("contains 10.32.9.9")]]);
  machine.underlay = [];
  await machine.mesh.pass(40_000);
  expect([machine.addresses().length, hostAddress.warnings()]).toEqual([1, []]);
});

test("an address gets its guard first, even if IPAM's notice of it still waits for the disk", async () => {
  const machine = new Machine();
  const { expose } = await machine.launch({ isAutomatic: false });
  machine.world.request(machine.world.node(0), { kind: "allocate", owner: hostOwner, subnet: range }, () => {});
  expect(await expose()).toHaveLength(1);
  expect(machine.unguarded()).toEqual([]);
});

test.each([
  ["its own address", []],
  ["a further address", [extra]],
])("a host that leaves the mesh while it exposes %s never has that address without the guard", async (_, addresses) => {
  for (let [moment, hasLeft] = [0, true]; hasLeft; moment++) {
    const machine = new Machine();
    const { expose } = await machine.launch({ isAutomatic: false });
    let writes = 0;
    hasLeft = false;
    machine.duringWrite = async () => {
      if (writes++ !== moment) return;
      machine.world.request(machine.world.node(0), { kind: "leave" }, () => {
        hasLeft = true;
      });
      machine.mesh.revisions.ipam.advance();
      await setImmediate();
    };
    await expose(addresses).catch((error) => expect(error).toBeInstanceOf(WeaveError));
    await machine.mesh.settled();
    expect(machine.unguarded(), `write ${moment}`).toEqual([]);
    if (!hasLeft) expect(moment).toBeGreaterThan(1);
  }
});
