/** Responses of a cluster's DNS server. */
import { type Answer, decode, encode } from "dns-packet";
import { expect, test } from "vitest";
import { uncached } from "./uncached.ts";

const name = "api.shop.svc.cluster.local";
const responseWith = (ttl: number) =>
  encode({
    type: "response",
    questions: [{ type: "A", name }],
    answers: [
      { type: "CNAME", name, ttl, data: "db.weave.internal" },
      { type: "A", name: "db.weave.internal", ttl, data: "192.0.2.1" },
    ],
    additionals: [
      { type: "OPT", name: ".", udpPayloadSize: 1_232, flags: 0x8000 } as Answer,
      { type: "A", name: "office.weave.internal", ttl, data: "192.0.2.1" },
    ],
  });

test("only the TTLs change", () => {
  expect(uncached(responseWith(3_600))).toEqual(responseWith(0));
});

test("a compressed name does not hide a record", () => {
  const question = encode({ type: "response", questions: [{ type: "A", name }] });
  question.writeUInt16BE(1, 6);
  const record = Buffer.from("026462c00c0001000100000e100004c0000201", "hex");
  const { answers } = decode(uncached(Buffer.concat([question, record]))!);
  expect(answers).toMatchObject([{ name: `db.${name}`, ttl: 0, data: "192.0.2.1" }]);
});

test("a response that is cut anywhere causes no error, and one with a second question is dropped", () => {
  const response = responseWith(3_600);
  for (let length = 12; length < response.length; length++) uncached(response.subarray(0, length));
  response.writeUInt16BE(2, 4);
  expect(uncached(response)).toBeUndefined();
});
