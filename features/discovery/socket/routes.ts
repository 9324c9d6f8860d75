/** Answers the requests of Docker's API from a catalog. This file does no I/O. */
import { abridged } from "../../../base/lists.ts";
import type { Catalog, Entry } from "./catalog.ts";
import { containerInspection, containerSummary, infoDocument, networkDocument, versionDocument } from "./documents.ts";
import { EventCursor } from "./event-cursor.ts";
import { containerTest, namesNetwork, networkTest, parseFilters } from "./filters.ts";
import { HttpRefusal } from "./refusal.ts";

export type Reply = { readonly text: string } | { readonly json: unknown } | { readonly events: EventCursor };

const supported = "/_ping, /version, /info, /containers/json, /containers/ID/json, /events, /networks and /networks/ID";

/**
 * @param target the request's path and query
 * @param unixMs the current time
 * @throws Refusal
 */
export function route(catalog: Catalog, method: string, target: string, unixMs: number): Reply {
  const [versioned = "", search = ""] = target.split(/\?(.*)/s);
  // The fields that this socket serves are the same in all versions of the API.
  const path = versioned.replace(/^\/v\d+\.\d+(?=\/)/, "");
  if (method !== "GET" && method !== "HEAD")
    throw new HttpRefusal(403, `weave's discovery socket is read-only: ${method} ${path} is not allowed`);
  const query = new URLSearchParams(search);
  const filters = () => parseFilters(query.get("filters") ?? "");

  if (path === "/_ping") return { text: "OK" };
  if (path === "/version") return { json: versionDocument() };
  if (path === "/info") return { json: infoDocument(catalog) };
  if (path === "/events") return { events: new EventCursor(catalog, query, unixMs) };
  if (path === "/containers/json")
    return { json: listContainers(catalog, query).map((entry) => containerSummary(catalog, entry, unixMs)) };
  if (path === "/networks" || path === "/networks/")
    return { json: [catalog].filter(networkTest(filters())).map(networkDocument) };

  const [, container] = /^\/containers\/(.+)\/json$/.exec(path) ?? [];
  if (container !== undefined) return { json: containerInspection(catalog, findContainer(catalog, decode(container))) };
  const [, network] = /^\/networks\/([^/]+)$/.exec(path) ?? [];
  if (network === undefined)
    throw new HttpRefusal(404, `weave's discovery socket does not serve ${path}; it serves ${supported}`);
  if (namesNetwork(catalog, decode(network))) return { json: networkDocument(catalog) };
  throw new HttpRefusal(404, `network ${decode(network)} not found: this socket serves only ${catalog.networkName}`);
}

/** Returns the containers that the query selects, the newest first. */
function listContainers(catalog: Catalog, query: URLSearchParams): readonly Entry[] {
  for (const name of ["since", "before"])
    if (query.get(name)) throw new HttpRefusal(400, `weave's discovery socket does not support the ${name} parameter`);
  const filters = parseFilters(query.get("filters") ?? "");
  const count = Number(query.get("limit"));
  if (!Number.isInteger(count)) throw new HttpRefusal(400, `invalid limit '${query.get("limit")}': use an integer`);
  // caddy-docker-proxy uses every container that it gets, whatever its health, so the default list has only those in
  // rotation. As in Docker, a limit or a status filter implies `all`.
  const isAll = isTrue(query.get("all")) || count > 0 || filters.has("status") || filters.has("health");
  const passes = containerTest(filters, catalog);
  return [...catalog.entries.values()]
    .filter((entry) => (isAll || entry.problem === undefined) && passes(entry))
    .sort((a, b) => b.container.createdAt - a.container.createdAt)
    .slice(0, count > 0 ? count : undefined);
}

function findContainer(catalog: Catalog, text: string): Entry {
  const found = catalog.find(text);
  if (found.length > 1) {
    const names = abridged(
      found.map(({ name }) => name),
      5,
    );
    throw new HttpRefusal(400, `${text} matches several containers: ${names}`);
  }
  if (found[0] !== undefined) return found[0];
  const rule = `containers on network ${catalog.networkName} that have the label weave.share-labels=true`;
  throw new HttpRefusal(404, `No such container: ${text}. Weave lists only ${rule}`);
}

/** Reads a boolean parameter as Docker does. */
function isTrue(text: string | null): boolean {
  return !["", "0", "no", "false", "none"].includes((text ?? "").trim().toLowerCase());
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    throw new HttpRefusal(400, `invalid percent-encoding in ${segment}`);
  }
}
