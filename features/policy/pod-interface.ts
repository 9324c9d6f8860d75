/** A container's interface on this host's bridge, as policies see it. */

import { formatIpv4 } from "../../base/address.ts";
import { ipOf } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { type Attachment, identityOf } from "../../host/attachment.ts";

export type PodInterface = Pick<
  Attachment,
  "containerId" | "runtimeId" | "interface" | "mac" | "addresses" | "ipv6" | "pod"
>;

/** An interface on this host. Each change of any pod reads the addresses of all, so they are formatted once. */
export interface PlacedInterface extends PodInterface {
  /** All addresses at which policies apply to it. */
  readonly texts: readonly string[];
}

/** The interfaces on this host. Hundreds can leave together, so no change reads them all. */
export class PlacedInterfaces {
  readonly #byName = new Map<string, PlacedInterface>();
  readonly #namesByIdentity = new Map<string, Set<string>>();

  values(): Iterable<PlacedInterface> {
    return this.#byName.values();
  }

  set(one: PodInterface): void {
    const [name, identity] = [nameOf(one), identityOf(one)];
    const before = this.#byName.get(name);
    if (before !== undefined && identityOf(before) !== identity) this.take(before);
    this.#byName.set(name, { ...one, texts: addressesOf(one) });
    this.#namesByIdentity.set(identity, new Set(this.#namesByIdentity.get(identity)).add(name));
  }

  /** Removes the interface and returns it, if it was here. */
  take(meant: Pick<PodInterface, "containerId" | "interface">): PlacedInterface | undefined {
    const name = nameOf(meant);
    const one = this.#byName.get(name);
    if (one === undefined) return undefined;
    this.#byName.delete(name);
    const names = this.#namesByIdentity.get(identityOf(one));
    names?.delete(name);
    if (names?.size === 0) this.#namesByIdentity.delete(identityOf(one));
    return one;
  }

  /** The addresses of all of a container's interfaces. */
  addressesOf(identity: string): readonly string[] {
    return [...(this.#namesByIdentity.get(identity) ?? [])].flatMap((name) => this.#byName.get(name)?.texts ?? []);
  }
}

function addressesOf({ mac, addresses, ipv6 }: PodInterface): readonly string[] {
  return [
    ...addresses.map(({ address }) => formatIpv4(address)),
    ...ipv6.map(ipOf),
    // The whole mesh reaches it by this one, too. It does not identify the container as a peer (`Pod.peerAddresses`).
    linkLocalOfMac(mac),
  ];
}

/** Unique on this host. */
function nameOf({ containerId, interface: name }: Pick<PodInterface, "containerId" | "interface">): string {
  return `${containerId} ${name}`;
}
