/** The form of a scenario, and the helpers that the lists of scenarios share. */
import { until } from "../mesh-lab.ts";
import type { Engine, Place } from "./place.ts";

export interface Scenario {
  /** If it has `differs`, this is the first column of its row in docs/guides/docker.md. */
  readonly name: string;
  /** Runs in each place, and then the first host reboots. The containers of earlier scenarios stay down there. */
  beforeReboot?(place: Place): Promise<void>;
  see(place: Place): Promise<string>;
  /** The result on a bridge, if dockerd has no options. */
  readonly bridge: string;
  /** The result in a place of weave. Undefined: the same as on the bridge. */
  differs?(place: Place): string | undefined | Promise<string | undefined>;
  /** False: this runtime or release lacks the feature on its bridge too. */
  needs?(engine: Engine): boolean;
  /** Weave keeps this protection also if an option of dockerd takes it from the bridge. */
  readonly isProtection?: boolean;
  /** Only `./test/run --full` runs it. */
  readonly isRare?: boolean;
  /** It runs in one place after the other, because addresses depend on the order of starts. */
  readonly isSerial?: boolean;
}

export const isDocker = ({ runtime }: Engine) => runtime === "docker";
export const fromDocker28 = (engine: Engine) => isDocker(engine) && engine.release >= 28;
/** A line of the shell that prints the addresses which glibc finds for a name. */
export const glibc = (name: string) => `/usr/bin/getent ahosts ${name} | awk '/STREAM/ { print $1 }'`;

/** Repeats a line in a container for some seconds until it prints `wanted`. Returns its last output. */
export async function becomes(place: Place, line: string, wanted: string, role = "client"): Promise<string> {
  let seen = "";
  const isWanted = async () => {
    seen = await place.in(role, line);
    return seen === wanted;
  };
  return until(isWanted, { what: line, timeoutMs: 10_000, everyMs: 200 }).then(
    () => seen,
    () => seen,
  );
}
