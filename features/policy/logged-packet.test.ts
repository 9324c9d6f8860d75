/** Headers as the RFCs define them, and bytes that are not valid packets. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { concatBytes, fromHex } from "../../base/bytes.ts";
import { decodeLoggedPacket, type LoggedPacket } from "./logged-packet.ts";

const hex = (text: string) => fromHex(text.replaceAll(" ", ""))!;
const decode = (...parts: readonly Uint8Array[]) => decodeLoggedPacket("web", concatBytes(...parts));

// 10.32.0.1 to 10.32.0.2; the destination port is 443.
const ipv4 = (protocol: string, { length = "45", fragment = "4000" } = {}) =>
  hex(`${length}00 0054 0001 ${fragment} 40${protocol} 0000 0a200001 0a200002`);
const fromTo = { prefix: "web", from: "10.32.0.1", to: "10.32.0.2" };
// fd00:: to fd00::1:0:0:1.
const ipv6 = (next: string) =>
  hex(`60000000 0040 ${next}40 fd000000000000000000000000000000 fd000000000000000001000000000001`);
const fromTo6 = { prefix: "web", from: "fd00::", to: "fd00::1:0:0:1" };
const ports = hex("c000 01bb 00000000");

const cases: readonly [string, LoggedPacket | undefined, ...Uint8Array[]][] = [
  ["TCP", { ...fromTo, protocol: "TCP", port: 443 }, ipv4("06"), ports],
  ["UDP", { ...fromTo, protocol: "UDP", port: 443 }, ipv4("11"), ports],
  ["SCTP", { ...fromTo, protocol: "SCTP", port: 443 }, ipv4("84"), ports],
  ["ICMP, which has no ports", { ...fromTo, protocol: "ICMP" }, ipv4("01"), ports],
  ["a protocol without a name here", { ...fromTo, protocol: 47 }, ipv4("2f"), ports],
  ["options", { ...fromTo, protocol: "TCP", port: 443 }, ipv4("06", { length: "47" }), hex("0101010101010101"), ports],
  ["a first fragment", { ...fromTo, protocol: "UDP", port: 443 }, ipv4("11", { fragment: "2000" }), ports],
  ["a later fragment", { ...fromTo, protocol: "UDP" }, ipv4("11", { fragment: "2001" }), ports],
  ["a packet cut in its ports", { ...fromTo, protocol: "TCP" }, ipv4("06"), hex("c00001")],
  ["a packet cut in its addresses", undefined, ipv4("06").subarray(0, 19)],
  ["ARP", undefined, hex("0001080006040001 020000000001 0a200001 000000000000 0a200002")],
  ["nothing", undefined],
  ["TCP over IPv6", { ...fromTo6, protocol: "TCP", port: 443 }, ipv6("06"), ports],
  ["ICMPv6", { ...fromTo6, protocol: "ICMPv6" }, ipv6("3a"), hex("8000 0000")],
  ["a later fragment of IPv6", { ...fromTo6, protocol: "UDP" }, ipv6("2c"), hex("1100 0009 00000001"), ports],
  ["a packet cut in its extensions", { ...fromTo6, protocol: 43 }, ipv6("00"), hex("2b00 000000000000 0600")],
  ["a packet cut in IPv6's addresses", undefined, ipv6("06").subarray(0, 39)],
];

test.each(cases)("%s", (_, expected, ...parts) => {
  expect(decode(...parts)).toEqual(expected);
});

/** Extension headers of IPv6 by number, each with the bytes that follow its first two. */
const extension = fc.oneof(
  fc.record({ number: fc.constantFrom(0, 43, 60), length: fc.nat(3) }).map(({ number, length }) => {
    return { number, length, body: new Uint8Array(8 * length + 6).fill(0xff) };
  }),
  fc.nat(5).map((length) => ({ number: 51, length, body: new Uint8Array(4 * length + 6).fill(0xff) })),
  // The first fragment of several.
  fc.constant({ number: 44, length: 0, body: hex("0001 00000001") }),
);

test("the port is found behind any extension headers, and a cut packet gives it or none", () => {
  const property = fc.property(fc.array(extension, { maxLength: 5 }), fc.nat(200), (extensions, bytes) => {
    const numbers = [...extensions.map(({ number }) => number), 6];
    const headers = extensions.map(({ length, body }, at) =>
      concatBytes(Uint8Array.of(numbers[at + 1]!, length), body),
    );
    const packet = concatBytes(ipv6(numbers[0]!.toString(16).padStart(2, "0")), ...headers, ports);
    expect(decode(packet)).toEqual({ ...fromTo6, protocol: "TCP", port: 443 });
    const cut = decode(packet.subarray(0, 40 + bytes));
    expect(cut).toMatchObject(fromTo6);
    expect([undefined, 443]).toContain(cut?.port);
  });
  fc.assert(property);
});

test("no bytes throw, and what lies around them is not read", () => {
  const version = fc.constantFrom(0x40, 0x45, 0x4f, 0x60, 0x6f, 0xff);
  const property = fc.property(version, fc.uint8Array({ maxLength: 128 }), fc.nat(255), (first, rest, noise) => {
    const packet = concatBytes(Uint8Array.of(first), rest);
    const surroundings = new Uint8Array(64).fill(noise);
    const inside = concatBytes(surroundings, packet, surroundings).subarray(64, 64 + packet.length);
    expect(decodeLoggedPacket("", inside)).toEqual(decodeLoggedPacket("", packet));
  });
  fc.assert(property, { numRuns: 2000 });
});
