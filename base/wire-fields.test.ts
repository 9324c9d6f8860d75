/** The limits of fields hold at their very edges: all decoders of messages from other hosts rest on them. */
import * as v from "valibot";
import { expect, test } from "vitest";
import {
  anyBytes,
  bytesField,
  bytesUpTo,
  keyField,
  listField,
  numberIn,
  printableUpTo,
  readAs,
} from "./wire-fields.ts";

const bytes = (...lengths: number[]) => lengths.map((length) => new Uint8Array(length));

test.each<[string, v.GenericSchema, unknown[], unknown[]]>([
  ["bytesOf", bytesField(0, 16), bytes(0, 16), [...bytes(1, 15, 17), null]],
  ["bytesUpTo", bytesUpTo(8), bytes(0, 8), [...bytes(9), "text"]],
  ["keyField", keyField, bytes(32), bytes(0, 31, 33)],
  ["numberIn", numberIn(1, 32), [1, 32], [0, 33, Number.NaN, Number.POSITIVE_INFINITY]],
  ["printableUpTo", printableUpTo(4), ["", "abcd", "öö"], ["abcde", "öös", "a\n"]],
  ["listOf", listField(v.number(), 2), [[], [1, 2]], [[1, 2, 3], ["1"]]],
])("%s accepts and refuses at its limits", (_, schema, right, wrong) => {
  expect(right.filter((value) => !readAs(schema, value, "field").ok)).toEqual([]);
  expect(wrong.filter((value) => readAs(schema, value, "field").ok)).toEqual([]);
});

test("a list that is too long costs no work for its items", () => {
  let checked = 0;
  const item = v.custom<number>(() => ++checked > 0);
  expect(readAs(listField(item, 2), [1, 2, 3], "field").ok).toBe(false);
  expect(checked).toBe(0);
});

test("the result shares no memory with the input", () => {
  const input = Buffer.of(1);
  const read = v.parse(anyBytes, input);
  input[0] = 2;
  expect(read).toEqual(Uint8Array.of(1));
});

test("an exception in a check rejects the message", () => {
  const isPositive = (text: string) => BigInt(text) > 0n;
  expect(readAs(v.pipe(v.string(), v.check(isPositive)), "no number", "field")).toEqual({ ok: false, error: "field" });
});
