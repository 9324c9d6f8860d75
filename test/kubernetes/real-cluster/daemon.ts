/** A program that runs as long as the cluster. Its output goes to a file, whose end is in the error if it fails. */
import { readFile } from "node:fs/promises";
import { type MeshLab, until } from "../../lab/support/mesh-lab.ts";

/** By the name of a program, such as `kubelet`. */
export type Flags = Readonly<Record<string, readonly string[]>>;

export interface Daemon {
  readonly ended: Promise<unknown>;
  stop(): Promise<void>;
  /** Waits until `holds` is true. @throws with the end of its log, at once if the program has ended */
  brings(what: string, holds: () => Promise<boolean>): Promise<void>;
}

export function startDaemon(lab: MeshLab, host: string, log: string, ...command: string[]): Daemon {
  const script = 'log=$1; shift; exec "$@" >>"$log" 2>&1';
  const program = lab.start(host, "sh", "-c", script, "sh", log, ...command);
  return {
    ended: program.ended,
    stop: () => program.stop(),
    async brings(what, holds) {
      const ended = program.ended.then((status) => Promise.reject(new Error(`it ended with status ${status}`)));
      try {
        await Promise.race([ended, until(holds, { what, timeoutMs: 90_000, everyMs: 300 })]);
      } catch (error) {
        const text = await readFile(log, "utf8").catch(() => "");
        throw new Error(`no ${what}: ${(error as Error).message}; the end of ${log}: ${text.slice(-3_000)}`);
      }
    },
  };
}
