/**
 * Attaching and detaching: addresses from address management first (durable before anything is visible), then the row and its rules,
 * then the interface. All steps may be repeated, so that an attach interrupted anywhere is completed by the next one. A failed attach
 * releases its addresses. One change of a container at a time.
 */

import type { AddressRequest } from "../../api/address-notation.ts";
import { apiError } from "../../api/error.ts";
import type { LabelChange } from "../../api/policy-types.ts";
import type { Cidr } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type AttachExtras, attachContainer, detachContainers } from "../../host/attach.ts";
import { identityOf } from "../../host/attachment.ts";
import { getLink } from "../../host/netlink/link.ts";
import { atMost, queuesByName } from "../../host/serialize.ts";
import { carriesIpv6 } from "../../host/sysctl.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import { granted, heldBy } from "./address-requests.ts";
import { type Adoption, claimBorne } from "./adoption.ts";
import { assertOwnMacs, chosenMac, macFor } from "./container-mac.ts";
import { type EndpointRow, factsOf } from "./endpoint-row.ts";
import { type AddressOwner, portOf } from "./owners.ts";
import { assertOutsideOthers, assertSameNetwork, placeOf, requestIn } from "./placement.ts";
import { type RowWriter, withLabels } from "./row-writer.ts";

export interface AttachDeps extends FeatureContext {
  readonly networks: Networks;
  readonly writer: RowWriter;
  readonly adoption: Adoption;
}

/** A container to be attached, whose id and network namespace are known. */
export interface Joining {
  readonly id: string;
  /** Path of its network namespace. */
  readonly netns: string;
  readonly interface: string;
  /** The name of a network that exists; the default network when absent. */
  readonly network?: string | undefined;
  readonly addressRequests: readonly AddressRequest[];
  /** From `leaseKeyOn`: its leased addresses come first. Only for a pending row, whose labels are not known yet. */
  readonly leaseKey?: string | undefined;
  /** With prefix length. Default: the mesh's IPv6 addresses for its IPv4 addresses. */
  readonly ipv6?: readonly string[] | undefined;
  /** The router's when absent. */
  readonly mtu?: number | undefined;
  /** How the interface is made. */
  readonly extras?: AttachExtras & { readonly mac?: string | undefined };
  /** Further fields of its row. Those that are absent stay as an earlier attach set them. */
  readonly row?: Partial<EndpointRow>;
  /** For NetworkPolicy. A Kubernetes pod gets its labels from the API server. */
  readonly labelled?: LabelChange | undefined;
}

/** Containers that are attached or detached at a time: more only make each other, and the router, wait. */
const changesAtOnce = 6;

export class Attacher {
  /** Runs the changes of one `AddressOwner.container` one after the other. */
  /** The lock of each container, by its id. */
  readonly withLock = queuesByName();
  readonly #deps: AttachDeps;
  readonly #inKernel = atMost(changesAtOnce);

  constructor(deps: AttachDeps) {
    this.#deps = deps;
  }

  /** Makes the interface, or changes it. */
  join(joining: Joining, signal?: AbortSignal): Promise<EndpointRow> {
    return this.#deps.networks.during(joining.network ?? defaultNetworkName, (network) =>
      this.withLock(joining.id, () => this.#join(network, joining, signal)),
    );
  }

  async #join(network: Network, joining: Joining, signal: AbortSignal | undefined): Promise<EndpointRow> {
    const { request, networks, writer } = this.#deps;
    const owner: AddressOwner = { container: joining.id, interface: joining.interface };
    const addressRequests = joining.addressRequests.map((requested) => requestIn(network, requested));
    // The id of a namespace may mean a new one by now.
    if (writer.table.get(portOf(owner)) && !(await getLink(portOf(owner)))) await this.unplugAll([owner]);
    const existing = writer.table.get(portOf(owner));
    if (existing !== undefined) assertSameNetwork(existing, network);
    else for (const requested of addressRequests) assertOutsideOthers(network, requested, networks.usedHere());
    await claimBorne(this.#deps, owner, existing?.addresses ?? [], signal);
    const before = await heldBy(request, owner);
    const wanted: Cidr[] = [];
    try {
      for (const one of addressRequests) wanted.push(...(await granted(request, owner, one, signal, joining.leaseKey)));
      assertAwaited(signal);
      const row = await this.#plug(network, joining, distinct([...(existing?.addresses ?? []), ...wanted]), signal);
      // Clean up under the container's lock, because the next operation belongs to another caller.
      if (signal?.aborted && existing === undefined) await this.remove(owner);
      if (existing === undefined) assertAwaited(signal);
      return row;
    } catch (error) {
      // The first failure is reported, and reconciliation frees what a release leaves.
      for (const { address } of distinct(wanted))
        if (!before.some((kept) => kept.address === address))
          await request({ kind: "release", owner, address }).catch(() => ignoreError("release-is-left-to-sweep"));
      throw error;
    }
  }

  /** Writes the row, and makes the interface. */
  async #plug(network: Network, joining: Joining, held: readonly Cidr[], signal?: AbortSignal): Promise<EndpointRow> {
    const { writer, ipam } = this.#deps;
    const { id: containerId, netns, extras, mtu = this.#deps.mtu } = joining;
    const port = portOf({ container: containerId, interface: joining.interface });
    const [attached, existing] = [writer.table.all(), writer.table.get(port)];
    const facts = factsOf(writer.table.ofContainer({ containerId })[0] ?? { name: identityOf({ containerId }) });
    const { gateway, addresses, ipv6 } = placeOf(ipam(), held, joining.ipv6);
    const placed = {
      containerId,
      interface: joining.interface,
      network: network.number,
      addresses,
      ipv6: carriesIpv6(mtu) ? ipv6 : [],
      allowed: extras?.allowed ?? existing?.allowed,
      // Chosen here, because the container's link-local address follows from it.
      mac: chosenMac(this.#deps, joining, held) ?? existing?.mac ?? macFor(ipam(), held),
    };
    assertOwnMacs(ipam(), placed);
    const row = existing ?? { ...placed, ...facts, hostInterface: port, names: [], isNew: true };
    const waits = extras?.waitsAs !== undefined || undefined;
    const changes = { ...placed, waits, ...joining.row, ...withLabels(facts, joining.labelled) };
    const undo = await writer.enforce(row, changes, signal);
    try {
      const request = { ...extras, ...placed, netns, mtu, gateway };
      const {
        hostMac,
        isUngated = existing?.isUngated,
        lacksChecksumGuard = existing?.lacksChecksumGuard,
      } = await this.#inKernel(() => attachContainer(request, attached));
      writer.table.change(port, { hostMac, isUngated, lacksChecksumGuard, isNew: undefined });
      return writer.table.get(port) as EndpointRow;
    } catch (error) {
      undo();
      if (existing === undefined)
        await detachContainers([placed]).catch(() => ignoreError("cleanup-after-failed-attach"));
      throw error;
    }
  }

  /** Removes interfaces and their rows, with one change of each feature's rules. Call it with their containers' locks held, like the next two methods. */
  async unplugAll(owners: readonly AddressOwner[]): Promise<void> {
    const { adoption, writer } = this.#deps;
    for (const owner of owners) adoption.forget(owner);
    const gone = owners.map((owner) => ({ containerId: owner.container, interface: owner.interface }));
    await this.#inKernel(() => detachContainers(gone));
    const wasClosed = owners.some((owner) => writer.table.get(portOf(owner))?.isPending);
    writer.table.remove(owners.map(portOf));
    if (wasClosed) await writer.reconcileClosedPorts();
  }

  /** The addresses stay the owner's. A missing interface is not an error. */
  async unplug(owner: AddressOwner): Promise<void> {
    await this.unplugAll([owner]);
    await this.#deps.networks.prune();
  }

  /** Also releases the addresses. */
  async remove(owner: AddressOwner): Promise<void> {
    await this.unplug(owner);
    await this.#deps.request({ kind: "release", owner, address: undefined });
  }
}

/** A caller that went away would never learn of the attachment. */
function assertAwaited(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw apiError("API_TIMEOUT", "the caller went away");
}

function distinct(addresses: readonly Cidr[]): readonly Cidr[] {
  return [...new Map(addresses.map((cidr) => [cidr.address, cidr])).values()];
}
