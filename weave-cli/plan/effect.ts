/** Asks the router how a change affects the recorded connections. */
import { setTimeout as sleep } from "node:timers/promises";
import type { WeaveClient } from "../../api/client.ts";
import { enforcementWarning } from "../enforcement.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, type OutputOptions, print, withProgress } from "../output.ts";
import type { Call } from "./call.ts";
import { type Effect, gapsOf, type Plan } from "./plan-text.ts";

/** A change with its request. Several changes may share one `Call`, which is sent once. */
interface Step {
  readonly setting: string;
  readonly call: Call;
}

type Client = Pick<WeaveClient, "call">;

export const askingHosts = "asking all hosts for their recorded connections";
/** How long to wait for the flow records of all hosts. It is long, because a large mesh sends them in many pages. */
export const recordsTimeoutMs = 300_000;
/**
 * How long a change waits for its plan. The plan's request must reach the router first, because the router compares the
 * change with its state at that moment. The wait is limited, so that a silent host cannot delay an urgent change.
 */
const headStartMs = 1_000;
/**
 * These operations change no verdict: those on discovery, trusted keys and networks that nobody uses, and new DNS
 * names. A removed name is not among them, so that the plan reports it as unchecked: clients may still use it.
 */
const withoutEffect = /^(\w+ \/v1\/(discovery|settings|networks)|(POST|PUT) \/v1\/names)(\/|$)/;

/** Returns the effect that the steps would have, or null if they do not concern connections. */
export async function predictEffect(client: Client, steps: readonly Step[]): Promise<Effect | null> {
  const asking = Promise.all([requestEffect(client, steps), enforcementWarning(client)]);
  const [effect, warning] = await withProgress(askingHosts, asking);
  if (warning !== undefined) note(`weave: warning: ${warning}`);
  return effect;
}

/**
 * Starts to work out the effect of steps that are about to run. Call the returned function after they have run. It
 * returns null, with a warning, if the router fails, because the change is made either way.
 */
export async function followEffect(client: Client, steps: readonly Step[]): Promise<() => Promise<Effect | null>> {
  const asking = requestEffect(client, steps).catch((error: Error) => error);
  await Promise.race([asking, sleep(headStartMs, undefined, { ref: false })]);
  return async () => {
    const effect = await withProgress(askingHosts, asking);
    if (!(effect instanceof Error)) return effect;
    note(`weave: warning: cannot determine which recorded connections the change denies or allows: ${effect.message}`);
    return null;
  };
}

async function requestEffect(client: Client, steps: readonly Step[]): Promise<Effect | null> {
  const operations = [...new Set(steps.map((step) => step.call))].filter(({ route }) => !withoutEffect.test(route));
  if (operations.length === 0) return null;
  const view = await client.call("POST /v1/plan", { operations }, recordsTimeoutMs);
  const unchecked = new Set(view.unchecked.map((at) => operations[at]));
  return { ...view, unchecked: steps.flatMap((step) => (unchecked.has(step.call) ? step.setting : [])) };
}

/** Adds the sentences of `checkOutdated` to an effect. */
export function withOutdated(effect: Effect | null, outdated: readonly string[] = []): Effect | null {
  return effect === null || outdated.length === 0 ? effect : { ...effect, outdated };
}

/** Prints the plan of a dry run, as `result` with `--json` and otherwise as `lines`, and sets the exit status. */
export function printDryRun(options: OutputOptions, result: Pick<Plan, "connections">, lines: readonly string[]): void {
  print(options, result, () => [...lines, "nothing was changed"].join("\n"));
  process.exitCode = dryRunStatus(result.connections);
}

/** The exit status of a dry run: 1 if a verdict changes, 6 if that is not certain, and otherwise 0. */
export function dryRunStatus(effect: Effect | null): number {
  if (effect === null) return 0;
  if (effect.denied.length + effect.allowed.length > 0) return exitStatuses.failed.status;
  return gapsOf(effect).length > 0 ? exitStatuses.timeout.status : 0;
}
