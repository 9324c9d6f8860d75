/**
 * Positions of the hosts in the graph. Up to `circleMax` form a circle, in which every line is visible. Larger meshes
 * use a force layout that puts communicating hosts close together. Deterministic. Pure.
 */
import {
  forceCollide,
  forceLink,
  forceManyBody,
  forceSimulation,
  forceX,
  forceY,
  type Simulation,
  type SimulationNodeDatum,
} from "d3-force";

export interface Placed extends SimulationNodeDatum {
  readonly id: string;
  /** The radius of the circle around the host's drawing. */
  readonly radius: number;
  x: number;
  y: number;
}

export interface Pull {
  readonly source: string;
  readonly target: string;
}

export const circleMax = 16;
const gap = 85;

export function inCircle(hosts: readonly Pick<Placed, "id" | "radius">[]): readonly Placed[] {
  const around = hosts.reduce((sum, { radius }) => sum + 2 * radius + gap, 0) / (2 * Math.PI);
  const distance = hosts.length < 2 ? 0 : Math.max(around, hosts.length === 2 ? around * 1.6 : 0);
  // Two hosts are side by side; more begin at the top.
  const start = hosts.length === 2 ? Math.PI : -Math.PI / 2;
  return hosts.map((host, index) => {
    const angle = start + (2 * Math.PI * index) / hosts.length;
    return { ...host, x: distance * 1.25 * Math.cos(angle), y: distance * Math.sin(angle) };
  });
}

/** Those without a place begin near the middle. Does nothing by itself: each `tick()` brings the hosts, which it changes, nearer to their places, until `alpha()` is below `alphaMin()`. */
export function byForces(
  hosts: readonly Omit<Placed, "x" | "y">[],
  pulls: readonly Pull[],
): Simulation<Placed, undefined> {
  return forceSimulation(hosts.map((host) => ({ ...host }) as Placed))
    .force("apart", forceManyBody<Placed>().strength(-260).distanceMax(900))
    .force(
      "together",
      forceLink<Placed, Pull & { source: string; target: string }>(pulls.map((pull) => ({ ...pull })))
        .id(({ id }) => id)
        .distance(50),
    )
    .force(
      "room",
      forceCollide<Placed>(({ radius }) => radius + 8),
    )
    .force("x", forceX(0).strength(0.04))
    .force("y", forceY(0).strength(0.07))
    .alphaDecay(0.04)
    .stop();
}
