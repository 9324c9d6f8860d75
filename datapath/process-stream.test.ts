/** Lines and batches between router and datapath process. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { encodeBatch, MessageReader } from "./process-stream.ts";

const line = fc.string({ unit: "grapheme" }).map((text) => JSON.stringify(text));
const batch = fc.record({ peer: fc.nat(), datagrams: fc.uint8Array({ max: 11 }).map((bytes) => Buffer.from(bytes)) });

it("gives back the messages however the stream is cut", async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(line, batch)), fc.integer({ min: 1, max: 40 }), (sent, cut) => {
      const stream = Buffer.concat(
        sent.map((one) => (typeof one === "string" ? Buffer.from(`${one}\n`) : encodeBatch(one))),
      );
      const reader = new MessageReader(10_000);
      const read = [];
      for (let at = 0; at < stream.length; at += cut) {
        reader.push(stream.subarray(at, at + cut));
        for (let next = reader.next(); next !== undefined; next = reader.next()) read.push(next);
      }
      expect(read).toEqual(sent);
    }),
  );
});
