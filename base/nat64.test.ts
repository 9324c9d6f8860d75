/** The address formats of NAT64, and the untrusted answers from which a prefix is learned. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Ip, ipFromBytes, masked, type Prefix, parseIp, prefixContains, prefixOf } from "./ip.ts";
import { extracted, prefixesIn, prefixLengths, synthesized, wellKnownPrefix } from "./nat64.ts";
import { isPublicAddress } from "./public-address.ts";

const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });
const ipv4s = bytes(4).map(ipFromBytes);
const prefixes = fc
  .tuple(bytes(15), fc.constantFrom(...prefixLengths))
  .map(([rest, length]) => masked(prefixOf(ipFromBytes([0x2a, ...rest]), length)));

// The examples of RFC 6052, 2.4, and the same prefixes' answers for ipv4only.arpa.
test.each([
  ["2001:db8::/32", "2001:db8:c000:221::", "2001:db8:c000:aa::"],
  ["2001:db8:100::/40", "2001:db8:1c0:2:21::", "2001:db8:1c0:0:aa::"],
  ["2001:db8:122::/48", "2001:db8:122:c000:2:2100::", "2001:db8:122:c000:0:ab00::"],
  ["2001:db8:122:300::/56", "2001:db8:122:3c0:0:221::", "2001:db8:122:3c0:0:aa::"],
  ["2001:db8:122:344::/64", "2001:db8:122:344:c0:2:2100::", "2001:db8:122:344:c0:0:aa00:0"],
  ["2001:db8:122:344::/96", "2001:db8:122:344::192.0.2.33", "2001:db8:122:344::192.0.0.171"],
  ["64:ff9b::/96", "64:ff9b::192.0.2.33", "64:ff9b::192.0.0.170"],
])("the prefix %s", (prefix, address, answer) => {
  expect(synthesized(prefix as Prefix, "192.0.2.33")).toBe(parseIp(address));
  expect(extracted(prefix as Prefix, address)).toBe("192.0.2.33");
  expect(prefixesIn([answer, answer])).toEqual([prefix]);
});

test("exactly the public IPv4 addresses are translated, and come back unchanged", async () => {
  await fc.assert(
    fc.property(prefixes, ipv4s, (prefix, ipv4) => {
      const address = synthesized(prefix, ipv4);
      expect(prefixContains(prefix, address)).toBe(isPublicAddress(ipv4, []));
      expect(extracted(prefix, address)).toBe(ipv4);
    }),
  );
});

test.each([
  "64:ff9b::a00:1",
  "64:ff9b::7f00:1",
  "64:ff9b::a9fe:a9fe",
  "2001:db8::1",
  "fe80::1%eth0",
  "vps",
  "10.0.0.1",
])("%s stands for no other address", (text) => {
  expect([extracted(wellKnownPrefix, text), synthesized(wellKnownPrefix, text)]).toEqual([text, text]);
});

test("an address with bits after the IPv4 address is an ordinary IPv6 address", () => {
  expect(extracted("2001:db8::/32" as Prefix, "2001:db8:c000:221::1")).toBe("2001:db8:c000:221::1");
});

test.each([
  ["IPv4", "192.0.0.170"],
  ["IPv4-mapped", "::ffff:192.0.0.170"],
  ["in ::/96", "::192.0.0.170"],
  ["link-local", "fe80::192.0.0.170"],
  ["multicast", "ff02::192.0.0.170"],
  ["for another IPv4 address", "64:ff9b::192.0.0.172"],
  ["with a suffix", "2001:db8:c000:aa::1"],
  ["with the reserved byte set", "2001:db8:122:344:1c0:0:aa00:0"],
  ["a captive portal's", "2001:db8::1"],
])("an answer that is %s reveals no prefix, and costs no other answer", (_, answer) => {
  expect(prefixesIn([answer, "64:ff9b::c000:aa"])).toEqual([wellKnownPrefix]);
});

test("any answer yields at most one prefix, which contains it", async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.ipV6()), (answer) => {
      const found = prefixesIn([answer]);
      expect(found.length <= 1 && found.every((prefix) => prefixContains(prefix, answer as Ip))).toBe(true);
    }),
  );
});
