/** Addresses, routes, routing rules and sysctls in the reconciler, on a real kernel. */

import { expect, test } from "vitest";
import { mainTable } from "../netlink/route.ts";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";
import { Reconciler } from "./reconciler.ts";
import { routeChanges } from "./routes.ts";
import { removeAllRouting } from "./routing.ts";
import { mainTableRule } from "./routing-rules.ts";
import type { KernelState } from "./state.ts";
import { everythingChanged } from "./watch.ts";

const claims = { routingNumbers: [6790], addressLabels: ["br0:own"] };
const route = { table: 6790, destination: "10.1.0.0/16", device: "br0", gateway: "10.9.9.9", isOnLink: true };
const state: KernelState = {
  claims,
  sysctls: { "net/ipv4/conf/br0/forwarding": "1" },
  addresses: [{ device: "br0", address: "10.0.0.1/32", label: "br0:own" }],
  macEntries: [{ kind: "neighbour", device: "br0", address: "10.9.9.9", mac: "02:00:00:00:00:09" }],
  routes: [route, { table: 6790, destination: "10.2.0.0/16", type: "unreachable" }],
  routingRules: [{ priority: 6790, table: 6790, from: "10.0.0.1/32" }],
};

async function shell(host: ScratchNamespace, script: string): Promise<string> {
  const { status, stdout, stderr } = await host.run("sh", "-ec", script);
  expect(status, stderr).toBe(0);
  return stdout;
}

const listing = (host: ScratchNamespace) =>
  shell(
    host,
    "ip -4 -o address; ip -4 route show table all; ip rule; ip -4 neighbour; sysctl net.ipv4.conf.br0.forwarding",
  );

async function hostWithBridge(): Promise<ScratchNamespace> {
  const host = await scratchNamespace("routing");
  await shell(
    host,
    "ip link add br0 type bridge; ip link add v0 master br0 up type veth; ip link set veth0 up; ip link set br0 up",
  );
  await expect.poll(() => shell(host, "ip link show br0"), { timeout: 10_000 }).toContain("state UP");
  return host;
}

test("each kind of foreign change is undone; an intact state is not reported as restored", async () => {
  await using host = await hostWithBridge();
  using router = scratchProgram(
    host,
    `import { Reconciler } from "${new URL("./reconciler.ts", import.meta.url).pathname}";
    const kernel = Reconciler.real(), events = [];
    kernel.start(({ name }) => events.push(name));`,
  );
  await router.ask(`kernel.set("test", ${JSON.stringify(state)})`);
  const intact = await listing(host);
  expect(intact).toMatch(/10.0.0.1\/32.*10.1.0.0\/16 via 10.9.9.9.*6790:.*:09 PERMANENT.*forwarding = 1/s);
  const damages = {
    "sysctl -w net.ipv4.conf.br0.forwarding=0": "setting-restored",
    "ip route replace blackhole 10.1.0.0/16 table 6790; ip route add blackhole 10.3.0.0/16 table 6790":
      "kernel-restored",
    "ip route prepend blackhole 10.1.0.0/16 table 6790": "kernel-restored",
    "ip rule del pref 6790; ip rule add pref 6790 from 10.0.0.1 fwmark 1 lookup 6790": "kernel-restored",
    "ip address flush dev br0": "kernel-restored",
  };
  for (const [damage, name] of Object.entries(damages)) {
    await shell(host, damage);
    await expect.poll(() => router.ask("events.splice(0)"), { message: damage, timeout: 10_000 }).toContain(name);
    await expect.poll(() => listing(host), { message: damage, timeout: 10_000 }).toBe(intact);
  }
  await router.ask("new Promise((resolve) => setTimeout(() => resolve(events.splice(0)), 700))");
  await shell(host, "ip link set br0 address 02:00:00:00:00:01");
  await expect.poll(() => listing(host), { timeout: 10_000 }).toBe(intact);
  expect(await router.ask("events")).toEqual([]);
});

test("a new router keeps what it declares again, removes the rest of its claims, and leaves all else", async () => {
  await using host = await hostWithBridge();
  await shell(
    host,
    "ip address add 192.0.2.1/24 dev br0; ip rule add pref 6790 lookup 7; sysctl -w net.ipv4.conf.br0.forwarding=1",
  );
  const foreign = await listing(host);
  await Reconciler.real(host.path).set("test", { ...state, macEntries: [] });
  const next = Reconciler.real(host.path);
  await next.set("other", { claims: { routingNumbers: [6791] } });
  expect(await listing(host)).toContain("unreachable 10.2.0.0/16");
  await next.set("test", { claims, routes: [route] });
  expect(await listing(host)).toContain("10.1.0.0/16");
  expect(await listing(host)).not.toMatch(/10.2.0.0|10.0.0.1/);
  await removeAllRouting(host.path);
  expect(await listing(host)).toBe(foreign);
});

test("routes that the kernel removes with an owner's address are back when that owner's call returns", async () => {
  await using host = await hostWithBridge();
  const kernel = Reconciler.real(host.path);
  await kernel.set("routes", {
    claims: { routingNumbers: [6790] },
    routes: [route, { ...route, metric: 1, device: "gone" }],
  });
  await kernel.set("address", { addresses: [{ device: "br0", address: "10.0.0.1/24" }] });
  await kernel.set("address", {});
  expect(await listing(host)).toContain("10.1.0.0/16");
  expect(await listing(host)).not.toContain("10.0.0.1");
});

test.each([
  ["wg-quick", "not fwmark 51820 lookup 52"],
  ["Tailscale", "pref 5270 lookup 52"],
])("the rules take effect in front of %s's, leave it all other packets, and return", async (_, rule) => {
  await using host = await hostWithBridge();
  await shell(
    host,
    `ip link add vpn0 up type bridge; ip route add 10.32.0.0/12 dev br0; ip route add fd32::/64 dev br0
    ip route add 0.0.0.0/1 dev br0; ip route add default dev vpn0 table 52; ip -6 route add default dev vpn0 table 52`,
  );
  const rules = () => shell(host, "ip rule; ip -6 rule");
  const kernel = Reconciler.real(host.path);
  const toMain = ["10.32.0.0/11", "fd32::/64"].map((to) => ({
    ...mainTableRule(6792, to),
    isOnlyBeforeCatchAll: true,
  }));
  await kernel.set("test", state);
  const usual = await rules();
  await kernel.set("main", { claims: { ruleTables: [mainTable] }, routingRules: toMain });
  const change = async (verb: string) => {
    await shell(host, `ip rule ${verb} ${rule}; ip -6 rule ${verb} ${rule}`);
    await kernel.restore(everythingChanged);
  };
  await change("add");
  const ways = {
    "10.1.0.1 from 10.0.0.1": "br0",
    "10.32.0.1": "br0",
    "fd32::1": "br0",
    "10.48.0.1": "vpn0",
    "10.9.0.1 from 10.0.0.1": "vpn0",
  };
  for (const [packet, device] of Object.entries(ways))
    expect(await shell(host, `ip route get ${packet}`)).toContain(`dev ${device}`);
  await change("del");
  expect(await rules()).toBe(usual);
  await change("add");
  await removeAllRouting(host.path);
  expect(await rules()).not.toMatch(/lookup 6790|suppress/);
});

test("of two routes with one key only the first is written", () => {
  const [first, second] = ["a", "b"].map((device) => ({ table: 6784, destination: "10.0.0.0/24", device }));
  expect(routeChanges([first!], [first!, second!], [6784])).toEqual({ missing: [], stale: [] });
});
