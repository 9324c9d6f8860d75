/**
 * Finds an end of `weave trace` by its text: this host (empty text), a host (name, nickname or key), an address of the mesh
 * (IPv4 or IPv6; at the host that owns it, unless a container of this host has it), or a container that is attached here,
 * by id or by its name in a runtime. Containers of other hosts are known by their addresses only.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { ContainerView } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import { cidrContains, type Ipv4, parseIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { ipOf } from "../../base/ip.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import type { PeerKey } from "../../base/peer-name.ts";
import type { Millis } from "../../base/time.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { resolveContainer } from "../../host/container.ts";
import { peerKeyOf } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

export interface TraceEnd {
  readonly text: string;
  readonly kind: "host" | "container" | "address";
  readonly host: PeerKey;
  /** For a container or address of this host: whether its interface is on the bridge. */
  readonly attached: boolean | undefined;
  /** The id of a container of this host. */
  readonly container?: string;
  /** The names of its networks. For an address on another host, the network whose subnet contains it. Absent for a host. */
  readonly networks?: readonly string[];
}

export interface TraceEndSources {
  readonly status: () => RouterStatus;
  readonly containers: () => Promise<readonly ContainerView[]>;
  /** The separate network whose subnet has the address. */
  readonly networkAt: (address: Ipv4) => string | undefined;
}

/** @throws TRACE_END_UNKNOWN, PEER_AMBIGUOUS */
export async function traceEndOf(text: string, sources: TraceEndSources): Promise<TraceEnd> {
  const status = sources.status();
  const self = status.mesh.key;
  if (text === "") return { text, kind: "host", host: self, attached: undefined };
  const address = addressIn(text, status);
  if (address !== undefined) return addressEnd(text, address, sources);
  const host = hostCalled(text, status);
  if (host !== undefined) return { text, kind: "host", host, attached: undefined };
  const containers = await sources.containers();
  const container = await containerCalled(text, containers);
  if (container !== undefined) {
    const attached = container.hostInterface !== null;
    const networks = networksOf(container, containers);
    return { text, kind: "container", host: self, attached, container: container.id, networks };
  }
  throw apiError(
    "TRACE_END_UNKNOWN",
    `${text} is not a host or an address of the mesh, or a container of this host. Use the address for a container of another host`,
    { text },
  );
}

/** An IPv6 address of the mesh ends in the IPv4 address. */
function addressIn(text: string, { ipam }: RouterStatus): Ipv4 | undefined {
  return parseAsIpv4(ipam.ipv6Prefix, ipOf(text));
}

function networksOf({ id }: ContainerView, all: readonly ContainerView[]): readonly string[] {
  return [...new Set(all.filter((one) => one.id === id).map(({ network }) => network ?? defaultNetworkName))];
}

async function addressEnd(text: string, address: Ipv4, sources: TraceEndSources): Promise<TraceEnd> {
  const { mesh, ipam } = sources.status();
  const containers = await sources.containers();
  const holder = containers.find((one) => one.addresses.some((cidr) => parseIpv4(ipOf(cidr)) === address));
  if (holder !== undefined) {
    const attached = holder.hostInterface !== null;
    return {
      text,
      kind: "address",
      host: mesh.key,
      attached,
      container: holder.id,
      networks: [holder.network ?? defaultNetworkName],
    };
  }
  const { range } = ipam;
  if (range === undefined || !cidrContains(range, address))
    throw apiError("TRACE_END_UNKNOWN", `${text} is outside the mesh's range; weave status ipam shows the range`, {
      text,
    });
  const owner = ipam.ownerOf(address);
  if (owner === undefined)
    throw apiError("TRACE_END_UNKNOWN", `no host owns ${text} now; see weave status ipam`, { text });
  const networks = [sources.networkAt(address) ?? defaultNetworkName];
  // The address is in our range, but no container of ours has it.
  return { text, kind: "address", host: owner, attached: owner === mesh.key ? false : undefined, networks };
}

function hostCalled(text: string, status: RouterStatus): PeerKey | undefined {
  // A host that joined again shares its nickname with its ejected key.
  const [only, second] = [...status.mesh.peers.values()].filter(({ nickname }) => nickname === text);
  if (only && !second) return only.key;
  try {
    return peerKeyOf(status, text);
  } catch (error) {
    if (error instanceof WeaveError && error.code === "PEER_UNKNOWN") return undefined;
    throw error;
  }
}

const idLengthMin = 4;

async function containerCalled(text: string, all: readonly ContainerView[]): Promise<ContainerView | undefined> {
  const direct = all.find(({ id }) => id === text || (text.length >= idLengthMin && id.startsWith(text)));
  if (direct !== undefined) return direct;
  try {
    const { id } = await resolveContainer(text);
    return all.find((one) => one.id === id);
  } catch (error) {
    if (error instanceof WeaveError && error.code.startsWith("HOST_CONTAINER_")) return undefined;
    throw error;
  }
}

/** A handshake, a heartbeat, and the report of it a second later. */
const patienceMs: Millis = 4_000;
const pollMs = 100;

/** Returns when the peer answers, a relay is in use, no session can be agreed, or the time is up. */
export async function awaitAnswer(
  drive: { feed(input: { readonly kind: "probe"; readonly peer: PeerKey }): void; status(): RouterStatus },
  peer: PeerKey,
  now: () => Millis,
): Promise<void> {
  drive.feed({ kind: "probe", peer });
  for (const deadline = now() + patienceMs; now() < deadline; await sleep(pollMs)) {
    const { datapath } = drive.status();
    const found = datapath.peers.find(({ key }) => key === peer);
    if (found === undefined || datapath.process === undefined) return;
    if (found.candidates.some(({ state }) => state === "in-use")) return;
    if (found.session === undefined && found.refusal !== undefined) return;
  }
}
