/**
 * The containers and addresses that a confined host has on networks which it may not use. Other hosts' directories leave
 * them out, but they still reach each other on their own host.
 */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import { mapOf } from "../../base/json/schema.ts";
import { factFields } from "../decision/interface-facts.ts";
import type { MeshHost } from "../decision/mesh.ts";
import { HostFacts, type Snapshot } from "../decision/snapshot.ts";

const { address, name, text, network, list } = factFields;

export type UnlistedFacts = Parsed<typeof UnlistedFacts>;
const UnlistedFacts = v.object({
  endpoints: list(
    v.object({
      id: name,
      name,
      network,
      addresses: list(address),
      identity: v.optional(v.object({ namespace: name, labels: mapOf(text, v.union([v.literal(""), text])) })),
      resolvers: v.optional(list(address)),
      ownNetworks: v.optional(list(v.object({ name, hasEgress: v.boolean() }))),
    }),
  ),
  hostAddresses: list(v.object({ network, address })),
});

export const unlistedFacts = new HostFacts<UnlistedFacts>("unlisted", UnlistedFacts, "members");

/**
 * Returns the claims of a confined host that can concern only that host: those on networks that it may not use, with
 * addresses that the ring gives to it.
 */
export function unlistedOf(snapshot: Snapshot, host: MeshHost, isOwner: (address: string) => boolean) {
  const { endpoints = [], hostAddresses = [] } = snapshot.facts(host.key, unlistedFacts) ?? {};
  const isExcluded = (claim: { readonly network: number }) => host.networks?.includes(claim.network) === false;
  return {
    endpoints: endpoints.filter(isExcluded).map((claim) => ({
      ...claim,
      host: host.key,
      identity: claim.identity,
      addresses: claim.addresses.filter(isOwner),
    })),
    hostAddresses: hostAddresses
      .filter((claim) => isExcluded(claim) && isOwner(claim.address))
      .map((claim) => ({ ...claim, host: host.key })),
  };
}
