/** The networks to which `weave prepare` confines workers. A grant has the subnet, so the networks exist from the start. */

import { invalidField } from "../../api/error.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import type { DurableWrite } from "../../base/machine.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import { declarations } from "../../features/networks/declaration.ts";
import { chooseSubnet, isNetworkName, numberOf } from "../../features/networks/network.ts";
import { SharedValues } from "../../gossip/shared-values.ts";
import { rangeOfCidr } from "../../ipam-crdt/range.ts";
import type { GrantedNetwork } from "../../mesh/members/terms.ts";

/** Chooses the subnets of networks with distinct names, as a router would. @throws API_REQUEST_INVALID */
export function planNetworks(names: readonly string[], range: Cidr): readonly GrantedNetwork[] {
  const networks: GrantedNetwork[] = [];
  for (const name of names) {
    const refusal = (reason: string) =>
      invalidField("network", `cannot create network ${JSON.stringify(name)}: ${reason}`);
    if (!isNetworkName(name))
      throw refusal("use up to 128 letters, digits, hyphens, underscores or dots, starting with a letter or digit");
    const number = numberOf(name);
    const twin = networks.find((network) => network.number === number);
    if (twin) throw refusal(`its network number would collide with that of ${twin.name}. Choose a different name`);
    const taken = networks.filter(isSeparate).map(({ subnet }) => rangeOfCidr(subnet));
    // A grant of the default network is written as 0.0.0.0/0.
    const subnet = number === 0 ? { address: 0, prefixLength: 0 } : chooseSubnet(name, range, taken, []);
    if (!subnet) throw refusal(`${formatCidr(range)} has no room for its subnet. Use a larger --ipalloc-range`);
    networks.push({ name, number, subnet });
  }
  return networks;
}

/**
 * Returns the store's writes with which an admin declares the networks. The record is the same each time and has the
 * lowest version, so it never replaces what an earlier machine has signed with this key.
 */
export function declarationWrites(
  crypto: Crypto,
  identity: Identity,
  granted: readonly GrantedNetwork[],
): readonly DurableWrite[] {
  const networks = granted
    .filter(isSeparate)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, number, subnet }) => {
      const id = number.toString(16).padStart(8, "0");
      return { id, name, subnet, used: false, ipv6: false, manual: true as const };
    });
  if (networks.length === 0) return [];
  const values = new SharedValues({ crypto, durable: { get: () => undefined, keys: () => [] } }, identity);
  const name = declarations.nameOf({ host: identity.key });
  const outputs = values.step(0, { kind: "share", name, value: declarations.write({ networks, removed: [] }) });
  return outputs.flatMap((output) => (output.kind === "persist" ? output.writes : []));
}

function isSeparate({ number }: GrantedNetwork): boolean {
  return number !== 0;
}
