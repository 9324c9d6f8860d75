/**
 * The page's only source of data: the router that serves it. The page asks for the mesh regularly, earlier when an
 * event reports a change, and not at all while it is hidden. If the router does not answer, the page tries again.
 */
import { signal } from "@preact/signals";
import type { RoutesView } from "../../../api/announced-routes.ts";
import type { MembersView } from "../../../api/members.ts";
import type { MapView } from "../../../api/mesh-map.ts";
import type { NetworkView } from "../../../api/networks.ts";
import { type Mesh, meshOf } from "./mesh.ts";

export type Standing =
  | { readonly kind: "opening" | "live" }
  /** The router has not answered since this time (wall time in milliseconds). */
  | { readonly kind: "away"; readonly since: number }
  /** The router refuses our session: `weave map` makes a new link. */
  | { readonly kind: "closed" };

export const standing = signal<Standing>({ kind: "opening" });
export const mesh = signal<Mesh | undefined>(undefined);

const meshPaceMs = 2_000;
/** Larger meshes are polled less often: every 5 s with 300 hosts. */
const meshPaceMsEach = 10;
const retryMs = 1_000;
/** A change causes several events, so wait for this share of the interval before polling: 100 ms in a small mesh. */
const settleShare = 1 / 20;
const patienceMs = 10_000;

/** The storage key of the session's second secret. Unlike the cookie, pages on other ports cannot read it. */
const wordKey = "session";

const changes = new EventTarget();
let changedAt = 0;

/** Exchanges the link that opened the page, if there is one, and follows the router from then on. */
export async function begin(): Promise<void> {
  await exchangeLink();
  void whileVisible(askMesh);
  void whileVisible(watchEvents);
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
    const [view, members, networks, { routes }] = await Promise.all([
      ask<MapView>("/v1/map", hidden),
      ask<MembersView>("/v1/members", hidden),
      ask<readonly NetworkView[]>("/v1/networks", hidden),
      ask<RoutesView>("/v1/routes", hidden),
    ]);
    mesh.value = meshOf({ view, members, networks, routes });
    if (standing.peek().kind !== "live") standing.value = { kind: "live" };
    return meshPaceMs + meshPaceMsEach * mesh.value.hosts.size;
  } catch (error) {
    if (error instanceof Refusal && error.status === 401) standing.value = { kind: "closed" };
    else if (!hidden.aborted && standing.peek().kind !== "away") standing.value = { kind: "away", since: Date.now() };
    return retryMs;
  }
}

/** Any event may mean a change. Returns when the router ends. */
async function watchEvents(hidden: AbortSignal): Promise<number> {
  const stream = await answerTo("/v1/events", hidden);
  const reader = stream.body?.getReader();
  while (reader !== undefined && !(await reader.read()).done) {
    changedAt = performance.now();
    changes.dispatchEvent(new Event("change"));
  }
  return retryMs;
}

/** Repeats a task, which returns the delay until its next run. Its signal is aborted when the page is hidden. */
async function whileVisible(task: (hidden: AbortSignal) => Promise<number>): Promise<void> {
  for (;;) {
    if (document.hidden) await next(document, "visibilitychange");
    else {
      const hidden = new AbortController();
      const hide = () => hidden.abort();
      document.addEventListener("visibilitychange", hide);
      const since = performance.now();
      const paceMs = await task(hidden.signal).catch(() => retryMs);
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
  throw new Refusal(response.status, await response.text());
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
