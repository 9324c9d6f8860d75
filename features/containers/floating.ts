/**
 * Floating addresses: addresses of the mesh's range that containers of several hosts may take in turn
 * (`--allow-address`). The first host that needs such an address reserves it in the ring (the shared record of who owns
 * which addresses), so that it is not assigned to any container. Each host that needs the address *borrows* it: the
 * host notes its use in the ring, and other hosts then accept that host's packets from the address (decision 0065).
 * The reservation ends when no host borrows the address.
 */

import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { derived, Variable } from "../../base/input.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import { areSameItems } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { atMost, oneAtATime } from "../../host/serialize.ts";
import { parseAllowedAddress } from "../../host/spoofing/allowed-address.ts";
import { givable, outsideNetworks } from "../../ipam-crdt/address-checks.ts";
import { floatingOwner, type IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { type Range, within } from "../../ipam-crdt/range.ts";
import { floatingMax } from "../../ipam-crdt/record.ts";
import { type FeatureContext, rowsOf } from "../feature.ts";
import { heldBy } from "./address-requests.ts";
import { isKept } from "./owners.ts";

type Container = Pick<Attachment, "allowed" | "addresses">;

const claimsAtOnce = 16;
/** How long an address that `admit` has reserved stays so, although no container in the endpoint table has it yet. */
const admittedMs: Millis = 5_000;

export class FloatingAddresses {
  readonly name = "floating addresses";
  readonly #deps: FeatureContext;
  readonly #serialize = oneAtATime();
  readonly #claims = atMost(claimsAtOnce);
  /** The borrowed addresses that this host last wrote to the ring. Undefined until the first write after a launch. */
  #borrowed: readonly Ipv4[] | undefined;
  /** The addresses of each `admit` call in the last `admittedMs`. */
  readonly #admitted = new Variable<readonly (readonly Ipv4[])[]>([]);
  readonly #controller: Controller;

  constructor(deps: FeatureContext) {
    this.#deps = deps;
    const { ipam, owners, members } = deps.revisions;
    this.#controller = deps.controllers.add({
      name: "the floating addresses allowed by --allow-address",
      warningKind: "addresses",
      inputs: {
        wanted: derived({ rows: rowsOf(deps.endpoints), owners }, () => this.#wanted(), areSameItems),
        reserved: derived({ ipam }, () => deps.addressUsers()?.floating, isDeepStrictEqual),
        networks: derived({ members }, () => deps.confinement(), isDeepStrictEqual),
        admitted: this.#admitted,
      },
      // There is nothing to reserve or to borrow until the mesh has a ring.
      apply: ({ reserved }) => reserved && this.#reconcile(),
    });
  }

  /** Does not wait, because a reservation may need another host. */
  begin(): void {
    void this.#controller.start();
  }

  /**
   * Checks and reserves the container's floating addresses. This runs before the endpoint table has the container's
   * row, so that a refused address is never borrowed.
   * @throws IPAM_ADDRESS_IN_USE and the other errors of a claim
   */
  async admit(container: Container, signal?: AbortSignal): Promise<void> {
    if (!container.allowed?.length) return;
    await this.#serialize(async () => {
      const ipam = this.#deps.ipam();
      const own = floatingIn(container, ipam);
      // Check here that each address is in this host's networks. A claim would check that too, but an address that
      // another host has reserved already is not claimed.
      for (const address of own) {
        const outside = outsideNetworks({ networks: this.#deps.confinement() }, ipam.separateNetworks, {
          address,
          prefixLength: 32,
        });
        if (outside !== undefined) throw apiError("NETWORK_REFUSED", outside.message);
      }
      if (new Set([...this.#wanted(), ...own]).size > floatingMax) {
        const text = `containers on this host would have more than ${floatingMax} floating addresses. Allow fewer addresses`;
        throw apiError("API_REQUEST_INVALID", text, { field: "allowedAddresses" });
      }
      await this.#reserve(own, signal);
      this.#admitted.set([...this.#admitted.get(), own]);
      this.#deps.clock.after(admittedMs, () => this.#admitted.set(this.#admitted.get().filter((list) => list !== own)));
    });
  }

  /**
   * Reserves and borrows the container's floating addresses. The controller may have released an address since
   * `admit` reserved it.
   */
  async prepare(container: Container): Promise<void> {
    if (!container.allowed?.length) return;
    await this.#serialize(async () => {
      await this.#reserve(floatingIn(container, this.#deps.ipam()));
      await this.#borrow();
    });
  }

  #wanted(): readonly Ipv4[] {
    const ipam = this.#deps.ipam();
    const all = this.#deps.endpoints.all().flatMap((container) => floatingIn(container, ipam));
    return [...new Set(all)].toSorted((a, b) => a - b);
  }

  /**
   * Borrows and reserves the wanted addresses, and releases unused ones. If a reservation has ended because the host
   * that made it is gone, this host thereby reserves the address again.
   */
  #reconcile(): Promise<void> {
    return this.#serialize(async () => {
      await this.#borrow();
      await this.#releaseUnused();
      await this.#reserve(this.#wanted());
    });
  }

  async #reserve(addresses: readonly Ipv4[], signal?: AbortSignal): Promise<void> {
    const missing = addresses.filter((address) => this.#deps.addressUsers()?.floating.has(address) !== true);
    if (missing.length === 0) return;
    // Skip the addresses that a client of the API has already reserved for its container.
    const kept = this.#deps.ipam().allocations.flatMap((held) => (isKept(held.owner) ? held.addresses : []));
    const claim = (address: Ipv4) => () =>
      this.#deps.request(
        { kind: "claim", owner: floatingOwner, address: { address, prefixLength: 32 }, isShared: true },
        undefined,
        signal,
      );
    const unheld = missing.filter((address) => !kept.some((cidr) => cidr.address === address));
    await Promise.all(unheld.map((address) => this.#claims(claim(address))));
  }

  async #borrow(): Promise<void> {
    const addresses = this.#wanted();
    if (!isDeepStrictEqual(addresses, this.#borrowed)) await this.#deps.request({ kind: "borrow", addresses });
    this.#borrowed = addresses;
  }

  async #releaseUnused(): Promise<void> {
    const { request } = this.#deps;
    const wanted = new Set([...this.#wanted(), ...this.#admitted.get().flat()]);
    for (const { address } of await heldBy(request, floatingOwner)) {
      if (wanted.has(address) || this.#deps.addressUsers()?.floating.get(address)?.length !== 0) continue;
      await request({ kind: "release", owner: floatingOwner, address });
    }
  }
}

/**
 * Returns the parts of the mesh's range that the entries of `--allow-address` cover. IPv6 entries are mapped to their
 * IPv4 counterparts.
 */
function allowedRanges(
  { allowed = [] }: Pick<Container, "allowed">,
  { range, ipv6Prefix }: IpamStatus,
): readonly Range[] {
  const ipv4Of = (text: string) => parseAsIpv4(ipv6Prefix, text);
  return allowed.flatMap((text) => {
    const network = parseAllowedAddress(text);
    if (range === undefined || network === undefined || network.kind === "mac") return [];
    const start = ipv4Of(network.from);
    const last = ipv4Of(network.to);
    if (start === undefined || last === undefined) return [];
    // Ignore an entry that allows all addresses. Such a container is a DHCP server, or a router to other networks.
    return start === 0 ? [] : within([{ start, end: last + 1 }], givable(range));
  });
}

function floatingIn(container: Container, ipam: IpamStatus): readonly Ipv4[] {
  return allowedRanges(container, ipam)
    .flatMap(({ start, end }) => (end - start === 1 ? start : []))
    .filter((address) => !container.addresses.some((own) => own.address === address));
}

/**
 * Warns of each `--allow-address` that covers several addresses of the mesh's range. Only single addresses float; a
 * subnet needs an approved route.
 */
export function routingWarnings(container: Pick<Container, "allowed">, ipam: IpamStatus): readonly string[] {
  return allowedRanges(container, ipam)
    .filter(({ start, end }) => end - start > 1)
    .map(
      ({ start, end }) =>
        `other hosts will not accept this container's packets from the range ${formatIpv4(start)} to ${formatIpv4(end - 1)} until an admin runs weave route approve HOST CIDR`,
    );
}
