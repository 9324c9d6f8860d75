/** An admin asks a host for its flows through a hostile member; with real gossip and real cryptography. */
import nacl from "tweetnacl";
import { expect, test } from "vitest";
import { deriveIdentity, type Identity } from "../crypto/identity.ts";
import { realCrypto as crypto, systemRandom as random } from "../crypto/primitives.ts";
import { Gossip } from "../gossip/gossip.ts";
import { gossipDefaults } from "../gossip/gossip-types.ts";
import type { HostDescription } from "../gossip/survey/description.ts";
import { Survey } from "../gossip/survey/survey.ts";
import type { SurveyInput } from "../gossip/survey/survey-types.ts";
import {
  decodeDescription,
  decodeSurveyMessage,
  encodeSurveyMessage,
  type SurveyAnswer,
  type SurveyQuery,
} from "../gossip/survey/wire.ts";
import { signUnicast } from "../gossip/unicast.ts";
import { decodeFrame, encodeUnicast, encodeUnicastFrame } from "../gossip/wire.ts";

const [admin, relay, host] = [1, 2, 3].map(() => deriveIdentity(crypto, random.bytes(32))) as [
  Identity,
  Identity,
  Identity,
];
const ends = {
  from: { type: "container" as const, address: "10.32.0.1", name: "web", host: "aa" },
  to: { type: "route" as const, address: "10.32.0.2", name: null, host: null },
  protocol: "tcp",
  port: 5432,
};
const description: HostDescription = {
  version: "1",
  cutOff: [],
  paths: [],
  warnings: [],
  warningCounts: [],
  published: [],
  behindNat: false,
  address: null,
  exposed: false,
  ready: true,
  flows: [{ ...ends, bytesOut: 1, bytesIn: 2, lastMs: 3, verdict: "allowed", policies: ["default/db"] }],
  traffic: [],
};

/** A router whose only neighbour is the relay. Its functions return the frames that it sends. */
function routerOf(identity: Identity, other: Identity) {
  const survey = new Survey({ crypto, random, isAdmin: (key) => key === admin.key, isConfined: () => false }, identity);
  const options = { identity, unicastChannels: ["survey"], limits: gossipDefaults };
  const gossip = new Gossip({ crypto, random, channels: new Map() }, options);
  gossip.step(0, { kind: "routes", routes: { peers: 3, nextHop: () => relay.key, broadcastHops: () => [] } });
  gossip.step(0, { kind: "neighbour-up", peer: relay.key });
  const feed = (input: SurveyInput): Uint8Array[] =>
    survey.step(0, input).flatMap((output) => {
      if (output.kind === "describe") return feed({ kind: "description", description });
      if (output.kind !== "unicast") return [];
      return gossip
        .step(0, { ...output, channel: "survey" })
        .flatMap((sent) => (sent.kind === "send" ? [sent.bytes] : []));
    });
  const receive = (bytes: Uint8Array) =>
    gossip
      .step(0, { kind: "received", from: relay.key, bytes })
      .flatMap((output) => (output.kind === "deliver" ? feed({ ...output, kind: "unicast" }) : []));
  feed({ kind: "peers", present: new Set([other.key]) });
  return { survey, feed, receive };
}

/** The parts of a frame that a relay can read. */
function read(bytes: Uint8Array) {
  const frame = decodeFrame(bytes);
  if (!frame.ok || frame.value.kind !== "unicast") throw new Error("not a unicast");
  return { ...frame.value, message: decodeSurveyMessage(frame.value.unicast.payload) };
}

test("the admin gets the flows, and the relay cannot read them", () => {
  const [asking, asked] = [routerOf(admin, host), routerOf(host, admin)];
  const [query] = asking.feed({ kind: "look", once: true });
  const [answer] = asked.receive(query!);
  expect(Buffer.from(answer!).includes(ends.from.address)).toBe(false);
  asking.receive(answer!);
  expect(asking.survey.status().descriptions.get(host.key)?.description).toEqual(description);
});

test("the relay gets no flows by putting its own key into the question", () => {
  const [query] = routerOf(admin, host).feed({ kind: "look", once: true });
  const { unicast, signed, message } = read(query!);
  const { publicKey: key, secretKey } = nacl.box.keyPair();
  const swapped = { ...unicast, payload: encodeSurveyMessage({ ...(message as SurveyQuery), key }) };
  const answersTo = (forged: typeof signed) =>
    routerOf(host, admin)
      .receive(encodeUnicastFrame(forged, 5))
      .map((bytes) => read(bytes).message as SurveyAnswer);
  const open = (answer: SurveyAnswer) =>
    decodeDescription(nacl.box.open(answer.description, answer.nonce, answer.key, secretKey)!);

  expect(answersTo({ ...signed, original: encodeUnicast(swapped) })).toEqual([]);
  expect(answersTo(signUnicast(crypto, relay, swapped))).toEqual([]);
  const [inItsOwnName] = answersTo(signUnicast(crypto, relay, { ...swapped, source: relay.key }));
  expect(open(inItsOwnName!)).toEqual({ ...description, flows: [] });

  // Only the signature is in the relay's way: with the admin's, the same question succeeds.
  const [sealed] = answersTo(signUnicast(crypto, admin, swapped));
  expect(open(sealed!)).toEqual(description);
});
