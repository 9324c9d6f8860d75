/** The networks that a host created or used, and the declarations of other hosts that it removed. */
import * as v from "valibot";
import { type Parsed, subnet } from "../../api/schema.ts";
import { formatCidr } from "../../base/address.ts";
import { isSameNetwork } from "../../mesh/members/terms.ts";
import { flag, SharedValue, validItems } from "../shared-value.ts";
import { defaultNetworkName, isNetworkName, prefixLengthMax } from "./network.ts";

/** Limits per host. With both reached, the value is still small enough to share. */
export const declarationsMax = 256;
export const removalsMax = 4_096;

/** Random. A removal names it, so a network that is created again is not removed again. */
const id = v.pipe(v.string(), v.regex(/^[0-9a-f]{8}$/));

export type Declaration = Parsed<typeof Declaration>;
const Declaration = v.object({
  id,
  name: v.pipe(v.string(), v.check(isNetworkName), v.notValue(defaultNetworkName)),
  subnet: v.pipe(
    subnet,
    v.check(({ prefixLength }) => prefixLength <= prefixLengthMax),
  ),
  /** The host has containers or other ports on the network. */
  used: flag,
  ipv6: flag,
  /** A user created the network with weave's own commands, so `weave apply --prune` may remove it. Absent: a runtime did. */
  manual: v.fallback(v.optional(v.literal(true)), undefined),
});

export type HostDeclarations = Parsed<typeof HostDeclarations>;
const HostDeclarations = v.object({
  networks: v.optional(
    validItems(Declaration, declarationsMax, ({ name }) => name),
    [],
  ),
  removed: v.optional(validItems(id, removalsMax), []),
});

export const noDeclarations: HostDeclarations = { networks: [], removed: [] };

export const declarations = new SharedValue({
  name: "KEY/networks",
  schema: HostDeclarations,
  toJson: ({ networks, removed }) =>
    networks.length + removed.length === 0
      ? undefined
      : {
          networks: networks.map((one) => ({ ...one, subnet: formatCidr(one.subnet) })),
          removed,
        },
  // It may only repeat the networks that the admin signed. A removal names a declaration of any network.
  isWithin: ({ networks, removed }, granted) =>
    removed.length === 0 && networks.every((one) => granted.some((other) => isSameNetwork(one, other))),
});
