/** The attacker's moves: one for each alternative of each channel's message, and for each kind of shared value. */
import { recordPages } from "../../../features/containers/record-entry.ts";
import { encodeValueRecord, valuesDomain } from "../../../gossip/shared-values.ts";
import { encodeRecords, signRecord } from "../../../gossip/signed-record.ts";
import { signUnicast } from "../../../gossip/unicast.ts";
import { encodeBroadcast, encodeBroadcastFrame, encodeExchange, encodeUnicastFrame } from "../../../gossip/wire.ts";
import { encodeControl } from "../../../mesh/wire.ts";
import { channels, unicastChannels } from "../../../router/core/core-machines.ts";
import { sharedValueKinds } from "../../../router/core/shared-values.ts";
import { between, chance, pick } from "../draw.ts";
import type { Knowledge } from "./knowledge.ts";
import { alternativesOf, type Messages } from "./messages.ts";
import { listFieldsOf, type ValueKind, Values } from "./values.ts";

/** Returns encoded control messages, which the attacker sends to its neighbours. */
type Move = (known: Knowledge, messages: Messages) => readonly Uint8Array[];

const repeats = 6;
const floodMessages = 600;
const hopLimit = 20;

/** The message type of each unicast channel, or undefined if its payload is empty. The compiler asks for new channels. */
const unicastTypes: Record<keyof typeof unicastChannels, string | undefined> = {
  members: "members.AdmissionRequest",
  founding: "members.FoundingReport",
  preparedWait: undefined,
  ipam: "ipam.Message",
  datapath: "weave_session.SessionMessage",
  survey: "weave_survey.Message",
};

/** The moves on each broadcast channel. The compiler asks for new channels. */
const broadcastMoves: Record<keyof typeof channels, readonly (readonly [string, Move])[]> = {
  members: movesFor("members.Statement", (known, messages, kind) =>
    spread(known, channels.members, messages.memberRecords(kind)),
  ),
  mesh: movesFor("mesh.TopologyDelta", (known, messages) =>
    spread(known, channels.mesh, messages.encode("mesh.TopologyDelta")),
  ),
  ipam: movesFor("ipam.Record", (known, messages, kind) =>
    spread(known, channels.ipam, messages.encode("ipam.RingDelta", undefined, { records: messages.ringRecords(kind) })),
  ),
  values: sharedValueKinds.map((kind) => [`value ${kind.declaration.name}`, (known) => hostileValues(known, kind)]),
};

/** Small messages that leave the attacker connected and within its budgets. */
export const gossipMoves: ReadonlyMap<string, Move> = new Map([
  ...Object.values(broadcastMoves).flat(),
  ...movesFor("gossip.Envelope", (_, messages, kind) => gossip(messages.encode("gossip.Envelope", kind))),
  ...Object.entries(unicastTypes).flatMap(([owner, type]): readonly (readonly [string, Move])[] => {
    const channel = unicastChannels[owner as keyof typeof unicastChannels];
    if (type === undefined) return [[channel, (known) => [unicast(known, channel, new Uint8Array(0))]]];
    return movesFor(type, (known, messages, kind) => unicast(known, channel, messages.encode(type, kind)));
  }),
]);

/** Messages of the connection itself, of which many end it. */
export const controlMoves: ReadonlyMap<string, Move> = new Map(
  movesFor("mesh.Control", (_, messages, kind) => messages.encode("mesh.Control", kind)),
);

/** Large values of each kind that a confined host may share. */
export const largeMoves: ReadonlyMap<string, Move> = new Map(
  sharedValueKinds.flatMap((kind) =>
    kind.declaration.isWithin
      ? [[`large ${kind.declaration.name}`, (known: Knowledge) => largeValues(known, kind)] as const]
      : [],
  ),
);

/** Each small move, repeated far more often than an honest host would. */
export const floodMoves: ReadonlyMap<string, Move> = new Map(
  Array.from(gossipMoves, ([name, move]): [string, Move] => [
    `flood ${name}`,
    (known, messages) =>
      Array.from({ length: floodMessages / repeats }, (_, round) =>
        move({ ...known, unixMs: known.unixMs + repeats * round }, messages),
      ).flat(),
  ]),
);

/** More work than any budget allows. These go to one neighbour only, the admin, which must then remove the attacker. */
export const siegeMoves: ReadonlyMap<string, Move> = new Map<string, Move>([
  ["siege with large values", (known) => manyLargeValues(known)],
  ["siege with forged large values", (known) => manyLargeValues(withWrongKey(known))],
  [
    "siege with forged unicasts",
    (known) => {
      const forged = unicast(
        { ...withWrongKey(known), ghosts: [withWrongKey(known).self] },
        unicastChannels.survey,
        new Uint8Array(0),
      );
      return Array.from({ length: 50_000 }, () => forged);
    },
  ],
]);

export const moves: ReadonlyMap<string, Move> = new Map([
  ...gossipMoves,
  ...controlMoves,
  ...largeMoves,
  ...floodMoves,
  ...siegeMoves,
]);

function movesFor(
  type: string,
  draw: (known: Knowledge, messages: Messages, alternative?: string) => Uint8Array,
): readonly (readonly [string, Move])[] {
  const moveOf =
    (alternative?: string): Move =>
    (known, messages) =>
      Array.from({ length: repeats }, () => draw(known, messages, alternative));
  const alternatives = alternativesOf(type);
  return alternatives.length === 0 ? [[type, moveOf()]] : alternatives.map((name) => [`${type} ${name}`, moveOf(name)]);
}

function hostileValues(known: Knowledge, kind: ValueKind): readonly Uint8Array[] {
  const values = new Values(known);
  return Array.from({ length: repeats }, (_, page) => share(known, kind, page, values.hostile(kind)));
}

/** Sends one value for each of the kind's lists. In a kind with pages they add up, as parts of the same container. */
function largeValues(known: Knowledge, kind: ValueKind): readonly Uint8Array[] {
  const values = new Values(known);
  const bytes = pick(known.random, [60_000, 80_000, 100_000]);
  return [...listFieldsOf(kind), undefined].map((field, page) =>
    share(known, kind, page, values.large(kind, field, bytes)),
  );
}

function manyLargeValues(known: Knowledge): readonly Uint8Array[] {
  const value = new Values(known).large(recordPages, "floating", 100_000);
  return Array.from({ length: 400 }, (_, page) => share(known, recordPages, page, value));
}

function withWrongKey(known: Knowledge): Knowledge {
  return { ...known, self: { ...known.self, seed: known.random.bytes(32) } };
}

function share(known: Knowledge, kind: ValueKind, page: number, value: Uint8Array): Uint8Array {
  const { crypto, random, self, victims, names, unixMs } = known;
  const name = kind.declaration.name
    .replace("KEY", chance(random, 0.95) ? self.key : pick(random, victims).key)
    .replace("NUMBER", String(page))
    .replace("NAME", pick(random, [...names, "default/first"]));
  const record = signRecord(crypto, self, valuesDomain, {
    epoch: 0,
    version: unixMs + page,
    content: encodeValueRecord({ name, value }),
  });
  return spread(known, channels.values, encodeRecords([record]));
}

/** Wraps records as a broadcast, whose source is not authenticated, or as an answer of anti-entropy. */
function spread({ random, self, victims }: Knowledge, channel: string, payload: Uint8Array): Uint8Array {
  if (chance(random, 0.15)) return gossip(encodeExchange({ kind: "difference", channel, payload, last: true }));
  const source = chance(random, 0.7) ? self.key : pick(random, victims).key;
  const broadcast = encodeBroadcast({ source, nonce: random.bytes(8), channel, payload });
  return gossip(encodeBroadcastFrame(broadcast, between(random, 0, hopLimit), undefined));
}

function unicast(
  { crypto, random, self, victims, ghosts }: Knowledge,
  channel: string,
  payload: Uint8Array,
): Uint8Array {
  const signer = chance(random, 0.8) ? self : pick(random, ghosts);
  const fields = {
    source: signer.key,
    destination: pick(random, victims).key,
    nonce: random.bytes(8),
    channel,
    payload,
  };
  return gossip(encodeUnicastFrame(signUnicast(crypto, signer, fields), hopLimit));
}

function gossip(bytes: Uint8Array): Uint8Array {
  return encodeControl({ kind: "gossip", bytes });
}
