/**
 * The page's only source of data: the router that serves it. The page polls the state of the mesh, except while the
 * page is hidden. If the router does not answer, the page tries again.
 */
import { signal } from "@preact/signals";
import type { RoutesView } from "../../../api/announced-routes.ts";
import type { MembersView } from "../../../api/members.ts";
import type { MapView } from "../../../api/mesh-map.ts";
import type { ServiceView } from "../../../api/services.ts";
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
/** Added to the polling interval for each host, so that a mesh of 300 hosts is polled only every 5 s. */
const meshPaceMsEach = 10;
const retryMs = 1_000;
const timeoutMs = 10_000;

/**
 * The key in `localStorage` of the secret that a session needs in addition to its cookie. Browsers share a cookie with
 * all ports of a host, whereas pages on other ports cannot read this storage.
 */
const wordKey = "session";

/** Exchanges the login link that opened the page, if there is one, for a session. Then polls the router forever. */
export async function begin(): Promise<void> {
  await exchangeLink();
  for (;;) {
    if (document.hidden)
      await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
    const paceMs = await askMesh();
    await new Promise((resolve) => setTimeout(resolve, paceMs));
  }
}

/**
 * Exchanges the single-use secret in the page's URL for a session. The secret is in the URL's fragment, which no server
 * and no log sees.
 */
async function exchangeLink(): Promise<void> {
  const link = new URLSearchParams(location.hash.slice(1)).get("link");
  if (link === null) return;
  history.replaceState(null, "", location.pathname);
  const response = await fetch("/session", { headers: { authorization: `Bearer ${link}` } }).catch(() =>
    Response.error(),
  );
  // After a failure the page has no session, and its next request shows the user why.
  if (response.ok) localStorage.setItem(wordKey, await response.text());
}

/** Fetches the mesh's state once. Returns the delay until the next poll, in milliseconds. */
async function askMesh(): Promise<number> {
  try {
    const [view, members, { routes }, services] = await Promise.all([
      ask<MapView>("/v1/map?protection=true"),
      ask<MembersView>("/v1/members"),
      ask<RoutesView>("/v1/routes"),
      ask<readonly ServiceView[]>("/v1/services"),
    ]);
    mesh.value = meshOf({ view, members, routes, services });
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
  const response = await fetch(path, { signal: AbortSignal.timeout(timeoutMs), headers });
  if (!response.ok) throw new Error(await response.text(), { cause: response.status });
  return (await response.json()) as Answer;
}
