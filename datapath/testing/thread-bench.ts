/**
 * Judges the whole packet thread by single datagrams and frames (docs/design/access-tests.md#packet-thread-mutants). A
 * *trial* is a list of steps for a new datapath, in native/testing/thread_bench.cc. It takes a few milliseconds, and
 * waits for no timer.
 *
 * This host has the short id 1 and the networks 0, 1 and 2. Host N owns 10.32.N.0/24, and the session with it has the index N at
 * both ends. Bytes are in hex.
 */
import { spawn } from "node:child_process";
import { createCipheriv, createDecipheriv } from "node:crypto";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { buildHooks } from "./hooks.ts";

/** A command of the router (process-messages.ts), or a step that thread_bench.cc adds. */
export type Step = { readonly kind: string } & Readonly<Record<string, unknown>>;

interface Result {
  /** The network of each frame that was written to a TAP device. */
  readonly frames: readonly number[];
  readonly datagrams: readonly string[];
  readonly counters: readonly string[];
  readonly events: readonly string[];
}

const program = process.env["WEAVE_THREAD_BENCH"] ?? join(dirname(buildHooks()), "thread-bench");
// The test files of a process share the bench. It exits with that process, when its standard input closes.
const bench = spawn(program, { stdio: ["pipe", "pipe", "inherit"] });
const lines = createInterface({ input: bench.stdout })[Symbol.asyncIterator]();

async function nextLine(): Promise<string> {
  const line = await lines.next();
  if (line.done) throw new Error("the thread bench has ended");
  return line.value;
}

/** Of all peers. */
export const endpoint = { host: "127.0.0.1", port: Number(await nextLine()) };

/**
 * The effects of the last step, sorted: `network 0` for a frame to that TAP device; `to 2`, `flood to 2` or `relayed to 2` for a data
 * datagram; `heartbeat to 2` for an echo; the counters of drops; and some events. Otherwise `nothing`, or `crashed`.
 */
export async function outcomeOf(...steps: readonly Step[]): Promise<string> {
  bench.stdin.write(`${JSON.stringify(steps)}\n`);
  const result = JSON.parse(await nextLine()) as Result | null;
  if (result === null) return "crashed";
  const all = [
    ...result.frames.map((network) => `network ${network}`),
    ...result.datagrams.flatMap(describeDatagram),
    ...result.counters.filter((name) => /^drop|^sessionsRefused|^membershipFrames/.test(name)),
    ...result.events.filter((kind) => ["probe", "session-wanted"].includes(kind)),
  ];
  return all.toSorted().join(", ") || "nothing";
}

export const hex = (value: number, bytes: number) => value.toString(16).padStart(2 * bytes, "0");
export const zeros = (bytes: number) => "00".repeat(bytes);
export const keyOf = (host: number) => hex(host, 32);
const sendKeyOf = (index: number) => hex(0x1000 + index, 32);
const nonceOf = (header: Buffer) => Buffer.concat([Buffer.alloc(4), header.subarray(8)]);

function describeDatagram(text: string): readonly string[] {
  const datagram = Buffer.from(text, "hex");
  const [header, index] = [datagram.subarray(0, 16), datagram.readUInt32BE(4)];
  const decipher = createDecipheriv("aes-256-gcm", Buffer.from(sendKeyOf(index), "hex"), nonceOf(header));
  const kind = decipher.update(datagram.subarray(16))[0];
  if (header[1] === types.heartbeat) return index < unsealedFrom && kind === 2 ? [`heartbeat to ${index}`] : [];
  if (index >= unsealedFrom) return [`unsealed to ${index - unsealedFrom}`];
  return [`${[undefined, "to", "relayed to", "flood to"][kind ?? 0] ?? "garbage to"} ${index}`];
}

// The router's commands.

/** An unsealed session with host N has this index plus N. */
export const unsealedFrom = 100;

export const configure = (fields: object = {}): Step => ({
  kind: "configure",
  shortId: 1,
  requireSealed: true,
  ...fields,
});

/** The MAC of a host's bridge, which is also its name. */
export const bridgeOf = (host: number) => `0200000000${hex(host, 1)}`;

export const peer = (host: number, fields: object = {}): Step => ({
  kind: "peers",
  set: [{ shortId: host, name: bridgeOf(host), key: keyOf(host), endpoint, hops: [host], ...fields }],
  remove: [],
});

export function session(index: number, fields: object = {}): Step {
  const entry = {
    localIndex: index,
    remoteIndex: index,
    peer: index % unsealedFrom,
    suite: index < unsealedFrom ? "aes-256-gcm" : "none",
    sendKey: sendKeyOf(index),
    receiveKey: keyOf(index),
    sending: true,
    relays: true,
    lifetimeMs: 60_000,
  };
  return { kind: "sessions", set: [{ ...entry, ...fields }], remove: [] };
}

/** The peers to which this host passes the floods of `source`. */
export const floods = (source: number, hops: readonly number[]): Step => ({
  kind: "floods",
  set: [{ source, hops }],
  remove: [],
});

/** 10.32.HOST.LAST */
export const addressOf = (host: number, last = 1) => 0x0a200000 + host * 256 + last;
export const ipv6Prefix = "fd0102030405000000000000";

/** A row of the table has a first address, a last one, and hosts. */
export const ownership = (fields: object = {}): Step => ({
  kind: "ownership",
  first: addressOf(0, 0),
  size: 1 << 16,
  ipv6Prefix,
  macPrefix: "0257",
  self: keyOf(1),
  hosts: [0, 1, 2, 3, 4].map(keyOf),
  blocks: [1, 2, 3, 4].map((host) => [addressOf(host, 0), addressOf(host, 255), host]),
  routed: [],
  behindRoutes: [],
  permitted: [],
  clients: [],
  ...fields,
});

/** The peers 2, 3 and 4, with sessions. The first two are linked to this host. */
export const mesh: readonly Step[] = [
  configure(),
  ...[2, 3, 4].flatMap((host) => [peer(host), session(host)]),
  floods(1, [2, 3]),
  ownership(),
];

// Datagrams (native/wire.h).

export const types = { data: 1, heartbeat: 2, probe: 3, compact: 4, compactNeedsChecksum: 5 };
let lastCounter = 0;

interface Header {
  readonly version?: number;
  readonly type?: number;
  /** The network's number in the header of a compact datagram. */
  readonly network?: number;
  /** By default one above that of the previous datagram. */
  readonly counter?: number;
  /** The index of the session whose key seals it. */
  readonly key?: number;
}

export function datagram(index: number, content: string, fields: Header = {}): string {
  const { version = 1, type = types.data, network = 0, counter = ++lastCounter, key = index } = fields;
  const text = `${hex(version, 1)}${hex(type, 1)}${hex(network, 2)}${hex(index, 4)}${hex(counter, 8)}`;
  if (index >= unsealedFrom) return text + content;
  const header = Buffer.from(text, "hex");
  const cipher = createCipheriv("aes-256-gcm", Buffer.from(keyOf(key), "hex"), nonceOf(header)).setAAD(header);
  return text + cipher.update(content, "hex", "hex") + cipher.final("hex") + cipher.getAuthTag().toString("hex");
}

/** The datagrams arrive in one batch. */
export const arrive = (...datagrams: readonly string[]): Step => ({ kind: "datagrams", ...endpoint, datagrams });

/** A frame without offloads as the only fragment of its body. */
export const whole = (frame: string) => `000000010001000000000000${frame}`;
export const direct = (network: number, fragment: string) => `0110${hex(network, 2)}${fragment}`;

export const relay = (source: number, destination: number, inner: string, hopLimit = 16) =>
  `02${hex(hopLimit, 1)}0000${hex(source, 4)}${hex(destination, 4)}${inner}`;

export const flood = (source: number, network: number, fragment: string, sequence = "0".repeat(16), hopLimit = 16) =>
  `03${hex(hopLimit, 1)}${hex(network, 2)}${hex(source, 4)}${sequence}${fragment}`;

/** The bridge of a network passes a frame to the TAP device. `offload`: the kernel's virtio_net_hdr. */
export const fromBridge = (network: number, frame: string, offload = zeros(10)): Step => ({
  kind: "frame",
  network,
  frame: offload + frame,
});

export const wait = (ms: number): Step => ({ kind: "wait", ms });
