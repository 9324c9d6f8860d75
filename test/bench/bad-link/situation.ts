/** The options and results of each measurement of `--bad-link`. */
import { say } from "../progress.ts";
import { summaryOf } from "../statistics.ts";

export interface BadLinkOptions {
  readonly rounds: number;
  /** The duration of a stream on a fast link. Situations with slow links choose a longer one. */
  readonly seconds: number;
  readonly signal: AbortSignal;
}

export interface Figure {
  /** Ends with the unit. */
  readonly name: string;
  /** The median. Null: a round gave no reading. */
  readonly value: number | null;
  readonly readings: readonly number[];
}

export type Situation = (options: BadLinkOptions) => Promise<readonly Figure[]>;

/** Plays the rounds. Each returns its readings by name, with NaN for one that failed. */
export async function inRounds(
  { rounds, signal }: BadLinkOptions,
  play: (round: number) => Promise<Readonly<Record<string, number>>>,
): Promise<readonly Figure[]> {
  const taken = new Map<string, number[]>();
  for (let round = 1; round <= rounds; round++) {
    signal.throwIfAborted();
    for (const [name, reading] of Object.entries(await play(round))) {
      say(`round ${round}: ${name}: ${shown(reading)}`);
      taken.set(name, [...(taken.get(name) ?? []), reading]);
    }
  }
  return [...taken].map(([name, readings]) => figureOf(name, readings));
}

export function figureOf(name: string, readings: readonly number[]): Figure {
  return { name, value: readings.every(Number.isFinite) ? (summaryOf(readings)?.median ?? null) : null, readings };
}

export function shown(value: number | null): string {
  return value !== null && Number.isFinite(value) ? String(Number(value.toPrecision(3))) : "failed";
}
