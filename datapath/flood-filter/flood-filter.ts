/**
 * Keeps the flood filter (flood-filter-rules.ts, flood-filter-xdp.ts) informed of this host's sessions and peers.
 * If the filter cannot be updated it is removed, because an outdated filter would treat peers as strangers.
 */

import type { FloodFilterView } from "../../api/status.ts";
import type { Controller, Controllers } from "../../base/controller.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { type Input, Revision } from "../../base/input.ts";
import { isIp } from "../../base/ip.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { listCounters, listElements, readCounter } from "../../host/nftables/listing.ts";
import type { Task } from "../../host/system/periodic.ts";
import { ownAddresses, type UnderlayDevice } from "../../host/underlay/underlay-devices.ts";
import type { FastPathKernel } from "../fast-path-types.ts";
import type { FastPathSettings } from "../kernel/fast-path.ts";
import { guardTable, setsOf } from "../kernel/fast-path-rules.ts";
import type { FromProcess, ToProcess } from "../process-messages.ts";
import { sessionLifetimeMs } from "../session.ts";
import {
  type FloodPorts,
  floodCounters,
  floodedSets,
  floodFilterLeaseMs,
  floodRules,
  floodTable,
  type Known,
} from "./flood-filter-rules.ts";
import { XdpFilter } from "./flood-filter-xdp.ts";

/** How often the counter that reveals a flood is polled. The kernel sends no event when a counter grows. */
const checkEveryMs = 5_000;
/** How long dropping continues after the last sign of a flood, so that a flood that resumes is dropped at once. */
const keepDroppingMs = 10 * 60_000;
const owner = "flood filter";
const formerNeighboursMax = 1_024;

/** Removes the filter's rules. It never throws: rules that remain stop dropping by themselves after `floodFilterLeaseMs`. */
export async function removeFloodFilter(kernel: Kernel): Promise<void> {
  await kernel.set(owner, { tables: [{ ...floodTable, chains: [] }] }).catch(() => ignoreError("flood-rules-expire"));
}

/** Increases three times per `floodFilterLeaseMs`. Each new revision of the rules renews their lease. */
const leaseRevision = () => Math.floor((3 * performance.now()) / floodFilterLeaseMs);

interface FloodFilterDeps {
  readonly kernel: Kernel;
  readonly controllers: Pick<Controllers, "add">;
  readonly event: (event: EventOutput) => void;
}

export class FloodFilter {
  readonly name = "flood filter";
  readonly tasks: readonly Task[] = [{ everyMs: checkEveryMs, run: () => this.#check() }];
  readonly #kernel: Kernel;
  readonly #mode: FloodFilterView["mode"];
  readonly #vxlanPort: number;
  readonly #report: (event: EventOutput) => void;
  /**
   * For each session's local index, the time by which the session has certainly ended. Entries need this expiry,
   * because the datapath process removes some sessions without a command from the router.
   */
  readonly #sessions = new Map<number, Millis>();
  #probeIndexes: readonly number[] = [];
  /** Whether the datapath process has reported the sessions that it has from an earlier router. */
  #isComplete = false;
  /** The addresses of control connections, by peer. */
  readonly #neighbours = new Map<PeerKey, string>();
  /**
   * The addresses of ended control connections, oldest first. They do not count as strangers, because a peer behind a
   * NAT must be able to reconnect by itself even during a SYN flood.
   */
  readonly #formerNeighbours = new Map<string, true>();
  #fastPath: FastPathKernel | undefined;
  /**
   * The addresses from which the fast path's nftables rules accepted VXLAN when these rules were last read. They
   * include addresses that an earlier router added.
   */
  #guarded: readonly string[] = [];
  #ports: FloodPorts;
  #devices: readonly UnderlayDevice[] = [];
  #own: ReadonlySet<string> | undefined;
  /** Follows the host's addresses, which only the XDP program needs. `#own` is as of `#hostRevision`. */
  readonly #hostChanges: Input<number> | undefined;
  #hostRevision = 0;
  /** The `leaseRevision` of the rules in the kernel. */
  #revision = -1;
  /** The table's counter `excess` at the last check. */
  #excess = 0;
  /** The time until which strangers' packets are rate-limited. Undefined if there is no flood. */
  #dropsUntil: Millis | undefined;
  #xdp: XdpFilter | undefined;
  #problems: { rules?: string; xdp?: string } = {};
  #isClosed = false;
  /** Advances when the filter may be outdated. */
  readonly #changes = new Revision();
  readonly #controller: Controller;

  constructor(deps: FloodFilterDeps, mode: FloodFilterView["mode"], { controlPort, port }: FastPathSettings) {
    this.#controller = deps.controllers.add({
      name: "the flood filter",
      warningKind: "connections",
      enforces: [],
      inputs: { changes: this.#changes },
      apply: () => this.#write(),
    });
    this.#kernel = deps.kernel;
    this.#mode = mode;
    this.#hostChanges = mode === "xdp" ? deps.kernel.changes(({ host }) => host) : undefined;
    this.#report = deps.event;
    this.#vxlanPort = port;
    this.#ports = { control: controlPort, vxlan: undefined };
  }

  /**
   * Removes the earlier router's filter, which would not learn new sessions. Call it before connecting the datapath.
   */
  async begin(): Promise<void> {
    await removeFloodFilter(this.#kernel);
    await this.#controller.start();
  }

  /** Observes a message to or from the datapath process, to learn the indexes of sessions and probes. */
  message(message: FromProcess | ToProcess): void {
    if (message.kind === "probe-indexes") {
      this.#probeIndexes = message.indexes;
      this.#changes.advance();
    }
    if (message.kind !== "state" && message.kind !== "sessions") return;
    const [added, removed] = message.kind === "state" ? [message.sessions, []] : [message.set, message.remove];
    for (const index of removed) this.#sessions.delete(index);
    for (const { localIndex } of added) this.#sessions.set(localIndex, performance.now() + sessionLifetimeMs);
    this.#isComplete ||= message.kind === "state";
    this.#changes.advance();
  }

  /** Records a new control connection, so that its remote `address` does not count as a stranger. */
  neighbourUp(peer: PeerKey, address: string): void {
    this.#neighbours.set(peer, address.replace(/%.*/, ""));
    this.#changes.advance();
  }

  neighbourDown(peer: PeerKey): void {
    const address = this.#neighbours.get(peer);
    if (address === undefined) return;
    this.#neighbours.delete(peer);
    setLatest(this.#formerNeighbours, address, true, formerNeighboursMax);
    this.#changes.advance();
  }

  fastPath(kernel: FastPathKernel): void {
    this.#fastPath = kernel;
    this.#changes.advance();
  }

  underlay(devices: readonly UnderlayDevice[]): void {
    this.#devices = devices;
    this.#own = undefined;
    this.#changes.advance();
  }

  async view(): Promise<FloodFilterView> {
    const [counters, ...flooded] = await Promise.all([
      listCounters(floodTable),
      ...floodedSets.map((set) => listElements(floodTable, set)),
    ]).catch(fallBackTo([undefined] as const, "flood-counters-are-unreadable"));
    return {
      mode: this.#mode,
      xdpInterfaces: this.#devices.filter((device) => this.#xdp?.runsOn(device)).map(({ name }) => name),
      problem: this.#problems.rules ?? this.#problems.xdp ?? null,
      flooded: flooded.flatMap((elements) => (elements ?? []).map(({ key }) => String(key[0]))),
      dropped: (counters?.get(floodCounters.dropped)?.packets ?? 0) + (this.#xdp?.dropped() ?? 0),
    };
  }

  /**
   * Stops updates and the XDP program. If another router takes over, the nftables rules keep protecting the datapath
   * process for up to `floodFilterLeaseMs`. Otherwise they are removed, which closing the reconciler waits for.
   */
  close(isFinal: boolean): void {
    this.#isClosed = true;
    this.#closeXdp();
    if (isFinal) void removeFloodFilter(this.#kernel);
  }

  /** Looks for a flood, and has the filter written if it is outdated or its lease must be renewed. */
  async #check(): Promise<void> {
    if (this.#mode === "off") return;
    if (this.#hostChanges !== undefined && this.#hostChanges.get() !== this.#hostRevision) {
      this.#hostRevision = this.#hostChanges.get();
      this.#own = undefined;
      this.#changes.advance();
    }
    const wasDropping = this.#dropsUntil !== undefined;
    await this.#detectFlood();
    const hasFloodChanged = wasDropping !== (this.#dropsUntil !== undefined);
    const isIncomplete = this.#problems.rules !== undefined || this.#missesGuard;
    if (hasFloodChanged || isIncomplete || leaseRevision() !== this.#revision) this.#changes.advance();
  }

  /**
   * The guard is the fast path's set of rules that accept VXLAN only from agreed peers. If it seemed absent, it may not
   * have been written yet, or was briefly removed.
   */
  get #missesGuard(): boolean {
    return this.#ports.vxlan === undefined && (this.#fastPath?.peers.length ?? 0) > 0;
  }

  async #detectFlood(): Promise<void> {
    const excess = (await readCounter(floodTable, floodCounters.excess))?.packets ?? 0;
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

  /** Writes the filter to the kernel. The host works without it, so a failure is only recorded in `#problems`. */
  async #write(): Promise<void> {
    if (this.#mode === "off" || !this.#isComplete || this.#isClosed) return;
    const revision = leaseRevision();
    if (revision !== this.#revision || this.#missesGuard) await this.#readGuard();
    this.#revision = revision;
    if (this.#isClosed) return;
    const known = this.#known();
    if (this.#mode === "xdp") this.#writeXdp(known);
    try {
      const table = floodRules(this.#ports, known, this.#dropsUntil !== undefined, revision);
      await this.#kernel.set(owner, { tables: [table] });
      delete this.#problems.rules;
    } catch (error) {
      this.#problems.rules = (error as Error).message;
      await removeFloodFilter(this.#kernel);
    }
  }

  /** Reads the senders that the fast path's guard rules accept. The VXLAN port is ours only while these rules exist. */
  async #readGuard(): Promise<void> {
    const lists = Object.values(setsOf).map(({ senders }) =>
      listElements(guardTable, senders).catch(fallBackTo(undefined, "vxlan-guard-is-unreadable")),
    );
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
      // Loading the XDP program failed before. Do not retry until the host's addresses or interfaces change.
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
