/** The parser and the printer of addresses, compared with those of Node. */

import { BlockList, isIP } from "node:net";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  familyOf,
  type Ip,
  ipBytes,
  ipFromBytes,
  ipFromValue,
  ipOf,
  ipValue,
  lengthOf,
  low32Bits,
  masked,
  parseIp,
  parseIpOrPrefix,
  parseNetwork,
  parsePrefix,
  prefixContains,
  prefixOf,
  unmapped,
} from "./ip.ts";

const byte = fc.oneof({ arbitrary: fc.constant(0), weight: 3 }, { arbitrary: fc.nat(255), weight: 1 });
const bytesOfLength = (length: number) => fc.array(byte, { minLength: length, maxLength: length });
const anyBytes = fc.oneof(bytesOfLength(4), bytesOfLength(16));
const validText = fc.oneof(fc.ipV4(), fc.ipV6());
/** A valid address with one small change, or IPv4 in the forms of inet_aton(3). */
const nearlyValidText = fc.oneof(
  fc.ipV4Extended(),
  fc
    .tuple(validText, fc.nat(45), fc.nat(2), fc.constantFrom("", ":", "::", ".", "0", "f", "g", "256", " ", "\n", "/"))
    .map(([text, at, cut, piece]) => text.slice(0, at % text.length) + piece + text.slice((at % text.length) + cut)),
);

test("the parser accepts the same addresses as node:net", async () => {
  const property = fc.property(fc.oneof(validText, nearlyValidText), (text) => {
    const ip = parseIp(text);
    expect(ip === undefined ? "IPv0" : familyOf(ip)).toBe(`IPv${isIP(text)}`);
  });
  await fc.assert(property, { numRuns: 5000 });
});

test.each(["", "010.0.0.1", "0x7f.0.0.1", "127.1", "1.2.3.4\n", "::ffff:1.02.3.4", "fe80::1%eth0", "[::1]", "::1/128"])(
  "%j is not an address",
  (text) => expect(parseIp(text)).toBeUndefined(),
);

test("every spelling of an IPv6 address becomes the one that URL prints", async () => {
  const spelling = fc.oneof(fc.ipV6(), bytesOfLength(16).map(ipFromBytes));
  const property = fc.property(spelling, (text) => {
    expect(`[${parseIp(text.toUpperCase())}]`).toBe(new URL(`http://[${text}]`).hostname);
  });
  await fc.assert(property, { numRuns: 2000 });
});

test("bytes, number and text convert to each other without loss", async () => {
  const property = fc.property(anyBytes, (bytes) => {
    const ip = ipFromBytes(bytes);
    expect(parseIp(ip)).toBe(ip);
    expect([...ipBytes(ip)]).toEqual(bytes);
    expect(ipValue(ip)).toBe(BigInt(`0x${Buffer.from(bytes).toString("hex")}`));
    expect(low32Bits(ip)).toBe(Buffer.from(bytes.slice(-4)).readUInt32BE());
    expect(ipFromValue(familyOf(ip), ipValue(ip))).toBe(ip);
  });
  await fc.assert(property);
});

test("a prefix contains the same addresses as a subnet of node:net", async () => {
  const property = fc.property(anyBytes, fc.nat(128), fc.nat(127), (bytes, anyLength, anyBit) => {
    const [length, bit] = [anyLength % (8 * bytes.length + 1), anyBit % (8 * bytes.length)];
    const ip = ipFromBytes(bytes);
    const other = ipFromValue(familyOf(ip), ipValue(ip) ^ (1n << BigInt(bit)));
    const family = bytes.length === 4 ? "ipv4" : "ipv6";
    const subnet = new BlockList();
    subnet.addSubnet(ip, length, family);
    const prefix = prefixOf(ip, length);
    expect([parsePrefix(prefix), ipOf(prefix), lengthOf(prefix)]).toEqual([prefix, ip, length]);
    expect(prefixContains(prefix, other)).toBe(subnet.check(other, family));
    expect(masked(prefix) === masked(prefixOf(other, length))).toBe(subnet.check(other, family));
  });
  await fc.assert(property, { numRuns: 1000 });
});

test("a prefix contains no address of the other family", () => {
  expect(prefixContains(prefixOf("::" as Ip, 0), "10.0.0.1")).toBe(false);
});

test.each(["10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0.0/8/8", "10.0.0.0/-1", "/8"])("%j is not a prefix", (text) =>
  expect(parseIpOrPrefix(text)).toBeUndefined(),
);

test("an address is a prefix only where the caller allows it", () => {
  expect(parsePrefix("10.0.0.1")).toBeUndefined();
  expect(["10.0.0.1", "FD00:0::1", "fd00::01/8"].map(parseIpOrPrefix)).toEqual([
    "10.0.0.1/32",
    "fd00::1/128",
    "fd00::1/8",
  ]);
});

test("a network has no host bits", () => {
  const texts = ["10.0.0.0/8", "10.0.0.1/8", "10.0.0.1", "fd00::/8", "fd00::1/64"];
  expect(texts.map(parseNetwork)).toEqual(["10.0.0.0/8", undefined, "10.0.0.1/32", "fd00::/8", undefined]);
});

test("only IPv4-mapped addresses become IPv4", () => {
  const texts = ["::ffff:10.0.0.1", "::ffff:0:0", "::10.0.0.1", "::ffff:1", "::ffff:1:2:3", "10.0.0.1"];
  const expected = ["10.0.0.1", "0.0.0.0", "::a00:1", "::ffff:1", "::ffff:1:2:3", "10.0.0.1"];
  expect(texts.map((text) => unmapped(parseIp(text) as Ip))).toEqual(expected);
});
