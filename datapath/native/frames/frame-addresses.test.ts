/** Which addresses of the mesh the packet thread finds in a frame. ownership.test.ts and ingress.test.ts have real packets. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { loadHooks } from "../../testing/hooks.ts";

interface Addon {
  readFrame(frame: string): readonly number[];
}

const addon = loadHooks() as Addon;

const kinds = ["unreadable", "data", "solicitation", "announcement", "resolution"];

/** The fields that are set, with addresses in hex. */
function read(frame: string): object {
  const [kind = 0, ...numbers] = addon.readFrame(frame);
  if (kind === 0) return { kind: "unreadable" };
  const names = ["sourceMac", "destinationMac", "source", "advertised", "destination"];
  const found = names.flatMap((name, at) => (numbers[at] ? [[name, numbers[at].toString(16).padStart(8, "0")]] : []));
  return { kind: kinds[kind], ...Object.fromEntries(found), ...(numbers[5] === 1 && { needsSender: true }) };
}

const [a, b, outside] = ["0a200005", "0a2c0001", "c0a80001"];
const [chosenMac, otherMac, broadcast, group] = ["020000000003", "020000000001", "ffffffffffff", "333300000001"];
const macOf = (address: string) => `0257${address}`;
const ipv6Of = (address: string) => `fd0102030405000000000000${address}`;
const linkLocalOf = (address: string) => `fe800000000000000057${address.slice(0, 2)}fffe${address.slice(2)}`;
const allNodes = `ff02${"0".repeat(27)}1`;

const ipv4 = (to: string, source: string, target: string) =>
  `${to}${chosenMac}08004500001c0000000040110000${source}${target}`;
const arp = (to: string, operation: number, mac: string, sender: string, target: string) =>
  `${to}${chosenMac}0806000108000604000${operation}${mac}${sender}${otherMac}${target}`;
const ipv6 = (to: string, source: string, target: string, next: string, body: string) =>
  `${to}${chosenMac}86dd60000000${(body.length / 2).toString(16).padStart(4, "0")}${next}ff${source}${target}${body}`;
const advertisement = (address: string, mac: string) => `8800000020000000${ipv6Of(address)}0201${mac}`;
const solicitation = (address: string, mac: string) => `8700000000000000${ipv6Of(address)}0101${mac}`;
const needsSender = true;

it.each<[string, string, object]>([
  ["MACs", `${macOf(b)}${macOf(a)}9000`, { kind: "data", sourceMac: a, destinationMac: b, needsSender }],
  ["a MAC beyond the range", `${otherMac}${macOf(outside)}9000`, { kind: "data" }],
  ["IPv4", ipv4(otherMac, a, b), { kind: "data", source: a, destination: b, needsSender }],
  ["IPv4 outside the range", ipv4(otherMac, outside, outside), { kind: "data" }],
  ["a broadcast", ipv4(broadcast, a, "0a2fffff"), { kind: "data", source: a }],
  ["multicast", ipv4("01005e000001", a, "e0000001"), { kind: "data", source: a }],
  ["unicast in a broadcast frame", ipv4(broadcast, a, outside), { kind: "data", source: a, needsSender }],
  ["a link-local source", ipv6(group, linkLocalOf(a), allNodes, "11", ""), { kind: "data", source: a }],
  ["an IPv4-mapped source", ipv6(group, `${"0".repeat(20)}ffff${a}`, allNodes, "11", ""), { kind: "data", source: a }],
  ["an ARP request", arp(broadcast, 1, macOf(a), a, b), { kind: "solicitation", source: a, destination: b }],
  ["one with another MAC", arp(broadcast, 1, macOf(b), a, outside), { kind: "solicitation", source: a, needsSender }],
  ["an ARP reply", arp(otherMac, 2, macOf(a), a, b), { kind: "resolution", source: a, destination: b, needsSender }],
  ["gratuitous ARP", arp(broadcast, 1, macOf(a), a, a), { kind: "announcement", source: a }],
  [
    "a neighbour solicitation",
    ipv6(group, linkLocalOf(a), allNodes, "3a", solicitation(b, macOf(a))),
    { kind: "solicitation", source: a, destination: b },
  ],
  [
    "one with another MAC",
    ipv6(group, ipv6Of(a), allNodes, "3a", solicitation(outside, chosenMac)),
    { kind: "solicitation", source: a, needsSender },
  ],
  [
    "an advertisement behind options",
    ipv6(group, ipv6Of(a), allNodes, "00", `3a00000000000000${advertisement(b, chosenMac)}`),
    { kind: "announcement", source: a, advertised: b, needsSender },
  ],
  [
    "a later fragment",
    ipv6(group, ipv6Of(a), allNodes, "2c", `3a00000800000001${advertisement(b, chosenMac)}`),
    { kind: "data", source: a },
  ],
])("reads %s", (_what, frame, found) => {
  expect(read(frame)).toEqual(found);
});

it.each([
  ["a VLAN tag", `${otherMac}${chosenMac}81000000${ipv4("", a, b).slice(12)}`],
  ["discovery in fragments", ipv6(group, ipv6Of(a), allNodes, "2c", `3a00000100000001${advertisement(b, chosenMac)}`)],
  ["a first fragment without all headers", ipv6(group, ipv6Of(a), allNodes, "2c", "3c00000100000001")],
  ["ARP with other lengths", arp(otherMac, 2, chosenMac, a, b).replace("08000604", "08000804")],
])("cannot read %s", (_what, frame) => {
  expect(read(frame)).toEqual({ kind: "unreadable" });
});

it("finds the claim in every beginning of a frame that it can read", async () => {
  const claims = [
    ipv4(otherMac, a, b),
    arp(otherMac, 2, chosenMac, a, b),
    ipv6(otherMac, ipv6Of(b), ipv6Of(b), "3c", `3a00000000000000${advertisement(a, chosenMac)}`),
  ];
  await fc.assert(
    fc.property(fc.constantFrom(...claims), fc.integer({ min: 14, max: 100 }), (frame, bytes) => {
      const found = Object.values(read(frame.slice(0, 2 * bytes)));
      expect(found.includes("unreadable") || found.includes(a)).toBe(true);
    }),
  );
});
