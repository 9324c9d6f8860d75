/**
 * Regroups the mesh by application: a card for each Compose project, a row for each of its services, and a link for
 * each pair of rows. The cards of the internet and of other networks stay as they are. Pure.
 */
import type { ProtectionView } from "../../../api/mesh-map.ts";
import type { ServiceView } from "../../../api/services.ts";
import { count } from "./format.ts";
import { type Card, faultOf, joined, type Link, type Mesh, type Service } from "./mesh.ts";
import { inOrder } from "./paths.ts";

/** With more containers than this outside Compose and Kubernetes, each host gets its own card for them. */
const standaloneMax = 12;

/** The place of a container in the view by project. */
interface Place {
  readonly card: Pick<Card, "id" | "name" | "kind">;
  /** The row's name within its card. Empty for the row of finished containers. */
  readonly row: string;
}

/** Returns the mesh with the cards and links of the view by project. Each container is a member of exactly one row. */
export function byProject(mesh: Mesh): Mesh {
  const ends = mesh.cards
    .flatMap(({ host, services }) => (host ? services : []))
    .filter(({ role }) => role !== "ports");
  const isCrowded = ends.filter(({ container, workload }) => container && !workload).length > standaloneMax;
  const placed = ends.map((end) => ({ end, ...placeOf(end, isCrowded) }));
  const rowOf = new Map<Service, Service>();
  const cards = Array.from(Map.groupBy(placed, ({ card }) => card.id).values(), (inCard) => {
    const card: Card = { ...(inCard[0] as Place).card, paths: [], routes: [], services: [] };
    for (const [label, inRow] of Map.groupBy(inCard, ({ row }) => row)) {
      const members = inRow.map(({ end }) => end).toSorted((a, b) => inOrder(a.card, b.card) || inOrder(a, b));
      const row = foldedRow(card, label, members);
      card.services.push(row);
      for (const member of members) rowOf.set(member, row);
    }
    return card;
  });
  cards.sort((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind) || inOrder(a, b));
  // The replicas of a service use different paths, so a link's tone only says whether it was refused.
  const connections = mesh.connections.map(
    (link): Link => ({
      ...link,
      from: rowOf.get(link.from) ?? link.from,
      to: rowOf.get(link.to) ?? link.to,
      path: undefined,
      tone: link.tone === "refused" ? "refused" : "idle",
    }),
  );
  const links = joined(connections);
  for (const card of cards) sortClientsFirst(card, links);
  return { ...mesh, cards: [...cards, ...mesh.cards.filter(({ host }) => !host)], links };
}

/** The longest chain of clients and servers that the order of rows follows. It also ends the search in a cycle. */
const depthMax = 4;

/** Sorts a card's rows so that most of its arrows point down. Finished containers come last. */
function sortClientsFirst(card: Card, links: readonly Link[]): void {
  const inner = links.filter(({ from, to }) => from.card === card && to.card === card && from !== to && !from.hasEnded);
  const depths = new Map<Service, number>();
  const depthOf = (row: Service) => depths.get(row) ?? 0;
  let deeper = inner.map(({ to }) => to);
  for (let depth = 1; depth <= depthMax; depth++) {
    for (const row of deeper) depths.set(row, depth);
    deeper = inner.filter(({ from }) => depthOf(from) === depth).map(({ to }) => to);
  }
  card.services.sort((a, b) => Number(a.hasEnded) - Number(b.hasEnded) || depthOf(a) - depthOf(b) || inOrder(a, b));
}

const kinds: readonly Card["kind"][] = ["compose", "kubernetes", "standalone", "hosts"];

function placeOf({ name, card: host, container, workload, replicaOf, role }: Service, isCrowded: boolean): Place {
  if (role === "host") return { card: { id: "hosts", name: "Hosts", kind: "hosts" }, row: host.name };
  const row = container === undefined ? "" : (workload?.service ?? replicaOf?.[0]?.name ?? name);
  if (workload !== undefined) {
    const { kind, project } = workload;
    return { card: { id: `${kind}:${project}`, name: project, kind }, row };
  }
  const card = isCrowded
    ? { id: `standalone:${host.id}`, name: `Others on ${host.name}` }
    : { id: "standalone", name: "Other containers" };
  return { card: { ...card, kind: "standalone" }, row };
}

function foldedRow(card: Card, name: string, members: readonly Service[]): Service {
  const hasEnded = name === "";
  const label = hasEnded ? `${members.length} finished` : name;
  const isOfProject = card.kind === "compose" || card.kind === "kubernetes";
  const fullName = isOfProject ? `${card.name}/${hasEnded ? "finished jobs" : name}` : name || "finished jobs";
  return { id: `${card.id}/${name}`, name: fullName, label, card, members, hasEnded };
}

type Folded = Pick<Service, "members">;

/** The running containers among the rows' members. */
export function containersIn(rows: readonly Folded[]): readonly Service[] {
  return rows.flatMap((row) => row.members ?? []).filter(({ container }) => container);
}

/** The names of the hosts on which a row's members run. More than `most` hosts are only counted. */
export function formatHosts({ members = [] }: Folded, most = 3): string {
  const names = [...new Set(members.map(({ card }) => card.name))];
  return names.length > most ? count(names.length, "host") : names.join(", ");
}

/** Counts the faults of a row's containers: `2 of 5 unhealthy`. Empty if all are healthy. */
export function formatFaults(row: Service): string {
  const all = containersIn([row]);
  const faults = all.flatMap((member) =>
    member.container?.health === "unknown" ? "unreachable" : (faultOf(member) ?? []),
  );
  return Array.from(Map.groupBy(faults, String), ([fault, { length }]) =>
    all.length === 1 ? fault : `${length} of ${all.length} ${fault}`,
  ).join(", ");
}

/** The services of the label `weave.service` that have a replica among a row's members. */
export function addressedServicesOf({ members = [] }: Folded): readonly ServiceView[] {
  return [...new Set(members.flatMap(({ replicaOf = [] }) => replicaOf))];
}

/** Counts the replicas that get new connections, among those that are not stopped: `2/3 ready`. */
export function formatReadiness({ replicas }: ServiceView): string {
  const running = replicas.filter(({ state }) => state !== "stopped");
  return `${running.filter(({ state }) => state === "ready").length}/${running.length} ready`;
}

export type Protection = ProtectionView["state"];

/** The states of protection, worst first, with their texts. */
export const protectionTexts: Readonly<Record<Protection, string>> = {
  unprotected: "unprotected",
  partial: "partly protected",
  unknown: "protection unknown",
  protected: "protected",
};

/**
 * Returns the worst protection among a row's containers, so that protected replicas do not hide an unprotected one. The
 * text has a count if the replicas differ. Undefined if the row has no running container.
 */
export function protectionOf(row: Folded): { readonly state: Protection; readonly text: string } | undefined {
  const states = containersIn([row]).map(({ container }) => container?.protection?.state);
  const state = (Object.keys(protectionTexts) as Protection[]).find((candidate) => states.includes(candidate));
  if (state === undefined) return undefined;
  const { length } = states.filter((own) => own === state);
  if (length === states.length) return { state, text: protectionTexts[state] };
  return { state, text: `${length} ${state === "unknown" ? state : protectionTexts[state]}` };
}

export function unprotectedIn(rows: readonly Service[]): readonly Service[] {
  return containersIn(rows).filter(({ container }) => container?.protection?.state === "unprotected");
}

/** With more links between cards than this, their wires cannot be followed if all are drawn at once. */
const wiresMax = 24;

/** Whether the wires between cards are drawn only on demand. Links to the same outside card count once for each row. */
export function isCrowded({ links }: Mesh): boolean {
  const wires = links
    .filter(({ from, to }) => from.card !== to.card)
    .map(({ from, to }) => [from, to].map(({ id, card }) => (card.kind ? id : card.id)).join());
  return new Set(wires).size > wiresMax;
}
