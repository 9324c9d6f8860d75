/** Owners of addresses that are not a container's interface. A prefix of the container's id identifies each kind. */
import type { Cidr } from "../../base/address.ts";
import type { DurableState } from "../../base/machine.ts";
import { type Attachment, hostInterfaceName } from "../../host/attachment.ts";
import { overlayBridge } from "../../host/bridge.ts";
import type { AddressOwner, IpamStatus } from "../../ipam-crdt/ipam-types.ts";

export type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";

/** Callers of the API that keep an address without an interface. */
const callersPrefix = "api:";
/** This host itself. */
export const hostsPrefix = "weave:";
/** The address that each host has on the default network. */
export const hostOwner: AddressOwner = { container: `${hostsPrefix}host`, interface: overlayBridge };
/** The store has this key while `weave expose` has opened that address. */
export const exposedKey = "expose/host";
/** Further addresses from `weave expose`, and the names of all addresses of the host. */
export const exposedOwner = `${hostsPrefix}expose`;
/** The owner of DNS names that belong neither to a container nor to the host. */
export const externOwner = `${hostsPrefix}extern`;
/** The owner of the DNS names in a route's approval. */
export const routeOwner = `${hostsPrefix}route`;
/** The host as the gateway of the containers of CNI and podman. */
export const gatewayOwner = `${hostsPrefix}gateway`;
/** Networks of other CNI plugins that take addresses from `weave-ipam`. */
export const cniPrefix = "cni:";
/** Docker asks for an address before it names the container. No container's id starts like this. */
export const dockersPrefix = "+docker:";

export function ownerBy({ containerId, interface: name }: Attachment): AddressOwner {
  return { container: containerId, interface: name };
}

/** The name of the port, which is the key of the owner's row. */
export function portOf(owner: AddressOwner): string {
  return hostInterfaceName(owner.container, owner.interface);
}

/** The owner of an address that a caller of the API keeps. */
export function addressOwner(container: string, interfaceName: string): AddressOwner {
  return { container: callersPrefix + container, interface: interfaceName };
}

/** Addresses of these owners are kept without an interface. */
export function isKept({ container }: AddressOwner): boolean {
  return [callersPrefix, hostsPrefix, cniPrefix].some((prefix) => container.startsWith(prefix));
}

export function isDockers({ container }: Pick<AddressOwner, "container">): boolean {
  return container.startsWith(dockersPrefix);
}

/** This host's own address on the default network; undefined: it has none. */
export function hostAddressIn({ allocations }: Pick<IpamStatus, "allocations">): Cidr | undefined {
  return allocations.find(({ owner }) => owner.container === hostOwner.container)?.addresses[0];
}

/** The gateway on the default network. It is the address of a Kubernetes node. */
export function gatewayAddressIn({ allocations }: Pick<IpamStatus, "allocations">): Cidr | undefined {
  return allocations.find(({ owner }) => owner.container === gatewayOwner && owner.interface === overlayBridge)
    ?.addresses[0];
}

/** Whether containers and other hosts may connect to that address. */
export function isHostExposed(store: Pick<DurableState, "get">): boolean {
  return store.get(exposedKey) !== undefined;
}
