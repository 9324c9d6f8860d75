/** The drawing of the view by project: a card for each project, and a wire for each link between two rows. */
import { useMemo } from "preact/hooks";
import { lanesOf } from "./arcs.ts";
import { foldedOf } from "./fold.ts";
import { formatPorts } from "./format.ts";
import {
  type Box,
  dealt,
  gridFor,
  loop,
  orderFor,
  placeFromTop,
  type Route,
  routesOf,
  type Size,
  type Wire,
} from "./layout.ts";
import { foundIn, type Link, type Mesh, type Service, touches } from "./mesh.ts";
import { pointed, search, selected, useScrollToSelection } from "./place.ts";
import { anchorsOf, cardWidths, faceOf, ProjectCard, type ProjectFace, pointing } from "./project-card.tsx";
import { isCrowded } from "./projects.ts";
import { Line } from "./wire.tsx";

/** With more rows than this, rows are compact, and the cards are in alphabetical order so that users can find one. */
const detailedRowsMax = 40;

export function ProjectDrawing({ mesh, room }: { readonly mesh: Mesh; readonly room: Size }) {
  const drawing = useMemo(() => drawingOf(mesh), [mesh, selected.value, search.value]);
  const { faces, links, found, sizes, between, inner, isCompact } = drawing;
  // Cards move only when rows come or go, or when the pairs of cards with traffic change, and not when a row unfolds.
  const rowCount = mesh.cards.reduce((sum, { kind, services }) => sum + (kind ? services.length : 1), 0);
  const grid = useMemo(() => gridFor(sizes, room), [faces.length, rowCount, isCompact, room]);
  const wires = [...between.values()];
  const talking = [...new Set(wires.map(([from, to]) => `${from.card}-${to.card}`))].sort().join();
  const stacks = useMemo(() => {
    if (isCompact) return dealt([...faces.keys()], grid.columns).toReversed();
    const order = orderFor(sizes, wires, grid, (tried) => placeFromTop(sizes, dealt(tried, grid.columns), grid));
    return dealt(order, grid.columns);
  }, [grid, talking]);
  const { boxes, height } = placeFromTop(sizes, stacks, grid);
  useScrollToSelection();

  const chosen = search.value ? found.map(({ id }) => id) : [selected.value].filter(Boolean);
  const isLit = (ids: readonly string[]) => (link: Link) => ids.some((id) => drawing.concerns(link, id));
  const focus = pointed.value ? [...chosen, pointed.value] : chosen;
  const lit = new Set(links.filter(isLit(focus)));
  const marked = new Set([...chosen, ...links.filter(isLit(chosen)).flatMap(({ from, to }) => [from.id, to.id])]);

  const shown = [...between].filter(([link]) => !drawing.isCrowded || link.tone === "refused" || lit.has(link));
  const routes = routesOf(
    boxes,
    shown.map(([, wire]) => wire),
    grid.width,
  );
  const lines = [
    ...shown.map(([link], at) => ({ link, route: routes[at] as Route, isInner: false })),
    ...inner.flatMap(({ arcs, offsets, gutter }, card) => {
      const { x, y, width } = boxes[card] as Box;
      const edge = x + width - gutter - 2;
      return arcs.map(({ link, fromY, toY }, at) => ({
        link,
        route: loop({ x: edge, y: y + fromY }, { x: edge + (offsets[at] ?? 0), y: y + toY }),
        isInner: true,
      }));
    }),
  ];
  return (
    <div class="drawing projects" style={{ zoom: `${grid.scale}`, height: `${Math.floor(height)}px` }}>
      {faces.map((face, at) => (
        <ProjectCard
          key={face.card.id}
          face={face}
          box={boxes[at] as Box}
          gutter={inner[at]?.gutter ?? 0}
          marked={marked}
        />
      ))}
      <svg aria-label="Connections">
        {lines
          // Draw refused wires last, so that they are on top.
          .toSorted((a, b) => Number(a.link.tone === "refused") - Number(b.link.tone === "refused"))
          .map(({ link, route, isInner }) => (
            <g key={link.id} class={isInner ? "inner" : ""} data-lit={lit.has(link)} {...pointing(link.id)}>
              <Line
                link={link}
                route={route}
                isFaded={lit.size > 0 && !lit.has(link)}
                ports={formatPorts(link.flows)}
              />
            </g>
          ))}
      </svg>
    </div>
  );
}

/** Computes all parts of the drawing that do not depend on the pointer or on the order of cards. */
function drawingOf(mesh: Mesh) {
  const found = foundIn(mesh.cards, search.value);
  const outsideCards = mesh.cards.filter(({ kind }) => kind === undefined);
  const folded = foldedOf({ cards: outsideCards, links: mesh.links }, selected.value, found);
  // Sort by id, so that wires keep their lanes. The order of `links` changes with their traffic.
  const links = folded.links.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const ends = links.flatMap((link) => [...new Set([link.from, link.to])].map((row) => ({ row, link })));
  const linksOf = new Map(
    Array.from(
      Map.groupBy(ends, ({ row }) => row),
      ([row, own]) => [row, own.map(({ link }) => link)],
    ),
  );
  const crowded = isCrowded(mesh);
  const isCompact = mesh.cards.flatMap(({ kind, services }) => (kind ? services : [])).length > detailedRowsMax;
  const faces = mesh.cards.map((card) =>
    faceOf(card, { mesh, linksOf, outside: folded.rows, found, namesPeers: crowded, isCompact }),
  );
  const wireOf = ({ from, to, tone }: Link): Wire => [
    endAt(faces, from, "outgoing"),
    endAt(faces, to, tone === "refused" ? "refused" : "incoming"),
  ];
  const inner = faces.map(({ card }) => {
    const own = links.filter(({ from, to }) => from.card === card && to.card === card);
    const arcs = own.map((link) => ({ link, fromY: wireOf(link)[0].y, toY: wireOf(link)[1].y }));
    return { arcs, ...lanesOf(arcs) };
  });
  const between = new Map(links.filter(({ from, to }) => from.card !== to.card).map((link) => [link, wireOf(link)]));
  const sizes = {
    width: isCompact ? cardWidths.compact : cardWidths.usual,
    heights: faces.map(({ height }) => height),
  };
  /** Whether `id` is that of the link, of one of its ends, or of a replica that took part in it. */
  const concerns = (link: Link, id: string) => {
    if (touches(link, id)) return true;
    if (![link.from, link.to].some(({ members }) => members?.some((member) => member.id === id))) return false;
    return mesh.connections.some((own) => touches(own, id) && own.flows.some((flow) => link.flows.includes(flow)));
  };
  return { faces, links, found, sizes, isCompact, between, inner, concerns, isCrowded: crowded };
}

function endAt(
  faces: readonly ProjectFace[],
  service: Service,
  kind: keyof ReturnType<typeof anchorsOf>,
): Wire[number] {
  const card = faces.findIndex((face) => face.card === service.card);
  const { y = 0, height = 0 } = faces[card]?.rows.find(({ id }) => id === service.id) ?? {};
  return { card, y: y + anchorsOf(height)[kind] };
}
