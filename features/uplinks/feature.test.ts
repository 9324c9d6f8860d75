/** The feature with its real state machines, through histories in which failures and changes of routes recur. */
import { expect, test } from "vitest";
import { Revision } from "../../base/input.ts";
import type { ToProcess } from "../../datapath/process-messages.ts";
import { type DiscoveredUplinks, noUplinks } from "../../host/underlay/uplinks.ts";
import type { FeatureContext } from "../feature.ts";
import { home, TestMesh } from "../testing/test-mesh.ts";
import { Uplinks, type UplinksParts } from "./feature.ts";
import type { UplinksPlatform } from "./platform.ts";
import { StoredWitnesses } from "./witnesses.ts";

const member = "203.0.113.9";
const wifi = { device: "wlan0", index: 2, addresses: ["192.168.1.2"] };
const modem = { device: "wwan0", index: 3, addresses: ["198.51.100.7"] };
const both: DiscoveredUplinks = { uplinks: [wifi, modem], exempt: [] };

/** A host with Wi-Fi and a modem. Its only member answers through every interface in `working`. */
async function twoUplinks() {
  const mesh = new TestMesh();
  const context = mesh.launch(home);
  const routes = new Revision();
  const listeners = new Map<string, () => void>();
  const host = {
    found: both as DiscoveredUplinks | Error,
    working: new Set([wifi.index, modem.index]),
    /** The interface that the datapath process was told to use as a backup, or 0. */
    backup: 0,
    withheld: [] as readonly string[],
    reads: 0,
    redials: 0,
  };
  let heardAt = 0;
  const parts: UplinksParts = {
    transport: { probe: async () => false, closeWhere: () => {} },
    proxyHost: undefined,
    discovery: false,
    isMember: () => true,
    neighbours: () => [],
    watchNeighbours: (kind, listener) => void listeners.set(kind, listener),
    targets: () => [member],
    echoes() {
      if (host.working.has(host.backup || wifi.index)) heardAt = mesh.clock.now();
      return [{ address: member, at: heardAt }];
    },
    redial: () => {
      host.redials++;
    },
    withhold: (withheld) => void Object.assign(host, { withheld }),
  };
  const platform: UplinksPlatform = {
    hostChanges: () => routes,
    async readUplinks(family) {
      if (family === "IPv6") return noUplinks;
      host.reads++;
      if (host.found instanceof Error) throw host.found;
      return host.found;
    },
    lookup: async () => [],
    socketOn: (index) => ({ index }) as never,
    async probeWitnesses(_transport, [witness], indexFor) {
      if (host.working.has(indexFor(member) ?? wifi.index)) return { witness, bytes: 0 };
      await mesh.clock.sleep(3_500);
      return { witness: undefined, bytes: 0 };
    },
  };
  const send = (message: ToProcess) => {
    if (message.kind === "uplinks") host.backup = message.ipv4Backup;
  };
  const uplinks = new Uplinks({ ...context, datapath: { send } } as unknown as FeatureContext, parts, platform);
  await uplinks.begin();
  const wait = async (seconds: number) => {
    for (let at = 0; at < seconds; at += 10) await mesh.pass(10_000);
  };
  const setWifi = async (works: boolean) => {
    host.working[works ? "add" : "delete"](wifi.index);
    await mesh.pass(2_000);
    listeners.get("neighbour-down")?.();
    await wait(works ? 40 : 10);
  };
  const setRoutes = (found: DiscoveredUplinks | Error) => {
    host.found = found;
    routes.advance();
  };
  await wait(10);
  return { mesh, host, uplinks, setWifi, setRoutes };
}

test("each of two outages moves packets and dials to the modem and back, also when its index has changed", async () => {
  const { mesh, host, uplinks, setWifi, setRoutes } = await twoUplinks();
  const state = () => [host.backup, uplinks.socketFor(member), host.withheld];
  for (const index of [modem.index, 9]) {
    // The modem is plugged in again, and the kernel gives its interface a new index.
    host.working = new Set([wifi.index, index]);
    setRoutes({ ...both, uplinks: [wifi, { ...modem, index }] });
    await mesh.pass(6_000);
    await setWifi(false);
    expect(state()).toEqual([index, { index }, []]);
    await setWifi(true);
    expect(state()).toEqual([0, { index: undefined }, modem.addresses]);
  }
  expect(host.redials).toBe(4);
});

test.each([
  ["a VPN", { ...noUplinks, obstacle: { code: "vpn", detail: "wg0 is a VPN" } } as const],
  ["a failure to read the routes", new Error("refused")],
])("%s ends the use of a backup without a pause, each time", async (_, found) => {
  const { mesh, host, setWifi, setRoutes } = await twoUplinks();
  for (let time = 0; time < 2; time++) {
    await setWifi(false);
    // This read starts the pause between reads.
    setRoutes(both);
    await mesh.settled();
    expect(host.backup).toBe(modem.index);
    setRoutes(found);
    await mesh.pass(0);
    expect(host.backup).toBe(0);
    expect(await mesh.settled()).toHaveLength(found instanceof Error ? 1 : 0);
    setRoutes(both);
    expect(await mesh.settled()).toEqual([]);
  }
});

test("a huge routing table is read once in ten minutes however often it changes, each time that it appears", async () => {
  const { mesh, host, uplinks, setRoutes } = await twoUplinks();
  for (let time = 0; time < 2; time++) {
    host.reads = 0;
    for (const found of [1, 2].map(
      () => ({ ...noUplinks, obstacle: { code: "too-many-routes", detail: "" } }) as const,
    )) {
      setRoutes(found);
      await mesh.settled();
    }
    setRoutes(both);
    await mesh.pass(590_000);
    expect([host.reads, uplinks.view().length]).toEqual([1, 0]);
    await mesh.pass(20_000);
    expect([host.reads, uplinks.view().length]).toEqual([2, 2]);
  }
});

test("a witness's address that another host reuses is stored once, for that host", () => {
  const { store } = new TestMesh().launch(home);
  const witness = { target: { host: member, port: 6783 }, address: member };
  for (const peer of ["first", "first", "second"]) new StoredWitnesses(store).remember([{ ...witness, peer }]);
  expect(new StoredWitnesses(store).all).toEqual([{ ...witness, peer: "second" }]);
});
