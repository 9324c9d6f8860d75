/** Valid and invalid proofs that another host has our identity. */
import { expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { Handshake, type HandshakeOutput, type SignedPayload } from "../../crypto/handshake.ts";
import { type Identity, identityOf } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { encodeHello } from "../wire.ts";
import { OwnBootNonces } from "./own-boot-nonces.ts";

const random = seededRandom(1);
const [ours, theirs] = [1, 2].map((seed) => identityOf(crypto, seededRandom(seed).bytes(32))) as [Identity, Identity];

/** The payload that a neighbour holds after a handshake with a router of this identity, launch and role. */
function signedBy(identity: Identity, bootNonce: Uint8Array, role: "dialer" | "listener"): SignedPayload {
  const facts = { name: "h", port: 6783, range: "", rangeExplicit: false, mesh: undefined };
  const payload = encodeHello({ ...facts, bootNonce, connectionNonce: random.bytes(8) });
  const common = { secrets: [], versionMin: 1, versionMax: 1, meshId: new Uint8Array(0), payload };
  const sides = {
    dialer: new Handshake({ crypto, random }, { ...common, role: "dialer", identity }),
    listener: new Handshake({ crypto, random }, { ...common, role: "listener", identity }),
  };
  const neighbour = role === "dialer" ? "listener" : "dialer";
  let found: SignedPayload | undefined;
  const carry = (from: "dialer" | "listener", outputs: readonly HandshakeOutput[]) => {
    const to = from === "dialer" ? "listener" : "dialer";
    for (const output of outputs) {
      if (output.kind === "send") carry(to, sides[to].received(output.frame));
      if (output.kind === "established" && from === neighbour) found = output.remote;
    }
  };
  carry("dialer", sides.dialer.start());
  return found!;
}

test("a hello that our key signed over a nonce that was never ours proves a twin; our own past does not", () => {
  const disk = new Map<string, Uint8Array>();
  const durable = { get: (key: string) => disk.get(key), keys: () => [...disk.keys()] };
  const launch = (bootNonce: Uint8Array) => {
    const launches = new OwnBootNonces({ crypto, durable }, { identity: ours, bootNonce });
    const { key, value } = launches.write();
    disk.set(key, value!);
    return launches;
  };
  const nonces = [1, 2, 3].map((byte) => new Uint8Array(8).fill(byte));
  launch(nonces[0]!);
  launch(nonces[1]!);
  const now = launch(nonces[2]!);
  const elsewhere = new Uint8Array(8).fill(9);
  for (const role of ["dialer", "listener"] as const) {
    for (const nonce of nonces) expect(now.provesTwin(signedBy(ours, nonce, role))).toBe(false);
    expect(now.provesTwin(signedBy(theirs, elsewhere, role))).toBe(false);

    const proof = signedBy(ours, elsewhere, role);
    expect(now.provesTwin(proof)).toBe(true);
    const past = signedBy(ours, nonces[0]!, role);
    expect(now.provesTwin({ ...past, payload: proof.payload })).toBe(false);
    for (const part of ["payload", "signed", "signature"] as const) {
      const altered = proof[part].slice();
      altered[altered.length - 1]! ^= 1;
      expect(now.provesTwin({ ...proof, [part]: altered }), part).toBe(false);
      expect(now.provesTwin({ ...proof, [part]: new Uint8Array(0) }), part).toBe(false);
    }
  }
});
