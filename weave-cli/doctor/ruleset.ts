/**
 * Predicts how other programs' rules treat a packet to a port: an interpreter of nftables' expressions for a packet of
 * which only a part is known (`known-packet.ts`). A chain then has several possible ends, and the answer is `dropped`
 * only when all of them are a drop. This covers the rules of iptables-nft, too.
 *
 * Base chains of a hook are passed by priority; a drop ends the packet, an accept the chain (nft(8), "verdicts").
 */
import { droppingForwardChains } from "../../host/firewall.ts";
import { type Data, type Verdict, verdicts } from "../../host/nftables/expressions.ts";
import {
  type ListedChain,
  type ListedRanges,
  type ListedRule,
  listChains,
  listRanges,
  listRules,
} from "../../host/nftables/listing.ts";
import { hooks, type Table } from "../../host/nftables/transaction.ts";
import { step } from "./expression-step.ts";
import { type Direction, KnownPacket, type Packet } from "./known-packet.ts";
import { Registers } from "./registers.ts";

/** A rule, by its handle, or without one the policy of a base chain. */
export interface Dropper {
  /** `inet filter input` */
  readonly chain: string;
  readonly rule?: number;
}

export type Fate =
  | { readonly kind: "passes" }
  /** `certain`: every such packet; else some, or by rules that we do not understand in full. */
  | { readonly kind: "dropped"; readonly certain: boolean; readonly by: Dropper };

/** The result for the whole rule set. */
export interface Judgement {
  readonly fates: readonly { readonly packet: Packet; readonly direction: Direction; readonly fate: Fate }[];
  /** Base chains whose policy is drop, such as `ip filter FORWARD`. */
  readonly droppingForwardChains: readonly string[];
  /** Docker's chain for rules of others, in which a launch puts ours. */
  readonly hasDockersChain: boolean;
}

/**
 * For weave's port. `netns`: a path; without it our own.
 * @throws HOST_NFTABLES_REFUSED
 */
export async function judgeRules(port: number, netns?: string): Promise<Judgement> {
  const chains = await listChains(netns);
  const rules = Map.groupBy(await listRules(undefined, netns), ({ table, chain }) => nameOf(table, chain));
  const sets = new Map<string, Promise<ListedRanges | undefined>>();
  const fates: Judgement["fates"][number][] = [];
  for (const protocol of ["tcp", "udp"] as const)
    for (const direction of ["input", "output"] as const) {
      const packet = { protocol, port };
      const fate = await new Walk({ chains, rules, sets, netns }, new KnownPacket(packet, direction)).fateOn(direction);
      fates.push({ packet, direction, fate });
    }
  return {
    fates,
    droppingForwardChains: droppingForwardChains(chains),
    hasDockersChain: chains.some(({ name }) => name === "DOCKER-USER"),
  };
}

interface Ruleset {
  readonly chains: readonly ListedChain[];
  readonly rules: ReadonlyMap<string, readonly ListedRule[]>;
  /** Read when a rule first asks for them: there may be tens of thousands. */
  readonly sets: Map<string, Promise<ListedRanges | undefined>>;
  readonly netns: string | undefined;
}

/** How a chain may end. */
interface Ends {
  accepts: boolean;
  /** The chain may return, at its end or by `return`. */
  returns: boolean;
  /** The rule that drops all remaining packets, or else the first that may drop. */
  dropper: Dropper | undefined;
}

const ways = {
  input: [hooks.prerouting, hooks.input],
  output: [hooks.output, hooks.postrouting],
} as const satisfies Record<Direction, readonly number[]>;
const families = ["ip", "inet"];
/** Our own tables are skipped: they drop packets of containers, never control traffic of other hosts. */
const ourTables = /^weave($|_)/;

class Walk {
  readonly #ruleset: Ruleset;
  readonly #packet: KnownPacket;
  /** Results of visited chains, keyed by the packet's known fields at that time. This also stops loops. */
  readonly #ends = new Map<string, Ends>();

  constructor(ruleset: Ruleset, packet: KnownPacket) {
    this.#ruleset = ruleset;
    this.#packet = packet;
  }

  async fateOn(direction: Direction): Promise<Fate> {
    let suspect: Dropper | undefined;
    for (const hook of ways[direction]) {
      const chains = this.#ruleset.chains
        .filter(
          ({ table, base }) => base?.hook === hook && families.includes(table.family) && !ourTables.test(table.name),
        )
        .toSorted((a, b) => (a.base?.priority ?? 0) - (b.base?.priority ?? 0));
      for (const { table, name, base } of chains) {
        this.#packet.enter(base?.priority ?? 0);
        let { accepts, returns, dropper } = await this.#endsOf(table, name);
        if (returns && base?.drops) dropper = { chain: nameOf(table, name) };
        // A NAT chain does not see every packet.
        accepts ||= (returns && !base?.drops) || base?.type === "nat";
        if (dropper !== undefined && !accepts) return { kind: "dropped", certain: true, by: dropper };
        suspect ??= dropper;
      }
    }
    return suspect === undefined ? { kind: "passes" } : { kind: "dropped", certain: false, by: suspect };
  }

  async #endsOf(table: Table, chain: string): Promise<Ends> {
    const name = nameOf(table, chain);
    const key = `${this.#packet.knowledge} ${name}`;
    const known = this.#ends.get(key);
    if (known !== undefined) return known;
    const ends: Ends = { accepts: false, returns: true, dropper: undefined };
    this.#ends.set(key, { ...ends });
    ends.returns = false;
    let isOver = false;
    for (const rule of this.#ruleset.rules.get(name) ?? []) {
      isOver = await this.#pass(rule, ends);
      if (isOver) break;
    }
    ends.returns ||= !isOver;
    this.#ends.set(key, ends);
    return ends;
  }

  /** Returns whether the chain is certainly over. */
  async #pass(rule: ListedRule, ends: Ends): Promise<boolean> {
    const registers = new Registers();
    const setNamed = (name: string) => this.#set(rule.table, name);
    let isCertain = true;
    for (const expression of rule.expressions) {
      const { match: next, verdicts: given = [] } = await step(expression, registers, this.#packet, setNamed);
      for (const { verdict, match } of given) {
        const isForAll = isCertain && match === "yes";
        const goesOn = await this.#decide(verdict, rule, ends, isForAll);
        if (isForAll && !goesOn) return true;
        // Later verdicts then apply only to some packets.
        if (goesOn) isCertain = false;
      }
      if (next === "no") return false;
      isCertain &&= next === "yes";
    }
    return false;
  }

  /** Returns whether a packet with this verdict may go on in the chain. */
  async #decide(verdict: Data | undefined, rule: ListedRule, ends: Ends, isForAll: boolean): Promise<boolean> {
    const known: Partial<Verdict> = verdict instanceof Uint8Array ? {} : (verdict ?? {});
    const { code = verdicts.queue, chain = "" } = known;
    const drop = (dropper: Dropper | undefined, isRest: boolean) => {
      ends.dropper = isRest ? (dropper ?? ends.dropper) : (ends.dropper ?? dropper);
    };
    const by = { chain: nameOf(rule.table, rule.chain), rule: rule.handle };
    switch (code) {
      case verdicts.continue:
      case verdicts.break:
        return true;
      case verdicts.accept:
        ends.accepts = true;
        return false;
      case verdicts.drop:
        drop(by, isForAll);
        return false;
      case verdicts.return:
        ends.returns = true;
        return false;
      case verdicts.jump:
      case verdicts.goto: {
        const inner = await this.#endsOf(rule.table, chain);
        ends.accepts ||= inner.accepts;
        drop(inner.dropper, isForAll && !inner.returns);
        // After a goto the chain returns to our caller; after a jump it returns here.
        if (code === verdicts.goto) ends.returns ||= inner.returns;
        return code === verdicts.jump && inner.returns;
      }
      default:
        // `queue`: another program decides. Also where we do not know the verdict.
        ends.accepts = true;
        drop(by, false);
        return true;
    }
  }

  #set(table: Table, name: string): Promise<ListedRanges | undefined> {
    const { sets, netns } = this.#ruleset;
    const key = nameOf(table, name);
    const known = sets.get(key) ?? listRanges(table, name, netns).catch(() => undefined);
    sets.set(key, known);
    return known;
  }
}

function nameOf({ family, name }: Table, inTable: string): string {
  return `${family} ${name} ${inTable}`;
}
