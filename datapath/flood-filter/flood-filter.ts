/**
 * Keeps the flood filter (`datapath/flood-filter/flood-filter-rules.ts`, `datapath/flood-filter/flood-filter-xdp.ts`) informed of this host's sessions and peers. A filter
 * that cannot be written is removed, because an outdated one would treat peers as strangers.
 */

import type { FloodFilterView } from "../../api/status.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { isIp } from "../../base/ip.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { kernelOf } from "../../host/kernel/reconciler.ts";
import { listCounters, listElements } from "../../host/nftables/listing.ts";
import type { Task } from "../../host/periodic.ts";
import { coalesced } from "../../host/serialize.ts";
import { ownAddresses, type UnderlayDevice } from "../../host/underlay-devices.ts";
import type { FastPathKernel } from "../fast-path-types.ts";
import type { FastPathSettings } from "../kernel/fast-path.ts";
import { guardTable, setsOf } from "../kernel/fast-path-rules.ts";
import type { FromProcess, ToProcess } from "../process-messages.ts";
import { sessionLifetimeMs } from "../session.ts";
import {
  type FloodPorts,
  floodCounters,
  floodedSets,
  floodRules,
  floodTable,
  type Known,
  leaseMs,
} from "./flood-filter-rules.ts";
import { XdpFilter } from "./flood-filter-xdp.ts";

/** The kernel does not announce that a counter has grown. */
const checkEveryMs = 5_000;
/** How long dropping continues after the last sign of a flood, so that one that returns is dropped at once. */
const keepDroppingMs = 10 * 60_000;
const owner = "flood filter";
const formerNeighboursMax = 1_024;

/** Never throws: rules that remain stop dropping when their lease ends. */
export async function removeFloodFilter(): Promise<void> {
  await kernelOf()
    .set(owner, { tables: [{ ...floodTable, chains: [] }] })
    .catch(() => ignoreError("flood-rules-expire"));
}

export class FloodFilter {
  readonly name = "flood filter";
  readonly tasks: readonly Task[] = [
    {
      everyMs: checkEveryMs,
      run: async ({ host }) => {
        if (this.#mode === "off") return;
        if (host) this.#own = undefined;
        await this.#detectFlood();
        await this.#write();
      },
    },
  ];
  readonly #mode: FloodFilterView["mode"];
  readonly #vxlanPort: number;
  readonly #report: (event: EventOutput) => void;
  /** When each session of the datapath process ends at the latest, by local index. The process removes some by itself. */
  readonly #sessions = new Map<number, Millis>();
  #probeIndexes: readonly number[] = [];
  /** The datapath process has reported the sessions of the earlier router. */
  #isComplete = false;
  /** The addresses of control connections, by peer. */
  readonly #neighbours = new Map<PeerKey, string>();
  /** Addresses of ended connections, oldest first. A peer behind a NAT must dial again itself, also during a flood of SYNs. */
  readonly #formerNeighbours = new Map<string, true>();
  #fastPath: FastPathKernel | undefined;
  /** Senders that the fast path's guard accepted at the last complete write. After a restart they are the earlier router's. */
  #guarded: readonly string[] = [];
  #ports: FloodPorts;
  #devices: readonly UnderlayDevice[] = [];
  #own: ReadonlySet<string> | undefined;
  /** Grows three times in the length of a lease, and each time renews it. */
  #revision = -1;
  /** The table's counter `excess` at the last check. */
  #excess = 0;
  /** Undefined: there is no flood. */
  #dropsUntil: Millis | undefined;
  #xdp: XdpFilter | undefined;
  #problems: { rules?: string; xdp?: string } = {};
  #isClosed = false;
  readonly #write = coalesced(() => this.#writeNow());

  constructor(
    mode: FloodFilterView["mode"],
    { controlPort, port }: FastPathSettings,
    report: (event: EventOutput) => void,
  ) {
    this.#mode = mode;
    this.#report = report;
    this.#vxlanPort = port;
    this.#ports = { control: controlPort, vxlan: undefined };
  }

  /** Before the datapath process is connected: the earlier router's table does not learn the new sessions. */
  async begin(): Promise<void> {
    await removeFloodFilter();
  }

  /** A message from the datapath process, or to it. */
  message(message: FromProcess | ToProcess): void {
    if (message.kind === "probe-indexes") {
      this.#probeIndexes = message.indexes;
      void this.#write();
    }
    if (message.kind !== "state" && message.kind !== "sessions") return;
    const [added, removed] = message.kind === "state" ? [message.sessions, []] : [message.set, message.remove];
    for (const index of removed) this.#sessions.delete(index);
    for (const { localIndex } of added) this.#sessions.set(localIndex, performance.now() + sessionLifetimeMs);
    this.#isComplete ||= message.kind === "state";
    void this.#write();
  }

  /** `address`: the remote address of the control connection. */
  neighbourUp(peer: PeerKey, address: string): void {
    this.#neighbours.set(peer, address.replace(/%.*/, ""));
    void this.#write();
  }

  neighbourDown(peer: PeerKey): void {
    const address = this.#neighbours.get(peer);
    if (address === undefined) return;
    this.#neighbours.delete(peer);
    setLatest(this.#formerNeighbours, address, true, formerNeighboursMax);
    void this.#write();
  }

  fastPath(kernel: FastPathKernel): void {
    this.#fastPath = kernel;
    void this.#write();
  }

  underlay(devices: readonly UnderlayDevice[]): void {
    this.#devices = devices;
    this.#own = undefined;
    void this.#write();
  }

  async view(): Promise<FloodFilterView> {
    const [counters, ...flooded] = await Promise.all([
      listCounters(floodTable),
      ...floodedSets.map((set) => listElements(floodTable, set)),
    ]).catch(() => [undefined] as const);
    return {
      mode: this.#mode,
      xdpInterfaces: this.#devices.filter((device) => this.#xdp?.runsOn(device)).map(({ name }) => name),
      problem: this.#problems.rules ?? this.#problems.xdp ?? null,
      flooded: flooded.flatMap((elements) => (elements ?? []).map(({ key }) => String(key[0]))),
      dropped: (counters?.get(floodCounters.dropped)?.packets ?? 0) + (this.#xdp?.dropped() ?? 0),
    };
  }

  /** The rules stay for the datapath process, and drop a flood until their lease ends. */
  close(): void {
    this.#isClosed = true;
    this.#closeXdp();
  }

  async #detectFlood(): Promise<void> {
    const excess = (await listCounters(floodTable))?.get(floodCounters.excess)?.packets ?? 0;
    const now = performance.now();
    if (excess > 0 && excess !== this.#excess) {
      if (this.#dropsUntil === undefined) this.#report(event("warn", "flood-began"));
      this.#dropsUntil = now + keepDroppingMs;
    } else if (this.#dropsUntil !== undefined && this.#dropsUntil < now) {
      this.#dropsUntil = undefined;
      this.#report(event("info", "flood-ended"));
    }
    this.#excess = excess;
  }

  /** Never throws. */
  async #writeNow(): Promise<void> {
    if (this.#mode === "off" || !this.#isComplete || this.#isClosed) return;
    const revision = Math.floor((3 * performance.now()) / leaseMs);
    // The last reading may have come before the guard was written, or just after another program had removed it.
    const missesGuard = this.#ports.vxlan === undefined && (this.#fastPath?.peers.length ?? 0) > 0;
    if (revision !== this.#revision || missesGuard) await this.#readGuard();
    this.#revision = revision;
    if (this.#isClosed) return;
    const known = this.#known();
    if (this.#mode === "xdp") this.#writeXdp(known);
    try {
      const table = floodRules(this.#ports, known, this.#dropsUntil !== undefined);
      await kernelOf().set(owner, { tables: [{ ...table, revision }] });
      delete this.#problems.rules;
    } catch (error) {
      this.#problems.rules = (error as Error).message;
      await removeFloodFilter();
    }
  }

  /** The VXLAN port is ours only while the guard exists. */
  async #readGuard(): Promise<void> {
    const lists = Object.values(setsOf).map(({ senders }) => listElements(guardTable, senders).catch(() => undefined));
    const senders = await Promise.all(lists);
    this.#guarded = senders.flatMap((elements) => (elements ?? []).map(({ key }) => String(key[0])));
    this.#ports = { ...this.#ports, vxlan: senders.includes(undefined) ? undefined : this.#vxlanPort };
  }

  #known(): Known {
    const now = performance.now();
    for (const [index, endsAt] of this.#sessions) if (endsAt < now) this.#sessions.delete(index);
    const fast = this.#fastPath?.peers.map(({ address }) => address) ?? [];
    const peers = [...this.#neighbours.values(), ...this.#formerNeighbours.keys(), ...fast, ...this.#guarded];
    return { sessions: new Set([...this.#sessions.keys(), ...this.#probeIndexes]), peers: new Set(peers.filter(isIp)) };
  }

  #writeXdp(known: Known): void {
    try {
      const isNew = this.#own === undefined;
      // It failed, and the host has not changed since.
      if (this.#xdp === undefined && !isNew) return;
      this.#own ??= new Set(ownAddresses());
      this.#xdp ??= new XdpFilter();
      this.#xdp.write(this.#ports, known, this.#own);
      if (!isNew) return;
      const refusals = this.#xdp.attach(this.#devices);
      if (refusals.length === 0) delete this.#problems.xdp;
      else this.#problems.xdp = refusals.join("; ");
    } catch (error) {
      this.#closeXdp();
      this.#problems.xdp = (error as Error).message.split("\n")[0] as string;
    }
  }

  #closeXdp(): void {
    this.#xdp?.close();
    this.#xdp = undefined;
  }
}
