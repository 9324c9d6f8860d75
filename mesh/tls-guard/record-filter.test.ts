/** Which records OpenSSL gets. Each refused handshake differs from an honest one in one place. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { realCrypto } from "../../crypto/primitives.ts";
import { certificateMessage, handshakeMessage, sealRecord, vector } from "../testing/hostile-tls.ts";
import { certificateOf } from "./certificate.ts";
import { RecordFilter, recordLimits } from "./record-filter.ts";

const trafficSecret = new Uint8Array(48).fill(7);
const seed = new Uint8Array(32).fill(1);
const certificate = certificateOf(realCrypto, seed);

const record = (type: number, ...content: readonly Uint8Array[]) =>
  Buffer.concat([Buffer.of(type, 3, 3), vector(2, ...content)]);
const helloOf = (bytes: number) => record(22, handshakeMessage(1, Buffer.alloc(bytes - 9)));
const hello = helloOf(1_500);
const changeCipherSpec = record(20, Buffer.of(1));
const alert = record(21, Buffer.of(2, 40));
const data = (bytes: number) => record(23, Buffer.alloc(bytes - 5));
const ownCertificate = certificateMessage([certificate]);
const verify = handshakeMessage(15, Buffer.alloc(68));
const finished = handshakeMessage(20, Buffer.alloc(48));
/** One record for each argument. */
const sealed = (...contents: readonly Uint8Array[]) =>
  contents.map((content, number) => sealRecord(trafficSecret, number, Buffer.concat([content, Buffer.of(22)])));
const flight = sealed(ownCertificate, verify, finished);
const honest = [hello, changeCipherSpec, ...flight];

function filtered(chunks: readonly Uint8Array[]): { passed: Buffer[]; refusal?: string } {
  const filter = new RecordFilter();
  const passed: Buffer[] = [];
  for (const chunk of chunks) {
    filter.push(chunk);
    for (let next = filter.next(); next.kind !== "more"; next = filter.next()) {
      if (next.kind === "refused") return { passed, refusal: next.reason };
      if (next.kind === "hello") filter.useSecret(trafficSecret);
      passed.push(Buffer.from(next.record));
    }
  }
  return { passed };
}

test("an honest handshake passes, wherever TCP splits it", async () => {
  const records = [...honest, data(100)];
  const stream = Buffer.concat(records);
  await fc.assert(
    fc.property(fc.array(fc.nat(stream.length)), (cuts) => {
      const ends = [0, ...cuts.toSorted((a, b) => a - b)];
      expect(filtered(ends.map((start, index) => stream.subarray(start, ends[index + 1])))).toEqual({
        passed: records,
      });
    }),
  );
});

test("several messages may share a record, and an alert may be encrypted", () => {
  expect(filtered([hello, ...sealed(Buffer.concat([ownCertificate, verify, finished]))]).refusal).toBeUndefined();
  expect(filtered([hello, sealRecord(trafficSecret, 0, Buffer.of(2, 40, 21))]).refusal).toBeUndefined();
});

test("an alert in plain text passes until Finished", () => {
  for (const records of [[alert], [hello, alert]]) expect(filtered(records)).toEqual({ passed: records });
});

test("of a certificate only the key and the signature may differ", () => {
  const keyAt = ownCertificate.indexOf(realCrypto.signingPublicKey(seed));
  const signatureAt = ownCertificate.length - 2 - 64;
  // From byte 1 on, because byte 0 is the message's type.
  for (let at = 1; at < ownCertificate.length; at++) {
    const changed = Uint8Array.from(ownCertificate, (byte, index) => (index === at ? byte ^ 1 : byte));
    const isFree = (at >= keyAt && at < keyAt + 32) || (at >= signatureAt && at < signatureAt + 64);
    expect(filtered([hello, ...sealed(changed)]).passed, `byte ${at}`).toHaveLength(isFree ? 2 : 1);
  }
});

const compressed = handshakeMessage(25, Buffer.alloc(20));
const twoCertificates = certificateMessage([certificate, certificate]);

test.each<[string, readonly Uint8Array[], string]>([
  ["plain text", [Buffer.from("G")], "not TLS"],
  ["encrypted data before the hello", [data(30)], "not TLS"],
  ["a ChangeCipherSpec before the hello", [changeCipherSpec], "not TLS"],
  ["a hello in two records", [record(22, hello.subarray(5, 100))], "does not fill"],
  ["a certificate in the hello's record", [record(22, hello.subarray(5), ownCertificate)], "does not fill"],
  ["a second hello", [helloOf(100), helloOf(100)], "unexpected"],
  ["a record of an unknown type", [hello, record(24, Buffer.of(1))], "unexpected"],
  ["no certificate", [hello, ...sealed(certificateMessage([]))], "not a router certificate"],
  ["two certificates", [hello, ...sealed(twoCertificates)], "not a router certificate"],
  [
    "two certificates behind a good message",
    [hello, ...sealed(Buffer.concat([verify, twoCertificates]))],
    "router certificate",
  ],
  ["a compressed certificate", [hello, ...sealed(compressed)], "message type 25"],
  ["a certificate in two records", [hello, ...sealed(ownCertificate.subarray(0, 50))], "extends past the end"],
  ["padding", [hello, sealRecord(trafficSecret, 0, Buffer.concat([verify, Buffer.of(22, 0)]))], "unexpected"],
  ["a message behind Finished", [hello, ...sealed(Buffer.concat([finished, verify]))], "unexpected"],
  ["a record with another key", [hello, sealRecord(new Uint8Array(48), 0, Buffer.of(22))], "cannot decrypt"],
  ["a record without a tag", [hello, data(6)], "cannot decrypt"],
  ["an alert in plain text after Finished", [...honest, alert], "unexpected"],
  ["a ChangeCipherSpec after Finished", [...honest, changeCipherSpec], "unexpected"],
])("%s does not pass", (_, records, reason) => {
  expect(filtered(records)).toEqual({ passed: records.slice(0, -1), refusal: expect.stringContaining(reason) });
});

const lengthOf = (records: readonly Uint8Array[]) => Buffer.concat(records).length;

test.each<[keyof typeof recordLimits, (amount: number) => readonly Uint8Array[]]>([
  ["handshakeBytes", (bytes) => [helloOf(bytes - lengthOf(flight)), ...flight]],
  ["bytes", (bytes) => [...honest, data(16_000), data(bytes - 16_000 - lengthOf(honest))]],
  ["records", (count) => [...honest, ...Array.from({ length: count - honest.length }, () => data(27))]],
])("the limit of %s is exact", (limit, recordsWith) => {
  expect(filtered(recordsWith(recordLimits[limit])).refusal).toBeUndefined();
  expect(filtered(recordsWith(recordLimits[limit] + 1)).refusal).toContain(`more than ${recordLimits[limit]}`);
});

test("a record that is too long is refused by its header", () => {
  expect(filtered([helloOf(16_000).subarray(0, 5)]).refusal).toContain("more than");
});
