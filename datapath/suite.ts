/**
 * Suites: how a session's datagrams are sealed (docs/design/protocol-sleeve.md), which ones a router accepts, and which
 * one two routers agree on. The initiator lists its suites, best first, in its signed init; the responder chooses by
 * `agreedSuite`.
 *
 * Invariants:
 * - The agreed suite is in both routers' lists.
 * - The rule is symmetrical, so it does not matter which end begins.
 * - A suite's rank in a list is counted among the common suites, so a suite that one end does not know changes nothing.
 * - `none` is in a list exactly when the mesh has no password.
 */
export const dataSuites = ["none", "nacl", "aes-256-gcm", "chacha20-poly1305"] as const;

/** A cipher suite for data frames. `none` leaves frames unencrypted; heartbeats are always encrypted. */
export type DataSuite = (typeof dataSuites)[number];

/** The values of `--cipher`: `auto`, or the only suite that the router accepts. */
export const ciphers = ["auto", "aes-256-gcm", "chacha20-poly1305", "nacl"] as const;
export type Cipher = (typeof ciphers)[number];

/** The order that breaks ties between equally ranked suites. The suite that is fast without AES hardware is first. */
const whereEqual: readonly DataSuite[] = ["chacha20-poly1305", "aes-256-gcm", "nacl", "none"];

export interface SuitePreferences {
  /** Whether the mesh is encrypted. */
  readonly sealed: boolean;
  readonly cipher: Cipher;
  /** Whether this host's processor has instructions for AES and for the carry-less multiplication of GCM. */
  readonly hardwareAes: boolean;
}

/** The suites that a router accepts, best first. */
export function suitePreference({ sealed, cipher, hardwareAes }: SuitePreferences): readonly DataSuite[] {
  if (!sealed) return ["none"];
  if (cipher !== "auto") return [cipher];
  return hardwareAes ? ["aes-256-gcm", "chacha20-poly1305", "nacl"] : ["chacha20-poly1305", "aes-256-gcm", "nacl"];
}

/**
 * Picks the suite for a session. Each common suite has a rank in both lists, and the worse of the two ranks counts. The
 * suite with the best such rank wins, so that the slower end loses least. `whereEqual` breaks ties. Returns undefined
 * if there is no common suite.
 */
export function agreedSuite(ours: readonly DataSuite[], theirs: readonly string[]): DataSuite | undefined {
  const here = whereEqual.filter((suite) => ours.includes(suite) && theirs.includes(suite));
  const place = (list: readonly string[], suite: DataSuite) =>
    here.filter((rival) => list.indexOf(rival) < list.indexOf(suite)).length;
  const worse = (suite: DataSuite) => Math.max(place(ours, suite), place(theirs, suite));
  return here.toSorted((a, b) => worse(a) - worse(b))[0];
}
