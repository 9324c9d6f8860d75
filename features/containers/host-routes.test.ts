/** Routes to Services for a container that runs already, with the simulator's model of its namespace. */

import { expect, onTestFinished, test, vi } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { Barrier } from "../../base/barrier.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { mainTable, ownProtocol } from "../../host/netlink/route.ts";
import { systemClock } from "../../host/system/clock.ts";
import { Veths } from "../../test/simulation/features/veths.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { ContainerRoutes } from "./host-routes.ts";
import { Namespaces } from "./namespaces.ts";
import { a, lifeCycleOver, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;
const services = "10.96.0.0/12";

/** A router that finds the container with these routes to its host. The path in its row has ended, as that of a CNI plugin has. */
function launch(present: readonly string[] = [], more: Partial<EndpointRow> = {}) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { table } = new MemoryMesh().launch(a);
  const veths = new Veths(
    () => {},
    () => {},
  );
  const netns = veths.addNamespace("/proc/7/ns/net");
  const toHost = { table: mainTable, device: "eth0", gateway: linkLocalAddress, protocol: ownProtocol };
  netns.routes = present.map((destination) => ({ ...toHost, destination }));
  const row = rowOf("web", "10.32.0.1", { inside: { name: "eth0", identity: "4:0", netns: "/proc/9/fd/3" }, ...more });
  veths.add({ port: row.hostInterface, network: 0, mac: row.mac, address: "", device: "eth0", netns, isGated: true });
  table.put(row);
  const kernel = veths.containerKernel(async (call) => call());
  const namespaces = new Namespaces(table, kernel, (port) => lifeCycle.run({ kind: "configure", port }));
  const lifeCycle: ReturnType<typeof lifeCycleOver> = lifeCycleOver(table, {
    configure: ([port]) => namespaces.reconcile(port),
  });
  const routes = new ContainerRoutes(() => ({ range, defaultSubnet: range, isRouted: false }), namespaces);
  namespaces.begin();
  const later = async () => {
    await vi.advanceTimersByTimeAsync(3_000);
    return { problems: lifeCycle.status().problems, routes: netns.routes.map(({ destination }) => destination) };
  };
  const barrier = new Barrier(systemClock);
  barrier.track(lifeCycle);
  barrier.track(namespaces.visits);
  /** Returns the barrier's result, and the container's routes at that moment. */
  const settled = async () => {
    const result = barrier
      .settled(60_000)
      .then((lists) => ({ ...lists, routes: netns.routes.map(({ destination }) => destination) }));
    await later();
    return result;
  };
  return { kernel, routes, later, settled };
}

test("a container whose routes the kernel refuses has a warning until a later attempt succeeds", async () => {
  const { kernel, routes, later } = launch();
  const refusing = vi.spyOn(kernel, "writeInside").mockRejectedValue(new Error("no memory"));
  routes.offer([services]);
  expect(await later()).toEqual({
    problems: [expect.stringMatching(/routes .* container web: no memory/)],
    routes: [],
  });
  refusing.mockRestore();
  expect(await later()).toEqual({ problems: [], routes: [services] });
});

test("the barrier waits for a write that fails once, and reports one that keeps failing", async () => {
  const { kernel, routes, settled } = launch();
  await settled();
  const write = vi.spyOn(kernel, "writeInside").mockRejectedValueOnce(new Error("no memory"));
  routes.offer([services]);
  expect(await settled()).toEqual({ pending: [], failed: [], routes: [services] });
  write.mockRejectedValue(new Error("no memory"));
  routes.offer([]);
  expect(await settled()).toMatchObject({ pending: [], failed: [{ reason: expect.stringContaining("no memory") }] });
});

test.each([[undefined], [["192.168.5.0/24"]]])(
  "an earlier router's route stays until the offers are known, with the label's routes %j",
  async (own) => {
    const configured = "172.16.0.0/16";
    const runtime = { kind: "cni", networkName: "pods", configuredRoutes: [configured] } as const;
    const { routes, later } = launch([services, configured], { runtime, routes: own });
    expect((await later()).routes).toEqual([services, configured, ...(own ?? [])]);
    routes.offer([]);
    expect((await later()).routes).toEqual([configured, ...(own ?? [])]);
  },
);
