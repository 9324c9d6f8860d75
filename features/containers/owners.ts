/**
 * The owners under which IPAM records addresses that do not belong to a container's interface. Such an owner has a
 * made-up container id, whose first characters (such as `api:`) tell its kind.
 */
import type { Cidr } from "../../base/address.ts";
import type { DurableState } from "../../base/machine.ts";
import { type Attachment, hostInterfaceName } from "../../host/containers/attachment.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import type { AddressOwner, IpamStatus } from "../../ipam-crdt/ipam-types.ts";

export type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";

/** Marks the owners of addresses that a client of the API has reserved without an interface. */
const callersPrefix = "api:";
/** Marks the owners that stand for this host itself. */
export const hostsPrefix = "weave:";
/** The owner of the address that each host has on the default network. */
export const hostOwner: AddressOwner = { container: `${hostsPrefix}host`, interface: overlayBridge };
/** This key is present in the store while `weave expose` has opened the host's own address. */
export const exposedKey = "expose/host";
/** The owner of further addresses from `weave expose`, and of the DNS names of all the host's addresses. */
export const exposedOwner = `${hostsPrefix}expose`;
/** The owner of DNS names that belong neither to a container nor to the host. */
export const externOwner = `${hostsPrefix}extern`;
/** The owner of the DNS names in a route's approval. */
export const routeOwner = `${hostsPrefix}route`;
/** The owner of the host's gateway addresses for the containers of CNI and podman. */
export const gatewayOwner = `${hostsPrefix}gateway`;
/** Marks the owners of addresses that other CNI plugins have taken from `weave-ipam`. */
export const cniPrefix = "cni:";
/**
 * Marks the synthetic owners of Docker's addresses, because Docker asks for an address before it names the container.
 * No real container id starts like this.
 */
export const dockersPrefix = "+docker:";

export function ownerBy({ containerId, interface: name }: Attachment): AddressOwner {
  return { container: containerId, interface: name };
}

/** Returns the name of the host's end of the owner's veth pair, which is the key of its row in the endpoint table. */
export function portOf(owner: AddressOwner): string {
  return hostInterfaceName(owner.container, owner.interface);
}

/** Returns the owner for an address that a client of the API reserves. */
export function addressOwner(container: string, interfaceName: string): AddressOwner {
  return { container: callersPrefix + container, interface: interfaceName };
}

/** Whether the owner's addresses stay allocated although it has no interface. */
export function isKept({ container }: AddressOwner): boolean {
  return [callersPrefix, hostsPrefix, cniPrefix].some((prefix) => container.startsWith(prefix));
}

export function isDockers({ container }: Pick<AddressOwner, "container">): boolean {
  return container.startsWith(dockersPrefix);
}

/** Returns this host's own address on the default network, or undefined if it has none. */
export function hostAddressIn({ allocations }: Pick<IpamStatus, "allocations">): Cidr | undefined {
  return allocations.find(({ owner }) => owner.container === hostOwner.container)?.addresses[0];
}

/** Returns this host's gateway address on the default network. On a Kubernetes node, that is the node's address. */
export function gatewayAddressIn({ allocations }: Pick<IpamStatus, "allocations">): Cidr | undefined {
  return allocations.find(({ owner }) => owner.container === gatewayOwner && owner.interface === overlayBridge)
    ?.addresses[0];
}

/** Whether containers and other hosts may connect to this host's own address (`weave expose`). */
export function isHostExposed(store: Pick<DurableState, "get">): boolean {
  return store.get(exposedKey) !== undefined;
}
