/** A card of the view by project: a row for each service, whose replicas are listed while it is selected. */
import { count, formatPort } from "./format.ts";
import { inPixels, outsideRowOf } from "./host-card.tsx";
import type { Box } from "./layout.ts";
import { type Card, faultOf, isOpenToVisitors, type Link, type Mesh, type Service } from "./mesh.ts";
import { linkTo, pointed, selected } from "./place.ts";
import {
  addressedServicesOf,
  containersIn,
  formatFaults,
  formatHosts,
  formatReadiness,
  protectionOf,
} from "./projects.ts";

// These sizes are in pixels, and must match `style.css`.
export const cardWidths = { usual: 300, compact: 276 };
const heights = { title: 34, line: 17, rowPadding: 8, compactPadding: 5, member: 20, listPadding: 4 };
/** Rows without a link or a fault are listed only until the card has this many rows, unless the card is selected. */
const quietRowsMax = 10;
const portsMax = 2;

interface Tag {
  readonly text: string;
  /** The tag's CSS class from `style.css`. */
  readonly kind: string;
}

interface RowLine {
  readonly text: string;
  /** A remark after the text, which is shortened first if the line is too long. */
  readonly note?: string;
  readonly kind?: string;
  readonly tags?: readonly Tag[];
}

interface Row {
  readonly id: string;
  /** The id that a click on the row selects. */
  readonly shows: string;
  /** The row's CSS classes from `style.css`, separated by spaces. */
  readonly kind: string;
  readonly height: number;
  /** The row's lines of text. The first has the row's name. */
  readonly lines: readonly RowLine[];
  readonly replicas?: number;
  /** Whether the row's members are listed below it. Undefined if the row has none to list. */
  readonly isUnfolded?: boolean;
}

export interface ProjectFace {
  readonly card: Card;
  readonly rows: readonly (Row & { readonly y: number })[];
  readonly height: number;
}

interface Drawn {
  readonly mesh: Mesh;
  /** The links that start or end at each row. */
  readonly linksOf: ReadonlyMap<Service, readonly Link[]>;
  /** The rows of the cards outside the mesh (`fold.ts`). */
  readonly outside: ReadonlyMap<Card, readonly Service[]>;
  readonly found: readonly Service[];
  /** Whether the card must name the cards that it talks to, because not all wires are drawn. */
  readonly namesPeers: boolean;
  /** Whether rows have a single line, so that many projects fit on the screen. The selected card is never compact. */
  readonly isCompact: boolean;
}

/** Computes a card's rows with their positions, which the layout needs before they are drawn. */
export function faceOf(card: Card, drawn: Drawn): ProjectFace {
  const outside = drawn.outside.get(card)?.map((service): Row => {
    const { id, shows = id, name, remark, kind } = outsideRowOf(service, drawn.linksOf.get(service) ?? []);
    const lines = [{ text: name, tags: [{ text: remark, kind: "remark" }] }];
    return { id, shows, kind, height: heights.line + heights.rowPadding, lines };
  });
  let y = 0;
  const all = [titleOf(card), ...(outside ?? listOf(card, drawn)), ...(drawn.namesPeers ? footOf(card, drawn) : [])];
  const rows = all.map((row, at) => {
    const top = y + (at === 1 || row.kind === "foot" ? heights.listPadding : 0);
    y = top + row.height;
    return { ...row, y: top };
  });
  return { card, rows, height: y + heights.listPadding + 2 };
}

/**
 * Returns the distances from a row's top at which its wires start and end. They differ, so that the wires do not cover
 * each other. In a row with several lines, a wire ends next to the tag with its port.
 */
export function anchorsOf(height: number) {
  const lineAt = (line: number) => heights.rowPadding / 2 + Math.ceil((line + 0.5) * heights.line);
  return {
    outgoing: height < 2 * heights.line ? 7 : lineAt(0),
    incoming: height < 2 * heights.line + heights.rowPadding ? 18 : lineAt(1),
    refused: height < 2 * heights.line ? 14 : height - 11,
  };
}

function titleOf({ id, name, kind, services }: Card): Row {
  const { length } = containersIn(services);
  const text = length === 0 ? "" : count(length, kind === "kubernetes" ? "pod" : "container");
  const lines = [{ text: name, tags: [{ text, kind: "remark" }] }];
  return { id, shows: id === selected.value ? "" : id, kind: "title", height: heights.title, lines };
}

function listOf({ id, services }: Card, drawn: Drawn): readonly Row[] {
  const isWanted = (row: Service) =>
    drawn.linksOf.has(row) || drawn.found.includes(row) || hasSelection(row) || formatFaults(row) !== "";
  const quiet = services.filter((row) => !isWanted(row));
  const room = Math.max(0, quietRowsMax - (services.length - quiet.length));
  const hidden = new Set(id === selected.value || quiet.length <= room + 1 ? [] : quiet.slice(room));
  const isCompact = drawn.isCompact && id !== selected.value && !services.some(hasSelection);
  const rows = services.filter((row) => !hidden.has(row)).flatMap((row) => rowsOf(row, { ...drawn, isCompact }));
  if (hidden.size === 0) return rows;
  const lines = [{ text: `and ${hidden.size} more`, tags: protectionTags({ members: containersIn([...hidden]) }) }];
  return [...rows, { id: `${id}//more`, shows: id, kind: "quiet", height: heights.member, lines }];
}

function hasSelection({ id, members = [] }: Service): boolean {
  return id === selected.value || members.some((member) => member.id === selected.value);
}

/** Returns the row of a service, followed by those of its members if it is unfolded. */
function rowsOf(row: Service, drawn: Drawn): readonly Row[] {
  const { id, label = "", members = [], hasEnded, card } = row;
  const faults = formatFaults(row);
  const hosts = card.kind === "hosts" ? "the host itself" : formatHosts(row, drawn.isCompact ? 1 : undefined);
  const protection = protectionTags(row);
  const { allowed, refused } = portTags(row, drawn);
  const lines: RowLine[] = drawn.isCompact
    ? [{ text: label, note: hosts, tags: protection.length > 0 ? protection : allowed.slice(0, 1) }]
    : [
        { text: label, tags: protection },
        { text: hosts, tags: allowed },
      ];
  for (const service of addressedServicesOf(row)) {
    if (drawn.isCompact && service.health === "ok") continue;
    const tags = [{ text: formatReadiness(service), kind: `remark ${service.health}` }];
    lines.push({ text: `service ${service.address ?? "without an address"}`, tags });
  }
  if (faults !== "" || refused.length > 0) lines.push({ text: faults, kind: "sick", tags: refused });
  let kind = faults === "" ? "service" : "service sick";
  if (containersIn([row]).length === 0) kind = "service absent";
  const canUnfold = members.length > 1 || hasEnded === true;
  const own: Row = {
    id,
    // A second click clears the selection, which folds the row again.
    shows: id === selected.value ? "" : id,
    kind,
    height: lines.length * heights.line + (drawn.isCompact ? heights.compactPadding : heights.rowPadding),
    lines,
    ...(canUnfold && { isUnfolded: hasSelection(row) }),
    ...(members.length > 1 && !hasEnded && { replicas: members.length }),
  };
  return own.isUnfolded ? [own, ...members.map(memberRowOf)] : [own];
}

function memberRowOf(member: Service): Row {
  const { id, name, card, container } = member;
  let kind = faultOf(member) ? "sick" : "";
  if (container === undefined || container.health === "unknown") kind = "absent";
  const text = [card.name, faultOf(member)].filter(Boolean).join(", ");
  const lines = [{ text: name, tags: [{ text, kind: "remark" }] }];
  return { id, shows: id, kind: `service member ${kind}`, height: heights.member, lines };
}

/** A protected row has no tag, so that the others stand out. */
function protectionTags(row: Pick<Service, "members">): readonly Tag[] {
  const protection = protectionOf(row);
  return protection && protection.state !== "protected" ? [{ text: protection.text, kind: protection.state }] : [];
}

/** Returns the ports on which a row has been reached or has refused a client, and its published ports. */
function portTags(row: Service, { mesh, linksOf }: Drawn) {
  const tagsOf = (texts: readonly string[], kind: string, format: (ports: string) => string) => {
    const ports = [...new Set(texts)].sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
    const more = ports.length > portsMax ? ` +${ports.length - portsMax}` : "";
    return ports.length === 0 ? [] : [{ text: format(ports.slice(0, portsMax).join(", ") + more), kind }];
  };
  const flows = (linksOf.get(row) ?? []).filter(({ to }) => to === row).flatMap((link) => link.flows);
  const portsOf = (isDenied: boolean) =>
    flows
      .filter(({ verdict }) => (verdict === "denied") === isDenied)
      .map((flow) => formatPort(flow).replace("tcp/", ":"));
  const published = mesh.ports
    .filter((port) => port.service && row.members?.includes(port.service) && isOpenToVisitors(port))
    .map(({ hostPorts }) => hostPorts.replace("/tcp", ""));
  return {
    allowed: [...tagsOf(published, "port", (ports) => `${ports} published`), ...tagsOf(portsOf(false), "port", String)],
    refused: tagsOf(portsOf(true), "port denied", (ports) => `${ports} denied`),
  };
}

/** Names the cards that connect to this one, and those to which it connects. */
function footOf(card: Card, { mesh }: Drawn): readonly Row[] {
  const texts = (["from", "to"] as const).flatMap((end) => {
    const own = end === "from" ? "to" : "from";
    const links = mesh.links.filter((link) => link[own].card === card && link[end].card !== card);
    const names = [
      ...new Set(links.filter(({ tone }) => tone !== "refused").map((link) => link[end].card.name)),
    ].sort();
    return names.length === 0 ? [] : `${end} ${names.length > 2 ? count(names.length, "project") : names.join(", ")}`;
  });
  const lines = [{ text: texts.join(" · ") }];
  return texts.length === 0 ? [] : [{ id: card.id, shows: card.id, kind: "foot", height: heights.member, lines }];
}

interface Props {
  readonly face: ProjectFace;
  readonly box: Box;
  /** The width that the wires within the card take from its rows, in pixels. */
  readonly gutter: number;
  /** The ids of the rows that the selection or the search concerns. */
  readonly marked: ReadonlySet<string>;
}

export function ProjectCard({ face: { card, rows }, box: { x, y, width, height }, gutter, marked }: Props) {
  return (
    <fieldset
      class={`card project ${card.kind === undefined ? "outside" : ""}`}
      style={inPixels({ left: x, top: y, width, height })}
      aria-label={card.name}
    >
      {rows.map(({ id, shows, kind, y, height, lines, replicas, isUnfolded }) => (
        <a
          key={kind === "foot" ? kind : id}
          href={linkTo(shows)}
          class={`row ${kind}`}
          style={inPixels({ top: y, height, paddingRight: kind === "title" || kind === "foot" ? 10 : gutter + 8 })}
          data-id={id}
          data-marked={marked.has(id) && kind !== "foot"}
          aria-expanded={isUnfolded}
          tabIndex={kind === "foot" ? -1 : 0}
          {...pointing(id)}
        >
          <div>
            {lines.map(({ text, note, kind: lineKind = "", tags = [] }, at) => (
              <p key={at} class={lineKind}>
                <span title={text}>{text}</span> {at === 0 && replicas && <b>×{replicas} </b>}
                {note && <em title={note}>{note} </em>}
                {tags.map((tag) => [
                  <i key={tag.text} class={tag.kind}>
                    {tag.text}
                  </i>,
                  " ",
                ])}
              </p>
            ))}
          </div>
        </a>
      ))}
    </fieldset>
  );
}

/** Returns the handlers with which an element highlights its wires while it has the pointer or the keyboard's focus. */
export function pointing(id: string) {
  const enter = () => {
    pointed.value = id;
  };
  const leave = () => {
    pointed.value = "";
  };
  return { onMouseEnter: enter, onFocus: enter, onMouseLeave: leave, onBlur: leave };
}
