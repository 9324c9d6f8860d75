/**
 * Routes the wires between two rows of one card. They run in vertical lanes along the card's right edge, so that they
 * do not mix with the wires between cards. All wires to one row share a lane. Lengths are in pixels. Pure.
 */

export interface Arc {
  /** The distances of the wire's two ends from the card's top. */
  readonly fromY: number;
  readonly toY: number;
}

/** The first lane's distance from the rows, the largest spacing of lanes, and the space after the last one. */
const lanes = { first: 16, apart: 10, last: 10 };
const gutterMax = 66;

/** Returns the distance of each arc's lane from the rows' right edge, and the width that all lanes need. */
export function lanesOf(arcs: readonly Arc[]): { readonly offsets: readonly number[]; readonly gutter: number } {
  const spans = Array.from(
    Map.groupBy(arcs, ({ toY }) => toY),
    ([toY, same]) => ({
      toY,
      top: same.reduce((least, { fromY }) => Math.min(least, fromY), toY),
      bottom: same.reduce((most, { fromY }) => Math.max(most, fromY), toY),
    }),
  );
  const placed = new Map<number, (typeof spans)[number] & { readonly lane: number }>();
  let outermost = 0;
  // Short spans get the inner lanes, where they cross fewer wires.
  for (const span of spans.toSorted((a, b) => a.bottom - a.top - (b.bottom - b.top) || a.toY - b.toY)) {
    const taken = [...placed.values()].filter(({ top, bottom }) => top <= span.bottom && span.top <= bottom);
    let lane = 0;
    while (taken.some((other) => other.lane === lane)) lane++;
    placed.set(span.toY, { ...span, lane });
    outermost = Math.max(outermost, lane);
  }
  const apart = Math.min(lanes.apart, (gutterMax - lanes.first - lanes.last) / Math.max(1, outermost));
  return {
    offsets: arcs.map(({ toY }) => lanes.first + apart * (placed.get(toY)?.lane ?? 0)),
    gutter: arcs.length === 0 ? 0 : Math.min(gutterMax, lanes.first + apart * outermost + lanes.last),
  };
}
