/** Requests of Docker that are refused or may be repeated. Real Docker is in test/lab/runtimes/docker.test.ts. */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { seededRandom } from "../../base/random.ts";
import type { Clock } from "../../base/time.ts";
import type { AddressOwner } from "../containers/owners.ts";
import { answerDocker, answers } from "./answer.ts";
import { CallOrder } from "./call-order.ts";
import type { DockerOverlay } from "./plugin.ts";
import { PoolLock } from "./pool-lock.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;
const signal = new AbortController().signal;
const clock = {
  after(ms, run) {
    const timer = setTimeout(run, ms).unref();
    return () => clearTimeout(timer);
  },
} as Clock;

/** With the addresses that the test's Docker holds, and nothing else. */
function overlayWith(held: { owner: AddressOwner; addresses: readonly Cidr[] }[], isRouted = false): DockerOverlay {
  return {
    range: () => range,
    subnet: () => range,
    mtu: 1_400,
    ipv6Prefix: () => Uint8Array.of(0xfd, ...new Uint8Array(11)),
    pools: new PoolLock(clock),
    calls: new CallOrder(clock, () => {}),
    latestIpv6: new Map(),
    networks: { get: () => ({ number: 0 }), separate: () => [{ name: "db", subnet: parseCidr("10.46.16.0/20") }] },
    routes: { separateSubnets: () => [] },
    random: seededRandom(1),
    isRouted: () => isRouted,
    held: () => held,
    allocate: async (owner: AddressOwner) => {
      const ipv4 = { address: range.address + held.length + 1, prefixLength: 12 };
      held.push({ owner, addresses: [ipv4] });
      return { ipv4, ipv6: undefined };
    },
    release: async (owner: AddressOwner) =>
      void held.splice(
        held.findIndex((one) => one.owner === owner),
        1,
      ),
    endpoints: { all: () => [], get: () => undefined },
    containers: { stored: { hasIdleLease: () => false, leasedTo: () => [] } },
  } as unknown as DockerOverlay;
}

const pool = { AddressSpace: "weave", Pool: "10.33.0.0/16" };
const networkWith = (options: object) => ({ IPv4Data: [pool], Options: { "com.docker.network.generic": options } });
const bridge = "com.docker.network.bridge";

test("options are accepted if weave behaves as they ask", async () => {
  const request = networkWith({
    "works.weave.multicast": "true",
    [`${bridge}.enable_icc`]: "true",
    [`${bridge}.enable_ip_masquerade`]: "1",
    [`${bridge}.host_binding_ipv4`]: "0.0.0.0",
  });
  expect(await answerDocker("NetworkDriver.CreateNetwork", request, overlayWith([]), signal)).toEqual({});
});

test.each([
  [networkWith({ "works.weave.multicast": "false" }), /--opt works.weave.multicast. In Compose, .*`driver_opts`/],
  [networkWith({ [`${bridge}.enable_icc`]: "false" }), /network policy/],
  [networkWith({ [`${bridge}.enable_ip_masquerade`]: "false" }), /`internal: true`/],
  [networkWith({ [`${bridge}.host_binding_ipv4`]: "127.0.0.1" }), /`ports`/],
  [networkWith({ "com.docker.network.driver.mtu": "large" }), /at least 576/],
  [
    { ...networkWith({ "com.docker.network.driver.mtu": "1200" }), IPv6Data: [{ Pool: "fd00::a21:0/112" }] },
    /at least 1280/,
  ],
  [{ IPv4Data: [] }, /`enable_ipv4`/],
  [{ IPv4Data: [pool, pool] }, /second --subnet/],
  [{ IPv4Data: [{ ...pool, AuxAddresses: { a: "10.33.0.5/16" } }] }, /`ip_range`.*`aux_addresses`/],
  [{ IPv4Data: [pool], IPv6Data: [{ Pool: "fd01::/64" }] }, /must be fd00::a21:0\/112.*`ipam.config`/],
  [{ IPv4Data: [{ AddressSpace: "LocalDefault" }] }, /--ipam-driver weave NAME.*`ipam: { driver: weave }`/],
])("the network %j is refused with a remedy", async (request, remedy) => {
  const answer = await answerDocker("NetworkDriver.CreateNetwork", request, overlayWith([]), signal);
  expect(answer).toMatchObject({ Err: expect.stringMatching(remedy) });
});

test.each([
  ["IpamDriver.RequestPool", { Pool: "172.22.1.0/24" }, /range 10\.32\.0\.0\/12.*`subnet: 10\.38\.1\.0\/24`/],
  ["IpamDriver.RequestPool", { Pool: "10.0.0.0/8" }, /--subnet 10\.33\.0\.0\/16/],
  ["IpamDriver.RequestPool", { Pool: "10.46.17.0/24" }, /overlaps 10\.46\.16\.0\/20 of network db/],
  ["IpamDriver.RequestPool", { Pool: 7 }, /Pool: must be a string, not 7/],
  ["IpamDriver.RequestAddress", { PoolID: "none" }, /PoolID/],
  ["NetworkDriver.CreateEndpoint", { Interface: { Address: "10.32.0.9/12" } }, /not allocated on this host/],
  ["IpamDriver.RequestPool", {}, /with an empty body/],
  ["NetworkDriver.Join", { EndpointID: "gone" }, /endpoint gone/],
])("%s %j is refused", async (call, request, reason) => {
  const answer = await answerDocker(call, request, overlayWith([]), signal);
  expect(answer).toMatchObject({ Err: expect.stringMatching(reason), Error: expect.stringMatching(reason) });
});

test("networks that Docker creates at the same time each get the IPv6 pool of their own subnet", async () => {
  const overlay = overlayWith([]);
  const ask = (call: string, request: object) => answerDocker(call, request, overlay, signal);
  const create = async (Pool: string, isGivenUp = false) => {
    await ask("IpamDriver.RequestPool", { Pool });
    // A network that has held the lock too long, and a request that Docker has abandoned.
    await ask("NetworkDriver.CreateNetwork", { IPv4Data: [{ ...pool, Pool: "10.36.0.0/16" }] });
    void answerDocker("IpamDriver.RequestPool", {}, overlay, AbortSignal.abort());
    const ipv6 = await ask("IpamDriver.RequestPool", { V6: true });
    if (isGivenUp) return ask("IpamDriver.ReleasePool", { PoolID: Pool });
    return ask("NetworkDriver.CreateNetwork", { IPv4Data: [{ ...pool, Pool }], IPv6Data: [ipv6] });
  };
  // No request may have to wait for the lock's time limit.
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const answers = await Promise.all([create("10.33.0.0/16"), create("10.34.0.0/16", true), create("10.35.0.0/16")]);
  expect([...answers, await create("10.37.0.0/16")]).toEqual([{}, {}, {}, {}]);
});

/** The calls of a network's life that test/simulation/runtimes/repeated-calls.test.ts does not make. */
const networkCalls: readonly (readonly [call: string, request: object])[] = [
  ["IpamDriver.RequestPool", { Pool: pool.Pool }],
  ["IpamDriver.RequestPool", { V6: true }],
  ["NetworkDriver.CreateNetwork", { IPv4Data: [pool], IPv6Data: [{ Pool: "fd00::a21:0/112" }] }],
  ["NetworkDriver.DiscoverNew", { DiscoveryType: 1 }],
  ["NetworkDriver.EndpointOperInfo", { EndpointID: "e" }],
  ["NetworkDriver.ProgramExternalConnectivity", { EndpointID: "e" }],
  ["NetworkDriver.RevokeExternalConnectivity", { EndpointID: "e" }],
  ["NetworkDriver.DiscoverDelete", { DiscoveryType: 1 }],
  ["NetworkDriver.DeleteNetwork", { NetworkID: "n" }],
  ["IpamDriver.ReleasePool", { PoolID: pool.Pool }],
];

test("each call of a network's life gets the same response when it is repeated, without waiting for a lock", async () => {
  const overlay = overlayWith([]);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  for (const [call, request] of [...networkCalls, ...networkCalls]) {
    const ask = () => answerDocker(call, request, overlay, signal);
    const [first, ...repeats] = [...(await Promise.all([ask(), ask()])), await ask()];
    expect(first).not.toHaveProperty("Err");
    expect(repeats).toEqual([first, first]);
  }
});

test("a repeated RequestPool takes the lock if Docker hung up on the first", async () => {
  const overlay = overlayWith([]);
  const ask = (request: object, own = signal) => answerDocker("IpamDriver.RequestPool", request, overlay, own);
  await Promise.all([ask({ Pool: pool.Pool }, AbortSignal.abort()), ask({ Pool: pool.Pool })]);
  expect(await ask({ V6: true })).toMatchObject({ Pool: "fd00::a21:0/112" });
});

test("no call lacks a test that repeats it", () => {
  const simulated = readFileSync("test/simulation/runtimes/repeated-calls.test.ts", "utf8");
  const isTested = (call: string) => simulated.includes(`"${call}"`) || networkCalls.some(([own]) => own === call);
  expect(Object.keys(answers).filter((call) => !isTested(call))).toEqual([]);
});

test("a mesh that routes has no segment for Docker's network", async () => {
  const answer = await answerDocker("NetworkDriver.CreateNetwork", { NetworkID: "n" }, overlayWith([], true), signal);
  expect(answer).toMatchObject({ Err: expect.stringContaining("weave attach") });
});

test("an address goes back once, and only one that Docker was given", async () => {
  const others = {
    owner: { container: "c", interface: "ethwe" },
    addresses: [{ address: range.address + 9, prefixLength: 12 }],
  };
  const held = [others];
  const overlay = overlayWith(held);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const given = await answerDocker("IpamDriver.RequestAddress", { PoolID: "10.32.0.0/12" }, overlay, signal);
  expect(given).toMatchObject({ Address: "10.32.0.2/12" });
  for (const Address of ["10.32.0.2", "10.32.0.2", "10.32.0.9"]) {
    const releasing = answerDocker("IpamDriver.ReleaseAddress", { Address }, overlay, signal);
    // The first release waits in case the address is about to get an interface.
    await vi.runAllTimersAsync();
    expect(await releasing).toEqual({});
  }
  expect(held).toEqual([others]);
});

test("requests that Docker's protocol does not have are refused", async () => {
  expect(await answerDocker("toString", {}, overlayWith([]), signal)).toBeUndefined();
});
