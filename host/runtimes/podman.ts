/** Runs this host's podman, which has no daemon. */
import { statSync } from "node:fs";
import { type Fields, isFields, parseJson } from "../../base/json/values.ts";
import { readText } from "../files/text-file.ts";
import { type RunOptions, type RunResult, run, runResident } from "../run.ts";
import type { Subscription } from "./docker.ts";

/** The functions through which the router talks to podman. A simulator can replace them. */
export interface PodmanProgram {
  /** @throws HOST_COMMAND_FAILED, HOST_COMMAND_MISSING */
  run(args: readonly string[], options?: RunOptions): Promise<RunResult>;
  /** Passes the events that match `filters` to `take`, from the moment of the call. */
  watch(filters: readonly string[], take: (event: Fields) => void): Subscription;
  /** Returns a fingerprint of the running containers, or "" if there are none. It does not run podman. */
  monitors(): string;
  /**
   * Returns a text that changes when podman writes to its database, or undefined if the database is not at a usual
   * place. It runs podman only once. @throws as `run`
   */
  databaseVersion(): Promise<string | undefined>;
}

/** The places of podman's database, SQLite or BoltDB, below its storage directories. */
const databaseFiles = ["db.sql", "libpod/db.sql", "libpod/bolt_state.db"];
let storageDirectories: readonly string[] | undefined;

async function databaseVersion(): Promise<string | undefined> {
  const format = "--format={{.Store.GraphRoot}}\n{{.Store.RunRoot}}";
  storageDirectories ??= (await run("podman", ["info", format])).stdout.trim().split("\n");
  const paths = storageDirectories.flatMap((directory) => databaseFiles.map((file) => `${directory}/${file}`));
  const times = paths.flatMap((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? []);
  return times.length === 0 ? undefined : times.join();
}

export const podmanProgram: PodmanProgram = {
  run: (args, options) => run("podman", args, options),
  databaseVersion,
  // Each container has a conmon process, which listens on a socket named `attach`. Collect the inodes of these sockets.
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
    // If the router is killed, `podman events` exits at the next event, because its output pipe is closed.
    const args = ["events", "--format=json", since, ...filters.map((filter) => `--filter=${filter}`)];
    return { ended, end: runResident("podman", undefined, onLine, resolve, args).stop };
  },
};
