/**
 * Throughput in a separate network, beside the default network of this tree and of an earlier commit, by the encrypted sleeve
 * and by the kernel's path. A difference of 2 % shows only in many rounds, so each takes two figures only.
 */
import { installCommit } from "./install-commit.ts";
import { figures } from "./measure.ts";
import { playRounds, type RoundsOptions } from "./rounds.ts";
import { type OurRow, ours } from "./sleeve.ts";
import { quantileOf, summaryOf } from "./statistics.ts";

/** The last commit without separate networks. */
export const beforeNetworks = "2a0e31ef";

/** The cost of a byte and of a packet. */
const compared = ["tcp1", "udpMax"] as const;

const paths: readonly Omit<OurRow, "what">[] = [
  { name: "sleeve-aes", path: "sleeve", words: ["--fast-path=off", "--cipher=aes-256-gcm"], cipher: "aes-256-gcm" },
  { name: "fast-path", path: "fast", words: ["--fast-path=auto"] },
];

/** Markdown tables, then the rows that failed. @throws HOST_COMMAND_FAILED if this is not a clone that has the commit */
export async function compareNetworks(
  commit: string,
  options: Omit<RoundsOptions, "rows">,
): Promise<{ readonly text: string; readonly hasFailed: boolean }> {
  const variants = {
    [`at ${commit}`]: { program: await installCommit(commit) },
    "default network": {},
    "separate network": { network: "bench" },
  };
  const rowsOf = (path: (typeof paths)[number]) =>
    Object.entries(variants).map(([what, variant]) =>
      ours({ ...path, ...variant, what, name: `${path.name}, ${what}` }),
    );
  const { readings, troubles } = await playRounds({ ...options, rows: paths.flatMap(rowsOf), figures: compared });
  const tables = compared.map((figure) => {
    const valuesOf = (name: string) => (readings.get(name) ?? []).map((reading) => reading[figure] ?? Number.NaN);
    const lines = paths.flatMap((path) =>
      rowsOf(path).map(({ name }) => lineOf(name, valuesOf(name), valuesOf(`${path.name}, at ${commit}`))),
    );
    const head = `| ${figures[figure]} | median | to ${commit} | middle half of the rounds |`;
    return [head, "|---|---|---|---|", ...lines].join("\n");
  });
  const failures = [...troubles].map(([name, trouble]) => `${name}: ${trouble}`);
  return { text: [...tables, ...failures].join("\n\n"), hasFailed: failures.length > 0 };
}

/** Ratios are taken within each round. */
function lineOf(name: string, values: readonly number[], before: readonly number[]): string {
  const ratios = values.map((value, round) => value / (before[round] ?? Number.NaN)).filter(Number.isFinite);
  const [low, high] = [0.25, 0.75].map((part) => quantileOf(ratios, part)?.toFixed(3) ?? "");
  const [median, ratio] = [summaryOf(values)?.median.toPrecision(3), summaryOf(ratios)?.median.toFixed(3)];
  return `| ${name} | ${median ?? ""} | ${ratio ?? ""} | ${low}–${high} |`;
}
