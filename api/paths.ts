/**
 * The paths of the runtime files that the router and the command share. All are in one directory, so that each host of
 * a lab can get its own directory by a mount or by the environment variable `WEAVE_RUN_DIR`.
 */

export interface RunPaths {
  readonly directory: string;
  /** The API's socket. */
  readonly socket: string;
  /** Where the datapath process listens for the router. */
  readonly datapathSocket: string;
  /** The folder of the endpoint table, which has one file for each attached interface of a container. */
  readonly endpoints: string;
  /** The file that says whether a host's or a Kubernetes node's router set up the network (router/state/role.ts). */
  readonly role: string;
  /** The interfaces on which the router has turned forwarding on (features/host-access/forwarding-interfaces.ts). */
  readonly forwarding: string;
  /** The folder with copies of the values that all hosts share by gossip, in a subfolder for each host identity. */
  readonly values: string;
  /** The folder with the addresses that DNS responses have given to containers, in one file for each container. */
  readonly resolved: string;
  /** The directory of the discovery sockets, each at `NETWORK/docker.sock`. Containers mount its subdirectories. */
  readonly discovery: string;
  /** The directory in which those sockets are bound. No container mounts it. */
  readonly discoveryBindings: string;
  /** The file with the key that authenticates the browser sessions of the web map. */
  readonly mapKey: string;
  /** The token of `weave join`, until the router has read it. */
  readonly token: string;
  /** This file and the next each hold a process id, as one line in decimal. */
  readonly routerPid: string;
  readonly supervisorPid: string;
  /** The lock file that `weave launch` holds until its router is ready. */
  readonly launchLock: string;
  /** The file that names the step at which a starting router is. It is absent once the router is ready. */
  readonly startStep: string;
  /** The file that says why the router's last start failed, as a `Problem` in JSON. It is absent after a success. */
  readonly failure: string;
  /** The file with the settings that a command passes to the next start of the router (launch-orders.ts). */
  readonly orders: string;
  /** An environment file with `WEAVE_DATAPATH_FLAGS=...`, for a service manager that starts the datapath process. */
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
    discovery: `${directory}/discovery`,
    discoveryBindings: `${directory}/discovery-bindings`,
    mapKey: `${directory}/map.key`,
    token: `${directory}/token`,
    routerPid: `${directory}/router.pid`,
    supervisorPid: `${directory}/supervisor.pid`,
    launchLock: `${directory}/launch.lock`,
    startStep: `${directory}/start-step`,
    failure: `${directory}/failure.json`,
    orders: `${directory}/orders.json`,
    datapathFlags: `${directory}/datapath.env`,
  };
}

/** Holds the recovery phrase of a mesh that this host founded, until the user deletes it. */
export function recoveryPhraseFile(stateDirectory: string): string {
  return `${stateDirectory}/recovery-phrase`;
}
