/** The drawing: a card for each host, and a wire for each link between two services. */
import { useEffect, useMemo } from "preact/hooks";
import { foldedOf } from "./fold.ts";
import { type Face, facesOf, HostCard } from "./host-card.tsx";
import { type Box, gridFor, orderFor, place, type Route, routesOf, type Size, type Wire } from "./layout.ts";
import { isAbout, type Link, type Mesh, type Service, touches } from "./mesh.ts";
import { linkTo, search, selected } from "./place.ts";
import { useRoom } from "./room.ts";

/** A link that had no packet for this long is drawn pale. */
const recentMs = 300_000;

export function Graph({ mesh }: { readonly mesh: Mesh }) {
  const { frame, room } = useRoom();
  return (
    <main ref={frame} aria-label="Graph">
      {room.value && <Drawing mesh={mesh} room={room.value} />}
    </main>
  );
}

function Drawing({ mesh, room }: { readonly mesh: Mesh; readonly room: Size }) {
  const { cards, ports } = mesh;
  const found = search.value
    ? cards.flatMap(({ services }) => services).filter((service) => isAbout(service, search.value))
    : [];
  const { links, rows } = foldedOf(mesh, selected.value, found);
  const selectedIds = selected.value ? [selected.value] : [];
  const focus = search.value ? found.map(({ id }) => id) : selectedIds;
  const lit = links.filter((link) => focus.some((id) => touches(link, id)));
  const marked = new Set([...focus, ...lit.flatMap(({ from, to }) => [from.id, to.id])]);

  const wanted = new Set([
    ...found,
    ...links.flatMap(({ from, to }) => [from, to]),
    ...ports.map(({ service }) => service),
  ]);
  const { width, faces } = facesOf(cards, { isWanted: (service) => wanted.has(service), rows, links, ports });
  const sizes = { width, heights: faces.map(({ height }) => height) };
  // The services at which a permitted wire ends. Their outgoing and refused wires are offset vertically, so that they
  // do not cross that wire's arrowhead.
  const reached = new Set(links.filter(({ tone }) => tone !== "refused").map(({ to }) => to));
  // Sort by id, so that wires keep their lanes. The order of `links` changes with their traffic.
  const drawn = links.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const wires = drawn.map(
    ({ from, to, tone }): Wire => [
      endAt(faces, from, reached.has(from) ? -7 : 0),
      endAt(faces, to, reached.has(to) && tone === "refused" ? 8 : 0),
    ],
  );
  const grid = gridFor(sizes, room);
  // The order of cards is recomputed only when hosts come or go, or when the pairs of hosts with traffic change.
  const talking = [...new Set(wires.map(([from, to]) => `${from.card}-${to.card}`))].sort().join();
  const order = useMemo(() => orderFor(sizes, wires, grid), [cards.length, grid.columns, talking]);
  const { boxes, height } = place(sizes, order, grid);
  const routes = routesOf(boxes, wires, grid.width);
  useEffect(() => {
    if (!selected.value) return;
    const row =
      document.querySelector(`[data-id="${CSS.escape(selected.value)}"]`) ??
      document.querySelector("[data-marked=true]");
    row?.scrollIntoView({ block: "nearest" });
  }, [selected.value]);

  return (
    <div class="drawing" style={{ zoom: `${grid.scale}`, height: `${Math.floor(height)}px` }}>
      <svg aria-label="Connections">
        {drawn
          .map((link, at) => ({ link, route: routes[at] as Route, isFaded: focus.length > 0 && !lit.includes(link) }))
          // Draw refused wires last, so that they are on top.
          .toSorted((a, b) => Number(a.link.tone === "refused") - Number(b.link.tone === "refused"))
          .map((props) => (
            <Line key={props.link.id} {...props} />
          ))}
      </svg>
      {faces.map((face, at) => (
        <HostCard key={face.card.id} face={face} box={boxes[at] as Box} marked={marked} />
      ))}
    </div>
  );
}

function endAt(faces: readonly Face[], service: Service, offset: number): Wire[number] {
  const card = faces.findIndex((face) => face.card === service.card);
  const { y = 0, height = 0 } = faces[card]?.rows.find(({ id }) => id === service.id) ?? {};
  return { card, y: y + height / 2 + 1 + offset };
}

function Line({ link, route, isFaded }: { readonly link: Link; readonly route: Route; readonly isFaded: boolean }) {
  const { id, from, to, tone, bytes, flows } = link;
  const isOld = flows.every(({ lastMs }) => lastMs > recentMs);
  // The line's width grows with the logarithm of the traffic, from 10 kB to 10 GB.
  const width = 1.4 + Math.min(6, Math.max(0, Math.log10(bytes) - 4)) / 3;
  return (
    <a
      href={linkTo([from, to].find(({ role }) => role === "folded")?.card.id ?? id)}
      class={`wire ${tone}`}
      data-faded={isFaded}
      data-old={isOld}
    >
      <title>{`${from.name} to ${to.name}${tone === "refused" ? ", refused" : ""}`}</title>
      <path d={route.path} class="reach" />
      <path d={route.path} class="stroke" stroke-width={width} />
      <path d={route.arrow} class="arrow" />
      {tone === "refused" && (
        <g transform={`translate(${route.mark.x} ${route.mark.y})`}>
          <circle r="8" />
          <path d="M-3-3L3 3M-3 3L3-3" class="cross" />
        </g>
      )}
    </a>
  );
}
