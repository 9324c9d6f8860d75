/**
 * `--flood`: what a stranger's flood to one of weave's ports takes from a TCP stream between containers, without the flood filter and
 * with it. The stranger sends the shortest frames, from forged addresses, to the host that receives the stream.
 *
 * The sender runs on the same processors. So each figure has a *control*: the same flood to a MAC that the host does not have.
 */
import { mkdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { getLink } from "../../host/netlink/link.ts";
import { run } from "../../host/run.ts";
import { type Condition, Ground, underlayLink } from "./ground.ts";
import { measure, serve } from "./measure.ts";
import { runPrioritized } from "./priority.ts";
import type { Way } from "./row.ts";
import { ours } from "./sleeve.ts";
import { summaryOf } from "./statistics.ts";

/** Protocol and port. Each UDP datagram begins like a record of the sleeve. */
const targets = { udp: [17, 6783], tcp: [6, 6783], vxlan: [17, 6784] } as const;
type Target = keyof typeof targets;
const targetNames = Object.keys(targets) as readonly Target[];

const filters = ["off", "nftables", "xdp"] as const;
const columns = [...filters, "control"];

export interface FloodOptions {
  readonly condition: Condition;
  readonly rounds: number;
  readonly seconds: number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

interface Flooded {
  readonly filter: string;
  readonly ground: Ground;
  readonly way: Way;
  /** Where the frames go. */
  readonly mac: string;
}

const here = (file: string) => fileURLToPath(new URL(file, import.meta.url));
const sender = here("../../build/bench/flood-sender");

/** Returns the table. */
export async function measureFlood(options: FloodOptions): Promise<string> {
  await buildSender();
  await using stack = new AsyncDisposableStack();
  const hosts: Flooded[] = [];
  for (const filter of filters) hosts.push(await bringUp(stack.use(await Ground.make(options.condition)), filter));
  // A router needs up to five seconds to notice a flood.
  await Promise.all(hosts.map((host) => flood(host, "udp", 10_000, 6)));
  const all = [...hosts, { ...(hosts[0] as Flooded), filter: "control", mac: "02:00:00:00:00:fd" }];
  const series = new Map<string, readonly number[]>();
  const seriesOf = (name: string) => series.get(name) ?? [];
  const note = (name: string, value: number) => series.set(name, [...seriesOf(name), value]);

  for (let round = 1; round <= options.rounds && !options.signal.aborted; round++) {
    options.say(`round ${round}`);
    const order = round % 2 === 0 ? all.toReversed() : all;
    for (const host of order.filter((one) => hosts.includes(one)))
      note(`alone ${host.filter}`, await stream(host, options));
    for (const target of targetNames) {
      for (const host of order) {
        // Uses up the bursts of the strangers' budgets.
        await flood(host, target, 0, 0.2);
        note(`rate ${target} ${host.filter}`, await flood(host, target, 0, 0.25));
      }
      const rate = medianOf(seriesOf(`rate ${target} off`));
      for (const host of order) {
        const [carried] = await Promise.all([stream(host, options), flood(host, target, rate, options.seconds)]);
        note(`beside ${target} ${host.filter}`, carried);
      }
    }
  }
  return tableOf((name) => medianOf(seriesOf(name)));
}

const medianOf = (values: readonly number[]) => summaryOf(values)?.median ?? Number.NaN;

async function buildSender(): Promise<void> {
  mkdirSync(here("../../build/bench"), { recursive: true });
  await run("g++", ["-std=c++17", "-O2", here("flood-sender.cc"), "-o", sender], { timeoutMs: 120_000 });
}

async function bringUp(ground: Ground, filter: string): Promise<Flooded> {
  const { host: netns } = ground.places[1];
  // Answers to forged addresses go to a gateway that does not exist.
  await run("ip", ["neighbour", "add", "10.201.0.254", "lladdr", "02:00:00:00:00:fe", "dev", underlayLink], { netns });
  await run("ip", ["route", "add", "default", "via", "10.201.0.254"], { netns });
  const words = [`--flood-filter=${filter}`];
  const way = await ours({ name: filter, what: "", words, path: "sleeve", cipher: "aes-256-gcm" }).start(ground);
  await serve(way, ground);
  return { filter, ground, way, mac: (await getLink(underlayLink, netns))?.mac ?? "" };
}

/** 60 bytes. The checksums hold for every source that `flood-sender.cc` puts in. */
function frameTo(mac: string, address: string, target: Target): string {
  const [protocol, port] = targets[target];
  const hex = (text: string) => Buffer.from(text.replace(/[: ]/g, ""), "hex");
  const addresses = Buffer.from([198, 18, 0, 0, ...address.split(".").map(Number)]);
  const transport = hex(
    target === "tcp"
      ? "8000 0000 00000000 00000000 5002 ffff 0000 0000"
      : `8000 0000 001a 0000 01010000 ${"5a".repeat(14)}`,
  );
  transport.writeUInt16BE(port, 2);
  const ip = Buffer.concat([hex("4500 0000 0000 4000 4000 0000"), addresses]);
  ip.writeUInt16BE(ip.length + transport.length, 2);
  ip.writeUInt8(protocol, 9);
  ip.writeUInt16BE(checksumOf(ip), 10);
  if (target === "tcp")
    transport.writeUInt16BE(checksumOf(Buffer.concat([addresses, hex("0006 0014"), transport])), 16);
  return Buffer.concat([hex(`${mac} 02:00:00:00:00:fe 0800`), ip, transport], 60).toString("hex");
}

/** RFC 1071. */
function checksumOf(bytes: Buffer): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  return 0xffff - (sum % 0xffff);
}

/** Returns the packets a second that were sent. `rate`: 0 is no limit. */
async function flood({ ground, mac }: Flooded, target: Target, rate: number, seconds: number): Promise<number> {
  const [from, to] = ground.places;
  const words = [underlayLink, String(rate), String(seconds), frameTo(mac, to.address, target)];
  const { stdout } = await runPrioritized(sender, words, { netns: from.host, timeoutMs: 1_000 * (seconds + 20) });
  // The flood's entries would slow the next figure.
  await run("conntrack", ["--flush"], { netns: to.host });
  return Number(stdout);
}

/** Gbit/s. A stream that fails has carried nothing. */
async function stream({ way }: Flooded, { seconds, condition }: FloodOptions): Promise<number> {
  return (await measure(way, { seconds, condition, figures: ["tcp1"] })).tcp1 ?? 0;
}

function tableOf(median: (name: string) => number): string {
  const row = (name: string, digits: number, cell: (column: string) => number) =>
    name.padEnd(52) +
    columns
      .map((column) =>
        cell(column)
          .toFixed(digits)
          .replace(/NaN|Infinity/, "-")
          .padStart(10),
      )
      .join("");
  const rowsOf = (target: Target) => {
    const rate = (column: string) => median(`rate ${target} ${column}`);
    // On veth the sender's core does the host's work, too.
    const micros = (column: string) => 1e6 / rate(column) - 1e6 / rate("control");
    const alone = (column: string) => median(`alone ${column === "control" ? "off" : column}`);
    const lost = (column: string) => 100 * (1 - median(`beside ${target} ${column}`) / alone(column));
    return [
      `\n${target}, port ${targets[target][1]}`,
      row("  the most that one core sends, kpps", 0, (column) => rate(column) / 1_000),
      row("  the host's time for a packet, us", 2, micros),
      row("  a flood that takes a tenth of a core, kpps", 0, (column) => 100 / Math.max(0, micros(column))),
      row(`  the stream loses beside ${(rate("off") / 1_000).toFixed(0)} kpps, %`, 0, lost),
      row("  of which beyond the control", 0, (column) => lost(column) - lost("control")),
    ];
  };
  return [
    "--flood-filter".padEnd(52) + columns.map((column) => column.padStart(10)).join(""),
    row("the stream between floods, Gbit/s", 2, (column) => median(`alone ${column}`)),
    ...targetNames.flatMap(rowsOf),
  ].join("\n");
}
