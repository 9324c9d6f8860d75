/** A wire of the graph: the arrow of a link, with a cross if the link was refused. */
import type { Route } from "./layout.ts";
import type { Link } from "./mesh.ts";
import { linkTo } from "./place.ts";

/** A link that had no packet for this long is drawn pale. */
const recentMs = 300_000;

interface Props {
  readonly link: Link;
  readonly route: Route;
  readonly isFaded: boolean;
  /** The ports that the wire's tooltip names. */
  readonly ports?: string;
}

export function Line({ link, route, isFaded, ports }: Props) {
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
      <title>{`${from.name} to ${to.name}${tone === "refused" ? ", denied" : ""}${ports ? `, ${ports}` : ""}`}</title>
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
