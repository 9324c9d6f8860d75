/** Whose word decides where the first datagrams for a peer go. */
import { expect, test } from "vitest";
import { tunnelLink } from "../base/link-address.ts";
import { sightedUnderlay } from "./peer-endpoints.ts";
import { keyOf, recordOf } from "./testing/records.ts";

const [self, peer] = [0, 1];
const [real, forged] = ["192.0.2.1", "198.51.100.1"];
const honest = { host: real, outbound: false, isConfined: false };
const liar = { host: forged, outbound: true, isConfined: false };
const tunnel = { ...honest, host: tunnelLink(forged) };
const confinedLiar = { ...liar, isConfined: true };

test.for([
  ["two neighbours overrule one", [liar, honest, honest], real],
  ["a neighbour that dialled the peer breaks a tie", [honest, liar], forged],
  ["a confined neighbour does not break a tie", [confinedLiar, honest], real],
  ["two confined neighbours do not overrule an unconfined one", [confinedLiar, confinedLiar, honest], real],
  ["a confined neighbour beats the guess of a tunnel", [{ ...honest, isConfined: true }, tunnel], real],
  ["a confined neighbour counts if it is the only one", [confinedLiar], forged],
] as const)("a peer's address: %s", ([, sightings, expected]) => {
  const neighbours = sightings.map((sighting, index) => ({ ...sighting, number: index + 2 }));
  const records = neighbours.map(({ number, host, outbound }) =>
    recordOf(number, [], { links: [{ peer: keyOf(peer), remote: outbound ? `${host}:6783` : host, outbound }] }),
  );
  const underlay = sightedUnderlay(
    new Map(records.map((record) => [record.key, record])),
    recordOf(
      peer,
      neighbours.map(({ number }) => number),
    ),
    keyOf(self),
    (key) => neighbours.some(({ number, isConfined }) => isConfined && keyOf(number) === key),
  );
  expect(underlay).toEqual({ host: expected, port: 6783 });
});
