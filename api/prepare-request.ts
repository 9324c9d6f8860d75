/** The request of `weave prepare` to the program that makes the keys, and the names of the files that it writes. */

export interface PrepareRequest {
  /** The absolute path of the directory to create. It must not exist yet. */
  readonly directory: string;
  /** The admins to prepare. `address` has the same form as a peer in `weave launch`. */
  readonly admins: readonly { readonly name: string; readonly address: string }[];
  /** The mesh's address range, in CIDR notation. */
  readonly range: string;
  /** The number of hosts that can join with the token for workers, which are the hosts that are not admins. */
  readonly uses: number;
  /** The time at which the workers' token expires, in seconds since 1970. */
  readonly expires: number;
  /**
   * If set, workers are ephemeral: a worker leaves the mesh when it powers off, and is ejected once it has been absent
   * for this many seconds. Undefined for permanent workers.
   */
  readonly ephemeralSeconds: number | undefined;
  /** The names of the networks to which workers are confined. If it is empty, they may use all networks. */
  readonly networks: readonly string[];
}

/** The text with which the content of a prepared admin's file begins. */
export const preparedAdminPrefix = "weave-admin-";

/** The paths of the files in a prepared directory. */
export function preparedFiles(directory: string) {
  return {
    phrase: `${directory}/recovery-phrase`,
    token: `${directory}/workers.token`,
    adminOf: (name: string) => `${directory}/${name}.admin`,
  };
}
