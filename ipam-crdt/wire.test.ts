/**
 * Messages and records of address management, there and back, and strange bytes, which are refused or understood and never
 * throw. The bytes of some examples are in docs/design/protocol-vectors.json.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { toHex } from "../base/bytes.ts";
import { ipam } from "../base/generated/ipam-crdt.js";
import type { PeerKey } from "../base/host-id.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { encodeRecords } from "../gossip/signed-record.ts";
import { decodeGenesis, newGenesis } from "./genesis.ts";
import { Ipam } from "./ipam.ts";
import type { IpamInput } from "./ipam-types.ts";
import { decodeContent, encodeContent, type RingContent } from "./record.ts";
import { Ring } from "./ring.ts";
import { allAdmins } from "./testing/roles.ts";
import { MemoryDisk } from "./testing/world.ts";
import {
  decodeAllocation,
  decodeIpamMessage,
  decodeRingDelta,
  encodeIpamMessage,
  encodeRingDelta,
  type KnownMessage,
} from "./wire.ts";

const none = new Uint8Array(0);
const key = (byte: number) => toHex(new Uint8Array(32).fill(byte)) as PeerKey;
const meshId = new Uint8Array(16).fill(0xee);
const range = { address: 0x0a090000, prefixLength: 24 };
const identity = deriveIdentity(crypto, seededRandom(4).bytes(32));
const genesis = newGenesis(crypto, range, identity.key);

const messages: readonly KnownMessage[] = [
  { kind: "space-request", number: 5, address: 0x0a090000, prefixLength: 24 },
  {
    kind: "space-answer",
    number: 5,
    records: Uint8Array.of(1, 2, 3),
    inUse: false,
    busy: false,
    holder: "",
  },
  { kind: "space-answer", number: 6, records: none, inUse: true, busy: true, holder: "" },
  { kind: "record-query", number: 1, digest: Uint8Array.of(2, 0) },
  {
    kind: "record-answer",
    number: 1,
    genesis: Uint8Array.of(8),
    records: Uint8Array.of(1),
    part: 0,
    more: true,
    digest: none,
  },
  { kind: "hand-over", number: 2, records: Uint8Array.of(1) },
  { kind: "merged", number: 2, leaves: false },
  {
    kind: "record-answer",
    number: 1,
    genesis: Uint8Array.of(8),
    records: none,
    part: 3,
    more: false,
    digest: Uint8Array.of(5),
  },
  { kind: "space-answer", number: 7, records: none, inUse: true, busy: false, holder: "container web (eth0)" },
];

const contents: readonly RingContent[] = [
  { kind: "token", prefix: { address: 0x0a090080, prefixLength: 26 }, owner: key(0x22) },
  { kind: "transfer", prefix: { address: 0x0a090080, prefixLength: 26 }, owner: key(0x22) },
  { kind: "usage", blocks: [{ start: 0x0a090040, usedLow: 0x80000001, usedHigh: 3 }], floating: [], borrowed: [] },
  {
    kind: "usage",
    blocks: [],
    floating: [1, 2],
    borrowed: [3],
  },
  {
    kind: "decision",
    owners: new Map([[key(0x33).slice(0, 16), 7]]),
  },
];

describe("messages and records", () => {
  it.each(messages.map((message) => [message.kind, message] as const))("%s come back the same", (_, message) => {
    expect(decodeIpamMessage(encodeIpamMessage(meshId, message))).toEqual({ ok: true, value: { meshId, message } });
  });

  it.each(contents.map((content) => [content.kind, content] as const))("%s come back the same", (_, content) => {
    expect(decodeContent(encodeContent(content))).toEqual(content);
  });

  it("unknown messages and fields are skipped", () => {
    const unknownBody = Uint8Array.of(0xfa, 0x01, 1, 1);
    expect(decodeIpamMessage(unknownBody)).toMatchObject({ ok: true, value: { message: { kind: "unknown" } } });
    const merged = { kind: "merged", number: 2, leaves: true } as const;
    const withField = Uint8Array.of(...encodeIpamMessage(meshId, merged), ...unknownBody);
    expect(decodeIpamMessage(withField)).toMatchObject({ ok: true, value: { message: merged } });
  });
});

describe("a mesh that routes", () => {
  it("says so in its genesis", () => {
    const routed = newGenesis(crypto, range, key(0x22), "routed");
    expect(decodeGenesis(crypto, routed.bytes)).toEqual({ ok: true, value: routed });
    expect(routed).toMatchObject({ mode: "routed", cidr: range });
    expect(routed.meshId).not.toEqual(newGenesis(crypto, range, key(0x22)).meshId);
  });
});

it.each([
  ["genesis-founder", { founder: new Uint8Array(31) }],
  ["genesis-range", { address: range.address + 1 }],
  ["genesis-range", { prefixLength: 31 }],
])("a genesis is refused with %s", (error, wrong) => {
  const bytes = ipam.Genesis.encode({ ...range, founder: identity.publicKey, ...wrong }).finish();
  expect(decodeGenesis(crypto, bytes)).toEqual({ ok: false, error });
});

/** Good bytes with a few of them changed, cut or repeated, and bytes that never were good. */
function strange(good: readonly Uint8Array[]): fc.Arbitrary<Uint8Array> {
  const edit = fc.record({ at: fc.nat(), to: fc.nat(255) });
  const mutated = fc
    .record({ base: fc.constantFrom(...good), edits: fc.array(edit, { maxLength: 4 }), cut: fc.option(fc.nat()) })
    .map(({ base, edits, cut }) => {
      const bytes = base.slice();
      for (const { at, to } of edits) bytes[at % bytes.length] = to;
      return cut === null ? bytes : bytes.slice(0, cut % (bytes.length + 1));
    });
  return fc.oneof({ weight: 4, arbitrary: mutated }, fc.uint8Array({ maxLength: 300 }));
}

describe("strange bytes", () => {
  const disk = new MemoryDisk();
  const ring = new Ring(genesis, { crypto, identity, durable: disk }, allAdmins);
  const records = contents.flatMap(
    (content, i) => ring.write(content, { epoch: i && 1, version: content.kind === "transfer" ? 16 : 1 }).added,
  );
  const deltas = [encodeRingDelta({ meshId, genesis: genesis.bytes, records: encodeRecords(records) })];
  const messageBytes = messages.map((message) => encodeIpamMessage(genesis.meshId, message));
  const good = [...deltas, ...messageBytes, ...contents.map(encodeContent), genesis.bytes];

  it("are refused or understood by every decoder, and what is understood comes back the same", async () => {
    await fc.assert(
      fc.property(strange(good), (bytes) => {
        const message = decodeIpamMessage(bytes);
        if (message.ok && message.value.message.kind !== "unknown") {
          const again = encodeIpamMessage(message.value.meshId, message.value.message);
          expect(decodeIpamMessage(again)).toEqual(message);
        }
        const delta = decodeRingDelta(bytes);
        if (delta.ok) expect(decodeRingDelta(encodeRingDelta(delta.value))).toEqual(delta);
        const content = decodeContent(bytes);
        if (content) expect(decodeContent(encodeContent(content))).toEqual(content);
        for (const decoded of [decodeGenesis(crypto, bytes), decodeAllocation(bytes)]) {
          if (!decoded.ok) expect(decoded.error).toMatch(/^[a-z0-9-]+$/);
        }
      }),
      { numRuns: 3_000 },
    );
  });

  it("do no harm to a whole router, with a ring or without", async () => {
    const source = key(0x22);
    const input = fc.record({ kind: fc.constantFrom("ring" as const, "unicast" as const), payload: strange(good) });
    await fc.assert(
      fc.property(fc.boolean(), fc.array(input, { maxLength: 12 }), (hasRing, inputs) => {
        const ipam = new Ipam(
          {
            idOf: () => identity.id,
            labelOf: String,
            random: seededRandom(1),
            crypto,
            durable: new MemoryDisk(),
            authority: allAdmins,
          },
          {
            identity,
            range,
            founds: false,
            hasTargets: true,
          },
        );
        const present: ReadonlySet<PeerKey> = new Set([identity.key, source]);
        ipam.step(0, { kind: "peers", present });
        if (hasRing) ipam.step(1, { kind: "found", range });
        inputs.forEach((given, i) => {
          const received: IpamInput = { ...given, source };
          ipam.step(10 * i, received);
          ipam.step(10 * i + 5, { kind: "wake" });
        });
        ipam.step(60_000, { kind: "wake" });
        ipam.status();
      }),
      { numRuns: 300 },
    );
  });
});
