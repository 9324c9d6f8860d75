/**
 * The shared value in which a host declares the networks that it has created or used, and lists the declarations that
 * it has removed.
 */
import * as v from "valibot";
import { type Parsed, subnet } from "../../api/schema.ts";
import { formatCidr } from "../../base/address.ts";
import { grantsDeclaration } from "../../mesh/members/terms.ts";
import { flag, SharedValue, validItems } from "../shared-value.ts";
import { defaultNetworkName, isNetworkName, prefixLengthMax } from "./network.ts";

/**
 * The most declarations and removals that one host shares. With both limits reached, the value is still small enough to
 * share.
 */
export const declarationsMax = 256;
export const removalsMax = 4_096;

/**
 * A declaration's random id. A removal names the id, so that an old removal does not affect a network that is created
 * again.
 */
const id = v.pipe(v.string(), v.regex(/^[0-9a-f]{8}$/));

export type Declaration = Parsed<typeof Declaration>;
const Declaration = v.object({
  id,
  name: v.pipe(v.string(), v.check(isNetworkName), v.notValue(defaultNetworkName)),
  subnet: v.pipe(
    subnet,
    v.check(({ prefixLength }) => prefixLength <= prefixLengthMax),
  ),
  /** Whether the declaring host has containers or other ports on the network. */
  used: flag,
  ipv6: flag,
  /**
   * True if a user created the network with weave's own commands, so that `weave apply --prune` may remove it. Absent
   * if a runtime created it.
   */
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
          networks: networks.map((network) => ({ ...network, subnet: formatCidr(network.subnet) })),
          removed,
        },
  // A confined host may declare only the networks that an admin granted it. It may share no removals, because a removal
  // can affect any network.
  isWithin: ({ networks, removed }, granted) =>
    removed.length === 0 && networks.every((network) => grantsDeclaration(granted, network)),
});
