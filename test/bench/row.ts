/** A row: one way from container to container. Everything that it starts is removed with the ground. */
import type { Ground } from "./ground.ts";

/** A row that is up. */
export interface Way {
  /** Network namespaces between which figures are taken. */
  readonly from: string;
  readonly to: string;
  /** The receiver's address. */
  readonly address: string;
  /** Processes of the first host whose memory counts; none for the kernel's own. */
  readonly processes: readonly number[];
  /** The third host takes part, and relays when the direct link fails. */
  readonly hasRelay?: boolean;
}

export interface Row {
  readonly name: string;
  readonly what: string;
  /** May build its programs first. */
  start(ground: Ground): Promise<Way>;
  /** Only our own rows: the same row with another `weave` program. */
  readonly withProgram?: (program: string) => Row;
}

/** The name of a row with the `weave` of `--against`. */
export const nameBefore = (name: string): string => `${name}, before`;
