/** Against the kernel: packets between two containers that a rule in the host's forward hook logs and drops. */
import { existsSync } from "node:fs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { type ScratchProgram, scratchProgram } from "../../host/scratch-program.ts";
import type { LoggedPacket } from "./logged-packet.ts";

const setUp = `
  import { openDropLog } from "${new URL("./drop-log.ts", import.meta.url).pathname}";
  let log = openDropLog(6783);
  const codeOf = (work) => { try { work(); } catch (error) { return error.code; } };
`;
// As in the policy's rules, packets above the log limit are still dropped.
const rules = `
  table inet drops {
    chain forward {
      type filter hook forward priority 0; policy accept;
      meta l4proto { tcp, udp } limit rate 20/second burst 40 packets log prefix "web" group 6783 snaplen 128
      meta l4proto { tcp, udp } drop
    }
    chain output {
      type filter hook output priority 0; policy accept;
      udp dport 9 log prefix "flood" group 6783
    }
  }`;
const stack = new AsyncDisposableStack();
let host: ScratchNamespace;
let sender: ScratchNamespace;
let program: ScratchProgram;

beforeAll(async () => {
  host = stack.use(await scratchNamespace("host"));
  await host.run("ip", "link", "add", "bridge0", "type", "bridge");
  for (const address of ["10.9.0.254/24", "10.9.1.254/24"])
    await host.run("ip", "address", "add", address, "dev", "bridge0");
  await host.run("ip", "link", "set", "bridge0", "up");
  await host.run("sysctl", "-qw", "net.ipv4.ip_forward=1");
  sender = await container(1, ["10.9.0.1/24", "fd09::1/64"]);
  await container(2, ["10.9.0.2/24", "10.9.1.2/24", "fd09::2/64"]);
  await sender.run("ip", "route", "add", "10.9.1.0/24", "via", "10.9.0.254");
  expect(await host.run("nft", rules)).toMatchObject({ status: 0 });
  program = stack.use(scratchProgram(host, setUp));
  await program.ask("log.take()");
});

afterAll(() => stack.disposeAsync());

async function container(index: number, addresses: readonly string[]): Promise<ScratchNamespace> {
  const namespace = stack.use(await scratchNamespace(`container${index}`));
  const peer = ["peer", "name", "eth0", "netns", namespace.name];
  await host.run("ip", "link", "add", `port${index}`, "type", "veth", ...peer);
  await host.run("ip", "link", "set", `port${index}`, "up", "master", "bridge0");
  for (const address of addresses) await namespace.run("ip", "address", "add", address, "dev", "eth0", "nodad");
  await namespace.run("ip", "link", "set", "eth0", "up");
  return namespace;
}

/** All that is taken until there are `count`. */
async function taken(count: number): Promise<readonly LoggedPacket[]> {
  const packets: LoggedPacket[] = [];
  await vi.waitFor(async () => {
    packets.push(...(await program.ask<LoggedPacket[]>("log.take()")));
    expect(packets).toHaveLength(count);
  });
  return packets;
}

const sendUdp = (to: string, port: number) => sender.run("bash", "-c", `echo >/dev/udp/${to}/${port}`);

test("a routed packet is told with the rule's prefix, once", async () => {
  await sendUdp("10.9.1.2", 53);
  expect(await taken(1)).toEqual([{ prefix: "web", from: "10.9.0.1", to: "10.9.1.2", protocol: "UDP", port: 53 }]);
  expect(await program.ask("log.take()")).toEqual([]);
});

test.skipIf(!existsSync("/proc/sys/net/bridge"))(
  "packets that cross the bridge are told too, of both families",
  async () => {
    await sendUdp("10.9.0.2", 53);
    await sendUdp("fd09::2", 53);
    // Long enough for a busy machine, and shorter than a second, after which TCP repeats itself.
    await sender.run("timeout", "0.9", "bash", "-c", "echo >/dev/tcp/10.9.0.2/443");
    const ipv4 = { prefix: "web", from: "10.9.0.1", to: "10.9.0.2" };
    expect(await taken(3)).toEqual([
      { ...ipv4, protocol: "UDP", port: 53 },
      { prefix: "web", from: "fd09::1", to: "fd09::2", protocol: "UDP", port: 53 },
      { ...ipv4, protocol: "TCP", port: 443 },
    ]);
  },
);

test("of more packets than the kernel keeps some come, and so does who follows", async () => {
  const take = async () => (await program.ask<LoggedPacket[]>("log.take()")).length;
  await host.run("bash", "-c", "for i in {1..3000}; do echo >/dev/udp/127.0.0.1/9; done");
  let kept = 0;
  for (let some = await take(); some > 0; some = await take()) kept += some;
  expect(kept).toBeGreaterThan(100);
  expect(kept).toBeLessThan(3000);
  await sendUdp("10.9.1.2", 54);
  const next = { prefix: "web", from: "10.9.0.1", to: "10.9.1.2", protocol: "UDP", port: 54 };
  await vi.waitFor(async () => expect(await program.ask<LoggedPacket[]>("log.take()")).toContainEqual(next));
});

test("a group has one listener, until that one closes", async () => {
  expect(await program.ask("codeOf(() => openDropLog(6783))")).toBe("HOST_LOG_GROUP_TAKEN");
  await program.ask("log.close()");
  expect(await program.ask("log.take()")).toEqual([]);
  expect(await program.ask("codeOf(() => { log = openDropLog(6783); })")).toBeNull();
});
