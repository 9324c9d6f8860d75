/**
 * The page's only source of data: the router that serves it. The page asks for the mesh regularly, and not at all while it
 * is hidden. If the router does not answer, the page tries again.
 */
import { signal } from "@preact/signals";
import type { RoutesView } from "../../../api/announced-routes.ts";
import type { MembersView } from "../../../api/members.ts";
import type { MapView } from "../../../api/mesh-map.ts";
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
const patienceMs = 10_000;

/** The storage key of the session's second secret. Unlike the cookie, pages on other ports cannot read it. */
const wordKey = "session";

/** Exchanges the link that opened the page, if there is one, and follows the router from then on. */
export async function begin(): Promise<void> {
  await exchangeLink();
  for (;;) {
    if (document.hidden)
      await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
    const paceMs = await askMesh();
    await new Promise((resolve) => setTimeout(resolve, paceMs));
  }
}

/** The link's secret is in the fragment, which no server and no log sees; it is worth nothing once it was used. */
async function exchangeLink(): Promise<void> {
  const link = new URLSearchParams(location.hash.slice(1)).get("link");
  if (link === null) return;
  history.replaceState(null, "", location.pathname);
  const response = await fetch("/session", { headers: { authorization: `Bearer ${link}` } }).catch(() => undefined);
  if (response?.ok) localStorage.setItem(wordKey, await response.text());
}

/** Returns the delay until the next question. */
async function askMesh(): Promise<number> {
  try {
    const [view, members, { routes }] = await Promise.all([
      ask<MapView>("/v1/map"),
      ask<MembersView>("/v1/members"),
      ask<RoutesView>("/v1/routes"),
    ]);
    mesh.value = meshOf({ view, members, routes });
    if (standing.peek().kind !== "live") standing.value = { kind: "live" };
    return meshPaceMs + meshPaceMsEach * view.hosts.length;
  } catch (error) {
    if (error instanceof Error && error.cause === 401) standing.value = { kind: "closed" };
    else if (standing.peek().kind !== "away") standing.value = { kind: "away", since: Date.now() };
    return retryMs;
  }
}

async function ask<Answer>(path: string): Promise<Answer> {
  const headers = { authorization: `Bearer ${localStorage.getItem(wordKey)}` };
  const response = await fetch(path, { signal: AbortSignal.timeout(patienceMs), headers });
  if (!response.ok) throw new Error(await response.text(), { cause: response.status });
  return (await response.json()) as Answer;
}
