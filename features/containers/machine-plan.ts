/**
 * Plans a host's actions for the addresses of virtual machines (decision 0049). One host at a time holds a machine's
 * address, for all its pods. Pure; O(pods of machines).
 */
import type { Cidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { AddressOwner, IpamStatus, Offer } from "../../ipam-crdt/ipam-types.ts";
import { isMachine, machineOwner } from "./owners.ts";

/** A pod that runs a virtual machine, or waits for it. */
export interface MachinePod {
  /** `namespace/uid` of the machine. */
  readonly machine: string;
  /** The tag of the pod's uid, as in `Attachment.pod`. */
  readonly tag: string;
  /** The router of its node; undefined: not known yet. */
  readonly host: PeerKey | undefined;
  /** As the API server reports them. */
  readonly addresses: readonly string[];
}

/** The interface of such a pod on this host. */
export interface MachinePort {
  readonly name: string;
  readonly pod: string | undefined;
  readonly address: Cidr;
  /** It was made while another pod had the address, and this host has not taken the address for it yet. */
  readonly isTarget: boolean;
  /** A target whose guest has announced itself. */
  readonly hasArrived: boolean;
}

export interface MachineClaim {
  readonly owner: AddressOwner;
  readonly address: Cidr;
  /** `take`: from the host that holds it. `expect`: only if it is free. */
  readonly move: "take" | "expect";
}

export interface MachinePlan {
  /** One for each port whose address this host does not hold. The port may send from it, so it must never become free. */
  readonly claims: readonly MachineClaim[];
  /** Names of the targets that become ordinary ports. */
  readonly migrated: readonly string[];
  readonly offers: readonly Offer[];
  readonly releases: readonly AddressOwner[];
}

/** `pods`: of the whole cluster. */
export function planMachines(
  pods: readonly MachinePod[],
  ports: readonly MachinePort[],
  allocations: IpamStatus["allocations"],
): MachinePlan {
  const podsOf = Map.groupBy(pods, ({ machine }) => machineOwner(machine).container);
  const byTag = new Map(pods.map((pod) => [pod.tag, pod]));
  const held = allocations.filter(({ owner }) => isMachine(owner));
  const heldAddresses = new Set(held.flatMap(({ addresses }) => addresses.map(({ address }) => address)));
  const usedHere = new Set(ports.map(({ address }) => address.address));
  const judged = ports.map((port) => {
    const pod = byTag.get(port.pod ?? "");
    // A pod can drop its owner or its annotation while it runs. Its port then counts as a machine of its own.
    const owner = machineOwner(pod?.machine ?? port.name);
    const isAlone = podsOf.get(owner.container)?.length === 1;
    // A source is neither alone nor a target, so it does not take back the address that it gave.
    const isEntitled = pod !== undefined && (port.hasArrived || isAlone);
    return { ...port, owner, isEntitled, isHeld: heldAddresses.has(port.address.address) };
  });
  return {
    claims: judged
      .filter(({ isHeld }) => !isHeld)
      .map(({ owner, address, isEntitled }) => ({ owner, address, move: isEntitled ? "take" : "expect" })),
    migrated: judged.filter((port) => port.isEntitled && port.isHeld && port.isTarget).map(({ name }) => name),
    offers: held.flatMap(({ owner }) =>
      (podsOf.get(owner.container) ?? []).flatMap(({ host }) => (host === undefined ? [] : [{ owner, to: host }])),
    ),
    releases: held
      .filter(
        ({ owner, addresses }) =>
          !podsOf.has(owner.container) && !addresses.some(({ address }) => usedHere.has(address)),
      )
      .map(({ owner }) => owner),
  };
}
