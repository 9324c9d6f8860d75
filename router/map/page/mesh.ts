/** The router's answers as the page draws them: cards with services, and links between the services. Pure. */
import type { RouteView } from "../../../api/announced-routes.ts";
import type { MembersView } from "../../../api/members.ts";
import type { FlowEndView, MapContainerView, MapFlowView, MapHostView, MapView } from "../../../api/mesh-map.ts";
import { inOrder, type Path, pathsOf, type Tone } from "./paths.ts";

/** A host, or all addresses outside the mesh. */
export interface Card {
  readonly id: string;
  readonly name: string;
  readonly host?: MapHostView;
  readonly paths: readonly Path[];
  readonly routes: readonly RouteView[];
  readonly services: Service[];
}

/** A container, or another end of a flow. */
export interface Service {
  readonly id: string;
  readonly name: string;
  readonly card: Card;
  readonly container?: MapContainerView;
  /** It was a container. */
  readonly hasEnded?: boolean;
}

/** All refused flows from one service to another, or all other flows. */
export interface Link {
  readonly id: string;
  readonly from: Service;
  readonly to: Service;
  readonly flows: readonly MapFlowView[];
  /** Between the hosts of its ends. */
  readonly path: Path | undefined;
  readonly tone: Tone | "refused";
  /** Both ways. */
  readonly bytes: number;
}

interface Answers {
  readonly view: MapView;
  readonly members: MembersView;
  readonly routes: readonly RouteView[];
}

export interface Mesh extends Answers {
  /** This host first. */
  readonly cards: readonly Card[];
  /** The busiest first. */
  readonly links: readonly Link[];
}

export function meshOf(answers: Answers): Mesh {
  const { hosts, flows, self } = answers.view;
  const paths = pathsOf(hosts);
  const cards = hosts
    .toSorted((one, other) => Number(other.id === self) - Number(one.id === self) || inOrder(one, other))
    .map((host) => cardOf(host, paths.get(host.id) ?? [], answers.routes));
  const outside: Card = { id: "outside", name: "Outside the mesh", paths: [], routes: [], services: [] };
  const links = linksOf(flows, (end) => serviceAt(cards.find(({ id }) => id === end.host) ?? outside, end));
  // The order of flows changes with their traffic, and rows must not move.
  for (const { services } of [...cards, outside])
    services.sort((one, other) => Number(!one.container) - Number(!other.container) || inOrder(one, other));
  return { ...answers, cards: outside.services.length > 0 ? [...cards, outside] : cards, links };
}

function cardOf(host: MapHostView, paths: readonly Path[], allRoutes: readonly RouteView[]): Card {
  const routes = allRoutes.filter((route) => route.host.id === host.id);
  const card: Card = { id: host.id, name: host.name, host, paths, routes, services: [] };
  for (const container of host.containers) {
    const name = container.name ?? container.names[0]?.split(".")[0] ?? container.id.slice(0, 12);
    card.services.push({ id: `${host.id}/${container.id}`, name, card, container });
  }
  return card;
}

/** Adds the service to the card if it is new. The name decides, because another container may have the address by now. */
function serviceAt(card: Card, { address, name: recorded, ended }: FlowEndView): Service {
  const name = recorded === card.name ? "the host itself" : (recorded ?? address ?? "visitors");
  const known = card.services.find(({ name: own, container }) =>
    recorded === null ? own === name || container?.addresses.includes(name) : own === name || container?.id === name,
  );
  if (known !== undefined) return known;
  const service = { id: `${card.id}/${name}`, name, card, hasEnded: ended === true };
  card.services.push(service);
  return service;
}

function linksOf(all: readonly MapFlowView[], serviceOf: (end: FlowEndView) => Service): readonly Link[] {
  const links = new Map<string, Link>();
  for (const flow of all) {
    const [from, to, isRefused] = [serviceOf(flow.from), serviceOf(flow.to), flow.verdict === "denied"];
    const id = `${from.id}${isRefused ? "!" : "~"}${to.id}`;
    const path = from.card.paths.find(({ peer }) => peer === to.card.host);
    const { flows = [], bytes = 0 } = links.get(id) ?? {};
    const tone = isRefused ? "refused" : (path?.tone ?? "idle");
    links.set(id, { id, from, to, path, tone, flows: [...flows, flow], bytes: bytes + flow.bytesOut + flow.bytesIn });
  }
  return [...links.values()].toSorted((one, other) => other.bytes - one.bytes);
}

/** Whether `id` is that of the link, or of a service or a card at one of its ends. */
export function touches({ id: own, from, to }: Link, id: string): boolean {
  return [own, from.id, to.id, from.card.id, to.card.id].includes(id);
}

/** Whether `words` are part of a name or an address of the service or its host, in any case. */
export function isAbout({ name, card, container }: Service, words: string): boolean {
  const { addresses = [], names = [], networks = [] } = container ?? {};
  const texts = [name, card.name, ...addresses, ...names, ...networks];
  return texts.some((text) => text.toLowerCase().includes(words.trim().toLowerCase()));
}

/** Undefined: it is healthy, or its host is down. */
export function faultOf({ container }: Service): string | undefined {
  const { health = "ok" } = container ?? {};
  return health === "ok" || health === "unknown" ? undefined : health.replace("-", " ");
}
