/** The records that a host keeps do not depend on the order in which floors and statements arrive. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { keyBytes, peerKeyOf } from "../../base/host-id.ts";
import { seededRandom, shuffled } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { encodeRecords, signRecord } from "../../gossip/signed-record.ts";
import { MemberRecords } from "./member-records.ts";
import { admissionOf, appointmentOf, encodeStatement, type MemberStatement, membersKindName } from "./statement.ts";
import { noTerms } from "./terms.ts";
import { recoveryKey } from "./testing/host.ts";

const admin = deriveIdentity(crypto, new Uint8Array(32).fill(1));
const versions = [1, 2, 3, 4, 5, 6];
const hostOf = (version: number) => peerKeyOf(new Uint8Array(32).fill(version));
const isEphemeral = (version: number) => version !== 3;
const floor = fc
  .record({ below: fc.nat(7), kept: fc.subarray(versions) })
  .map(({ below, kept }) => ({ kind: "floor", below, kept: new Set(kept) }) as const);

function signed(statement: MemberStatement, version: number) {
  const domain = { kind: membersKindName, context: keyBytes(recoveryKey.key) };
  return encodeRecords([signRecord(crypto, admin, domain, { epoch: 0, version, content: encodeStatement(statement) })]);
}

function meshOf(payloads: readonly Uint8Array[]): MemberRecords {
  const mesh = MemberRecords.empty(crypto, admin, recoveryKey.key);
  mesh.write(1, recoveryKey, [appointmentOf(admin.key, "admin", false, 0)]);
  for (const payload of payloads) mesh.merge(0, payload);
  return mesh;
}

test("in any order, exactly the ephemeral hosts that some floor voids are forgotten", async () => {
  const admissions = versions.map((version) => {
    const terms = { ...noTerms, ephemeralSeconds: isEphemeral(version) ? 60 : undefined };
    return signed({ ...admissionOf({ peer: hostOf(version), name: "" }, 0), terms }, version);
  });
  await fc.assert(
    fc.property(fc.array(floor, { maxLength: 4 }), fc.nat(), (floors, seed) => {
      const payloads = [...admissions, ...floors.map((statement, i) => signed(statement, 10 + i))];
      const { membership, records } = meshOf(shuffled(seededRandom(seed), [...payloads, ...payloads]));
      const isVoid = (version: number) => floors.some(({ below, kept }) => version < below && !kept.has(version));
      const forgotten = versions.filter((version) => !membership.wasMember(hostOf(version)));
      expect(forgotten).toEqual(versions.filter(isEphemeral).filter(isVoid));
      expect(records.channelState.digest()).toEqual(meshOf(payloads).records.channelState.digest());
    }),
  );
});

test("a floor cannot reach above its own version", () => {
  const stored = (below: number) => meshOf([signed({ kind: "floor", below, kept: new Set() }, 10)]).records.size;
  expect([stored(10), stored(11)]).toEqual([2, 1]);
});
