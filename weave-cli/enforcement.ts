/** Waits until the hosts enforce a change that restricts access, and reports the result (features/enforcement). */
import { setTimeout as sleep } from "node:timers/promises";
import { barrierMsMax } from "../api/barrier.ts";
import type { WeaveClient } from "../api/client.ts";
import type { EnforcementView } from "../api/enforcement.ts";
import { WeaveError } from "../base/error.ts";
import { abridged } from "../base/lists.ts";
import type { RestrictionKind } from "../base/restriction-kinds.ts";
import { defaultWaitMs } from "./commands/wait-options.ts";
import { enforcementText } from "./enforcement-text.ts";
import { cliError } from "./error.ts";
import { note, type OutputOptions, print, reportError } from "./output.ts";

/** The flags of `commands/wait-options.ts`. */
export interface WaitOptions extends OutputOptions {
  /** The longest wait, in milliseconds. */
  readonly timeout?: number;
  readonly waitOffline?: boolean;
}

export interface EnforcedChange {
  /** The default is all kinds that are in use. */
  readonly kinds?: readonly RestrictionKind[];
  /** Hosts against which the change is directed. They are awaited only for policies. */
  readonly except?: readonly string[];
}

type Client = Pick<WeaveClient, "call">;

const progressAfterMs = 1_000;
/** The pause before the hosts are asked again. */
const pollMs = 500;
/** How long a host that has failed is asked again. Its router retries twice in that time. */
const retriesMs = 2_000;
/** How long a listing repeats its question to a host that is busy. */
const listingMs = 300;
const namesShown = 5;

/**
 * Prints the result of a change that is stored, waits for the hosts, and prints their report. With `--json` it prints
 * one document at the end, with the report in the field `enforcement`.
 *
 * If a host does not enforce the change, it prints the error NOT_ENFORCED and sets the exit status. It does not throw
 * that error, so that the caller can still give its advice.
 */
export async function printEnforced<Result extends object>(
  client: Client,
  options: WaitOptions,
  change: EnforcedChange,
  result: Result,
  render: (result: Result) => string,
): Promise<void> {
  const { json = false, waitOffline = false } = options;
  if (!json) print({}, result, render);
  const enforcement = await awaitEnforcement(client, options, change).catch((error: WeaveError) => {
    const text = `the change was saved, but its enforcement could not be checked: ${error.message}`;
    throw new WeaveError(error.code, text, error.facts);
  });
  if (json) print({ json }, { ...result, enforcement }, () => "");
  else print({}, await withFingerprint(client, enforcement), enforcementText);
  const names = namesBehind(enforcement, waitOffline);
  if (names.length === 0) return;
  const text = `the change is not enforced on ${abridged(names, namesShown)}. It has been saved; run weave status to see when all hosts enforce it`;
  process.exitCode = reportError(cliError("NOT_ENFORCED", text, { hosts: names.join(", ") }), json);
}

/** Asks the reachable hosts for a listing, without waiting for them to catch up. */
export function currentEnforcement(client: Client, kinds?: EnforcedChange["kinds"]): Promise<EnforcementView> {
  return client.call("GET /v1/enforcement", { ...(kinds && { kinds }), timeoutMs: listingMs });
}

/** Like `currentEnforcement`, for the mesh's policies. Returns null if the mesh has never had one. */
export async function enforcementOfPolicies(client: Client): Promise<EnforcementView | null> {
  const { kinds } = await client.call("GET /v1/enforcement");
  return kinds.includes("policies") ? currentEnforcement(client, ["policies"]) : null;
}

/**
 * Returns a warning if hosts are behind, and never rejects. A plan compares stored restrictions, so it may not describe
 * those hosts' real traffic.
 */
export async function enforcementWarning(client: Client): Promise<string | undefined> {
  const report = await currentEnforcement(client).catch((error: Error) => error);
  if (report instanceof Error)
    return `cannot determine which hosts enforce the current restrictions: ${report.message}`;
  const names = report.hosts.flatMap(({ name, state, cause }) =>
    state === "enforced" || state === "offline" || cause === "busy" ? [] : name,
  );
  if (names.length === 0) return undefined;
  return `the current restrictions have not been confirmed by ${abridged(names, namesShown)}, so real traffic may differ from this plan. Run weave status to see why`;
}

async function awaitEnforcement(
  client: Client,
  { json = false, timeout = defaultWaitMs, waitOffline = false }: WaitOptions,
  change: EnforcedChange,
): Promise<EnforcementView> {
  const deadline = performance.now() + timeout;
  const leftMs = () => Math.max(0, Math.round(deadline - performance.now()));
  const lastReport = () => client.call("GET /v1/enforcement", change);
  let isWaiting = true;
  const showProgress = async () => {
    const names = namesBehind(await lastReport(), waitOffline);
    if (isWaiting && names.length > 0 && !json)
      note(`weave: waiting up to ${Math.ceil(leftMs() / 1_000)} s for ${abridged(names, namesShown)}`);
  };
  // An error here also fails the question itself, which reports it.
  const progress = setTimeout(() => void Promise.allSettled([showProgress()]), progressAfterMs);
  try {
    // A host that has just returned is still receiving what it has missed, so only the first question ends its pauses.
    for (let isComplete = true; ; isComplete = false) {
      const timeoutMs = Math.min(leftMs(), barrierMsMax);
      const report = await client.call("GET /v1/enforcement", { ...change, timeoutMs, isComplete });
      const awaits = { enforced: false, pending: true, offline: waitOffline, failed: timeout - leftMs() < retriesMs };
      if (!report.hosts.some(({ state }) => awaits[state]) || leftMs() === 0) return report;
      await sleep(Math.min(pollMs, leftMs()));
    }
  } finally {
    isWaiting = false;
    clearTimeout(progress);
  }
}

function namesBehind({ hosts }: EnforcementView, waitOffline: boolean): readonly string[] {
  return hosts.flatMap(({ name, state }) =>
    state === "enforced" || (state === "offline" && !waitOffline) ? [] : name,
  );
}

/**
 * Spells out the command that a host with the previous recovery key must run. The router leaves the fingerprint out of
 * its remedy, which also appears in the log and in `weave status`, because users paste those into bug reports.
 */
async function withFingerprint(client: Client, report: EnforcementView): Promise<EnforcementView> {
  if (!report.hosts.some(({ cause }) => cause === "old-key")) return report;
  const { fingerprint } = await client.call("GET /v1/members");
  const hosts = report.hosts.map((host) =>
    host.cause === "old-key" ? { ...host, remedy: `On ${host.name}, run: weave admin trust ${fingerprint}` } : host,
  );
  return { ...report, hosts };
}
