/** `weave status [VIEW]`. */

import { setTimeout as sleep } from "node:timers/promises";
import { barrierMsMax, type SettledView } from "../../api/barrier.ts";
import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { whyNotReady } from "../../api/readiness.ts";
import type { ReadyView, StatusView } from "../../api/status.ts";
import type { WeaveError } from "../../base/error.ts";
import type { Millis } from "../../base/time.ts";
import { currentEnforcement } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, print, withProgress } from "../output.ts";
import { type Summary, summaryText } from "./hosts-text.ts";
import { multicastText } from "./multicast-text.ts";
import * as text from "./status-text.ts";

type Part = Exclude<keyof StatusView, "router" | "sharedAddresses" | "uplinks" | "gossip">;

const renderers: Readonly<Record<Part, (status: StatusView) => string>> = {
  peers: text.peersText,
  connections: text.connectionsText,
  targets: text.targetsText,
  ipam: text.ipamText,
  datapath: text.datapathText,
};

export interface StatusOptions {
  readonly json?: boolean;
  readonly ready?: boolean;
  /** How long to wait until the host is ready and has settled. */
  readonly wait?: Millis;
}

export function status(view: string | undefined, options: StatusOptions): Promise<void> {
  return show(view, options).catch(async (error: WeaveError) => {
    if (error.code !== "API_UNREACHABLE") throw error;
    const { lastFailure, currentStartStep } = await import("../service/router-service.ts");
    const [failure, step] = [lastFailure(), await currentStartStep()];
    const unreachable = (text: string) => apiError("API_UNREACHABLE", text, error.facts);
    if (step !== undefined)
      throw unreachable(`the router is still starting: it is ${step}. To wait for it, run weave status --wait 60s`);
    throw failure ? unreachable(`the router is not running because it failed to start: ${failure.message}`) : error;
  });
}

async function show(view: string | undefined, options: StatusOptions): Promise<void> {
  const client = new WeaveClient();
  const output = { json: options.json ?? false };
  if (options.ready === true || options.wait !== undefined) return showReady(options);
  if (view === undefined) return print(output, await summaryOf(client), summaryText);
  // `weave status dns` is Weave Net's name for `weave dns ls`.
  if (view === "dns") return (await import("../networks/dns.ts")).list(options);
  if (view === "multicast") return print(output, await awaitRouter(client.call("GET /v1/multicast")), multicastText);
  if (!isPart(view)) {
    throw invalidField("view", `unknown view ${view}. Use multicast, ${Object.keys(renderers).join(", ")}`);
  }
  const whole = await awaitRouter(client.call("GET /v1/status"));
  if (output.json) print(output, whole[view], () => "");
  else print(output, whole, renderers[view]);
}

async function summaryOf(client: WeaveClient): Promise<Summary> {
  // Make a quick call first, so that the progress message can tell a hung router from probes that take long.
  await awaitRouter(client.call("GET /v1/ready"));
  // Ask for the hosts before the status, because this call probes the paths, and so brings the status up to date.
  const probing = Promise.all([client.call("GET /v1/hosts"), currentEnforcement(client)]);
  const [hosts, enforcement] = await withProgress("probing the paths to other hosts", probing);
  return { ...(await client.call("GET /v1/ready")), hosts, enforcement, ...(await client.call("GET /v1/status")) };
}

function awaitRouter<T>(answer: Promise<T>): Promise<T> {
  return withProgress("waiting for the router to respond", answer);
}

function isPart(view: string): view is Part {
  return Object.hasOwn(renderers, view);
}

const pollMs = 200;
const answerMsMax = 5_000;
/** The time that the router gets to settle even if the wait is over, so that routine work is not reported as pending. */
const settleMsMin = 1_000;

/**
 * Prints whether the host is ready, and with `--wait` also whether it has settled. The exit status is 0 if so, 1 if not
 * within that time, and 7 without a router.
 */
async function showReady({ json = false, wait }: StatusOptions): Promise<void> {
  const answer: ReadyView & Partial<SettledView> =
    wait === undefined ? await awaitReady(0) : await awaitSettled(wait, json ? () => {} : note);
  print({ json }, answer, text.readyText);
  if (!answer.ready || answer.settled === false) process.exitCode = exitStatuses.failed.status;
}

/**
 * Waits until the router is ready and has applied everything, or until the time is over. Returns its last answers.
 * @param report is told what the command waits for: after a second, and then when that changes
 * @throws API_UNREACHABLE
 */
async function awaitSettled(waitMs: Millis, report: (line: string) => void): Promise<ReadyView & SettledView> {
  const deadline = performance.now() + waitMs;
  const client = new WeaveClient({ timeoutMs: answerMsMax });
  let [reason, reported] = ["the router is not responding yet", ""];
  using _progress = setInterval(() => {
    if (reason !== reported) report(`weave: waiting because ${reason}`);
    reported = reason;
  }, 1_000);
  let unsettled = "the router is applying changes";
  const ask = async () => {
    const before = await client.call("GET /v1/ready");
    reason = before.ready ? unsettled : `the host is not ready: ${whyNotReady(before)}`;
    const leftMs = Math.round(deadline - performance.now());
    if (!before.ready && leftMs > 0) return undefined;
    const timeoutMs = Math.min(Math.max(leftMs, settleMsMin), barrierMsMax);
    const settled = await client.call("GET /v1/settled", { timeoutMs }, timeoutMs + answerMsMax);
    unsettled = text.unsettledText(settled) || unsettled;
    // Ask again, because the changes that were just applied may have made the host not ready.
    return { ...(await client.call("GET /v1/ready")), ...settled };
  };
  return await poll(deadline, ask, ({ ready, settled }) => ready && settled);
}

/**
 * Polls the router until it is ready or the time is over, and returns its last answer.
 * @throws API_UNREACHABLE
 */
function awaitReady(waitMs: Millis): Promise<ReadyView> {
  const client = new WeaveClient({ timeoutMs: answerMsMax });
  const ask = () => client.call("GET /v1/ready");
  return poll(performance.now() + waitMs, ask, ({ ready }) => ready);
}

/** Returns the first good answer, or else the first answer after the deadline. */
async function poll<Answer>(
  deadline: number,
  ask: () => Promise<Answer | undefined>,
  isGood: (answer: Answer) => boolean,
): Promise<Answer> {
  for (;;) {
    const answer = await ask().catch((error: unknown) => {
      // A router that is being launched does not answer yet.
      if (performance.now() < deadline) return undefined;
      throw error;
    });
    if (answer !== undefined && (isGood(answer) || performance.now() >= deadline)) return answer;
    await sleep(pollMs);
  }
}

/**
 * Waits up to `waitMs` until the router is ready.
 * @param waiting the beginning of the error message, which says what needs the router
 * @throws SETUP_NOT_POSSIBLE, and the errors of `awaitReady`
 */
export async function assureReady(waitMs: Millis, waiting: string): Promise<void> {
  const answer = await awaitReady(waitMs);
  if (!answer.ready) throw cliError("SETUP_NOT_POSSIBLE", `${waiting}: ${whyNotReady(answer)}`);
}
