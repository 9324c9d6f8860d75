/** A connection pauses while its peer is over its budget. */
import { expect, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { rates } from "../../gossip/budgets.ts";
import { identityOfIndex } from "../../gossip/testing/neighbours.ts";
import { encodeControl, type Hello } from "../wire.ts";
import { Connection, type ConnectionDeps } from "./connection.ts";
import { frame } from "./framing.ts";
import { NeighbourBudgets } from "./neighbour-budgets.ts";

const peer = identityOfIndex(1);
const need = encodeControl({ kind: "need", need: "named" }).slice();

/** An active connection whose peer has exceeded its budget by one second. */
function overdrawn() {
  const seen = { messages: 0, isPaused: false };
  const ends: string[] = [];
  const budgets = new NeighbourBudgets();
  budgets.charge(0, peer.key, rates.neighbour.burst + rates.neighbour.perSecond);
  const deps: Partial<ConnectionDeps> = {
    crypto,
    budgets,
    received: () => {
      seen.messages++;
    },
    setPaused(_, isPaused) {
      seen.isPaused = isPaused;
    },
    ended: (_now, _connection, { code }) => void ends.push(code),
  };
  const options = { id: 2, outbound: false, ownNonce: seededRandom(1).bytes(8), sessionPeer: undefined, dialMs: 0 };
  const connection = new Connection(deps as ConnectionDeps, { ...options, remote: { host: "192.0.2.1", port: 1 } }, 0);
  Object.assign(connection, { remote: peer, hello: {} as Hello, hasSentHello: true });
  connection.becomeActive(0);
  connection.heartbeat.ping(0);
  return { seen, ends, budgets, connection };
}

test("the messages of a neighbour that is over its budget wait, and it is named for a minute", () => {
  const { seen, budgets, connection } = overdrawn();
  connection.received(0, frame(need, need, need));
  connection.received(500, frame(need));
  connection.resumeIfDue(1_000);
  expect(seen).toEqual({ messages: 1, isPaused: true });
  expect(connection.wakeAt()).toBeLessThan(1_100);
  connection.resumeIfDue(connection.wakeAt());
  expect(seen).toEqual({ messages: 4, isPaused: false });
  expect([budgets.delayedHosts(60_000), budgets.delayedHosts(60_001)]).toEqual([[peer.key], []]);
});

test("a paused connection does not buffer without limit", () => {
  const { ends, connection } = overdrawn();
  connection.received(0, frame(need));
  connection.received(0, new Uint8Array(5_000_000));
  expect(ends).toEqual(["slow"]);
});
