/**
 * Chooses a container's MAC. The MAC is derived from the IP address (decision 0065), unless the user or the runtime has
 * specified one.
 */
import { apiError } from "../../api/error.ts";
import { type Cidr, cidrContains, formatIpv4, type Ipv4 } from "../../base/address.ts";
import { addressOfMac, derivedMac } from "../../base/derived-mac.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { AttachExtras } from "../../host/containers/attach.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";

type Mesh = Pick<IpamStatus, "range" | "ipv6Prefix">;

/**
 * Derives a MAC from the first address that lies in the mesh's range. Undefined if there is no such address.
 */
export function macFor({ range, ipv6Prefix }: Mesh, addresses: readonly Cidr[]): string | undefined {
  const first = addresses.find(({ address }) => range !== undefined && cidrContains(range, address));
  return first && ipv6Prefix ? derivedMac(ipv6Prefix, first.address) : undefined;
}

interface MacDeps {
  ipam(): Mesh;
  event(event: EventOutput): void;
}

interface MacRequest {
  /** The container's id. */
  readonly id: string;
  readonly extras?: Pick<AttachExtras, "waitsAs"> & { readonly mac?: string | undefined };
}

/**
 * Returns the MAC that the user chose, or undefined if there is none. A MAC that is derived from another address of the
 * mesh is ignored, because a tool has copied it from an earlier container (features/containers/README.md#copied-macs).
 * @param addresses the addresses of the new interface
 */
export function chosenMac(deps: MacDeps, { id, extras }: MacRequest, addresses: readonly Cidr[]): string | undefined {
  const mac = extras?.mac;
  // Docker sets the MAC on the interface itself, so weave can only accept or refuse it.
  if (mac === undefined || extras?.waitsAs !== undefined) return mac;
  const address = otherAddressOf(deps.ipam(), mac, addresses);
  if (address === undefined) return mac;
  deps.event(event("info", "copied-mac-ignored", { container: id, mac, belongsTo: formatIpv4(address) }));
  return undefined;
}

/** Returns the mesh address from which the MAC is derived. Undefined if there is none, or if it is among `own`. */
function otherAddressOf({ range, ipv6Prefix }: Mesh, mac: string, own: readonly Cidr[]): Ipv4 | undefined {
  const address = range && ipv6Prefix && addressOfMac(ipv6Prefix, range, mac);
  return own.some((cidr) => cidr.address === address) ? undefined : address;
}

/**
 * Refuses a MAC that is derived from an address that the container does not have. Other hosts would send the frames for
 * this MAC to the host that owns that address.
 * @throws MAC_TAKEN
 */
export function assertOwnMacs(
  mesh: Mesh,
  {
    containerId: container,
    mac: own,
    allowed = [],
    addresses,
  }: Pick<Attachment, "containerId" | "mac" | "allowed" | "addresses">,
): void {
  for (const mac of [own, ...allowed]) {
    const address = otherAddressOf(mesh, mac, addresses);
    if (address === undefined) continue;
    const text = `cannot give ${container} the MAC address ${mac}: it is reserved for IP address ${formatIpv4(address)}. Give the container that IP address, remove the MAC address from its settings, or choose a MAC address that does not begin with ${mac.slice(0, 5)}`;
    throw apiError("MAC_TAKEN", text, { container, mac });
  }
}
