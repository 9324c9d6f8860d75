/**
 * Compiles a cluster's policies to the nftables rules of this host. The same cluster gives the same rules with the same
 * names, regardless of earlier compilations, unless a namespace is near its limit (`costly-namespaces.ts`).
 *
 * A new connection costs the same number of look-ups with one policy as with a thousand. The rules check whether one
 * end is a subject (a pod of this host that a policy selects), and find the peer's class in a hash for pods or a tree
 * for IP blocks. Then they find the subject's verdict for that class or a broader class, and finally check the port.
 * Later packets of a connection need no look-ups, except for the first packet after a change of policies.
 */
import { familyOf, type IpFamily, ipFamilies, isIp } from "../../../base/ip.ts";
import { addressType } from "../../../host/nftables/types.ts";
import type { Cluster } from "../objects/cluster.ts";
import { setSuffixes } from "../objects/ip.ts";
import type { Pod } from "../objects/pod.ts";
import { type Direction, directions } from "../objects/policy.ts";
import { CostlyNamespaces } from "./costly-namespaces.ts";
import { DirectionRules } from "./direction-rules.ts";
import { resolvedSets } from "./domain-names.ts";
import { buildFrame, buildToNodeRules, fromHost, fromHostRules, toHost, toHostRules } from "./frame.ts";
import type { PolicySet, RuleGroup, RuleSet } from "./rule-set.ts";
import { areSame, type PolicySubject, type Subjects, subjectsOf, withContested, withUnidentified } from "./subjects.ts";
import { byDefault } from "./tiers.ts";
import { namespaceStepsMax, TooMuchWork, Work } from "./work.ts";

export interface Compiled {
  readonly rules: RuleSet;
  readonly subjects: Subjects;
  /** Addresses of pods that refuse some connections to them. */
  readonly closed: ReadonlySet<string>;
  /** Addresses of pods that may not make some connections. */
  readonly restricted: ReadonlySet<string>;
  /** The pods that have too many rules, as `namespace/name`. Their rules beyond the limit allow nothing. */
  readonly cut: readonly string[];
}

/** The part of the result that depends only on this host's pods, the policies and the namespaces. */
interface Isolated extends Omit<Compiled, "rules"> {
  readonly ruleGroup: RuleGroup;
  /** The rules for connections from pods to the host itself. Undefined if all pods may connect to the host. */
  readonly hostRules: RuleGroup | undefined;
}

/** The work after which the namespaces are measured. Ordinary changes take so few steps that this is rare. */
const unmeasuredStepsMax = namespaceStepsMax / 4;

const none: readonly string[] = [];

export class Compiler {
  readonly #frames = { kubernetes: buildFrame(false), mesh: buildFrame(true) };
  readonly #directions = new Map<Direction, DirectionRules>();
  #from: Pick<Cluster, "here" | "policies" | "namespaces" | "egressAddresses" | "unidentified"> | undefined;
  #known = new WeakMap<Pod, Subjects>();
  #isolated = isolatedOf({ egress: [], ingress: [] }, { appliesToHost: false, egressAddresses: [] });
  readonly #costly = new CostlyNamespaces();
  /** The work since the namespaces were last measured. */
  readonly #work = new Work(Number.POSITIVE_INFINITY);

  compile(cluster: Cluster): Compiled {
    // Only admins write the mesh's policies.
    if (cluster.appliesToHost) return this.#compile(cluster);
    // The work adds up over compilations, because a namespace can also grow in small steps.
    if (this.#work.steps <= unmeasuredStepsMax)
      try {
        this.#work.stepsMax = this.#work.steps + unmeasuredStepsMax;
        return this.#compile(cluster);
      } catch (error) {
        if (!(error instanceof TooMuchWork)) throw error;
        this.#directions.clear();
      }
    this.#costly.measureAll(subjectsOf(cluster), cluster);
    this.#from = undefined;
    this.#work.stepsMax = Number.POSITIVE_INFINITY;
    const compiled = this.#compile(cluster);
    this.#work.steps = 0;
    return compiled;
  }

  #compile(cluster: Cluster): Compiled {
    const { subjects, ruleGroup, hostRules, closed, restricted, cut } = this.#isolatedIn(cluster);
    const rules = new Map<string, RuleGroup>();
    // Without isolated pods there are no rules, so packets cost nothing.
    if (subjects.egress.length + subjects.ingress.length > 0) {
      rules.set("frame", this.#frames[cluster.appliesToHost ? "mesh" : "kubernetes"]).set("subjects", ruleGroup);
      if (cluster.appliesToHost) rules.set(fromHost, fromHostRules);
      if (hostRules !== undefined) rules.set(toHost, hostRules);
      const resolved = cluster.appliesToHost ? resolvedSets(subjects.egress, cluster.resolved) : undefined;
      if (resolved !== undefined) rules.set("resolved", resolved);
      for (const direction of directions)
        this.#createDirectionRules(direction, subjects, cluster).compile(cluster, rules);
    } else this.#directions.clear();
    return { rules, subjects, closed, restricted, cut };
  }

  #isolatedIn(cluster: Cluster): Isolated {
    const { here, policies, namespaces, appliesToHost, egressAddresses, unidentified = none } = cluster;
    const from = this.#from;
    if (policies !== from?.policies || namespaces !== from.namespaces) this.#known = new WeakMap();
    else if (here === from.here && egressAddresses === from.egressAddresses && unidentified === from.unidentified)
      return this.#isolated;
    const selected = subjectsOf({ here, policies, namespaces }, this.#known);
    const subjects = appliesToHost
      ? withContested(selected)
      : withUnidentified(this.#costly.cut(selected, cluster), cluster);
    const isAsBefore = (direction: Direction) => areSame(subjects[direction], this.#isolated.subjects[direction]);
    if (egressAddresses !== from?.egressAddresses || !directions.every(isAsBefore))
      this.#isolated = isolatedOf(subjects, { appliesToHost, egressAddresses });
    this.#from = { here, policies, namespaces, egressAddresses, unidentified };
    return this.#isolated;
  }

  /**
   * Returns the compiler state for one direction. The previous state is reused if the only changes concern pods of
   * other hosts, or policies that select no pod of this host.
   */
  #createDirectionRules(direction: Direction, allSubjects: Subjects, { namespaces }: Cluster): DirectionRules {
    const subjects = allSubjects[direction];
    const before = this.#directions.get(direction);
    if (before?.isFor(subjects, namespaces) === true) return before;
    const rules = new DirectionRules(direction, subjects, namespaces, this.#work, before);
    this.#directions.set(direction, rules);
    return rules;
  }
}

function isolatedOf(
  subjects: Subjects,
  { appliesToHost, egressAddresses }: Pick<Cluster, "appliesToHost" | "egressAddresses">,
): Isolated {
  const denies = ({ rules }: PolicySubject) => rules.some(({ action }) => action === "Deny");
  const refuses = (subject: PolicySubject) => denies(subject) || !subject.rules.includes(byDefault);
  const refusing = (direction: Direction) =>
    new Set(ipFamilies.flatMap((family) => addressesOf(subjects[direction].filter(refuses), family)));
  const senders = subjects.egress.filter(appliesToHost ? refuses : denies);
  const sendersOf = (family: IpFamily) => setOf(addressType[family], addressesOf(senders, family));
  const cut = directions.flatMap((direction) => subjects[direction].filter(({ isCut }) => isCut));
  let hostRules: RuleGroup | undefined;
  if (senders.length > 0) hostRules = appliesToHost ? toHostRules : buildToNodeRules(sendersOf);
  return {
    subjects,
    ruleGroup: {
      tables: [...subjectTables(subjects), ...(appliesToHost ? dockerTables(subjects, egressAddresses) : [])],
    },
    hostRules,
    closed: refusing("ingress"),
    restricted: refusing("egress"),
    cut: [...new Set(cut.map(({ pod }) => pod.id))],
  };
}

function subjectTables(subjects: Subjects): readonly (readonly [string, PolicySet])[] {
  return ipFamilies.flatMap((family) => {
    const type = addressType[family];
    const textsOf = (direction: Direction) => addressesOf(subjects[direction], family);
    const selves = directions
      .flatMap((direction) => subjects[direction].flatMap(({ pod }) => pod.peerAddresses))
      .flatMap((ip) => (ip.family === family ? `${ip.text} ${ip.text}` : []));
    return [
      ...directions.map(
        (direction) => [`${direction}_subjects${setSuffixes[family]}`, setOf(type, textsOf(direction))] as const,
      ),
      [`selves${setSuffixes[family]}`, setOf([type, type], selves)] as const,
    ];
  });
}

function dockerTables(
  { egress }: Subjects,
  egressAddresses: readonly string[],
): readonly (readonly [string, PolicySet])[] {
  return ipFamilies.flatMap((family) => {
    const type = addressType[family];
    const ofFamily = (texts: readonly string[] = []) => texts.filter((text) => familyOf(text) === family);
    const queries = egress.flatMap((subject) =>
      ofFamily(subject.pod.resolvers?.filter(isIp)).flatMap((server) =>
        addressesOf([subject], family).map((client) => `${client} ${server}`),
      ),
    );
    return [
      [`docker_egress${setSuffixes[family]}`, setOf(type, ofFamily(egressAddresses))] as const,
      [`resolvers${setSuffixes[family]}`, setOf([type, type], queries)] as const,
    ];
  });
}

function addressesOf(subjects: readonly PolicySubject[], family: IpFamily): readonly string[] {
  return subjects.flatMap(({ pod }) => pod.addresses.filter((ip) => ip.family === family)).map(({ text }) => text);
}

function setOf(key: PolicySet["key"], keys: readonly string[]): PolicySet {
  return { key, elements: [new Map(keys.map((text) => [text, ""]))] };
}
