/** The request of `weave prepare` to the program that makes the keys, and the names of the files that it writes. */

export interface PrepareRequest {
  /** An absolute path that does not exist yet. */
  readonly directory: string;
  /** `address`: as a peer of `weave launch`. */
  readonly admins: readonly { readonly name: string; readonly address: string }[];
  /** In CIDR notation. */
  readonly range: string;
  /** The number of hosts that the workers' token admits. */
  readonly uses: number;
  /** The end of that token, in seconds since 1970. */
  readonly expires: number;
  /** A worker leaves at power-off, and is ejected after it has been gone for this time. Undefined: workers are permanent. */
  readonly ephemeralSeconds: number | undefined;
}

/** The beginning of an admin's file. */
export const preparedAdminPrefix = "weave-admin-";

/** The paths of the files in a prepared directory. */
export function preparedFiles(directory: string) {
  return {
    phrase: `${directory}/recovery-phrase`,
    token: `${directory}/workers.token`,
    adminOf: (name: string) => `${directory}/${name}.admin`,
  };
}
