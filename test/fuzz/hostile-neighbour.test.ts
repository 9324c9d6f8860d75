/** A whole router without its shell, and a member that abuses valid handshakes and broadcasts. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { encodeBroadcast, encodeBroadcastFrame, encodeExchange } from "../../gossip/wire.ts";
import { newGenesis } from "../../ipam-crdt/genesis.ts";
import { encodeRingDelta } from "../../ipam-crdt/wire.ts";
import { connectionsPerPeerMax } from "../../mesh/connections/duplicate-connections.ts";
import { openKeyOf } from "../../mesh/members/password.ts";
import { readConfig } from "../../router/config/config.ts";
import { coreOptions } from "../../router/config/core-options.ts";
import type { RouterInput } from "../../router/core/core-types.ts";
import { validateValue } from "../../router/core/shared-values.ts";
import { createRouterCore } from "../../router/core.ts";
import { Disk } from "../simulation/durable.ts";
import { Member } from "./member.ts";

/** Founds a mesh, and connects `hostile` to its router as connection 2. */
function start() {
  const random = seededRandom(1);
  const config = readConfig({ arguments: [], environment: {}, file: "/nonexistent" });
  const password = openKeyOf(crypto);
  const options = {
    ...coreOptions(config, random.bytes(32), 1_400, { password, unixMs: 1_000 }),
    bootNonce: random.bytes(8),
  };
  const router = createRouterCore({ crypto, random, durable: new Disk(), validateValue }, options);
  const hostile = Member.withPassword(random, password);
  const open = new Set<number>();
  const feed = (input: RouterInput) => {
    for (const output of router.step(0, input)) if (output.kind === "close") open.delete(output.connection);
  };
  /** Runs a handshake up to the member's `accept`, which it leaves out. */
  const greet = (connection: number, member: Member) => {
    const exporter = random.bytes(32);
    open.add(connection);
    feed({
      kind: "accepted",
      connection,
      remote: { host: "192.0.2.1", port: connection },
      local: { host: "192.0.2.2", port: 6_783 },
    });
    feed({ kind: "secured", connection, channel: { publicKey: member.identity.publicKey, exporter } });
    for (const bytes of member.start({ publicKey: crypto.signingPublicKey(options.identitySeed), exporter }))
      feed({ kind: "bytes", connection, bytes });
  };
  feed({ kind: "wake" });
  feed({ kind: "request", request: 1, body: { kind: "found" } });
  greet(2, hostile);
  feed({ kind: "bytes", connection: 2, bytes: hostile.send({ kind: "accept" }) });
  return { random, router, hostile, open, feed, greet };
}

test("a member that never accepts its connections can hold only a few", () => {
  const { random, hostile, open, feed, greet } = start();
  feed({ kind: "closed", connection: 2, reason: "reset" });
  for (let attempt = 0; attempt < 24; attempt++) {
    // The boot nonce stays, and each connection nonce is lower than the last, so no connection loses as a duplicate.
    const nonces = [0, 255 - attempt];
    const chosen = { ...random, bytes: (length: number) => new Uint8Array(length).fill(nonces.shift()!) };
    greet(4 + 2 * attempt, new Member(chosen, hostile.secret, hostile.identity));
  }
  expect(open.size).toBe(connectionsPerPeerMax);
});

test("invalid records are held against the neighbour that sent them, but never against a broadcast's source", () => {
  const { random, router, hostile, feed } = start();
  const victim = deriveIdentity(crypto, random.bytes(32)).key;
  const invalid = Uint8Array.of(0x0a);
  const ringOf = (founder: PeerKey) => {
    const { meshId, bytes } = newGenesis(crypto, { address: 0x0a20_0000, prefixLength: 13 }, founder);
    return encodeRingDelta({ meshId, genesis: bytes, records: invalid });
  };
  const messages = [
    { channel: "topology", payload: invalid },
    { channel: "ring", payload: ringOf(router.status().mesh.key) },
    { channel: "ring", payload: ringOf(victim) },
  ];
  const send = (bytes: Uint8Array) =>
    feed({ kind: "bytes", connection: 2, bytes: hostile.send({ kind: "gossip", bytes }) });
  const blamed = () => {
    const { mesh, ipam } = router.status();
    return [mesh.refusedRecords.at(-1)?.peer, ipam.quarantined.latest.at(-1)?.source, ipam.foreignPeers.at(-1)?.key];
  };
  for (const message of messages)
    send(encodeBroadcastFrame(encodeBroadcast({ ...message, source: victim, nonce: random.bytes(8) }), 1, undefined));
  expect(blamed()).toEqual([undefined, undefined, undefined]);
  for (const message of messages) send(encodeExchange({ ...message, kind: "difference", last: true }));
  expect(blamed()).toEqual(messages.map(() => hostile.identity.key));
});
