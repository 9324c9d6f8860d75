/** Draws blocks around the existing addresses, so that they separate neighbours, and lists the addresses at their ends. */

import type { PeerObject } from "../../api/policy-types.ts";
import { ipFromValue } from "../../base/ip.ts";
import type { Random } from "../../base/random.ts";
import { between, chance, pick } from "../simulation/draw.ts";
import { blockHas, digitsOf } from "./digits.ts";

type Block = NonNullable<PeerObject["ipBlock"]>;

/** By how many bits a block is larger than one address: small ones separate neighbours, large ones contain all pods. */
const sizes: readonly number[] = [0, 1, 1, 2, 2, 3, 3, 4, 8, 32, 128];

/** Exceptions lie inside the block, as the API server requires. */
export function drawBlock(random: Random, addresses: readonly string[]): Block {
  const size = pick(random, sizes);
  const cidr = drawCidr(random, pick(random, addresses), size);
  if (size === 0 || chance(random, 0.4)) return { cidr };
  const inside = addresses.filter((address) => blockHas(cidr, address));
  const width = digitsOf(inside[0] as string).length;
  const smaller = sizes.filter((other) => other < Math.min(size, width));
  const except = Array.from({ length: between(random, 1, 2) }, () =>
    drawCidr(random, pick(random, inside), pick(random, smaller)),
  );
  return { cidr, except };
}

/** The API takes any spelling, and blocks whose text has an address inside of them. */
function drawCidr(random: Random, address: string, size: number): string {
  const digits = digitsOf(address);
  const length = Math.max(0, digits.length - size);
  const start = chance(random, 0.2) ? address : addressOf(digits.slice(0, length).padEnd(digits.length, "0"));
  return `${chance(random, 0.1) ? start.toUpperCase() : start}/${length}`;
}

/** The first and the last address of a block, and their neighbours outside; none when the block contains all addresses. */
export function endsOf(cidr: string): readonly string[] {
  const [start = "", length] = cidr.split("/");
  const digits = digitsOf(start);
  const prefix = digits.slice(0, Number(length));
  if (prefix === "") return [];
  const [first, last] = ["0", "1"].map((digit) => BigInt(`0b${prefix.padEnd(digits.length, digit)}`)) as [
    bigint,
    bigint,
  ];
  return [first - 1n, first, last, last + 1n].map((address) =>
    addressOf(BigInt.asUintN(digits.length, address).toString(2).padStart(digits.length, "0")),
  );
}

/** In the usual notation. */
export function addressOf(digits: string): string {
  return ipFromValue(digits.length === 32 ? "IPv4" : "IPv6", BigInt(`0b${digits}`));
}
