/** A pod that hands its address and MAC to a virtual machine, as KubeVirt's bridge binding does. A namespace is the guest. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { toHex } from "../../base/bytes.ts";
import { announcementOf } from "../../features/lan/hello.ts";
import { run } from "../../host/run.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { cniCaller } from "./cni-calls.ts";
import { network } from "./cni-ground.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2 });

const ip = (netns: string, lines: readonly string[]) =>
  run("ip", ["-batch", "-"], { netns, input: `${lines.join("\n")}\n`, timeoutMs: 60_000 });

async function shown(netns: string, ...words: string[]) {
  return JSON.parse((await run("ip", ["-j", ...words], { netns, timeoutMs: 60_000 })).stdout)[0];
}

test("a virtual machine uses its pod's address, also after the router restarts", async () => {
  await using made = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), "weave-vm-"));
  made.defer(() => rm(folder, { recursive: true, force: true }));
  await lab.ok("h1", "weave", "setup-cni", "--bin-dir", folder, "--conf-dir", folder);
  const pod = made.use(await scratchNamespace("launcher"));
  const guest = made.use(await scratchNamespace("guest"));
  const config = network({ isDefaultGateway: true, ipMasq: true });
  const call = (command: string) =>
    cniCaller(() => lab.name, "h1", folder)({ command, container: "launcher", netns: pod.path, config });
  await call("ADD");
  const { address: mac, mtu, addr_info } = await shown(pod.path, "address", "show", "eth0");
  const [{ local: address, prefixlen }] = addr_info;
  const { gateway } = await shown(pod.path, "route", "show", "default");

  await ip(pod.path, [
    "link set eth0 down",
    "address flush dev eth0",
    "link set eth0 address 02:00:00:00:00:99 addrgenmode none",
    "link add k6t-eth0 up type bridge mcast_snooping 0",
    `link add tap0 type veth peer name eth0 netns ${guest.name}`,
    ...["eth0", "tap0"].map((port) => `link set ${port} master k6t-eth0 up`),
    "link set eth0 type bridge_slave learning off",
  ]);
  await ip(guest.path, [
    `link set eth0 address ${mac} mtu ${mtu} up`,
    `address add ${address}/${prefixlen} dev eth0`,
    `route add default via ${gateway} dev eth0 onlink`,
  ]);
  async function expectReachable(): Promise<void> {
    for (const container of ["h1c1", "h2c1"]) await lab.ok(container, "ping", "-c1", "-w30", address);
    expect((await guest.run("ping", "-c1", "-w10", "10.99.0.2")).status).toBe(0);
  }
  await expectReachable();
  for (const command of ["kill", "start"]) await lab.lab(command, "h1");
  await guest.run("ip", "neighbour", "flush", "all");
  await expectReachable();

  const addresses = async () => JSON.stringify(await lab.client("h1").call("GET /v1/containers"));
  expect(await addresses()).toContain(`${address}/`);
  await call("DEL");
  expect(await addresses()).not.toContain(`${address}/`);
});

test("RARP moves a MAC at once, also away from a host on which it has just sent", async () => {
  const frame = toHex(announcementOf("02:00:5e:10:00:03"));
  const send = `import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW).sendto(bytes.fromhex("${frame}"), ("weave", 0))`;
  for (const host of ["h2", "h1"]) await lab.ok(host, "python3", "-c", send);
  const counted = async () => {
    const { macsMoved = 0, macsRefused = 0 } = (await lab.client("h2").call("GET /v1/status")).datapath.totals;
    return macsMoved + macsRefused > 0 && { macsRefused };
  };
  expect(await until(counted, { what: "the frame" })).toEqual({ macsRefused: 0 });
});
