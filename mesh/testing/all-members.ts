/** Members for tests of connections and topology: every peer is one. */
import type { MeshMembers } from "../mesh-types.ts";

export const allMembers: MeshMembers = {
  mayConnect: () => true,
  credentials: () => new Uint8Array(0),
  whyRefuse: () => undefined,
  expiryText: () => undefined,
  refusalProof: () => new Uint8Array(0),
};
