/** The part of the snapshot that all models share: hosts, networks, and the holders of addresses. */
import type { UnacceptedGrant } from "../../api/network-limit.ts";
import type { Labels, NamedPort, OwnNetwork } from "../../api/policy-types.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { SharedState, type Snapshot } from "./snapshot.ts";

export interface MeshHost {
  readonly key: PeerKey;
  readonly id: string;
  readonly name: string;
  readonly isReachable: boolean;
  /** The numbers of the networks to which an admin has confined the host. Undefined if it may use all. */
  readonly networks: readonly number[] | undefined;
  /** The networks that an admin has granted, but that the host's root user has not accepted. */
  readonly unacceptedGrant?: UnacceptedGrant | undefined;
  /** The Kubernetes cluster of which the host is a node. */
  readonly cluster: string | undefined;
  /** The cluster runs the host's router, so the mesh's policies do not know the host's addresses. */
  readonly isDedicatedNode?: boolean;
  /** The address of the host's tunnel endpoint, as other hosts see it. */
  readonly underlay?: string | undefined;
}

/** One interface of a container or pod, as the directory describes it. */
export interface MeshInterface {
  readonly host: PeerKey;
  /** The container's id, which all its interfaces share. */
  readonly id: string;
  readonly name: string;
  readonly network: number;
  /** Docker's `--gw-priority`, which orders the networks in which the container's names are looked up. */
  readonly priority?: number | undefined;
  /** The interface's own IPv4 and IPv6 addresses. */
  readonly addresses: readonly string[];
  /** The single addresses of `--allow-address`. */
  readonly floating?: readonly string[] | undefined;
  /** How policies see the container. Undefined while its labels are unknown. `labels` includes `weave.host`. */
  readonly identity:
    | {
        readonly namespace: string;
        readonly labels: Labels;
        readonly namespaceLabels?: Labels | undefined;
        readonly ports?: readonly NamedPort[] | undefined;
      }
    | undefined;
  /** The cluster whose policies apply to the pod. Undefined if those of the mesh apply. */
  readonly cluster?: string | undefined;
  readonly isPod?: boolean | undefined;
  readonly resolvers?: readonly string[] | undefined;
  readonly ownNetworks?: readonly OwnNetwork[] | undefined;
  /**
   * The endpoint comes from a flow record, and may no longer run. Its host's facts then say nothing about it, and it is
   * assumed to have a route to the destination.
   */
  readonly isRecorded?: boolean | undefined;
  /** For the container of a recorded connection: the numbers of all its networks. */
  readonly recordedNetworks?: readonly number[] | undefined;
  /** For a recorded endpoint that is not on the mesh but on its runtime's bridge: its address there. */
  readonly egressAddress?: string | undefined;
}

/** An address that a host has on a network's bridge. */
export interface BridgeAddress {
  readonly host: PeerKey;
  readonly network: number;
  readonly address: string;
}

export interface NetworkModel {
  readonly name: string;
  readonly number: number;
  readonly subnet: Prefix;
}

export interface MeshModel {
  /** The host that took the snapshot. */
  readonly self: PeerKey;
  readonly isRouted: boolean;
  /** The TCP port of the routers' control connections. */
  readonly controlPort: number;
  /** The mesh's range in each IP family. */
  readonly ranges: readonly Prefix[];
  readonly hosts: ReadonlyMap<PeerKey, MeshHost>;
  readonly networks: readonly NetworkModel[];
  /** Returns the interface that has the address as its own, or else as a floating address. */
  endpointAt(address: string): MeshInterface | undefined;
  /** Returns all interfaces that may have the address, in the order of `endpointAt`. */
  endpointsAt(address: string): readonly MeshInterface[];
  /** Returns all interfaces of the endpoint's container. */
  interfacesOf(endpoint: MeshInterface): readonly MeshInterface[];
  /** Returns the recorded endpoint with this `egressAddress` on a host. */
  recordedAt?(host: PeerKey, address: string): MeshInterface | undefined;
  hostAddressAt(address: string): BridgeAddress | undefined;
  addressesOf(host: PeerKey): readonly BridgeAddress[];
  /** Whether the ring gives the address to the host. Undefined for an address outside the range. */
  isOwner(host: PeerKey, address: string): boolean | undefined;
}

export const meshState = new SharedState<MeshModel>("mesh");

export function isInMeshRange({ ranges }: Pick<MeshModel, "ranges">, address: string): boolean {
  return ranges.some((range) => prefixContains(range, address));
}

/** Returns a host. One that is no longer a member is described as unreachable. */
export function hostOf({ hosts }: MeshModel, key: PeerKey): MeshHost {
  const id = key.slice(0, 12);
  return hosts.get(key) ?? { key, id, name: id, isReachable: false, networks: undefined, cluster: undefined };
}

export function networkName({ networks }: MeshModel, number: number): string {
  return networks.find((network) => network.number === number)?.name ?? String(number);
}

/**
 * Returns a snapshot in which these endpoints and hosts hold their addresses, whoever holds them now, and to whichever
 * hosts the ring has given them since.
 */
export function withEndpoints(
  snapshot: Snapshot,
  endpoints: readonly MeshInterface[],
  hostAddresses: readonly BridgeAddress[],
): Snapshot {
  const mesh = snapshot.get(meshState);
  const addedAt = (address: string) =>
    endpoints.find(({ addresses, floating = [] }) => addresses.includes(address) || floating.includes(address));
  const addedHostAt = (address: string) => hostAddresses.find((held) => held.address === address);
  return snapshot.with(meshState, {
    ...mesh,
    endpointAt: (address) => addedAt(address) ?? (addedHostAt(address) ? undefined : mesh.endpointAt(address)),
    endpointsAt: (address) => {
      const added = addedAt(address);
      if (added) return [added];
      return addedHostAt(address) ? [] : mesh.endpointsAt(address);
    },
    recordedAt: (host, address) => endpoints.find((added) => added.host === host && added.egressAddress === address),
    hostAddressAt: (address) => (addedAt(address) ? undefined : (addedHostAt(address) ?? mesh.hostAddressAt(address))),
    isOwner: (host, address) => {
      const isOwner = mesh.isOwner(host, address);
      const added = endpoints.find(({ addresses }) => addresses.includes(address)) ?? addedHostAt(address);
      return added === undefined || isOwner === undefined ? isOwner : added.host === host;
    },
    interfacesOf: (endpoint) => (endpoints.includes(endpoint) ? [endpoint] : mesh.interfacesOf(endpoint)),
  });
}

/** Returns a snapshot in which the host is confined to the networks with these numbers, or is not confined if undefined. */
export function withConfinement(snapshot: Snapshot, host: PeerKey, networks: MeshHost["networks"]): Snapshot {
  const mesh = snapshot.get(meshState);
  const hosts = new Map(mesh.hosts).set(host, { ...hostOf(mesh, host), networks });
  return snapshot.with(meshState, { ...mesh, hosts });
}
