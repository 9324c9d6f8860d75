/** The drawing: a card for each host, and a wire for each link between two services. */
import { useMemo } from "preact/hooks";
import { foldedOf } from "./fold.ts";
import { type Face, facesOf, HostCard } from "./host-card.tsx";
import { type Box, gridFor, orderFor, place, type Route, routesOf, type Size, type Wire } from "./layout.ts";
import { foundIn, type Mesh, type Service, touches } from "./mesh.ts";
import { search, selected, useScrollToSelection, view } from "./place.ts";
import { ProjectDrawing } from "./project-graph.tsx";
import { useRoom } from "./room.ts";
import { Line } from "./wire.tsx";

export function Graph({ mesh }: { readonly mesh: Mesh }) {
  const { frame, room } = useRoom();
  const Drawing = view.value === "projects" ? ProjectDrawing : HostDrawing;
  return (
    <main ref={frame} aria-label="Graph">
      {room.value && <Drawing mesh={mesh} room={room.value} />}
    </main>
  );
}

function HostDrawing({ mesh, room }: { readonly mesh: Mesh; readonly room: Size }) {
  const { cards, ports } = mesh;
  const found = foundIn(cards, search.value);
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
  useScrollToSelection();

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
