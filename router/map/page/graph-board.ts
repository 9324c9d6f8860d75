/**
 * Draws the graph: compares the elements of `graph-elements.ts` with the drawn ones and changes only the differences,
 * so that positions, zoom and selection stay. A new layout is calculated when hosts come or go; for many hosts it takes
 * a few milliseconds of each frame.
 */
import cytoscape, { type Core } from "cytoscape";
import type { GraphEdge, GraphNode } from "./graph-elements.ts";
import { graphStyle } from "./graph-style.ts";
import { byForces, circleMax, inCircle, type Placed } from "./layout.ts";

/** The rows in each host's box. */
type Rows = ReadonlyMap<string, readonly GraphNode[]>;

const rowHeight = 17;
/** The time for layout in each animation frame. */
const layoutMsMax = 8;
const zoomMax = 1.25;

export class GraphBoard {
  readonly core: Core;
  #hosts = "";
  #nodes = "";
  #frame = 0;
  /** The user chose a part of the graph. */
  #isMoved = false;

  /** `isLarge`: while the user moves the graph, a picture of it moves, which takes a tenth of the time. */
  constructor(container: HTMLElement, isLarge: boolean) {
    this.core = cytoscape({
      container,
      style: graphStyle(),
      minZoom: 0.05,
      maxZoom: 4,
      boxSelectionEnabled: false,
      textureOnViewport: isLarge,
      // Text is drawn once and then scaled: with twice the pixels it stays sharp.
      pixelRatio: isLarge ? "auto" : Math.max(2, devicePixelRatio),
    });
    this.core.on("scrollzoom pinchzoom dragpan", () => {
      this.#isMoved = true;
    });
    this.core.on("resize", () => this.#refit());
  }

  show(nodes: readonly GraphNode[], edges: readonly GraphEdge[]): void {
    const hosts = nodes.filter(({ data }) => data.parent === undefined);
    const rows = Map.groupBy(nodes, ({ data }) => data.parent ?? "");
    const [hostsKey, nodesKey] = [hosts, nodes].map((some) => some.map(({ data }) => data.id).join()) as [
      string,
      string,
    ];
    // Read the positions first: adding or removing rows moves their host's centre.
    const before = nodesKey === this.#nodes ? undefined : this.#places();
    this.core.batch(() => this.#sync([...nodes, ...edges]));
    if (hostsKey !== this.#hosts) this.#arrange(hosts, rows, edges, before ?? new Map());
    else if (before !== undefined) this.#place([...before.values()], rows);
    [this.#hosts, this.#nodes] = [hostsKey, nodesKey];
  }

  restyle(): void {
    this.core.style(graphStyle());
  }

  /** Fades elements unrelated to these hosts (undefined: fades nothing): all elements, or only lines. */
  focus(hosts: ReadonlySet<string> | undefined, fades: "all" | "lines"): void {
    this.core.batch(() => {
      const isWanted = (name: string) => hosts?.has(name) ?? true;
      const wanted = this.core.nodes(".host").filter((node) => isWanted(node.id()));
      // Includes the lines on which a relay carries their traffic.
      const theirs = this.core.edges().filter((line) => (line.data("pair") as string).split(" ").some(isWanted));
      const lit = wanted.union(wanted.children()).union(wanted.connectedEdges()).union(theirs);
      const faded = (fades === "all" ? this.core.elements() : this.core.edges()).difference(lit);
      this.core.elements(".faded").difference(faded).removeClass("faded");
      faded.addClass("faded");
    });
  }

  /** The whole mesh into view. */
  fit(): void {
    this.#isMoved = false;
    this.#refit();
  }

  end(): void {
    cancelAnimationFrame(this.#frame);
    this.core.destroy();
  }

  #refit(): void {
    if (this.#isMoved || this.core.elements().empty()) return;
    this.core.fit(undefined, 24);
    if (this.core.zoom() > zoomMax) this.core.zoom(zoomMax);
    this.core.center();
  }

  #sync(wanted: readonly (GraphNode | GraphEdge)[]): void {
    const ids = new Set(wanted.map(({ data }) => data.id));
    this.core
      .elements()
      .filter((element) => !ids.has(element.id()))
      .remove();
    const added: (GraphNode | GraphEdge)[] = [];
    for (const element of wanted) {
      const known = this.core.getElementById(element.data.id);
      if (known.empty()) {
        added.push(element);
        continue;
      }
      if (known.scratch("classes") !== element.classes)
        known.classes(element.classes).scratch("classes", element.classes);
      const now = known.data() as Readonly<Record<string, unknown>>;
      if (Object.entries(element.data).some(([key, value]) => now[key] !== value)) known.data(element.data);
    }
    this.core.add(added.map(({ data, classes }) => ({ data: { ...data }, classes })));
  }

  #arrange(
    hosts: readonly GraphNode[],
    rows: Rows,
    edges: readonly GraphEdge[],
    before: ReadonlyMap<string, Placed>,
  ): void {
    cancelAnimationFrame(this.#frame);
    const sized = hosts.map(({ data }) => ({ id: data.id, radius: radiusOf(data.size, rows.get(data.id) ?? []) }));
    if (hosts.length <= circleMax) {
      this.#place(inCircle(sized), rows);
      this.#refit();
      return;
    }
    const start = sized.map((host) => before.get(host.id) ?? host);
    const forces = byForces(
      start,
      edges.map(({ data }) => data),
    );
    // Drawn when they are found: to draw each step would take longer than to find them all.
    const container = this.core.container();
    if (before.size === 0) container?.classList.add("arranging");
    const approach = () => {
      const end = performance.now() + layoutMsMax;
      do forces.tick();
      while (forces.alpha() > forces.alphaMin() && performance.now() < end);
      if (forces.alpha() > forces.alphaMin()) {
        this.#frame = requestAnimationFrame(approach);
        return;
      }
      this.core.batch(() => this.#place(forces.nodes(), rows));
      this.#refit();
      container?.classList.remove("arranging");
    };
    approach();
  }

  #place(hosts: readonly Placed[], rows: Rows): void {
    for (const { id, x, y } of hosts) {
      const inside = rows.get(id) ?? [];
      if (inside.length === 0) this.core.getElementById(id).position({ x, y });
      for (const [index, { data }] of inside.entries())
        this.core.getElementById(data.id).position({ x, y: y + rowHeight * (index - (inside.length - 1) / 2) });
    }
  }

  #places(): ReadonlyMap<string, Placed> {
    const hosts = this.core.nodes(".host").map((host) => {
      const { x, y } = host.position();
      return { id: host.id(), radius: host.outerWidth() / 2, x, y };
    });
    return new Map(hosts.map((host) => [host.id, host]));
  }
}

function radiusOf(size: number, rows: readonly GraphNode[]): number {
  if (rows.length === 0) return size / 2;
  return Math.hypot(Math.max(...rows.map(({ data }) => data.size)), rowHeight * (rows.length + 1)) / 2;
}
