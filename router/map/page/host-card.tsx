/** A card of the graph: a host with its services, and below them its routes and its paths to the other hosts. */
import type { Folded } from "./fold.ts";
import { count, formatBytes, formatHostPorts, formatTime } from "./format.ts";
import type { Box } from "./layout.ts";
import { type Card, faultOf, isOpenToVisitors, type Link, type Port, type Service } from "./mesh.ts";
import { isDown, type Path, toneTexts } from "./paths.ts";
import { linkTo, selected } from "./place.ts";

const defaultNetwork = "weave";
/** Services that have neither a link nor a fault are listed only until the card has this many rows of services. */
const quietRowsMax = 8;
/** If a host has more paths than this, the paths of one kind share a row. */
const pathsMax = 3;
// These sizes are in pixels, and must match `style.css`.
const lineHeight = 16;
const rowPadding = 6;
const titlePadding = 18;
const listPadding = 4;
/**
 * Card widths in pixels. A row that needs more than `most` is wrapped, and its card is then at least `wrapped` wide.
 */
const widths = { least: 200, wrapped: 230, most: 290 };

interface Row {
  readonly id: string;
  /** The id whose details a click on the row shows. The default is `id`. */
  readonly shows?: string;
  readonly name: string;
  readonly tag?: string;
  readonly remark: string;
  /** The row's CSS classes from `style.css`, separated by spaces. */
  readonly kind: string;
}

/** A card's rows with their positions, which the layout needs before they are drawn. */
export interface Face {
  readonly card: Card;
  readonly rows: readonly (Row & { readonly y: number; readonly height: number })[];
  readonly height: number;
}

interface Drawn extends Folded {
  /** Whether a service must be listed even on a host with many containers. */
  readonly isWanted: (service: Service) => boolean;
  readonly ports: readonly Port[];
}

/** Computes the rows of each card with their positions, and the width that all cards share. */
export function facesOf(cards: readonly Card[], drawn: Drawn) {
  const all = cards.map((card) => {
    const list = drawn.rows.get(card)?.map((service) => outsideRowOf(service, drawn.links)) ?? listOf(card, drawn);
    return { card, rows: [titleOf(card), ...list, ...footOf(card)] };
  });
  const needed = all.flatMap(({ rows }) => rows.map((row) => measure(row).whole));
  const width = Math.max(
    widths.least,
    ...needed.map((rowWidth) => (rowWidth > widths.most ? widths.wrapped : rowWidth)),
  );
  const faces = all.map(({ card, rows }): Face => {
    let y = 0;
    const placed = rows.map((row, at) => {
      const { name, whole } = measure(row);
      // Subtract 12 pixels, because a wrapped line can end up to one letter before the edge.
      const lines = whole <= width ? 1 : Math.ceil(name / Math.max(40, width - (whole - name) - 12));
      const height = lines * lineHeight + (at === 0 ? titlePadding : rowPadding);
      const top = y + (at === 1 || isFirstOfFoot(rows, at) ? listPadding : 0);
      y = top + height;
      return { ...row, y: top, height };
    });
    return { card, rows: placed, height: y + listPadding + 2 };
  });
  return { width, faces };
}

function isFirstOfFoot(rows: readonly Row[], at: number): boolean {
  return at === rows.findIndex(({ kind }) => kind.startsWith("foot"));
}

/** Returns a function that measures a text. Each font has its own canvas, because changing a font is slow. */
function rulerFor(font: string): (text: string) => number {
  const context = new OffscreenCanvas(1, 1).getContext("2d") as OffscreenCanvasRenderingContext2D;
  context.font = `${font} Inter, system-ui, sans-serif`;
  return (text) => Math.ceil(context.measureText(text).width);
}

const inTitle = rulerFor("600 14px");
const inName = rulerFor("13px");
const inRemark = rulerFor("12px");

/** Returns two widths in pixels: that of the row's name, and that of a card in which the whole row fits on one line. */
function measure({ name, tag, remark, kind }: Row): { readonly name: number; readonly whole: number } {
  const own = kind === "title" ? inTitle(name) : inName(name);
  // Measure a placeholder in place of the traffic figure, so that the layout does not change when the traffic does.
  const beside =
    inRemark(kind === "service" || kind.includes("outer") ? "000 MB" : remark) + (tag ? inRemark(tag) + 19 : 0);
  return { name: own, whole: own + beside + 52 };
}

function titleOf({ id, name, host }: Card): Row {
  if (host === undefined) return { id, name, remark: "", kind: "title" };
  let remark = host.behindNat ? "behind NAT" : "";
  if (host.state === "self") remark = "this host";
  return { id, name, remark, kind: "title" };
}

function listOf({ id, services }: Card, { isWanted, ports }: Drawn): readonly Row[] {
  const wanted = services.filter((service) => isWanted(service) || faultOf(service) !== undefined);
  const quiet = services.filter((service) => !wanted.includes(service));
  const hidden = quiet.slice(Math.max(0, quietRowsMax - wanted.length));
  const rows = services.filter((service) => !hidden.includes(service)).map((service) => rowOf(service, ports));
  if (hidden.length > 0) return [...rows, { id, name: `and ${hidden.length} more`, remark: "", kind: "quiet" }];
  return rows.length > 0 ? rows : [{ id, name: "no containers", remark: "", kind: "quiet" }];
}

export function outsideRowOf(service: Service, links: readonly Link[]): Row {
  const { id, name, role, card } = service;
  const own = links.filter(({ from, to }) => from === service || to === service);
  const passed = own.filter(({ tone }) => tone !== "refused");
  const row = { id, name, ...(role === "folded" && { shows: card.id }) };
  const kind = `service outer ${role === "folded" ? "folded" : "absent"}`;
  if (passed.length === 0) return { ...row, remark: "denied", kind: `${kind} denied` };
  const bytes = passed.reduce((sum, link) => sum + link.bytes, 0);
  return { ...row, remark: bytes === 0 ? "" : formatBytes(bytes), kind };
}

export function rowOf(service: Service, ports: readonly Port[]): Row {
  const { id, name, card, container, hasEnded, role } = service;
  const open = ports.filter((port) => port.card === card && isOpenToVisitors(port));
  if (role === "ports")
    return {
      id,
      name: `${open.length === 1 ? "port" : "ports"} ${formatHostPorts(open, 3)}`,
      remark: "published",
      kind: "service ports",
    };
  const own = open.filter((port) => port.service === service);
  const networks = container?.networks.filter((network) => network !== defaultNetwork) ?? [];
  const row = { id, name, tag: [...(own.length > 0 ? [`:${formatHostPorts(own, 1)}`] : []), ...networks].join(", ") };
  const fault = faultOf(service);
  if (fault !== undefined) return { ...row, remark: fault, kind: "service sick" };
  if (container?.health !== "ok") return { ...row, remark: hasEnded ? "exited" : "", kind: "service absent" };
  const { bytesIn, bytesOut } = container;
  return { ...row, remark: bytesIn === null ? "" : formatBytes(bytesIn + (bytesOut ?? 0)), kind: "service" };
}

function footOf({ id, host, paths, routes }: Card): readonly Row[] {
  const row = (name: string, remark: string, kind: string) => ({ id, name, remark, kind: `foot ${kind}` });
  if (host?.downSince) return [row(`down since ${formatTime(host.downSince)}`, "", host.ephemeral ? "" : "alarm")];
  const groups = Map.groupBy(paths, ({ tone, peer }) => (paths.length > pathsMax ? tone : peer));
  return [
    ...routes.map(({ network, state }) => row(network, state === "active" ? "route" : state, "")),
    ...Array.from(groups.values(), (some) => {
      const { peer, tone, text } = some[0] as Path;
      return some.length === 1
        ? row(peer.name, text, `path ${tone}`)
        : row(count(some.length, "host"), toneTexts[tone], `path ${tone}`);
    }),
  ];
}

interface Props {
  readonly face: Face;
  readonly box: Box;
  /** The ids of the rows that the selection or the search concerns. */
  readonly marked: ReadonlySet<string>;
}

export function HostCard({ face: { card, rows }, box: { x, y, width, height }, marked }: Props) {
  let state = "";
  if (card.host === undefined) state = "outside";
  else if (isDown(card.host)) state = "down";
  return (
    <div class={`card ${state}`} style={inPixels({ left: x, top: y, width, height })}>
      {rows.map(({ id, shows = id, name, tag, remark, kind, y, height }, at) => (
        <a
          key={y}
          // A second click on the title of a card outside the mesh clears the selection, which folds the card again.
          href={linkTo(card.host === undefined && at === 0 && shows === selected.value ? "" : shows)}
          class={`row ${kind}`}
          style={inPixels({ top: y, height })}
          data-id={id}
          data-marked={marked.has(id) && (at === 0 || id !== card.id)}
          tabIndex={at > 0 && id === card.id ? -1 : 0}
        >
          <span>{name}</span> {tag && <i>{tag}</i>} <small>{remark}</small>
        </a>
      ))}
    </div>
  );
}

export function inPixels(lengths: Readonly<Record<string, number>>): Record<string, string> {
  return Object.fromEntries(Object.entries(lengths).map(([name, value]) => [name, `${value}px`]));
}
