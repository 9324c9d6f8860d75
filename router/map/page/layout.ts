/**
 * Computes the positions in the graph, in pixels. Cards (hosts) stand in columns. A wire (a line between two cards)
 * bends between two columns, and crosses a column between two cards, so it never covers a text. The layout is
 * deterministic.
 */

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The rectangle of a card. `x` and `y` are its top left corner. */
export interface Box extends Size, Point {
  readonly column: number;
}

/** One end of a wire: the index of a card, and the distance from that card's top. */
interface End {
  readonly card: number;
  readonly y: number;
}

export type Wire = readonly [from: End, to: End];

export interface Cards {
  readonly width: number;
  readonly heights: readonly number[];
}

export interface Grid extends Size {
  readonly columns: number;
  /** The zoom factor at which the drawing fills the available space. */
  readonly scale: number;
}

/** The minimum and maximum gap between two cards, horizontally and vertically, in pixels. */
const gap = { across: [68, 190], down: [26, 64] } as const;
/** The margin around the drawing. It leaves space for the wires that connect two cards of an outer column. */
const margin: Size = { width: 50, height: 22 };
/** The minimum and maximum zoom. Smaller text would be hard to read, so a larger mesh scrolls instead. */
const scales = [0.8, 1.5] as const;
/** With more cards than this, their order is not optimized, because the search takes O(cards² × wires). */
const orderedMax = 40;

function clamp(value: number, [least, most]: readonly [number, number]): number {
  return Math.min(most, Math.max(least, value));
}

/** Chooses the number of columns with which the cards appear largest in the available space, `room`. */
export function gridFor({ width, heights }: Cards, room: Size): Grid {
  const fitOf = (columns: number, across: number) =>
    room.width / (2 * margin.width + columns * (width + across) - across);
  const fits = heights.map((_, at) => {
    const columns = at + 1;
    const across = fitOf(columns, gap.across[0]);
    return { columns, across, scale: Math.min(across, room.height / heightOf(heights, columns)) };
  });
  const best = fits
    .filter(({ columns, across }) => columns === 1 || across >= scales[0])
    .reduce((largest, fit) => (fit.scale > largest.scale ? fit : largest));
  // Limit the zoom so that the gaps stay wide: space for the wires matters more than larger text.
  const roomy = Math.max(1, fitOf(best.columns, 2 * gap.across[0]));
  const scale = Math.min(best.across, roomy, best.scale < scales[0] ? 1 : clamp(best.scale, scales));
  return { columns: best.columns, scale, width: room.width / scale, height: room.height / scale };
}

/** Distributes the items round-robin over the columns, from the right, so that the first column has the fewest. */
export function dealt<Item>(items: readonly Item[], columns: number): readonly (readonly Item[])[] {
  return Array.from({ length: columns }, (_, column) =>
    items.filter((_, at) => columns - 1 - (at % columns) === column),
  );
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

function heightOf(heights: readonly number[], columns: number): number {
  const stacks = dealt(heights, columns).map((stack) => sum(stack) + (stack.length - 1) * gap.down[0]);
  return 2 * margin.height + Math.max(...stacks);
}

/**
 * Places the cards in the grid, in the sequence `order` of their indices. The returned boxes are indexed like the
 * cards. The returned height may exceed that of the grid.
 */
export function place({ width, heights }: Cards, order: readonly number[], grid: Grid) {
  const { columns } = grid;
  const heightsIn = (cards: readonly number[]) => cards.map((card) => heights[card] ?? 0);
  const height = Math.max(grid.height, heightOf(heightsIn(order), columns));
  const { across, left } = spacingOf(width, grid);
  const boxes: Box[] = [];
  for (const [column, stack] of dealt(order, columns).entries()) {
    const free = height - sum(heightsIn(stack));
    const down = clamp((free - 2 * margin.height) / Math.max(1, stack.length - 1), gap.down);
    let y = (free - down * (stack.length - 1)) / 2;
    for (const card of stack) {
      boxes[card] = { column, x: left + column * (width + across), y, width, height: heights[card] ?? 0 };
      y += (heights[card] ?? 0) + down;
    }
  }
  return { boxes, height };
}

/**
 * Places each stack of card indices in a column, from the top. Unlike with `place`, a card that grows moves only the
 * cards below it.
 */
export function placeFromTop({ width, heights }: Cards, stacks: readonly (readonly number[])[], grid: Grid) {
  const { across, left } = spacingOf(width, grid);
  const boxes: Box[] = [];
  let height = grid.height;
  for (const [column, stack] of stacks.entries()) {
    let y = margin.height;
    for (const card of stack) {
      boxes[card] = { column, x: left + column * (width + across), y, width, height: heights[card] ?? 0 };
      y += (heights[card] ?? 0) + gap.down[0];
    }
    height = Math.max(height, y - gap.down[0] + margin.height);
  }
  return { boxes, height };
}

/** Returns the gap between two columns of cards of this width, and the left edge of the first column. */
function spacingOf(width: number, { columns, width: whole }: Grid) {
  const across = clamp((whole - 2 * margin.width - columns * width) / Math.max(1, columns - 1), gap.across);
  return { across, left: (whole - columns * (width + across) + across) / 2 };
}

/** Swaps cards as long as that makes the wires shorter, and the columns not much higher, if `placing` places them. */
export function orderFor(
  cards: Cards,
  wires: readonly Wire[],
  grid: Grid,
  placing = (order: readonly number[]) => place(cards, order, grid),
): readonly number[] {
  const costOf = (order: readonly number[]) => {
    const { boxes, height } = placing(order);
    const lengths = wires.map(([from, to]) => {
      const start = boxes[from.card] as Box;
      const end = boxes[to.card] as Box;
      const columns = end.column - start.column;
      // Wires are clearest between neighbouring columns, and from left to right.
      const detour = (columns === 0 ? 150 : 400 * (Math.abs(columns) - 1)) + (columns < 0 ? 30 : 0);
      return detour + Math.abs(end.y + to.y - start.y - from.y);
    });
    return sum(lengths) + 20 * height;
  };
  let order = cards.heights.map((_, at) => at);
  if (order.length > orderedMax) return order;
  for (let cost = costOf(order), before = Number.POSITIVE_INFINITY; cost < before;) {
    before = cost;
    for (const later of order.keys())
      for (let earlier = 0; earlier < later; earlier++) {
        const swapped = order.with(later, order[earlier] as number).with(earlier, order[later] as number);
        const next = costOf(swapped);
        if (next < cost) {
          order = swapped;
          cost = next;
        }
      }
  }
  return order;
}

export interface Route {
  /** The wire's line as SVG path data. `arrow` is the arrowhead in the same format. */
  readonly path: string;
  readonly arrow: string;
  /** The position of the "refused" mark: on the last bend, past its middle, because wires often cross in the middle. */
  readonly mark: Point;
}

/** Computes the route of each wire. `width` is the width of the drawing, in pixels. */
export function routesOf(boxes: readonly Box[], wires: readonly Wire[], width: number): readonly Route[] {
  const loops = loopsOf(boxes, wires, width);
  const columns = Map.groupBy(boxes, ({ column }) => column);
  const taken = new Map<string, number>();
  /**
   * Returns the point at which a wire crosses a column: in the gap between two cards that is nearest to the height
   * `wanted`. Each wire in a gap gets a slightly different height, until the gap is full.
   */
  const crossing = (column: number, wanted: number) => {
    const stack = (columns.get(column) ?? []).toSorted((a, b) => a.y - b.y);
    const above = (stack[0]?.y ?? 0) - margin.height / 2;
    const below = stack.map(({ y, height }, at) => (y + height + (stack[at + 1]?.y ?? y + height + margin.height)) / 2);
    const y = below.reduce((best, gapY) => (Math.abs(gapY - wanted) < Math.abs(best - wanted) ? gapY : best), above);
    const lane = taken.get(`${column} ${y}`) ?? 0;
    taken.set(`${column} ${y}`, lane + 1);
    return { x: stack[0]?.x ?? 0, y: y + 4 * (((lane + 2) % 5) - 2) };
  };
  return wires.map((wire) => {
    const [from, to] = wire;
    const start = boxes[from.card] as Box;
    const end = boxes[to.card] as Box;
    const fromY = start.y + from.y;
    const toY = end.y + to.y;
    const step = Math.sign(end.column - start.column);
    if (step === 0) return loops.get(wire) as Route;
    const entry = step > 0 ? 0 : start.width;
    const exit = step > 0 ? start.width : 0;
    let at = { x: start.x + exit, y: fromY };
    let path = `M${at.x} ${at.y}`;
    for (let column = start.column + step; column !== end.column; column += step) {
      const { x, y } = crossing(column, at.y + (toY - at.y) / (Math.abs(end.column - column) + 1));
      path += `${bend(at, { x: x + entry, y })}H${x + exit}`;
      at = { x: x + exit, y };
    }
    const last = { x: end.x + entry - step * arrowLength, y: toY };
    // The mark is the point at t = 0.7 on the Bézier curve that `bend` draws.
    const mark = { x: at.x + 0.658 * (last.x - at.x), y: at.y + 0.784 * (toY - at.y) };
    return { path: path + bend(at, last), arrow: arrowAt(last, step), mark };
  });
}

const arrowLength = 8;

/** Returns the SVG path of an arrowhead. It points to the right if `step` is 1, and to the left if it is -1. */
function arrowAt({ x, y }: Point, step: number): string {
  return `M${x} ${y - 3.5}v7l${step * arrowLength} -3.5z`;
}

function bend(from: Point, to: Point): string {
  const middle = (from.x + to.x) / 2;
  return `C${middle} ${from.y} ${middle} ${to.y} ${to.x} ${to.y}`;
}

/**
 * Vertical lanes for wires, in pixels: the first lane's distance from a card, the maximum spacing, the corner radius.
 */
const lanes = { first: 20, apart: 11, radius: 9 };

/**
 * Routes the wires that connect two cards of the same column. Each runs in a vertical lane beside the column. Wires
 * that overlap vertically get different lanes, and the shortest wire gets the lane nearest to the cards. The first
 * column has its lanes in the left margin, which no other wire needs. A single column, as on a phone, uses both
 * margins.
 */
function loopsOf(boxes: readonly Box[], wires: readonly Wire[], drawingWidth: number): ReadonlyMap<Wire, Route> {
  const lastColumn = Math.max(...boxes.map(({ column }) => column));
  const spans = wires.flatMap((wire) => {
    const start = boxes[wire[0].card] as Box;
    const end = boxes[wire[1].card] as Box;
    const fromY = start.y + wire[0].y;
    const toY = end.y + wire[1].y;
    const span = { wire, box: start, fromY, toY, top: Math.min(fromY, toY), bottom: Math.max(fromY, toY) };
    return start.column === end.column ? span : [];
  });
  const placed: ((typeof spans)[number] & { readonly side: number; readonly lane: number })[] = [];
  const beside = (box: Box, side: number) =>
    placed.filter((routed) => routed.box.column === box.column && routed.side === side);
  for (const span of spans.toSorted((a, b) => a.bottom - a.top - (b.bottom - b.top))) {
    const sides = lastColumn === 0 ? [-1, 1] : [span.box.column === 0 ? -1 : 1];
    const choices = sides.map((side) => {
      const passed = beside(span.box, side).filter(({ top, bottom }) => top <= span.bottom && span.top <= bottom);
      return { side, lane: Math.max(-1, ...passed.map(({ lane }) => lane)) + 1 };
    });
    placed.push({ ...span, ...choices.reduce((best, choice) => (choice.lane < best.lane ? choice : best)) });
  }
  return new Map(
    placed.map(({ wire, box, fromY, toY, side, lane }) => {
      const edge = side < 0 ? box.x : box.x + box.width;
      const roomAtRight = box.column === lastColumn ? drawingWidth - edge : gap.across[0] - arrowLength;
      const room = side < 0 ? edge : roomAtRight;
      const outermost = Math.max(1, ...beside(box, side).map((routed) => routed.lane));
      const apart = Math.min(lanes.apart, (room - lanes.first - lanes.radius) / outermost);
      return [wire, loop({ x: edge, y: fromY }, { x: edge + side * (lanes.first + lane * apart), y: toY })];
    }),
  );
}

/** Returns a U-shaped route: from `start` on a card's edge out to a lane, along it to `turn`, and back to the edge. */
export function loop(start: Point, turn: Point): Route {
  const side = Math.sign(turn.x - start.x);
  const down = Math.sign(turn.y - start.y);
  const radius = Math.min(lanes.radius, Math.abs(turn.y - start.y) / 2);
  const inner = turn.x - side * radius;
  const base = start.x + side * arrowLength;
  const out = `M${start.x} ${start.y}H${inner}Q${turn.x} ${start.y} ${turn.x} ${start.y + down * radius}`;
  return {
    path: `${out}V${turn.y - down * radius}Q${turn.x} ${turn.y} ${inner} ${turn.y}H${base}`,
    arrow: arrowAt({ x: base, y: turn.y }, -side),
    mark: { x: turn.x, y: turn.y - down * Math.min(2 * lanes.radius, Math.abs(turn.y - start.y) / 2) },
  };
}
