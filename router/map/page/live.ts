/**
 * The page's only source of data: the router that serves it. The page asks for the mesh regularly, earlier when an
 * event reports a change, and not at all while it is hidden. If the router does not answer, the page tries again.
 */
import { signal } from "@preact/signals";
import { EventSourceParserStream } from "eventsource-parser/stream";
import type { MembersView } from "../../../api/members.ts";
import type { EventView, FlowsView, MapView } from "../../../api/mesh-map.ts";
import { type Mesh, meshOf } from "./mesh.ts";

export type Standing =
  | { readonly kind: "opening" | "live" }
  /** The router has not answered since this time (wall time in milliseconds). */
  | { readonly kind: "away"; readonly since: number }
  /** The router refuses our session: `weave map` makes a new link. */
  | { readonly kind: "closed" };

export const standing = signal<Standing>({ kind: "opening" });
export const mesh = signal<Mesh | undefined>(undefined);
/** The last hour, oldest first. */
export const events = signal<readonly EventView[]>([]);
/** A string is the reason why this host has no flows. */
export const flows = signal<FlowsView | string | undefined>(undefined);
export const members = signal<MembersView | undefined>(undefined);

const meshPaceMs = 2_000;
/** Larger meshes are polled less often: every 5 s with 300 hosts. */
const meshPaceMsEach = 10;
const flowsPaceMs = 5_000;
const membersPaceMs = 5_000;
const retryMs = 1_000;
/** A change causes several events, so wait for this share of the interval before polling: 100 ms in a small mesh. */
const settleShare = 1 / 20;
const patienceMs = 10_000;
const hourMs = 3_600_000;
const eventsMax = 5_000;

/** The storage key of the session's second secret. Unlike the cookie, pages on other ports cannot read it. */
const wordKey = "session";

const changes = new EventTarget();
let changedAt = 0;

/** Exchanges the link that opened the page, if there is one, and follows the router from then on. */
export async function begin(): Promise<void> {
  await exchangeLink();
  void whileVisible(askMesh);
  void whileVisible(followEvents);
}

/** Until `end` is aborted. */
export function followFlows(end: AbortSignal): void {
  const askFlows = async (hidden: AbortSignal) => {
    flows.value = await ask<FlowsView>("/v1/flows", hidden).catch((error) => {
      if (error instanceof Refusal) return error.message;
      throw error;
    });
    return flowsPaceMs;
  };
  void whileVisible(askFlows, end);
}

/** Until `end` is aborted. */
export function followMembers(end: AbortSignal): void {
  const askMembers = async (hidden: AbortSignal) => {
    members.value = await ask<MembersView>("/v1/members", hidden);
    return membersPaceMs;
  };
  void whileVisible(askMembers, end);
}

/** The link's secret is in the fragment, which no server and no log sees; it is worth nothing once it was used. */
async function exchangeLink(): Promise<void> {
  const link = new URLSearchParams(location.hash.slice(1)).get("link");
  if (link === null) return;
  history.replaceState(null, "", location.pathname);
  const response = await fetch("/session", { headers: { authorization: `Bearer ${link}` } }).catch(() => undefined);
  if (response?.ok) localStorage.setItem(wordKey, await response.text());
}

async function askMesh(hidden: AbortSignal): Promise<number> {
  try {
    mesh.value = meshOf(await ask<MapView>("/v1/map", hidden));
    if (standing.peek().kind !== "live") standing.value = { kind: "live" };
    return meshPaceMs + meshPaceMsEach * mesh.value.hosts.size;
  } catch (error) {
    if (error instanceof Refusal && error.status === 401) standing.value = { kind: "closed" };
    else if (!hidden.aborted && standing.peek().kind !== "away") standing.value = { kind: "away", since: Date.now() };
    return retryMs;
  }
}

/** Returns when the router ends. */
async function followEvents(hidden: AbortSignal): Promise<number> {
  const stream = await answerTo("/v1/events", hidden);
  const past = await ask<readonly EventView[]>("/v1/events/past", hidden);
  events.value = past.filter(isOfTimeline);
  // Events between the two answers appear in both.
  const known = new Set(past.slice(-100).map((event) => JSON.stringify(event)));
  const messages = stream.body?.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream());
  for await (const { data } of messages ?? []) {
    const event = JSON.parse(data) as EventView;
    if (known.has(JSON.stringify(event))) continue;
    const oldest = Date.now() - hourMs;
    if (isOfTimeline(event))
      events.value = [...events.peek().filter(({ time }) => time > oldest), event].slice(-eventsMax);
    changedAt = performance.now();
    changes.dispatchEvent(new Event("change"));
  }
  return retryMs;
}

/** Changes of a host are left out, because the map itself shows them. */
function isOfTimeline({ name }: EventView): boolean {
  return name !== "host-changed";
}

/** Repeats a task, which returns the delay until its next run. Its signal is aborted when the page is hidden. */
async function whileVisible(task: (hidden: AbortSignal) => Promise<number>, end?: AbortSignal): Promise<void> {
  while (!end?.aborted) {
    if (document.hidden) await next(document, "visibilitychange");
    else {
      const hidden = new AbortController();
      const hide = () => hidden.abort();
      document.addEventListener("visibilitychange", hide);
      const signal = AbortSignal.any([hidden.signal, ...(end === undefined ? [] : [end])]);
      const since = performance.now();
      const paceMs = await task(signal).catch(() => retryMs);
      document.removeEventListener("visibilitychange", hide);
      await pause(paceMs, since);
    }
  }
}

/** The router answered with an error. */
class Refusal extends Error {
  readonly status: number;

  constructor(status: number, why: string) {
    super(why);
    this.status = status;
  }
}

async function ask<Answer>(path: string, signal: AbortSignal): Promise<Answer> {
  const response = await answerTo(path, AbortSignal.any([signal, AbortSignal.timeout(patienceMs)]));
  return (await response.json()) as Answer;
}

async function answerTo(path: string, signal: AbortSignal): Promise<Response> {
  const headers = { authorization: `Bearer ${localStorage.getItem(wordKey)}` };
  const response = await fetch(path, { signal, headers });
  if (response.ok) return response;
  const text = await response.text();
  const isProblem = response.headers.get("content-type") === "application/problem+json";
  throw new Refusal(response.status, isProblem ? (JSON.parse(text) as { readonly detail: string }).detail : text);
}

function next(target: EventTarget, name: string): Promise<unknown> {
  return new Promise((resolve) => target.addEventListener(name, resolve, { once: true }));
}

/** Waits for `ms`, or until shortly after an event. An event after `since` counts: the last answer may have missed it. */
function pause(ms: number, since: number): Promise<void> {
  return new Promise((resolve) => {
    const go = () => {
      clearTimeout(timer);
      changes.removeEventListener("change", hasten);
      resolve();
    };
    const hasten = () => setTimeout(go, ms * settleShare);
    const timer = setTimeout(go, ms);
    if (changedAt > since) hasten();
    else changes.addEventListener("change", hasten, { once: true });
  });
}
