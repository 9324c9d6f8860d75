/** A virtual machine (guest.ts) moves between pods of three hosts, while a container of each host talks to it. */
import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { PodObject, PolicyObject } from "../../api/policy-types.ts";
import { toHex } from "../../base/bytes.ts";
import { announcementOf } from "../../features/lan/hello.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { cniCaller } from "./cni-calls.ts";
import { network } from "./cni-ground.ts";
import { awaitCarried } from "./fast-path-lab.ts";
import { type Guest, newGuest, type PodNetwork } from "./guest.ts";
import { type LabProgram, meshLab, programOf, until } from "./mesh-lab.ts";
import { longestGapMs, longestSilenceMs, type PingStream, startPing, stopPings } from "./ping-stream.ts";
import { uidOf } from "./policy-ground.ts";

const hosts = ["h1", "h2", "h3"];
const machineUid = uidOf(1_000);

const echoServer = `
import socket, threading
def echo(c):
    while data := c.recv(100): c.sendall(data)
s = socket.create_server(("", 7))
print("listens", flush=True)
while True: threading.Thread(target=echo, args=(s.accept()[0],)).start()`;
/** One connection, which ends the program when it breaks. */
const echoClient = `
import socket, sys, time
c = socket.create_connection((sys.argv[1], 7))
while True:
    c.sendall(b".")
    print(c.recv(1).decode() or sys.exit(1), end="", flush=True)
    time.sleep(0.05)`;

describe.each([
  { path: "sleeve", encrypt: true },
  { path: "fast path", encrypt: false },
])("by the $path", ({ path, encrypt }) => {
  const lab = meshLab({ hosts: hosts.length, encrypt });
  const made = new AsyncDisposableStack();
  const pods = new Map<string, PodObject>();
  const keys = new Map<string, string>();
  let policies: readonly PolicyObject[] = [];
  let folder: string;
  let guest: Guest;
  let given: PodNetwork;
  let current: Awaited<ReturnType<typeof addPod>>;
  let connections: readonly LabProgram[];
  let podsMade = 0;
  const addresses = () => given.addresses.map((one) => one.split("/")[0] as string);

  /** As the agents do. */
  async function report(): Promise<void> {
    const namespaces = ["shop", "other"].map((name) => ({ name, labels: {} }));
    for (const host of hosts)
      await lab.client(host).call("PUT /v1/policy/kubernetes", { namespaces, pods: [...pods.values()], policies });
  }

  async function addPod(host: string, namespace = "shop") {
    const uid = uidOf(++podsMade);
    const machine = { uid: machineUid, node: host, routerKey: keys.get(host) ?? "" };
    const object = { namespace, name: `launcher-${podsMade}`, uid, labels: {}, addresses: [], ports: [], machine };
    const { path: netns } = made.use(await scratchNamespace("launcher"));
    const environment = { CNI_ARGS: `IgnoreUnknown=1;K8S_POD_UID=${uid}` };
    const config = network({ isDefaultGateway: true, ipMasq: true });
    const call = (command: string) =>
      cniCaller(() => lab.name, host, folder)({ command, container: uid, netns, environment, config });
    pods.set(uid, object);
    await report();
    const { output } = await call("ADD");
    pods.set(uid, { ...object, addresses: output?.ips?.map((one) => one.address.split("/")[0] as string) ?? [] });
    await report();
    const end = async () => {
      await call("DEL");
      pods.delete(uid);
      await report();
    };
    return { uid, netns, output, end };
  }

  /** The hosts that have assigned the machine's address. */
  async function holders(): Promise<string> {
    const lists = await Promise.all(hosts.map((host) => lab.client(host).call("GET /v1/containers")));
    return hosts.filter((_, at) => lists[at]?.some(({ id }) => id === `vm:shop/${machineUid}`)).join();
  }
  const heldBy = (host: string) => until(async () => (await holders()) === host, { what: `the address on "${host}"` });

  const pingFromAll = () =>
    Promise.all(hosts.map((host) => startPing({ ...lab, address: () => addresses()[0] ?? "" }, `${host}c1`, "guest")));
  /** Until each stream has had so many more answers. */
  async function answered(programs: readonly LabProgram[], mark: string, count: number): Promise<void> {
    const counts = () => programs.map((one) => one.stdout().split(mark).length);
    const before = counts();
    await until(async () => counts().every((now, at) => now >= (before[at] ?? 0) + count), { what: "more answers" });
  }
  async function continues(pings: readonly PingStream[]): Promise<void> {
    const programs = pings.map(({ program }) => program);
    await Promise.all([answered(programs, "time=", 50), answered(connections, ".", 3)]);
  }
  async function expectNoLoss(pings: readonly PingStream[]): Promise<void> {
    await continues(pings);
    for (const { lost } of await stopPings(pings)) expect(lost).toEqual([]);
  }
  /** With ARP and neighbour discovery, in both directions. */
  async function expectFoundAgain(host: string): Promise<void> {
    await guest.namespace.run("ip", "neighbour", "flush", "all");
    await lab.ok(`${host}c1`, "ip", "neighbour", "flush", "all");
    for (const address of addresses()) await lab.ok(`${host}c1`, "ping", "-c1", "-w30", address);
  }

  async function migrate(host: string, meanwhile = async () => {}): Promise<void> {
    const target = await addPod(host);
    expect(await guest.prepare(target.netns)).toEqual(given);
    await meanwhile();
    const pings = await pingFromAll();
    await guest.moveTo(target.netns);
    await continues(pings);
    const silentMs = pings.map(longestSilenceMs);
    const lostMs = (await stopPings(pings)).map(longestGapMs);
    console.log(
      `${path}, to ${host}, from each host: pings lost for ${lostMs.join()} ms, no answer for ${silentMs.join()} ms`,
    );
    await heldBy(host);
    for (const other of hosts) await expectFoundAgain(other);
    // The guest's gateway is still its first node.
    expect((await guest.namespace.run("ping", "-c1", "-w10", "10.99.0.3")).status).toBe(0);
    await current.end();
    current = target;
    await answered(connections, ".", 3);
  }

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "weave-migration-"));
    made.defer(() => rm(folder, { recursive: true, force: true }));
    await lab.ok("h1", "weave", "setup-cni", "--bin-dir", folder, "--conf-dir", folder);
    for (const host of hosts) keys.set(host, (await lab.client(host).call("GET /v1/status")).router.key);
    guest = made.use(await newGuest());
    current = await addPod("h1");
    given = await guest.prepare(current.netns);
    await guest.boot(current.netns, given);
    const server = programOf(spawn("nsenter", [`--net=${guest.namespace.path}`, "python3", "-c", echoServer]), "echo");
    made.defer(() => server.stop());
    await server.printed("listens");
    connections = hosts.map((host) => lab.start(`${host}c1`, "python3", "-c", echoClient, addresses()[0] ?? ""));
    await answered(connections, ".", 1);
  });

  afterAll(() => made.disposeAsync());

  test.runIf(encrypt)("RARP moves a MAC at once, also away from a host on which it has just sent", async () => {
    const frame = toHex(announcementOf("02:00:5e:10:00:03"));
    const send = `import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW).sendto(bytes.fromhex("${frame}"), ("weave", 0))`;
    for (const host of ["h2", "h3"]) await lab.ok(host, "python3", "-c", send);
    const counted = async () => {
      const { macsMoved = 0, macsRefused = 0 } = (await lab.client("h2").call("GET /v1/status")).datapath.totals;
      return macsMoved + macsRefused > 0 && { macsRefused };
    };
    expect(await until(counted, { what: "the frame" })).toEqual({ macsRefused: 0 });
  });

  test("a target that ends without its guest takes no packet and no address", async () => {
    const pings = await pingFromAll();
    if (!encrypt) await awaitCarried(lab, ["h3", "h1"], true);
    const target = await addPod("h2");
    // The pod's own kernel still has the addresses, and would answer.
    await expectFoundAgain("h2");
    await target.end();
    await expectNoLoss(pings);
    expect(await holders()).toBe("h1");
  });

  test("traffic follows the guest, and its connections continue", async () => {
    expect(given.addresses).toHaveLength(2);
    await migrate("h2");
    const pings = await pingFromAll();
    await awaitCarried(lab, ["h3", "h2"], !encrypt);
    await stopPings(pings);
    await migrate("h1");
  });

  test.runIf(encrypt)("a migration outlasts restarts of both routers, and a policy holds on the new host", async () => {
    const clients = [...hosts.map((host) => `${lab.address(`${host}c1`)}/32`), "::/0"];
    const ingress = [{ from: clients.map((cidr) => ({ ipBlock: { cidr } })) }];
    const strangersPing = async () => (await lab.exec("h2", "ping", "-c1", "-W2", addresses()[0] ?? "")).status;
    await until(async () => (await strangersPing()) === 0, { what: "an answer without the policy" });
    policies = [{ metadata: { namespace: "shop", name: "clients" }, spec: { ingress } }];
    await report();
    await migrate("h3", async () => {
      const pings = await pingFromAll();
      for (const command of ["kill", "start"]) await Promise.all(["h1", "h3"].map((host) => lab.lab(command, host)));
      await expectFoundAgain("h3");
      await expectNoLoss(pings);
    });
    expect(await strangersPing()).toBe(1);
  });

  test.runIf(encrypt)("a pod of another namespace gets neither the address nor the MAC", async () => {
    const thief = await addPod("h2", "other");
    const own = await guest.prepare(thief.netns);
    expect(own.mac).not.toBe(given.mac);
    expect(own.addresses.filter((one) => given.addresses.includes(one))).toEqual([]);
    // Not even if its node reports the address as this pod's.
    pods.set(thief.uid, { ...(pods.get(thief.uid) as PodObject), addresses: addresses() });
    expect((await addPod("h1", "other")).output?.msg).toContain(`is held by container vm:shop/${machineUid}`);
  });

  test("the address is free after the last pod", async () => {
    await current.end();
    await heldBy("");
    const isClean = async (host: string) => !(await lab.ok(host, "nft", "list", "tables")).includes("weave_migration");
    for (const host of hosts) await until(() => isClean(host), { what: `${host} to remove its table` });
  });
});
