/** `weave status [VIEW]`. */

import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { whyNotReady } from "../../api/readiness.ts";
import type { ReadyView, StatusView } from "../../api/status.ts";
import type { WeaveError } from "../../base/error.ts";
import { cliError } from "../error.ts";
import { exitStatuses } from "../exit-code.ts";
import { print, withProgress } from "../output.ts";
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
  /** How many seconds to wait until the host is ready, as the user typed it. */
  readonly wait?: string;
}

export function status(view: string | undefined, options: StatusOptions): Promise<void> {
  return show(view, options).catch(async (error: WeaveError) => {
    const failure = error.code === "API_UNREACHABLE" && (await import("../service/router-service.ts")).lastFailure();
    if (!failure) throw error;
    throw apiError("API_UNREACHABLE", `no router runs, because its last start failed: ${failure.message}`, error.facts);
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
  const hosts = await withProgress("probing the paths to other hosts", client.call("GET /v1/hosts"));
  return { ...(await client.call("GET /v1/ready")), hosts, ...(await client.call("GET /v1/status")) };
}

function awaitRouter<T>(answer: Promise<T>): Promise<T> {
  return withProgress("waiting for the router to answer", answer);
}

function isPart(view: string): view is Part {
  return Object.hasOwn(renderers, view);
}

const waitSecondsMax = 3_600;
const pollMs = 200;

/**
 * Prints whether the host is ready. The exit status is 0 if it is, 1 if not within `--wait` seconds, and 7 without a
 * router.
 */
async function showReady({ json = false, wait = "0" }: StatusOptions): Promise<void> {
  const answer = await awaitReady(wait);
  print({ json }, answer, text.readyText);
  if (!answer.ready) process.exitCode = exitStatuses.failed.status;
}

/**
 * Polls the router until it is ready or the time is over, and returns its last answer.
 * @param wait the time limit in seconds, as the user typed it
 * @throws API_REQUEST_INVALID, API_UNREACHABLE
 */
async function awaitReady(wait: string): Promise<ReadyView> {
  const seconds = /^\d{1,4}$/.test(wait) ? Number(wait) : Number.NaN;
  if (!(seconds <= waitSecondsMax))
    throw invalidField("wait", `--wait must be a whole number of seconds, at most ${waitSecondsMax}`);
  const client = new WeaveClient({ timeoutMs: 5_000 });
  const deadline = performance.now() + 1_000 * seconds;
  for (;;) {
    const answer = await client.call("GET /v1/ready").catch((error: unknown) => {
      // A router that is being launched does not answer yet.
      if (performance.now() < deadline) return undefined;
      throw error;
    });
    if (answer?.ready === true || (answer !== undefined && performance.now() >= deadline)) return answer;
    await sleep(pollMs);
  }
}

/**
 * Waits up to `wait` seconds until the router is ready.
 * @param waiting the beginning of the error message, which says what needs the router
 * @throws SETUP_NOT_POSSIBLE, and the errors of `awaitReady`
 */
export async function assureReady(wait: string, waiting: string): Promise<void> {
  const answer = await awaitReady(wait);
  if (!answer.ready) throw cliError("SETUP_NOT_POSSIBLE", `${waiting}: ${whyNotReady(answer)}`);
}
