/**
 * Tests the tests of rules (docs/design/access-tests.md#rule-trials). A *mutant* is a chain without one of its rules,
 * or with one statement of a rule left out. It is written into the kernel, and *survives* if every trial still has its
 * fate. Then a trial is missing, or the statement is not needed.
 */
import type { Rule, Statement } from "../nftables/rules.ts";
import type { PacketBench, SetUp, Trial } from "./packet-bench.ts";

export class RuleMutants {
  /** Whether a trial has noticed the mutant, by its name. A rule may occur in several set-ups, and one of them is enough. */
  readonly #isNoticed = new Map<string, boolean>();

  /** Tries the mutants that no earlier set-up has noticed. */
  async try({ tables, trials, open, isFiltered = () => true }: SetUp): Promise<void> {
    await using bench = await open();
    // The mutants of one rule are noticed by trials that stand together, so each search begins where the last one ended.
    let ordered = trials;
    await assertPasses(bench, trials);
    for (const table of tables)
      for (const { name: chain, rules } of table.chains) {
        let written = table;
        // As the router writes it, so that the early exits of the base chains follow the mutant.
        const write = async (changed: readonly Rule[]) => {
          const known = written;
          written = {
            ...table,
            chains: table.chains.map((own) => (own.name === chain ? { ...own, rules: changed } : own)),
          };
          await bench.host.kernel.tables.write(written, known);
        };
        const mutants = rules.flatMap((rule, at) => (isFiltered(rule) ? mutantsAt(rules, at) : []));
        for (const mutant of mutants) {
          const name = `${chain}: ${mutant.name}`;
          if (this.#isNoticed.get(name)) continue;
          await write(mutant.rules);
          const at = await bench.firstFailure(ordered);
          this.#isNoticed.set(name, at !== undefined);
          ordered = [...ordered.slice(at ?? 0), ...ordered.slice(0, at ?? 0)];
        }
        if (mutants.length > 0) await write(rules);
      }
    await assertPasses(bench, trials);
  }

  get count(): number {
    return this.#isNoticed.size;
  }

  /** Each is `CHAIN: RULE`, with the missing part in brackets. */
  survivors(): readonly string[] {
    return [...this.#isNoticed].flatMap(([name, isNoticed]) => (isNoticed ? [] : name));
  }
}

/** A bench that fails by itself would seem to notice every mutant. */
async function assertPasses(bench: PacketBench, trials: readonly Trial[]): Promise<void> {
  const [failure] = await bench.failures(trials);
  if (failure !== undefined) throw new Error(`a trial fails without a mutant: ${failure}`);
}

function mutantsAt(rules: readonly Rule[], at: number): readonly { name: string; rules: readonly Rule[] }[] {
  const rule = rules[at] ?? [];
  const texts = rule.map(textOf);
  // Without its last statement a rule does nothing, which is the same as without the rule.
  const weakened = texts.slice(0, -1).map((text, index) => ({
    name: texts.with(index, `[${text}]`).join(" "),
    rules: rules.with(at, rule.toSpliced(index, 1)),
  }));
  return [{ name: `[${texts.join(" ")}]`, rules: rules.toSpliced(at, 1) }, ...weakened];
}

/** Close to nft's syntax. */
function textOf(statement: Statement): string {
  const words = (value: unknown): string =>
    typeof value === "object" && value !== null ? Object.values(value).map(words).join(",") : String(value);
  if ("match" in statement) {
    const operator = statement.operator === "==" ? "" : ` ${statement.operator}`;
    return `${words(statement.match)}${operator} ${words(statement.operand)}`;
  }
  if ("verdict" in statement || "refuse" in statement) return Object.values(statement).join(" ");
  return `${Object.keys(statement)[0]} ${words(statement)}`.trim();
}
