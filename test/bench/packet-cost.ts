/** The time of one message from container to container, by packet-cost.c. It shows differences of 1 %, which streams hide. */
import { type Condition, Ground } from "./ground.ts";
import { runPrioritized } from "./priority.ts";
import { compiled, pathOf } from "./programs.ts";
import type { Row } from "./row.ts";
import { quantileOf, ratioOf, summaryOf } from "./statistics.ts";

const messages = { udp: "UDP, 64 bytes", tcp: "TCP, 60,000 bytes" } as const;
const rounds = 500;

/** Markdown tables that compare each row with the first one. Undefined after a signal. */
export async function comparePacketCosts(
  rows: readonly Row[],
  options: { readonly condition: Condition; readonly say: (line: string) => void; readonly signal: AbortSignal },
): Promise<string | undefined> {
  const program = pathOf(await compiled("packet-cost.c", ["gcc"], "gcc"));
  await using grounds = new AsyncDisposableStack();
  const ways: string[] = [];
  for (const row of rows) {
    if (options.signal.aborted) return undefined;
    const missing = await row.missing();
    if (missing !== undefined) throw new Error(`cannot measure ${row.name}: ${missing}`);
    options.say(`starting ${row.name}`);
    const { from, to, address } = await row.start(grounds.use(await Ground.make(options.condition)));
    ways.push(from, to, address);
  }
  const tables: string[] = [];
  for (const [protocol, title] of Object.entries(messages)) {
    const { stdout } = await runPrioritized(program, [protocol, String(rounds), ...ways], { timeoutMs: 600_000 });
    const lines = stdout.trim().split("\n");
    const timesOf = (at: number) => lines.map((line) => Number(line.split(" ")[at]) / 1_000);
    const head = `| ${title} | µs | µs more | middle half of the rounds | speed to ${rows[0]?.name} |`;
    const body = rows.map(({ name }, at) => lineOf(name, timesOf(at), timesOf(0)));
    tables.push([head, "|---|---|---|---|---|", ...body].join("\n"));
  }
  return tables.join("\n\n");
}

/** Differences and ratios are taken within each round. */
function lineOf(name: string, times: readonly number[], first: readonly number[]): string {
  const differences = times.map((time, round) => time - (first[round] as number));
  const [low, median, high] = [0.25, 0.5, 0.75].map((part) => quantileOf(differences, part)?.toFixed(2));
  const cells = [summaryOf(times)?.median.toFixed(1), median, `${low} to ${high}`, ratioOf(first, times)?.toFixed(3)];
  return `| ${name} | ${cells.join(" | ")} |`;
}
