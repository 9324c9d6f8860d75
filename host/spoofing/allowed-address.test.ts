/** Compares allowed addresses with Node's own matching of networks. */

import { BlockList } from "node:net";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatIpv4, networkOf } from "../../base/address.ts";
import { isAllowed, parseAllowedAddress } from "./allowed-address.ts";

test("a network is its first and last address, and no text breaks it", async () => {
  await fc.assert(
    fc.property(fc.nat(0xffff_ffff), fc.nat(32), fc.nat(0xffff_ffff), (address, prefixLength, other) => {
      const first = formatIpv4(networkOf({ address, prefixLength }));
      const parsed = parseAllowedAddress(`${first}/${prefixLength}`);
      const range = new BlockList();
      if (parsed?.kind !== "IPv4") throw new Error("not parsed");
      range.addRange(parsed.from, parsed.to);
      for (const one of [address, other].map(formatIpv4))
        expect(range.check(one)).toBe(isAllowed([`${first}/${prefixLength}`], one));
    }),
  );
  await fc.assert(fc.property(fc.string(), (text) => void parseAllowedAddress(text)));
});

test("all IPv6 addresses are no IPv4 address, and the other way round", () => {
  expect(isAllowed(["::/0"], "10.0.0.1")).toBe(false);
  expect(isAllowed(["0.0.0.0/0"], "fd00::1")).toBe(false);
  expect(isAllowed(["10.0.0.0/8", "::/0"], "fd00::1")).toBe(true);
});

test.each([
  ["10.32.0.5", { kind: "IPv4", from: "10.32.0.5", to: "10.32.0.5" }],
  ["fd00::/120", { kind: "IPv6", from: "fd00::", to: "fd00::ff" }],
  ["::/0", { kind: "IPv6", from: "::", to: Array(8).fill("ffff").join(":") }],
  ["00:00:5E:00:01:33", { kind: "mac", mac: "00:00:5e:00:01:33" }],
  ["10.32.0.5/12", undefined],
  ["fd00::1/64", undefined],
  ["01:00:5e:00:00:01", undefined],
  ["10.0.0.0/33", undefined],
  ["fd00::/129", undefined],
  ["10.0.0.0/8/8", undefined],
  ["web", undefined],
])("%s", (text, expected) => expect(parseAllowedAddress(text)).toEqual(expected));

test("an allowed MAC allows only itself, in any case of its letters", () => {
  const allows = (mac: string) => isAllowed(["00:00:5E:00:01:33"], mac);
  expect(["00:00:5e:00:01:33", "00:00:5e:00:01:34"].map(allows)).toEqual([true, false]);
});
