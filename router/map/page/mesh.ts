/** The router's answers as the page draws them: cards with services, and links between the services. Pure. */
import type { RouteView } from "../../../api/announced-routes.ts";
import type { MembersView } from "../../../api/members.ts";
import type {
  MapFlowView,
  MapHostView,
  MapPortView,
  MappedContainerView,
  MapView,
  WorkloadView,
} from "../../../api/mesh-map.ts";
import type { ServiceView } from "../../../api/services.ts";
import { inOrder, type Path, pathsOf, type Tone } from "./paths.ts";

/** A host, a project, the internet, or all other networks outside the mesh. */
export interface Card {
  readonly id: string;
  readonly name: string;
  readonly host?: MapHostView;
  /** The kind of a card that only the view by project has (`projects.ts`). */
  readonly kind?: WorkloadView["kind"] | "standalone" | "hosts" | undefined;
  readonly paths: readonly Path[];
  readonly routes: readonly RouteView[];
  readonly services: Service[];
}

/** A container, another end of a flow, or a row that stands for several of them. */
export interface Service {
  readonly id: string;
  readonly name: string;
  readonly card: Card;
  readonly container?: MappedContainerView;
  readonly workload?: WorkloadView | undefined;
  /** The services of the label `weave.service` that the container is a replica of. */
  readonly replicaOf?: readonly ServiceView[];
  /** In the view by project, the containers that a row stands for, and the row's name without that of its project. */
  readonly members?: readonly Service[];
  readonly label?: string;
  /** True if the service was a container that has since ended. */
  readonly hasEnded?: boolean;
  /**
   * Marks a special row. `ports` stands for the published ports of a host, and `visitors` for their clients. `name` is
   * a DNS name. `others` stands for the outside addresses that a router has summed up, and `folded` for the services
   * that the graph hides (`fold.ts`). `host` stands for a host's own programs.
   */
  readonly role?: "ports" | "visitors" | "name" | "others" | "folded" | "host";
}

/** A published port with the container that it leads to. */
export interface Port extends MapPortView {
  readonly card: Card;
  readonly service: Service | undefined;
}

/**
 * The flows from one service to another: one link has all refused flows, and another link all the rest. The links of a
 * published port exist even without flows.
 */
export interface Link {
  readonly id: string;
  readonly from: Service;
  readonly to: Service;
  readonly flows: readonly MapFlowView[];
  /** The network path between the hosts of the link's two ends. */
  readonly path: Path | undefined;
  readonly tone: Tone | "refused";
  /** The traffic of all flows of the link, in both directions. */
  readonly bytes: number;
}

interface Answers {
  readonly view: MapView;
  readonly members: MembersView;
  readonly routes: readonly RouteView[];
  readonly services: readonly ServiceView[];
}

export interface Mesh extends Answers {
  /** All cards, with this host's card first. */
  readonly cards: readonly Card[];
  /** All links, the busiest first. */
  readonly links: readonly Link[];
  /** The links from each client straight to its server, without a stop at a published port. They have no ids. */
  readonly connections: readonly Link[];
  readonly ports: readonly Port[];
}

type FlowEnd = MapFlowView["from"];

export function meshOf(answers: Answers): Mesh {
  const { hosts, flows, self } = answers.view;
  const paths = pathsOf(hosts);
  const cards = hosts
    .toSorted((a, b) => Number(b.id === self) - Number(a.id === self) || inOrder(a, b))
    .map((host) => cardOf(host, paths.get(host.id) ?? [], answers));
  const internet = outsideCard("internet", "Internet");
  const nearby = outsideCard("nearby", "Other networks");
  const ports = portsOf(cards);
  const visitors = () => serviceNamed(internet, "external clients", { role: "visitors" });
  const serviceOf = (end: FlowEnd, isClient: boolean): Service => {
    const { type, name, address } = end;
    const known = serviceOnHost(cards, end);
    if (known !== undefined) return known;
    if (type === "internet" && isClient) return visitors();
    const card = type === "name" || type === "internet" ? internet : nearby;
    if (name !== null) return serviceNamed(card, name, { role: "name" });
    return address === null ? serviceNamed(card, "other addresses", { role: "others" }) : serviceNamed(card, address);
  };
  // A published port has its links even without traffic, so that the layout does not change when clients connect.
  const open = ports.filter(isOpenToVisitors);
  const published = open.flatMap((port) => linksThrough(port, visitors(), []));
  const connections = open.flatMap(({ service }) => (service ? linkOf(visitors(), service, []) : []));
  const used = flows.flatMap((flow) => {
    const from = serviceOf(flow.from, true);
    const to = serviceOf(flow.to, false);
    connections.push(linkOf(from, to, [flow]));
    const port = from.role === "visitors" ? portFor(flow, to, ports) : undefined;
    return port === undefined ? linkOf(from, to, [flow]) : linksThrough(port, from, [flow]);
  });
  const all = [...cards, ...[internet, nearby].filter(({ services }) => services.length > 0)];
  // The order of flows changes with their traffic, and rows must not move.
  for (const { services } of all) services.sort((a, b) => rankOf(a) - rankOf(b) || inOrder(a, b));
  return { ...answers, cards: all, links: joined([...published, ...used]), connections, ports };
}

function outsideCard(id: string, name: string): Card {
  return { id, name, paths: [], routes: [], services: [] };
}

function rankOf({ role, container }: Service): number {
  if (role === "ports" || role === "visitors") return 0;
  return container || role === "name" ? 1 : 2;
}

function cardOf(host: MapHostView, paths: readonly Path[], answers: Answers): Card {
  const routes = answers.routes.filter((route) => route.host.id === host.id);
  const replicas = Map.groupBy(
    answers.services.flatMap((service) =>
      service.replicas.filter((replica) => replica.host.id === host.id).map(({ id }) => ({ id, service })),
    ),
    ({ id }) => id,
  );
  const card: Card = { id: host.id, name: host.name, host, paths, routes, services: [] };
  for (const container of host.containers) {
    const name = container.name ?? container.names[0]?.split(".")[0] ?? container.id.slice(0, 12);
    const replicaOf = replicas.get(container.id)?.map(({ service }) => service) ?? [];
    const { workload } = container;
    card.services.push({ id: `${host.id}/${container.id}`, name, card, container, workload, replicaOf });
  }
  return card;
}

/** Returns the card's service with this name and role, and adds it to the card if it is new. */
function serviceNamed(card: Card, name: string, more: Partial<Service> = {}): Service {
  // The id includes the role, because a DNS name could be equal to a fixed name such as `external clients`.
  const id = `${card.id}/${more.role ?? ""}/${name}`;
  const known = card.services.find((service) => service.id === id);
  if (known !== undefined) return known;
  const service = { id, name, card, ...more };
  card.services.push(service);
  return service;
}

/**
 * Returns the service for the end of a flow, or undefined if the end is neither a container nor a host. A container is
 * matched by name if possible, because another container may have its address by now.
 */
function serviceOnHost(cards: readonly Card[], end: FlowEnd): Service | undefined {
  const { type, host, address, name, ended, workload } = end;
  const card = cards.find(({ id }) => id === host);
  if (card === undefined) return undefined;
  if (name === null) return card.services.find(({ container }) => container?.addresses.includes(address ?? ""));
  if (type === "host") return serviceNamed(card, "the host itself", { role: "host" });
  // The flows of another cluster's pod name it `NAME@CLUSTER`.
  const running = card.services.find(
    ({ name: own, container }) => container && (own === name.split("@")[0] || container.id === name),
  );
  return running ?? serviceNamed(card, name, { hasEnded: ended === true, workload });
}

function portsOf(cards: readonly Card[]): readonly Port[] {
  const services = cards.flatMap((card) => card.services);
  const at = new Map(
    services.flatMap((service) => (service.container?.addresses ?? []).map((text) => [text, service])),
  );
  return cards.flatMap((card) =>
    (card.host?.published ?? []).map((port) => ({ ...port, card, service: at.get(port.target ?? "") })),
  );
}

/** Whether other machines can reach the published port. Only the host's own programs reach a port on loopback. */
export function isOpenToVisitors({ address }: MapPortView): boolean {
  return address === null || !(address.startsWith("127.") || address === "::1");
}

/**
 * Returns the published port through which a flow reached the container `server`. A flow does not record that port, so
 * the first one with the flow's protocol and container port is taken.
 */
function portFor({ protocol, port }: MapFlowView, server: Service, ports: readonly Port[]): Port | undefined {
  return ports.find((published) => {
    const [numbers = "", itsProtocol = "tcp"] = published.ports.split("/");
    const [first = 0, last = first] = numbers.split("-").map(Number);
    const fits = itsProtocol === protocol && port !== null && first <= port && port <= last;
    return fits && published.service === server && isOpenToVisitors(published);
  });
}

/**
 * Returns the links for a published port: one from its clients to the row of the publishing host's ports and, if the
 * container is on another host, a second one from that row to the container.
 */
function linksThrough({ card, service }: Port, visitors: Service, flows: readonly MapFlowView[]): readonly Link[] {
  const ports = serviceNamed(card, `ports of ${card.name}`, { role: "ports" });
  if (service === undefined || service.card === card) return [linkOf(visitors, ports, flows)];
  // It is the container's host that refuses a client, so the first link does not show the refusal.
  const passed = flows.filter(({ verdict }) => verdict !== "denied");
  return [linkOf(visitors, ports, passed), linkOf(ports, service, flows)];
}

function linkOf(from: Service, to: Service, flows: readonly MapFlowView[]): Link {
  const path = from.card.paths.find(({ peer }) => peer === to.card.host);
  const tone = flows[0]?.verdict === "denied" ? "refused" : (path?.tone ?? "idle");
  const bytes = flows.reduce((sum, flow) => sum + flow.bytesOut + flow.bytesIn, 0);
  return { id: "", from, to, path, tone, flows, bytes };
}

/**
 * Merges the links that have the same ends and are all refused or all not, and assigns their ids. The busiest is first.
 */
export function joined(links: readonly Link[]): readonly Link[] {
  const byId = Map.groupBy(links, ({ from, to, tone }) => `${from.id}${tone === "refused" ? "!" : "~"}${to.id}`);
  return Array.from(byId, ([id, same]) => ({
    ...(same[0] as Link),
    id,
    flows: same.flatMap(({ flows }) => flows),
    bytes: same.reduce((sum, { bytes }) => sum + bytes, 0),
  })).toSorted((a, b) => b.bytes - a.bytes);
}

/** Whether `id` is that of the link, or of a service or a card at one of its ends. */
export function touches({ id: own, from, to }: Link, id: string): boolean {
  return [own, from.id, to.id, from.card.id, to.card.id].includes(id);
}

/** Returns the services that a search finds. An empty search finds none. */
export function foundIn(cards: readonly Card[], words: string): readonly Service[] {
  return words ? cards.flatMap(({ services }) => services).filter((service) => isAbout(service, words)) : [];
}

/** Whether `words` are part of a name or an address of the service, its card or one of its members, in any case. */
function isAbout({ name, card, container, members = [], replicaOf = [] }: Service, words: string): boolean {
  if (members.some((member) => isAbout(member, words))) return true;
  const { addresses = [], names = [], networks = [] } = container ?? {};
  const texts = [
    name,
    card.name,
    ...addresses,
    ...names,
    ...networks,
    ...replicaOf.map(({ address }) => address ?? ""),
  ];
  return texts.some((text) => text.toLowerCase().includes(words.trim().toLowerCase()));
}

/** Returns the problem of the service's container as text. Undefined if it is healthy, or if its host is down. */
export function faultOf({ container }: Service): string | undefined {
  const { health = "ok" } = container ?? {};
  return health === "ok" || health === "unknown" ? undefined : health.replace("-", " ");
}
