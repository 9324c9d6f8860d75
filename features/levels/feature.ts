/**
 * Announces this host's feature level, and finds and reports the admins' records that it cannot read
 * (docs/design/compatibility.md#feature-levels). Policies and membership block the traffic that these could affect.
 */

import { isDeepStrictEqual } from "node:util";
import { featureLevel, firstLevel, type PendingRecord, refuseOutdated } from "../../api/feature-level.ts";
import type { Activity } from "../../base/barrier.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Revision } from "../../base/input.ts";
import { abridged } from "../../base/lists.ts";
import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import { levelOfTerms } from "../../mesh/members/terms.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { type Closure, namespaceIn, networkIn, type Scope } from "../requirement.ts";
import { announcedLevel, hostLevels } from "./announcement.ts";
import type { MixedReleases } from "./decision.ts";
import { type Demand, demandOf, type KindOf } from "./demands.ts";

type Deps = Pick<
  FeatureContext,
  "self" | "values" | "watchValues" | "share" | "members" | "revisions" | "controllers" | "barrier"
>;

/** The barrier's activities that fail for an unreadable record, with the kinds of restriction that each puts in doubt. */
const subjects = {
  "the policies": ["policies"],
  "the members' terms": ["members"],
  "the approvals": ["routes", "names", "ports"],
  "the mesh-wide allowlists": ["allowlists"],
} as const;

interface Problem {
  readonly subject: keyof typeof subjects;
  readonly cause: string;
  /** How this host makes up for the record. */
  readonly duty: { readonly verb: "block" | "ignore"; readonly object: string };
}

/** So few that the remedy after them still fits into the 512 bytes of a reason in the barrier's answer. */
const problemsShown = 2;

export class FeatureLevels implements Feature {
  readonly name = "feature levels";
  readonly warningKind = "policy";
  readonly closures: Input<readonly Closure[]>;
  readonly #deps: Deps;
  readonly #demands = new Map<string, Demand>();
  readonly #problems: Input<readonly Problem[]>;
  readonly #termsLevels: Input<MixedReleases["termsLevels"]>;
  readonly #activities: Activity[] = [];
  readonly #announcer;

  constructor(deps: Deps, kindOf: KindOf) {
    this.#deps = deps;
    const demands = new Revision();
    const read = (names: Iterable<string>) => {
      let isChanged = false;
      for (const name of names) {
        const demand = demandOf(name, deps.values.get(name), kindOf);
        if (isDeepStrictEqual(demand, this.#demands.get(name))) continue;
        if (demand === undefined) this.#demands.delete(name);
        else this.#demands.set(name, demand);
        isChanged = true;
      }
      if (isChanged) demands.advance();
    };
    read(Array.from(deps.values.all(), ([name]) => name));
    deps.watchValues(read);

    const levels = hostLevels.on(deps);
    const { members } = deps.revisions;
    this.closures = derived({ demands, members, levels: levels.entries }, () => this.#closed(), isDeepStrictEqual);
    this.#problems = derived({ demands, members }, () => [...this.#valueProblems(), ...this.#termsProblems()]);
    this.#termsLevels = derived({ members }, () => {
      const all = this.#members().map(
        ({ peer, terms }) => [peer, terms.unknown ? undefined : levelOfTerms(terms)] as const,
      );
      return new Map(all.filter(([, level]) => level !== firstLevel));
    });
    const own = { host: deps.self };
    this.#announcer = deps.controllers.add({
      name: "the announcement of this host's feature level",
      warningKind: "members",
      enforces: [],
      // After a downgrade, the newer release's announcement is in the store or comes back from other hosts.
      inputs: { announced: levels.at(own) },
      apply: () => levels.has(own, { level: featureLevel }) || levels.set(own, { level: featureLevel }),
    });
    for (const [name, enforces] of Object.entries(subjects)) {
      const problem = () => this.#describe(this.#problems.get().filter(({ subject }) => subject === name));
      this.#activities.push({
        name,
        enforces,
        get problem() {
          return problem();
        },
        pending: () => undefined,
      });
    }
    for (const activity of this.#activities) deps.barrier.track(activity);
  }

  begin(): Promise<void> {
    return this.#announcer.start();
  }

  /** Says which records this host cannot read, what it blocks instead, and what to do. Undefined if it reads all. */
  problem(): string | undefined {
    return this.#describe(this.#problems.get());
  }

  /** False if this host cannot read a record of this kind, so that it does not know what other hosts enforce. */
  readsAll(kind: RestrictionKind): boolean {
    return !this.#problems.get().some(({ subject }) => subjects[subject].some((affected) => affected === kind));
  }

  /** Returns the state that `decide` needs. */
  releases(): MixedReleases {
    const { self, values } = this.#deps;
    const levelOf = (host: PeerKey) => announcedLevel(values, host);
    return { self, closures: this.closures.get(), termsLevels: this.#termsLevels.get(), levelOf };
  }

  warnings(): readonly string[] {
    const problem = this.problem();
    return problem === undefined ? [] : [problem];
  }

  /** @throws HOSTS_OUTDATED if a member is below a level that is needed */
  refuseOutdated(needs: readonly PendingRecord[]): void {
    refuseOutdated(needs, this.#members());
  }

  #members() {
    const { members, values, self } = this.#deps;
    return members()
      .hosts.filter(({ state }) => state !== "removed")
      .map((host) => ({
        ...host,
        featureLevel: host.peer === self ? featureLevel : announcedLevel(values, host.peer),
      }));
  }

  #sortedDemands(): readonly Demand[] {
    return [...this.#demands.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  #closed(): readonly Closure[] {
    const demands = this.#sortedDemands().filter(({ scope }) => subjectOf(scope) === "the policies");
    const members = demands.length === 0 ? [] : this.#members();
    // This host's name is never listed, so another host's announcement cannot change the rules here.
    const ownName = members.find(({ peer }) => peer === this.#deps.self)?.name;
    return demands.flatMap(({ name, scope, level = Number.POSITIVE_INFINITY, fault }) => {
      const isClosedHere = fault !== undefined;
      const others = members.filter((host) => host.name !== ownName && host.featureLevel < level !== isClosedHere);
      if (!isClosedHere && others.length === 0) return [];
      const otherHosts = others.map((host) => host.name).toSorted();
      return { name, namespace: namespaceIn(scope), isClosedHere, otherHosts };
    });
  }

  #valueProblems(): readonly Problem[] {
    return this.#sortedDemands().flatMap(({ name, scope, fault }) => {
      if (fault === undefined) return [];
      return { subject: subjectOf(scope), cause: `${name} ${fault}`, duty: dutyOf(scope) };
    });
  }

  #termsProblems(): readonly Problem[] {
    return this.#members().flatMap(({ peer, name, terms }) => {
      if (terms.unknown === undefined) return [];
      const object = peer === this.#deps.self ? "its own access to all networks" : `all traffic to and from ${name}`;
      const cause = `the membership terms of ${name} require a newer version of weave`;
      return { subject: "the members' terms", cause, duty: { verb: "block", object } };
    });
  }

  /** The text names this host, because admins print it in the enforcement report. */
  #describe(problems: readonly Problem[]): string | undefined {
    if (problems.length === 0) return undefined;
    const { members, self, barrier } = this.#deps;
    const host = members().hosts.find(({ peer }) => peer === self)?.name ?? "this host";
    const texts = problems.map(({ subject, cause, duty }) => {
      // The kernel may have rejected the very rules that block.
      const isUncertain = subjects[subject].some((kind) => barrier.failures(kind, this.#activities).length > 0);
      return isUncertain
        ? `${cause}, but ${host} may have failed to ${duty.verb} ${duty.object}`
        : `${cause}, so ${host} is ${duty.verb === "block" ? "blocking" : "ignoring"} ${duty.object}`;
    });
    return `${abridged(texts, problemsShown, "; ")}. Upgrade weave on ${host}, or undo the change on an admin host`;
  }
}

function subjectOf(scope: Scope): Problem["subject"] {
  if (scope === "approval") return "the approvals";
  return networkIn(scope) === undefined ? "the policies" : "the mesh-wide allowlists";
}

function dutyOf(scope: Scope): Problem["duty"] {
  if (scope === "approval") return { verb: "ignore", object: "that approval" };
  const network = networkIn(scope);
  if (network !== undefined) return { verb: "block", object: `its containers' connections out of network ${network}` };
  const namespace = namespaceIn(scope);
  const where = namespace === undefined ? "" : ` in namespace ${namespace}`;
  return { verb: "block", object: `all traffic to and from its containers${where}` };
}
