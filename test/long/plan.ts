/** The events of a long run, drawn from a seed: which kind happens to which host, and when. */
import { randomBelow, seededRandom, shuffled } from "../../base/random.ts";

export const hostCount = 5;
/** Places in the mesh, from 0. A new host takes the place of the one that it replaces. */
export const adminPlace = 0;
/** No event touches this host, because every restart would hide a leak. */
export const steadyPlace = 1;

/** Events in one simulated week, which takes an hour. */
export const week = {
  upgrade: 8,
  downgrade: 3,
  reboot: 7,
  replacement: 3,
  ejection: 3,
  "full disk": 3,
  "blocked path": 3,
} as const;
export type EventKind = keyof typeof week;
export const eventKinds = Object.keys(week) as readonly EventKind[];

export interface PlannedEvent {
  readonly atMs: number;
  readonly kind: EventKind;
  readonly place: number;
}

/** Every kind comes once at the start, however short the run is. */
export function drawPlan(seed: number, hours: number): readonly PlannedEvent[] {
  const random = seededRandom(seed);
  const rest = eventKinds.flatMap((kind) => Array.from({ length: week[kind] - 1 }, () => kind));
  const count = Math.max(eventKinds.length, Math.round(hours * (eventKinds.length + rest.length)));
  const kinds: EventKind[] = [];
  while (kinds.length < count) kinds.push(...shuffled(random, eventKinds), ...shuffled(random, rest));
  return kinds.slice(0, count).map((kind, index) => {
    const removesHost = kind === "replacement" || kind === "ejection";
    const places = [...Array(hostCount).keys()].filter(
      (place) => place !== steadyPlace && !(removesHost && place === adminPlace),
    );
    const place = places[randomBelow(random, places.length)] as number;
    return { atMs: ((index + 0.25) / count) * hours * 3_600_000, kind, place };
  });
}
