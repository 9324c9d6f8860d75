/** Finds the sender of a connection of which only the source address is known. Pure. */
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf, lengthOf, prefixContains } from "../../base/ip.ts";
import type { DialledConnection } from "./connection.ts";
import { interfaceFacts } from "./interface-facts.ts";
import { hostOf, isInMeshRange, type MeshInterface, meshState } from "./mesh.ts";
import { isStop, models } from "./model.ts";
import { holderOf, isAddressOf, memberAt } from "./routing.ts";
import type { Snapshot } from "./snapshot.ts";

export type ConnectionOrigin = Pick<DialledConnection, "from" | "source">;

/** Returns the container that has the address on the mesh, or on the runtime's bridge of the snapshot's own host. */
export function containerAt(snapshot: Snapshot, address: string): MeshInterface | undefined {
  const mesh = snapshot.get(meshState);
  if (isInMeshRange(mesh, address)) return mesh.endpointAt(address);
  const containers = snapshot.facts(mesh.self, interfaceFacts)?.containers;
  const behindEgress = containers?.find(({ egressAddresses }) => egressAddresses.includes(address));
  return mesh.endpointAt(behindEgress === undefined ? address : ipOf(behindEgress.addresses[0] ?? ""));
}

/**
 * Returns who sends from `address` to `destination`. An address that several hosts may use privately, such as a loopback
 * address, means the snapshot's own host.
 * @param ownerOf returns the host that owns an address of the mesh's range
 */
export function originAt(
  snapshot: Snapshot,
  address: string,
  destination: string,
  ownerOf: (address: string) => PeerKey | undefined,
): ConnectionOrigin {
  const mesh = snapshot.get(meshState);
  const endpoint = containerAt(snapshot, address);
  if (endpoint !== undefined)
    return {
      from: { kind: "container", endpoint },
      source: endpoint.floating?.includes(address) ? address : undefined,
    };
  const host = mesh.hostAddressAt(address)?.host;
  if (host !== undefined) return { from: { kind: "host", host }, source: address };
  if (isInMeshRange(mesh, address)) {
    const stranger = strangerAt(snapshot, address, destination, ownerOf(address) ?? mesh.self);
    // On a network with a LAN port, an address that no record lists belongs to a device of the LAN.
    if (snapshot.get(models).some((model) => model.lanPortOn?.(snapshot, stranger.network)))
      return { from: { kind: "outside", address, host: stranger.host } };
    return { from: { kind: "container", endpoint: stranger }, source: address };
  }
  const member = memberWith(snapshot, address);
  if (member !== undefined) return { from: { kind: "host", host: member }, source: address };
  return { from: { kind: "outside", address, host: ingressHost(snapshot, address, destination) } };
}

function memberWith(snapshot: Snapshot, address: string): PeerKey | undefined {
  const { self } = snapshot.get(meshState);
  return isAddressOf(snapshot, self, address) ? self : memberAt(snapshot, address)?.key;
}

/** Describes an address in the mesh's range that no record lists. */
function strangerAt(snapshot: Snapshot, address: string, destination: string, host: PeerKey): MeshInterface {
  const mesh = snapshot.get(meshState);
  const [narrowest] = mesh.networks
    .filter(({ subnet }) => prefixContains(subnet, address))
    .toSorted((a, b) => lengthOf(b.subnet) - lengthOf(a.subnet));
  // The networks' subnets are IPv4, so an IPv6 address is taken to be on its destination's network.
  const network = narrowest?.number ?? holderOf(mesh, destination)?.network ?? 0;
  return { host, id: address, name: address, network, addresses: [address], identity: undefined, isRecorded: true };
}

/**
 * Returns the host at which the packets of an outside machine arrive: the one that has the destination address, or else
 * the gateway that leads back to the machine, or else the destination's own host.
 */
function ingressHost(snapshot: Snapshot, address: string, destination: string): PeerKey {
  const mesh = snapshot.get(meshState);
  const holder = holderOf(mesh, destination);
  if (holder === undefined) return memberWith(snapshot, destination) ?? mesh.self;
  const packet = { source: destination, destination: address, protocol: "icmp", port: undefined } as const;
  const reply = {
    connection: { from: { kind: "host", host: holder.host }, to: address, protocol: "icmp", port: undefined },
    host: hostOf(mesh, holder.host),
    entry: { kind: "host" },
    packet,
    original: packet,
    isSwitched: false,
    earlier: [],
    translatedBy: undefined,
  } as const;
  for (const model of snapshot.get(models)) {
    const exit = model.route?.(snapshot, reply);
    if (exit !== undefined && !isStop(exit) && exit.kind === "mesh") return exit.host.key;
  }
  return holder.host;
}
