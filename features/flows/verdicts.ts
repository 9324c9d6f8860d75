/**
 * Gives a flow the verdict of `decide`, by the state at the time of its packets
 * (features/flows/README.md#names-verdicts-and-drops). It asks no other host.
 */
import type { DecisionProtocol } from "../../api/decision.ts";
import type { FlowView } from "../../api/mesh-map.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { DialledConnection } from "../decision/connection.ts";
import { type Decision, decide } from "../decision/decide.ts";
import type { Decisions } from "../decision/feature.ts";
import type { Stop } from "../decision/model.ts";
import { containerAt } from "../decision/origin.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import type { FeatureContext } from "../feature.ts";
import type { FlowKey } from "./flow-counters.ts";
import type { ResolvedFlowEnd, ResolvedFlowEnds } from "./holders.ts";
import { verdictLacking } from "./missing-entries.ts";
import { protocolName } from "./protocols.ts";

/** The verdict on a flow whose packets do not show that it has passed. */
export type FlowVerdict = Pick<FlowView, "verdict" | "reason" | "policies" | "missing" | "remedy">;

export interface FlowEvaluation extends FlowVerdict {
  /**
   * Marks a denial by another host. This host cannot know which rules were in force there when the packet arrived, so
   * the denial stands only if the server stays silent.
   */
  readonly needsSilence?: boolean;
}

export interface VerdictsDeps extends Pick<FeatureContext, "self" | "mac" | "clock"> {
  readonly decisions: Pick<Decisions, "local" | "capture" | "originAt">;
  /** The names for which a container got an address from the DNS server, the latest first. */
  resolvedNames(containerId: string, address: string): readonly string[];
}

const unknown: FlowVerdict = { verdict: "unknown", reason: "host_facts", policies: [] };
export const unenforced: FlowVerdict = { verdict: "unknown", reason: "enforcement", policies: [] };
const protocols: Readonly<Record<string, DecisionProtocol>> = { tcp: "tcp", udp: "udp", sctp: "sctp" };

export class FlowVerdicts {
  /** How long the last snapshot took. */
  captureMs: Millis = 0;
  readonly #deps: VerdictsDeps;
  /** Each state since shortly before the last reading of the counters, oldest first. */
  #history: readonly { readonly since: Millis; readonly snapshot: Snapshot }[] = [];
  /** The time of the first change that the history lacks. */
  #changedAt: Millis | undefined = 0;

  constructor(deps: VerdictsDeps) {
    this.#deps = deps;
  }

  /** Notes that the state has changed. O(1). */
  noteChange(): void {
    this.#changedAt ??= this.#deps.clock.now();
  }

  /** Drops the states that ended before `time`, except the last, which still knows the containers that have just left. */
  forgetBefore(time: Millis): void {
    this.#history = this.#history.slice(Math.max(0, this.#indexAt(time) - 1));
  }

  get snapshotCount(): number {
    return this.#history.length;
  }

  /** Adds the present state to the history if it has changed. */
  capture(): void {
    if (this.#changedAt === undefined) return;
    const { clock, decisions } = this.#deps;
    const beganAt = clock.now();
    this.#history = [...this.#history, { since: this.#changedAt, snapshot: decisions.capture() }];
    this.captureMs = clock.now() - beganAt;
    this.#changedAt = undefined;
  }

  /**
   * Captures the present state, and returns the function that judges one reading's flows.
   * @param isSliced whether the state may change while that function is in use
   */
  evaluate(isSliced: boolean): (flow: FlowKey, ends: ResolvedFlowEnds, time: Millis) => FlowEvaluation {
    this.capture();
    // The present state is read afresh, because some facts change without a notification, such as resolved addresses.
    const present = isSliced ? this.#deps.decisions.capture() : this.#deps.decisions.local();
    const snapshots = [...this.#history.slice(0, -1).map(({ snapshot }) => snapshot), present];
    const indexAt = (time: Millis) => Math.min(this.#indexAt(time), snapshots.length - 1);
    return (flow, ends, time) => this.#verdictOn(this.#snapshotFor(snapshots, indexAt(time), ends), flow, ends);
  }

  #indexAt(time: Millis): number {
    return Math.max(
      0,
      this.#history.findLastIndex(({ since }) => since <= time),
    );
  }

  /**
   * Returns the snapshot at the index, or the nearest one that has the flow's containers, because a snapshot sums up
   * the changes of a short interval. A later snapshot may not supply another host's container: until its labels arrive,
   * the rules really treat it as a stranger.
   */
  #snapshotFor(snapshots: readonly Snapshot[], index: number, { from, to }: ResolvedFlowEnds): Snapshot {
    const then = snapshots[index] as Snapshot;
    const lacks = (snapshot: Snapshot, { type, id, address }: ResolvedFlowEnd) =>
      type === "container" && address !== null && containerAt(snapshot, address)?.id !== id;
    const missing = [from, to].filter((end) => lacks(then, end));
    if (missing.length === 0) return then;
    const later = missing.every(({ host }) => host === this.#deps.mac) ? snapshots.slice(index + 1) : [];
    const others = [...snapshots.slice(0, index).reverse(), ...later];
    return others.find((snapshot) => !lacks(snapshot, from) && !lacks(snapshot, to)) ?? then;
  }

  #verdictOn(
    snapshot: Snapshot,
    { client, server, protocol: number, port }: FlowKey,
    ends: ResolvedFlowEnds,
  ): FlowEvaluation {
    const { self, decisions } = this.#deps;
    const name = protocolName(number);
    const protocol = (port === undefined ? undefined : protocols[name]) ?? (name.startsWith("icmp") ? "icmp" : "other");
    const origin = decisions.originAt(snapshot, client, server);
    const names = ends.from.id === undefined ? [] : this.#deps.resolvedNames(ends.from.id, server);
    const connection: DialledConnection = { ...origin, to: server, protocol, port, names, seenAt: self };
    const verdictOn = (asked: DialledConnection) => {
      const decision = decide(snapshot, asked);
      const start = asked.from.kind === "container" ? asked.from.endpoint.host : asked.from.host;
      // The packet was counted here, so a walk that misses this host has not followed it.
      const isFollowed = start === self || decision.hops.some(({ host }) => host.key === self);
      return isFollowed ? verdictOf(decision, protocol, self) : unknown;
    };
    // Packets are counted after destination NAT. They may have come through a published port if an outsider reaches a
    // container, or if anyone reaches a container's address on its runtime's bridge.
    const { from } = origin;
    const reached = containerAt(snapshot, server);
    const isOnMesh = [...(reached?.addresses ?? []), ...(reached?.floating ?? [])].includes(server);
    if (reached === undefined || (isOnMesh && from.kind !== "outside")) return verdictOn(connection);
    const here = from.kind === "outside" ? { ...from, host: self } : from;
    const translated = verdictOn({ ...connection, from: here, wasTranslated: true });
    if (ends.from.type === "internet") return translated;
    const direct = verdictOn(connection);
    if (direct.verdict !== "denied") return direct;
    return translated.verdict === "denied" ? translated : { ...unknown, policies: translated.policies };
  }
}

function verdictOf(decision: Decision, protocol: DecisionProtocol, self: PeerKey): FlowEvaluation {
  const denying = decision.policies.find(({ allowed }) => !allowed);
  const policies = denying?.policies ?? [...new Set(decision.policies.flatMap((finding) => finding.policies))];
  if (decision.verdict === "allowed") return { verdict: "allowed", policies: denying ? [] : policies };
  const byPolicy = denying && (`policy_${denying.direction}` as const);
  const denial = decision.verdict === "denied" ? decision.reason : (decision.expected?.reason ?? byPolicy);
  if (denial === undefined) return { verdict: "unknown", reason: decision.reason, policies };
  const stop = decision.verdict === "unknown" ? (decision.expected ?? decision) : decision;
  const { key, isReachable } = stop.host;
  const needsSilence = key !== self;
  // A server answers a SYN or a ping even if no program listens, so silence confirms another host's denial. It proves
  // nothing if that host is offline, or if this host is the one whose rules have failed.
  const isSilenceProof = needsSilence && isReachable && (protocol === "tcp" || protocol === "icmp");
  if (decision.verdict === "unknown" && !isSilenceProof) return unenforced;
  return {
    verdict: "denied",
    reason: denial,
    policies: denial === byPolicy ? policies : [],
    needsSilence,
    ...remedyOf(stop),
  };
}

function remedyOf(stop: Stop): Pick<FlowVerdict, "missing" | "remedy"> {
  // The remedy of an unknown verdict only says how to find out more.
  if (stop.verdict === "unknown") return {};
  if (stop.missing !== undefined) return verdictLacking(stop.missing);
  return stop.remedy === undefined ? {} : { remedy: stop.remedy };
}
