/**
 * The ends of a router. *Stop*: notify the peers, end the datapath process, leave bridge, containers and state.
 * *Leave*: hand the addresses over first and remove everything afterwards. *Signal* (SIGTERM, SIGINT): the router alone
 * ends, as for an upgrade; the datapath process goes on and peers keep us as stale. At a power-off an ephemeral host
 * leaves the mesh first (power-off.ts). Whatever happens, the process is gone `endMsMax` later at most.
 */

import type { RunPaths } from "../api/paths.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { removeFloodFilter } from "../datapath/flood-filter/flood-filter.ts";
import { stopProcess } from "../datapath/process-client.ts";
import type { DatapathSupervision } from "./datapath-supervision.ts";
import type { Drive } from "./drive.ts";
import { takeDownNetwork } from "./network.ts";
import { clearRunDirectory } from "./run-directory.ts";
import { removeState } from "./state-dir.ts";

export interface Running {
  readonly drive: Drive<unknown>;
  readonly datapath: DatapathSupervision;
  /** Never fails. */
  leaveAtPowerOff(signal: NodeJS.Signals): Promise<void>;
  /** Removes Docker's networks. */
  leaveDocker(): Promise<void>;
  /** Withdraws the kernel's own path. */
  closeFastPath(): Promise<void>;
  /** Removes the port mapping from the home router. Never fails. */
  unmapPort(): Promise<void>;
  /** Writes the record of flows. Never fails. */
  saveFlows(): Promise<void>;
  /** Flushes and closes control connections. */
  closeTransport(): Promise<void>;
  /** Stops accepting API requests, and finishes those under way. */
  closeApi(): Promise<void>;
  /** Closes store and lock. */
  closeState(isFinal: boolean): void;
  readonly stateDirectory: string;
  readonly paths: RunPaths;
}

export interface Ends {
  /** The router alone, for a restart, an upgrade or a shutdown. */
  interrupt(signal?: NodeJS.Signals): Promise<void>;
  stop(): Promise<void>;
  /** @throws the code of the reason why no host can take the addresses, unless forced; then nothing has changed */
  leave(force: boolean): Promise<void>;
}

const handOverMsMax = 30_000;
/** Closing takes milliseconds; a connection, a disk or a program that hangs must not keep a router from ending. */
const endMsMax = 30_000;

/** `exit` ends the process; it is called after the answer to the caller had time to leave. */
export function endsOf(running: Running, exit: () => void): Ends {
  let ending: Promise<void> | undefined;
  const finish = () => {
    void running.closeApi().then(exit, exit);
  };

  /** The caller gets every error, and the process ends in any case. */
  const once = (work: () => Promise<void>) => {
    if (ending === undefined) {
      setTimeout(exit, endMsMax).unref();
      ending = work().finally(finish);
    }
    return ending;
  };

  const close = async (endProcess?: typeof stopProcess) => {
    running.datapath.end();
    running.drive.end();
    try {
      await Promise.all([endProcess?.(running.paths.datapathSocket), running.closeTransport()]);
    } finally {
      await Promise.all([running.unmapPort(), running.saveFlows()]);
      running.closeState(endProcess !== undefined);
    }
  };

  return {
    interrupt: (signal) =>
      once(async () => {
        if (signal !== undefined) await running.leaveAtPowerOff(signal);
        await close();
      }),
    stop: () =>
      once(async () => {
        await running.drive.request({ kind: "stop", leave: false });
        // The process that watches over it ends, too.
        await running.closeFastPath();
        await close(stopProcess);
        await removeFloodFilter();
      }),
    async leave(force) {
      if (ending !== undefined) return ending;
      try {
        await running.drive.request({ kind: "leave" }, handOverMsMax);
      } catch (error) {
        if (!force) throw error;
      }
      // With many containers this takes longer than `endMsMax`. The command reports networks that remain.
      await running.leaveDocker().catch(() => ignoreError("reset-reports-docker-networks"));
      return once(async () => {
        await running.drive.request({ kind: "stop", leave: true });
        // Close it first, so that it does not restore the state that is removed below. Its failure does not matter.
        await running.closeFastPath().catch(() => ignoreError("reset-removes-fast-path"));
        // The addresses are handed over, so the rest must happen. Without its devices the process reaches no container.
        await close((socket) => stopProcess(socket).catch(() => ignoreError("reset-removes-datapath-devices")));
        await takeDownNetwork(running.paths);
        removeState(running.stateDirectory);
        await clearRunDirectory(running.paths);
      });
    },
  };
}
