/**
 * The three ways in which a router ends. In each, the process exits within `endMsMax`, whatever happens.
 *
 * - *Stop* notifies the peers and ends the datapath process. It keeps the bridge, the containers and the state.
 * - *Leave* hands the addresses over first, and removes everything afterwards.
 * - *Interrupt* (SIGTERM, SIGINT) ends only the router, as for an upgrade. The datapath process goes on, and peers keep
 *   this host in their topology, marked as stale. At a power-off, an ephemeral host leaves the mesh first
 *   (power-off.ts).
 */

import type { RunPaths } from "../../api/paths.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { stopProcess } from "../../datapath/process-client.ts";
import type { Drive } from "../drive.ts";
import type { DatapathSupervision } from "../network/datapath-supervision.ts";
import { takeDownNetwork } from "../network/network.ts";
import { clearRunDirectory } from "../state/run-directory.ts";
import { removeState } from "../state/state-dir.ts";

export interface Running {
  readonly drive: Drive<unknown>;
  readonly datapath: DatapathSupervision;
  /** Leaves the mesh if this host is ephemeral and is powering off. Never throws. */
  leaveAtPowerOff(signal: NodeJS.Signals): Promise<void>;
  /** Removes Docker's networks. */
  leaveDocker(): Promise<void>;
  /** Turns off the fast path, on which the kernel forwards packets without the datapath process. */
  closeFastPath(): Promise<void>;
  /** Removes the port mapping from the home router. Never fails. */
  unmapPort(): Promise<void>;
  /** Writes the record of flows. Never fails. */
  saveFlows(): Promise<void>;
  /** Flushes and closes control connections. */
  closeTransport(): Promise<void>;
  /** Stops accepting API requests, and finishes those under way. */
  closeApi(): Promise<void>;
  /** Closes the features and the store, and releases the state directory. `isFinal` is false for an interrupt. */
  closeState(isFinal: boolean): Promise<void>;
  readonly stateDirectory: string;
  readonly paths: RunPaths;
}

export interface ShutdownActions {
  /** Ends only the router, for a restart, an upgrade or a shutdown. The datapath process keeps forwarding. */
  interrupt(signal?: NodeJS.Signals): Promise<void>;
  stop(): Promise<void>;
  /**
   * Hands this host's addresses to a peer, leaves the mesh, and removes the host's network and state.
   * @throws the reason why no host can take the addresses, unless `force` is set. In that case nothing has changed.
   */
  leave(force: boolean): Promise<void>;
}

const handOverMsMax = 30_000;
/** Closing takes milliseconds; a connection, a disk or a program that hangs must not keep a router from ending. */
const endMsMax = 30_000;

/** Returns the functions that end the router. `exit` must end the process; it is called after the API has closed. */
export function endsOf(running: Running, exit: () => void): ShutdownActions {
  let ending: Promise<void> | undefined;
  const finish = () => {
    void running.closeApi().then(exit, exit);
  };

  /** Runs the first shutdown that is requested. Its errors go to the caller, and the process ends in any case. */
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
      await running.closeState(endProcess !== undefined);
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
        // Close the fast path, because the datapath process, which monitors it, is about to end.
        await running.closeFastPath();
        await close(stopProcess);
      }),
    async leave(force) {
      if (ending !== undefined) return ending;
      try {
        await running.drive.request({ kind: "leave" }, handOverMsMax);
      } catch (error) {
        if (!force) throw error;
      }
      // This runs outside `once`, because with many containers it takes longer than `endMsMax`. The `weave` command
      // reports any Docker networks that remain.
      await running.leaveDocker().catch(() => ignoreError("reset-reports-docker-networks"));
      return once(async () => {
        await running.drive.request({ kind: "stop", leave: true });
        // Close the fast path first, so that it does not restore what is removed below. A failure does not matter.
        await running.closeFastPath().catch(() => ignoreError("reset-removes-fast-path"));
        // The addresses are handed over, so the removal must go on even if the datapath process cannot be stopped.
        // Without its devices that process reaches no container.
        await close((socket) => stopProcess(socket).catch(() => ignoreError("reset-removes-datapath-devices")));
        await takeDownNetwork(running.paths);
        removeState(running.stateDirectory);
        await clearRunDirectory(running.paths);
      });
    },
  };
}
