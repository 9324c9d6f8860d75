/**
 * Where router and command meet on a host. Everything that runs lives in one directory, so that a host of a lab has its
 * own by a mount or by the environment variable `WEAVE_RUN_DIR`.
 */

export interface RunPaths {
  readonly directory: string;
  /** The API's socket. */
  readonly socket: string;
  /** Where the datapath process listens for the router. */
  readonly datapathSocket: string;
  /** The folder of the endpoint table. */
  readonly endpoints: string;
  /** The role of the router that set up the host's network, one line (router/role.ts). */
  readonly role: string;
  /** The interfaces on which the router has turned forwarding on (features/containers/forwarding-interfaces.ts). */
  readonly forwarding: string;
  /** Copies of the shared values, in a folder for each identity of the host. */
  readonly values: string;
  /** The addresses that containers have got by DNS, in a file for each container. */
  readonly resolved: string;
  /** Authenticates the sessions of browsers that look at the map. */
  readonly mapKey: string;
  /** The token of `weave join`, until the router has read it. */
  readonly token: string;
  /** Process ids in decimal, one line. */
  readonly routerPid: string;
  readonly supervisorPid: string;
  /** Locked by a launch until its router is ready. */
  readonly launchLock: string;
  /** Why the last start of a router failed, as a `Problem` in JSON; absent when it did not. */
  readonly failure: string;
  /** The command's orders for the next start of the router (launch-orders.ts). */
  readonly orders: string;
  /** For a service manager that starts the datapath process: `WEAVE_DATAPATH_FLAGS=...`. */
  readonly datapathFlags: string;
}

export function runPaths(environment: Readonly<Record<string, string | undefined>>): RunPaths {
  const directory = environment["WEAVE_RUN_DIR"] ?? "/run/weave";
  return {
    directory,
    socket: `${directory}/weave.sock`,
    datapathSocket: `${directory}/datapath.sock`,
    endpoints: `${directory}/endpoints`,
    role: `${directory}/role`,
    forwarding: `${directory}/forwarding.json`,
    values: `${directory}/values`,
    resolved: `${directory}/resolved`,
    mapKey: `${directory}/map.key`,
    token: `${directory}/token`,
    routerPid: `${directory}/router.pid`,
    supervisorPid: `${directory}/supervisor.pid`,
    launchLock: `${directory}/launch.lock`,
    failure: `${directory}/failure.json`,
    orders: `${directory}/orders.json`,
    datapathFlags: `${directory}/datapath.env`,
  };
}

/** Holds the recovery phrase of a mesh that this host founded, until the user deletes it. */
export function recoveryPhraseFile(stateDirectory: string): string {
  return `${stateDirectory}/recovery-phrase`;
}
