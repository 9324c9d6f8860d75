/**
 * The confinements that the operator wants (mesh/members/README.md#terms-of-membership), and the commands that put them
 * in force.
 */
import { type Cidr, cidrContains, cidrSize, type Ipv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { defaultNetworkName, numberOf } from "../../features/networks/network.ts";
import type { GrantedNetwork, Terms } from "../../mesh/members/terms.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import type { Host } from "./host.ts";

/** A separate network that exists only in the terms of confined hosts. */
export const confinedNetwork = "dmz";

/** The last quarter of the range. */
export function confinedSubnet({ address, prefixLength }: Cidr): Cidr {
  return { address: address + 3 * cidrSize(prefixLength + 2), prefixLength: prefixLength + 2 };
}

export class Confinements {
  /** A new machine in the place of a lost one gets the same network. Undefined: a confinement has ended. */
  readonly #wanted = new Map<Host, GrantedNetwork | undefined>();
  /** Keys whose every token was confined, and whose confinement has not ended. No host may ever grant them more. */
  readonly #confinedFromStart = new Set<PeerKey>();
  readonly #invited = new Set<PeerKey>();

  /** Undefined: the host may use all networks again. */
  set(host: Host, name: string | undefined): void {
    this.#wanted.set(host, name === undefined ? undefined : grantOf(name, host.launch.range));
    this.#confinedFromStart.delete(host.identity.key);
  }

  of(host: Host): GrantedNetwork | undefined {
    return this.#wanted.get(host);
  }

  /** The subnet in which the host's containers get addresses; undefined: the default network. */
  subnetOf(host: Host): Cidr | undefined {
    const granted = this.of(host);
    return granted?.number === 0 ? undefined : granted?.subnet;
  }

  permits(peer: PeerKey, address: Ipv4): boolean {
    const subnets = [...this.#wanted.keys()].flatMap(
      (host) => (host.identity.key === peer && this.subnetOf(host)) || [],
    );
    return subnets.every((subnet) => cidrContains(subnet, address));
  }

  /** Whether the host is confined, or was. A restored admin may still bring back a confinement that has ended. */
  isInForce(host: Host): boolean {
    return this.#wanted.has(host);
  }

  isConfinedFromStart(peer: PeerKey): boolean {
    return this.#confinedFromStart.has(peer);
  }

  /** The networks for the host's next token. */
  networksForToken(host: Host): Terms["networks"] {
    const [granted, { key }] = [this.of(host), host.identity];
    if (granted && !this.#invited.has(key)) this.#confinedFromStart.add(key);
    this.#invited.add(key);
    return granted && [granted];
  }

  /** The command by which a host's root agrees to the wanted networks, once the host shows that an admin has granted them. */
  acceptanceOn(host: Host): RouterRequest | undefined {
    if (!this.#wanted.has(host)) return undefined;
    const [granted, { key }] = [this.of(host), host.identity];
    const shown = host.members.find(({ peer, state }) => peer === key && state === "member");
    if (!shown || namesOf(shown.terms.networks) !== granted?.name || usedBy(host) === granted?.name) return undefined;
    return { kind: "accept-networks", networks: granted && [granted] };
  }

  /** The commands that are missing, by what `admin` shows. */
  commandsFor(admin: Host): readonly RouterRequest[] {
    return [...this.#wanted].flatMap(([{ identity, name }, granted]) => {
      const shown = admin.members.find(({ peer, state }) => peer === identity.key && state === "member");
      if (!shown || namesOf(shown.terms.networks) === granted?.name) return [];
      return { kind: "confine", peer: identity.key, name, networks: granted && [granted] };
    });
  }
}

/** Undefined: all networks. */
export function namesOf(networks: Terms["networks"]): string | undefined {
  return networks?.map(({ name }) => name).join();
}

/** The networks that a running host uses itself, within its own limit. Undefined: all. */
export function usedBy({ router, identity }: Host): string | undefined {
  return namesOf(router?.machines.members.termsOf(identity.key).networks);
}

/** As `weave invite --network`: the grant of the default network has all addresses. */
function grantOf(name: string, range: Cidr): GrantedNetwork {
  if (name === defaultNetworkName) return { name, number: 0, subnet: { address: 0, prefixLength: 0 } };
  return { name, number: numberOf(name), subnet: confinedSubnet(range) };
}
