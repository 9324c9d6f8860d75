/** Runs this host's podman, which has no daemon. */
import { type Fields, isFields, parseJson } from "../base/fields.ts";
import type { Subscription } from "./docker.ts";
import { type RunOptions, type RunResult, run, runResident } from "./run.ts";
import { readText } from "./text-file.ts";

/** The access to podman. A simulator has its own. */
export interface PodmanProgram {
  /** @throws HOST_COMMAND_FAILED, HOST_COMMAND_MISSING */
  run(args: readonly string[], options?: RunOptions): Promise<RunResult>;
  /** Passes the events that match `filters` to `take`, from the moment of the call. */
  watch(filters: readonly string[], take: (event: Fields) => void): Subscription;
  /** A text that changes whenever a container starts or ends, and is empty while none runs. It does not run podman. */
  monitors(): string;
}

export const podmanProgram: PodmanProgram = {
  run: (args, options) => run("podman", args, options),
  // Each container has a process conmon, which listens on a socket named `attach`. The number before the path is its inode.
  monitors: () =>
    readText("/proc/self/net/unix")
      ?.match(/(?<= 00010000 \S+ \S+ +)\d+(?= \/.*\/attach$)/gm)
      ?.join() ?? "",
  watch(filters, take) {
    const { promise: ended, resolve } = Promise.withResolvers<string>();
    const onLine = (line: string) => {
      const event = parseJson(line);
      if (isFields(event)) take(event);
    };
    const since = `--since=${new Date().toISOString()}`;
    // If the router is killed, the next event ends the program, because its output is closed.
    const args = ["events", "--format=json", since, ...filters.map((filter) => `--filter=${filter}`)];
    return { ended, end: runResident("podman", undefined, onLine, resolve, args).stop };
  },
};
