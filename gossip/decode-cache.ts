/**
 * Lets several routers in one process share decoded records. A real router has its process to itself, and decodes each record
 * when it arrives. In a simulation of 1,000 hosts (test/scale), 1,000 copies of every record would not fit into memory.
 */

/**
 * Returns the result of `decode`, or that of an earlier call with the same `scope` and equal `bytes`. So `decode` must depend on
 * these two alone, and its result must never be changed. A cached record is not verified: each router checks its signature.
 */
export type DecodeCache = <Decoded>(scope: string, bytes: Uint8Array, decode: () => Decoded) => Decoded;

export const noDecodeCache: DecodeCache = (_scope, _bytes, decode) => decode();
