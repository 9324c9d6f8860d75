/** Knows which hosts enforce the mesh's restrictions. It keeps each host's last answer for each kind of restriction. */
import type { RecordVersionView } from "../../api/barrier.ts";
import type { EnforcementView } from "../../api/enforcement.ts";
import { barrierFailureText } from "../../base/barrier.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input } from "../../base/input.ts";
import { type RestrictionKind, restrictionKinds } from "../../base/restriction-kinds.ts";
import type { Millis } from "../../base/time.ts";
import { previousKeyOf } from "../../mesh/members/member-records.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import type { AskOptions, EnforcementDeps, HostOutcome } from "./deps.ts";
import { explainEnforcement } from "./explanation.ts";

interface Answer {
  /** The records that the question named. The answer is void once the current records are others. */
  readonly records: readonly RecordVersionView[];
  readonly outcome: HostOutcome;
}

interface Selection {
  /** The default is `Enforcement.kindsInUse`. */
  readonly kinds?: readonly RestrictionKind[] | undefined;
  /** The default is all members. */
  readonly includes?: (host: PeerKey, kind: RestrictionKind) => boolean;
}

interface WaitOptions extends Pick<AskOptions, "signal" | "isComplete"> {
  /**
   * Whether to check that hosts which do not answer are still there. Otherwise a host that has lost its power counts as
   * reachable for up to 90 s.
   */
  readonly checksSilent?: boolean;
}

const checkAfterMs: Millis = 1_000;
const unreachable: HostOutcome = { state: "unreachable", reasons: [] };
/** The order in which a host's outcomes for several kinds decide its row in the report. */
const worstFirst = ["failed", "pending", undefined, "unreachable", "applied"] as const;

export class Enforcement {
  readonly #deps: EnforcementDeps;
  readonly #members: Input<readonly HostStatus[]>;
  readonly #answers = new Map<PeerKey, Map<RestrictionKind, Answer>>();

  constructor(deps: EnforcementDeps) {
    this.#deps = deps;
    this.#members = derived({ members: deps.revisions.members }, () =>
      deps.members().hosts.filter(({ state }) => state !== "removed"),
    );
  }

  /**
   * Whether the host is reachable, and has confirmed that it enforces the current records of this kind. It sends
   * nothing. Only admins ask by themselves, and a host can fail after it has confirmed, so call `ask` first if a user
   * is waiting for the result.
   */
  isEnforcedBy(host: PeerKey, kind: RestrictionKind): boolean {
    return this.#outcomeOf(host, kind)?.state === "applied";
  }

  /** Returns the kinds of restriction that the mesh has records of. A single admin enforces its invitations alone. */
  kindsInUse(): readonly RestrictionKind[] {
    return restrictionKinds.filter(
      (kind) =>
        this.#deps.restrictions[kind].get().length > 0 && (kind !== "invitations" || this.#hostsOf(kind).length > 1),
    );
  }

  /**
   * Asks the reachable hosts now, and repeats the question to pending ones for `timeoutMs`. A silent host adds up to
   * 2 s. Returns the report on the records as they were at the call. It never rejects.
   */
  async ask(selection: Selection, timeoutMs: Millis, options: WaitOptions = {}): Promise<EnforcementView> {
    const { restrictions, clock, check, ask } = this.#deps;
    const { kinds = this.kindsInUse(), includes = () => true } = selection;
    const outcomes = new Map(kinds.map((kind) => [kind, new Map<PeerKey, HostOutcome>()]));
    const silent = new Set<PeerKey>();
    const askAbout = (kind: RestrictionKind) => {
      const records = restrictions[kind].get();
      const hosts = this.#hostsOf(kind).filter((host) => this.#isReachable(host) && includes(host, kind));
      for (const host of hosts) silent.add(host);
      const onOutcome = (host: PeerKey, outcome: HostOutcome) => {
        silent.delete(host);
        outcomes.get(kind)?.set(host, this.#keep(host, kind, { records, outcome }));
      };
      return ask(hosts, records, timeoutMs, { ...options, kind, onOutcome });
    };
    const cancel = options.checksSilent ? clock.after(checkAfterMs, () => check([...silent])) : undefined;
    await Promise.all(kinds.map(askAbout));
    cancel?.();
    // A host that has joined or returned during the wait was not asked.
    return this.#reportOf({ kinds, includes }, (host, kind) => outcomes.get(kind)?.get(host) ?? unreachable);
  }

  /** Builds the report from the last answers. O(hosts). */
  report(selection: Selection = {}): EnforcementView {
    return this.#reportOf(selection, (host, kind) => this.#outcomeOf(host, kind));
  }

  #reportOf(
    { kinds = this.kindsInUse(), includes = () => true }: Selection,
    outcomeOf: (host: PeerKey, kind: RestrictionKind) => HostOutcome | undefined,
  ): EnforcementView {
    const { members, isAdmin, self, store } = this.#deps;
    const hasNewKey = previousKeyOf(store) !== undefined;
    const circumstances = { isAdmin: isAdmin(self), hasNewKey, isOtherKeySeen: hasNewKey && members().otherKeySeen };
    const rank = (outcome: HostOutcome | undefined) => worstFirst.indexOf(outcome?.state);
    const hosts = this.#members
      .get()
      .flatMap((host) => {
        const { peer, id, name } = host;
        const own = kinds.filter((kind) => mustEnforce(host, kind) && includes(peer, kind));
        if (own.length === 0) return [];
        const worst = own.map((kind) => outcomeOf(peer, kind)).reduce((a, b) => (rank(b) < rank(a) ? b : a));
        return { id, name, ...explainEnforcement(worst, { ...circumstances, name }) };
      })
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return { kinds, enforced: hosts.every(({ state }) => state === "enforced" || state === "offline"), hosts };
  }

  /** Forgets the answers of hosts that are not reachable. Such a host may return with another disk or kernel. */
  forgetAbsent(): void {
    for (const host of this.#answers.keys()) if (!this.#isReachable(host)) this.#answers.delete(host);
  }

  #isReachable(host: PeerKey): boolean {
    return host === this.#deps.self || this.#deps.present().has(host);
  }

  #hostsOf(kind: RestrictionKind): readonly PeerKey[] {
    return this.#members.get().flatMap((host) => (mustEnforce(host, kind) ? host.peer : []));
  }

  /** Returns undefined if the host has not been asked about the current records. */
  #outcomeOf(host: PeerKey, kind: RestrictionKind): HostOutcome | undefined {
    const { self, barrier, restrictions } = this.#deps;
    if (!this.#isReachable(host)) return unreachable;
    const failures = host === self ? barrier.failures(kind) : [];
    if (failures.length > 0) return { state: "failed", reasons: failures.map(barrierFailureText) };
    const answer = this.#answers.get(host)?.get(kind);
    const isCurrent = answer?.records === restrictions[kind].get();
    // This host's failure has ended, or it would have been found above.
    return isCurrent && !(host === self && answer.outcome.state === "failed") ? answer.outcome : undefined;
  }

  /** Remembers an answer about the current records. Returns what is known about the host after it. */
  #keep(host: PeerKey, kind: RestrictionKind, answer: Answer): HostOutcome {
    const { records, outcome } = answer;
    if (outcome.state === "unreachable" || records !== this.#deps.restrictions[kind].get()) return outcome;
    // A host that is busy with other work, or whose router restarts, keeps the rules that it has confirmed.
    const isUndecided = outcome.state === "pending" && (outcome.cause === undefined || outcome.cause === "silent");
    if (isUndecided && this.isEnforcedBy(host, kind)) return { state: "applied", reasons: [] };
    this.#answers.getOrInsertComputed(host, () => new Map()).set(kind, answer);
    return outcome;
  }
}

function mustEnforce({ state }: HostStatus, kind: RestrictionKind): boolean {
  return kind !== "invitations" || state === "admin";
}
