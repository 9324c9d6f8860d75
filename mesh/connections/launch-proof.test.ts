/** Valid, forged and expired proofs that another host has our identity. */
import { expect, test } from "vitest";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { OwnLaunch } from "./launch-proof.ts";

const [ours, theirs] = [1, 2].map((seed) => deriveIdentity(crypto, new Uint8Array(32).fill(seed))) as [
  Identity,
  Identity,
];

function launch(incarnation: number, nonce: number, identity = ours): OwnLaunch {
  const own = {
    incarnation,
    continueAbove(seen: number) {
      own.incarnation = seen + 1;
    },
  };
  return new OwnLaunch(crypto, own, { identity, bootNonce: new Uint8Array(8).fill(nonce) });
}

test("only another launch of our key, of our incarnation or a later one, is a twin", () => {
  expect([4, 5, 6].map((incarnation) => launch(5, 1).acceptTwin(launch(incarnation, 2).proof()))).toEqual([
    false,
    true,
    true,
  ]);
  const host = launch(5, 1);
  const old = launch(4, 2).proof();
  const forged = [
    launch(5, 2, theirs).proof(),
    { ...old, incarnation: 5 },
    { ...host.proof(), bootNonce: old.bootNonce },
  ];
  for (const proof of [host.proof(), ...forged]) expect(host.acceptTwin(proof)).toBe(false);
});

test("a proof that a member kept fences a host that was restored from a backup only once", () => {
  const kept = launch(9, 1).proof();
  const restored = launch(3, 2);
  expect([restored.acceptTwin(kept), restored.acceptTwin(kept)]).toEqual([true, false]);
  expect(restored.proof().incarnation).toBe(10);
});
