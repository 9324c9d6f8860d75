/**
 * Datapath processes without routers, for what no router would do or let a test time: hosts as network namespaces on one switch, each
 * with a bridge, a datapath process and one container. The test pushes the tables.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { createHash, randomBytes, randomInt } from "node:crypto";
import { chmodSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect } from "vitest";
import { ensureProcess, ProcessClient } from "../../../../datapath/process-client.ts";
import type { FromProcess, PeerCounters, SessionEntry, ToProcess } from "../../../../datapath/process-messages.ts";
import type { DataSuite } from "../../../../datapath/suite.ts";
import { bridgeOf, tapOf } from "../../../../host/devices/network-devices.ts";
import { fileSender, hashReceiver } from "../traffic/transfer.ts";

const prefix = `wt-datapath-${process.pid}-`;
const root = new URL("../../../../", import.meta.url).pathname;
/** The program of `make sanitized` dies at its first fault. */
const program = `${root}build${process.env["WEAVE_TEST_SANITIZED"] === "1" ? "/sanitized" : ""}/weave-datapath`;
export const sleevePort = 6783;
/** The MTU of the containers' interfaces. */
const mtu = 1_390;

export function sh(script: string): string {
  return execFileSync("/bin/sh", ["-ec", script], { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

type Maybe<T> = T | undefined | false;

/** Waits until `check` returns a true value; fails with `what` after `timeoutMs`. */
export async function until<T>(
  what: string,
  check: () => Maybe<T> | Promise<Maybe<T>>,
  timeoutMs = 30_000,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const value = await check();
    if (value) return value;
    if (performance.now() > deadline) throw new Error(`waited ${timeoutMs} ms for: ${what}`);
    await sleep(20);
  }
}

export interface SessionPair {
  readonly suite: DataSuite;
  readonly keys: readonly [string, string];
  readonly indexes: readonly [number, number];
}

export class Host {
  readonly number: number;
  readonly namespace: string;
  readonly container: string;
  readonly socket: string;
  readonly underlay: string;
  readonly overlay: string;
  client: ProcessClient | undefined;
  readonly messages: FromProcess[] = [];
  readonly #starter: string;
  readonly #log: string;

  constructor(name: string, number: number, directory: string) {
    this.number = number;
    this.namespace = `${name}h${number}`;
    this.container = `${name}c${number}`;
    this.socket = join(directory, `h${number}.sock`);
    this.underlay = `10.99.0.${number}`;
    this.overlay = `10.32.0.${number}`;
    this.#log = join(directory, `h${number}.log`);
    this.#starter = join(directory, `start-h${number}`);
    this.#writeStarter(program);
  }

  /** Call it before `start`: the process runs as on a kernel without UDP segmentation offload. */
  refuseUso(): void {
    this.#writeStarter(`${root}build/testing/confine without-uso ${program}`);
  }

  #writeStarter(command: string): void {
    writeFileSync(this.#starter, `#!/bin/sh\nexec nsenter --net=/run/netns/${this.namespace} ${command} "$@"\n`);
    chmodSync(this.#starter, 0o755);
  }

  /** Call it before `start`: the process encrypts as in a clone without BoringSSL. */
  useOpenSsl(): void {
    this.#writeStarter(`${root}build/testing/weave-datapath-openssl`);
  }

  async start(): Promise<void> {
    const { socket } = this;
    const options = { socket, tap: "weave-tap", port: sleevePort, underlayMtu: 1_500, logFile: this.#log };
    await ensureProcess({ ...options, program: this.#starter });
    await this.connect();
  }

  async connect(): Promise<void> {
    this.client = await ProcessClient.connect(this.socket, {
      message: (message) => {
        if (this.messages.length < 100_000) this.messages.push(message);
      },
      closed: () => {
        this.client = undefined;
      },
    });
    this.send({ kind: "query" });
  }

  /** The bridge with the TAP in it, and one container. */
  addContainer(): void {
    const { namespace, container, number } = this;
    sh(`
      ip netns add ${container}
      ip -n ${namespace} link add weave mtu ${mtu} type bridge mcast_snooping 0
      ip -n ${namespace} link set weave up
      ip -n ${namespace} link set weave-tap mtu ${mtu} master weave up
      bridge -n ${namespace} link set dev weave-tap learning off
      ip link add eth0 netns ${container} address 02:00:00:00:00:0${number} mtu ${mtu} type veth peer name vethwepl1 netns ${namespace}
      ip -n ${namespace} link set vethwepl1 mtu ${mtu} master weave up
      ip -n ${container} addr add ${this.overlay}/24 dev eth0
      ip -n ${container} addr add fd00::${number}/64 dev eth0 nodad
      ip -n ${container} link set eth0 up
      ip -n ${container} link set lo up`);
  }

  /** A separate network with one container, which has the addresses of the default network's. Returns its namespace. */
  async addNetwork(network: number, mac: string): Promise<string> {
    const { namespace, number } = this;
    const [container, bridge, tap] = [`${this.container}-n${network}`, bridgeOf(network), tapOf(network)];
    sh(`
      ip netns add ${container}
      ip -n ${namespace} link add ${bridge} type bridge mcast_snooping 0
      ip -n ${namespace} link set ${bridge} addrgenmode none up
      ip link add eth0 netns ${container} address ${mac} mtu ${mtu} type veth peer name port${network} netns ${namespace}
      ip -n ${namespace} link set port${network} mtu ${mtu} addrgenmode none master ${bridge} up
      ip -n ${container} addr add ${this.overlay}/24 dev eth0
      ip -n ${container} addr add fe80::${number}/64 dev eth0 nodad
      ip -n ${container} link set eth0 up`);
    await this.handOver(network);
    sh(`ip -n ${namespace} link set ${tap} mtu ${mtu} addrgenmode none master ${bridge} up`);
    return container;
  }

  /** Gives the network's TAP device to the process, as a router does. */
  async handOver(network: number): Promise<void> {
    const client = new URL("../../../../datapath/process-client.ts", import.meta.url).pathname;
    const call = `require("${client}").handOverTap("${this.socket}", "${tapOf(network)}", ${network})`;
    this.inHost(`${process.execPath} -e '${call}'`);
    const seen = this.messages.length;
    this.send({ kind: "take-taps" });
    await until(`h${this.number} to have network ${network}`, () =>
      this.messages.slice(seen).some((one) => one.kind === "networks" && one.networks.includes(network)),
    );
  }

  send(message: ToProcess): void {
    if (!this.client) throw new Error(`no connection to the process of h${this.number}`);
    this.client.send(message);
  }

  /** Runs a program in the container; its output. */
  inContainer(command: string): string {
    return sh(`nsenter --net=/run/netns/${this.container} ${command}`);
  }

  /** Whether all of three pings from the container are answered. `target` may begin with flags. */
  pings(target: string): boolean {
    return this.inContainer(`ping -c 3 -i 0.05 -W 1 ${target} || true`).includes(" 0% packet loss");
  }

  spawnInContainer(...command: readonly string[]): ChildProcess {
    return spawn("nsenter", [`--net=/run/netns/${this.container}`, ...command], { stdio: ["pipe", "pipe", "pipe"] });
  }

  inHost(command: string): string {
    return sh(`nsenter --net=/run/netns/${this.namespace} ${command}`);
  }

  pid(): number {
    const state = this.messages.findLast((message) => message.kind === "state");
    if (state?.kind !== "state") throw new Error("no state has come");
    return state.pid;
  }

  /** Fresh counters: those that follow the state which we ask for. The ones of each second may be older than the question. */
  async counters(): Promise<Readonly<Record<string, number>> & { readonly peers: readonly PeerCounters[] }> {
    const seen = this.messages.length;
    this.send({ kind: "query" });
    const message = await until(`counters of h${this.number}`, () => {
      const since = this.messages.slice(seen);
      const state = since.findIndex((one) => one.kind === "state");
      return state < 0 ? undefined : since.slice(state).find((one) => one.kind === "counters");
    });
    if (message.kind !== "counters") throw new Error("unreachable");
    return { ...message.totals, peers: message.peers } as never;
  }

  /** Waits until the counter `name` is above `value`. Returns all counters. */
  countersAbove(name: string, value = 0): ReturnType<Host["counters"]> {
    return until(`${name} of h${this.number} to exceed ${value}`, async () => {
      const counters = await this.counters();
      return (counters[name] ?? 0) > value && counters;
    });
  }
}

let testbedsMade = 0;

/** To be called in a `describe`: up before its tests, and removed after them whatever happened. */
export function testbed(count: number) {
  const name = `${prefix}${++testbedsMade}-`;
  const directory = mkdtempSync(join(tmpdir(), name));
  const hosts = Array.from({ length: count }, (_, at) => new Host(name, at + 1, directory));
  const sw = `${name}sw`;

  beforeAll(async () => {
    sh(`ip netns add ${sw}; ip -n ${sw} link add br0 type bridge; ip -n ${sw} link set br0 up`);
    for (const host of hosts) {
      const { namespace, number, underlay } = host;
      sh(`
        ip netns add ${namespace}
        ip link add e0 netns ${namespace} type veth peer name p${number} netns ${sw}
        ip -n ${sw} link set p${number} mtu 9000 master br0 up
        ip -n ${namespace} addr add ${underlay}/24 dev e0
        ip -n ${namespace} link set e0 up
        ip -n ${namespace} link set lo up`);
      await host.start();
      host.addContainer();
      // The process has sent its state afterwards, with its pid.
      await host.counters();
    }
  });
  afterAll(() => {
    for (const host of hosts) host.client?.close();
    for (const namespace of readdirSync("/run/netns").filter((one) => one.startsWith(name)))
      sh(`ip netns pids ${namespace} | xargs -r kill -9 || true; ip netns del ${namespace}`);
    rmSync(directory, { recursive: true, force: true });
  });

  /** Cuts or heals the underlay between two hosts. */
  function link(a: number, b: number, up: boolean): void {
    const rules = `iifname p${a} oifname p${b} drop; iifname p${b} oifname p${a} drop`;
    const table = `table bridge cut${a}${b}`;
    const command = up ? `delete ${table}` : `${table} { chain c { type filter hook forward priority 0; ${rules}; }; }`;
    sh(`nsenter --net=/run/netns/${sw} nft '${command}'`);
  }
  const [h1, h2, h3] = hosts as [Host, Host, Host];
  return { hosts, h1, h2, h3, link };
}

export function sessionPair(suite: DataSuite): SessionPair {
  const key = () => randomBytes(32).toString("hex");
  return { suite, keys: [key(), key()], indexes: [randomInt(1, 2 ** 32 - 1), randomInt(1, 2 ** 32 - 1)] };
}

/** The session as the first (`side` 0) or the second one of the two gets it. */
export function sessionEntry(pair: SessionPair, side: 0 | 1, peer: number, sending = true): SessionEntry {
  const other = (1 - side) as 0 | 1;
  return {
    localIndex: pair.indexes[side],
    remoteIndex: pair.indexes[other],
    peer,
    suite: pair.suite,
    sendKey: pair.keys[side],
    receiveKey: pair.keys[other],
    sending,
    relays: true,
    lifetimeMs: 600_000,
  };
}

export function joinSession(a: Host, b: Host, suite: DataSuite): SessionPair {
  const pair = sessionPair(suite);
  a.send({ kind: "sessions", set: [sessionEntry(pair, 0, b.number)], remove: [] });
  b.send({ kind: "sessions", set: [sessionEntry(pair, 1, a.number)], remove: [] });
  return pair;
}

export const keyOf = (host: number): string => host.toString(16).padStart(64, "0");

/** Adds a peer to `host`'s table; `hops` by host number, the peer itself by default. */
export function setPeer(host: Host, peer: Host, hops: readonly number[] = [peer.number], reachable = true): void {
  const { number, underlay } = peer;
  const endpoint = reachable ? { host: underlay, port: sleevePort } : undefined;
  host.send({
    kind: "peers",
    set: [{ shortId: number, name: `h${number}`, key: keyOf(number), endpoint, hops }],
    remove: [],
  });
}

export function setFlood(host: Host, source: number, hops: readonly number[]): void {
  host.send({ kind: "floods", set: [{ source, hops }], remove: [] });
}

/** Sends random bytes from one container to another by TCP, and compares the hashes. */
export async function expectTransfer(from: Host, to: Host, megabytes: number): Promise<void> {
  const [file, bytes] = [`${from.socket}.bulk`, randomBytes(megabytes << 20)];
  writeFileSync(file, bytes);
  const received = outputOf(to.spawnInContainer(process.execPath, "-e", hashReceiver));
  await until("the receiver", () => received().includes("ready"));
  const sender = from.spawnInContainer(process.execPath, "-e", fileSender(file, to.overlay));
  const hash = await until("the transfer", () => /[0-9a-f]{64}/.exec(received())?.[0], 120_000);
  sender.kill();
  expect(hash).toBe(createHash("sha256").update(bytes).digest("hex"));
}

/** Returns a function that gives the child's output so far. */
export function outputOf(child: ChildProcess): () => string {
  let output = "";
  child.stdout?.on("data", (chunk: Buffer) => (output += chunk.toString()));
  return () => output;
}

/** Configuration, peers, sessions and floods of a full mesh. */
export function joinAll(hosts: readonly Host[], suite: DataSuite): void {
  for (const host of hosts) {
    host.send({ kind: "configure", shortId: host.number, requireSealed: suite !== "none" });
    for (const peer of hosts) if (peer !== host) setPeer(host, peer);
    setFlood(
      host,
      host.number,
      hosts.filter((peer) => peer !== host).map((peer) => peer.number),
    );
  }
  for (const [i, a] of hosts.entries()) for (const b of hosts.slice(i + 1)) joinSession(a, b, suite);
}
