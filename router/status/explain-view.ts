/**
 * The answer of `weave ipam ADDRESS|PEER`: the ring's explanation (ipam-crdt/ipam-types.ts) with names of peers, a
 * sentence for each step and finding, and remedies. Pure, O(answer).
 */

import type { ClaimView, ExplainView } from "../../api/diagnosis.ts";
import { formatCidr, formatIpv4, type Ipv4 } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf } from "../../base/ip.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import type { AddressExplanation, ClaimExplanation, OwnershipOrigin } from "../../ipam-crdt/ipam-types.ts";
import type { Range } from "../../ipam-crdt/range.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import { resolvePeerKey } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";
import { hostLabelsIn, hostNamesIn } from "./status-view.ts";

type Shown = (key: PeerKey) => string;

/** `about` is an address, with or without a prefix length, or a peer. @throws PEER_UNKNOWN, PEER_AMBIGUOUS */
export function explainView(status: RouterStatus, about: string): ExplainView {
  const address = parseAsIpv4(status.ipam.ipv6Prefix, ipOf(about));
  return address === undefined ? peerAnswer(status, resolvePeerKey(status, about)) : addressAnswer(status, address);
}

function addressAnswer(status: RouterStatus, address: Ipv4): ExplainView {
  const found = status.ipam.explainAddress(address);
  const name = hostLabelsIn(status);
  const { state } = found;
  return {
    sentence: addressSentence(found, status, name),
    todo: addressTodo(found, status, name),
    address: {
      address: formatIpv4(address),
      inRange: found.inRange,
      state: state.kind,
      container: state.kind === "here" ? { id: state.owner.container, interface: state.owner.interface } : null,
      reportedUsedBy: state.kind === "elsewhere" ? state.peers.map(hostNamesIn(status)) : [],
      claims: found.claims.map((claim) => claimView(claim, status)),
    },
    peer: null,
  };
}

function addressSentence(found: AddressExplanation, status: RouterStatus, name: Shown): string {
  const { ipam } = status;
  const text = formatIpv4(found.address);
  const held = found.state.kind === "here" ? found.state.owner : undefined;
  const bearer = held && `container ${held.container} (${held.interface}) on this host`;
  if (!ipam.range)
    return `the address range has not been divided among hosts yet, so no host owns ${text}${bearer ? `; ${bearer} uses it` : ""}`;
  if (!found.inRange)
    return `${text} is outside the mesh's range ${formatCidr(ipam.range)}${bearer ? `; ${bearer} uses it because it was requested explicitly` : ", so no host allocates it"}`;
  const owners = [...new Set(found.claims.map(({ owner }) => owner))];
  const [owner] = owners;
  if (owner === undefined || owners.length > 1)
    return `${text} is claimed by ${listed(owners.map(name))}, so no host allocates it${bearer ? `; ${bearer} uses it` : ""}`;
  const isOurs = owner === status.mesh.key;
  const owning = isOurs ? "this host" : name(owner);
  switch (found.state.kind) {
    case "here":
      return isOurs
        ? `${text} is used by ${bearer}`
        : `${bearer} uses ${text}, which belongs to ${owning}; this host is requesting it`;
    case "elsewhere": {
      const { peers } = found.state;
      const isOwners = peers.length === 1 && peers[0] === owner;
      return isOwners
        ? `${text} was allocated to a container by ${owning}`
        : `${text} belongs to ${owning}; ${listed(peers.map(name))} ${peers.length === 1 ? "has" : "have"} a container that uses it`;
    }
    case "withheld":
      return `${text} is reserved: this host's restored state does not show which container uses it`;
    case "quarantined":
      return `${text} was released; this host can allocate it again in ${Math.ceil(found.state.leftMs / 1_000)} s`;
    case "free":
      return isReserved(found.address, status)
        ? `${text} is the first or last address of the range, which is never allocated to a container`
        : `${text} is free; ${owning} can allocate it`;
  }
}

function isReserved(address: Ipv4, { ipam: { range } }: RouterStatus): boolean {
  if (!range) return false;
  return address === range.address || address === range.address + 2 ** (32 - range.prefixLength) - 1;
}

function addressTodo(found: AddressExplanation, { ipam, mesh }: RouterStatus, name: Shown): readonly string[] {
  const text = formatIpv4(found.address);
  const owners = [...new Set(found.claims.map(({ owner }) => owner))];
  if (owners.length > 1) return disputeTodo(owners, ipam, name);
  const [owner] = owners;
  const { kind } = found.state;
  if (kind === "withheld")
    return [
      `reattach its container with ${text}, or release the address: DELETE /v1/addresses/CONTAINER/INTERFACE?address=${text}`,
    ];
  if (owner === undefined || owner === mesh.key || kind !== "here") return [];
  const reachable = ipam.owners.find(({ key }) => key === owner)?.reachable ?? false;
  return [
    reachable
      ? `if this persists, ${name(owner)} has allocated the address to another container; run weave ipam ${text} there, and detach one of the two containers`
      : `restart ${name(owner)}, or remove it with weave host rm`,
  ];
}

function disputeTodo(
  owners: readonly PeerKey[],
  { owners: known }: RouterStatus["ipam"],
  name: Shown,
): readonly string[] {
  const gone = owners.filter((owner) => !known.find(({ key }) => key === owner)?.reachable);
  return [
    "containers keep their addresses in this range, and one host automatically transfers the unused addresses to the other",
    `run weave ps on ${listed(owners.map(name))}, then, on one of these hosts, run weave detach for each container that uses this range`,
    ...gone.map((owner) => `if ${name(owner)} is permanently offline, remove it with weave host rm`),
  ];
}

function rangeText({ start, end }: Range): string {
  return `${formatIpv4(start)}-${formatIpv4(end - 1)}`;
}

function claimView({ owner, range, origin }: ClaimExplanation, status: RouterStatus): ClaimView {
  const name = hostLabelsIn(status);
  return {
    ...hostNamesIn(status)(owner),
    self: owner === status.mesh.key,
    range: rangeText(range),
    origin: originText(origin, name),
  };
}

function originText(origin: OwnershipOrigin, name: Shown): string {
  switch (origin.kind) {
    case "founder":
      return `${name(origin.peer)} has owned it since it bootstrapped the mesh`;
    case "transfer":
      return `${name(origin.from)} transferred it to ${name(origin.peer)}`;
    case "unconfirmed":
      return `${name(origin.from)} transferred it to ${name(origin.peer)}, but no admin has confirmed the transfer yet`;
    case "confirmed":
      return `another host transferred it to ${name(origin.peer)}, and admin ${name(origin.from)} confirmed the transfer`;
    case "decision":
      return `decision ${origin.number} assigned it to ${name(origin.peer)} because its previous owner was removed`;
  }
}

function peerAnswer(status: RouterStatus, key: PeerKey): ExplainView {
  const { ipam, mesh, gossip } = status;
  const { ranges, addresses, used, disputed, quarantined } = ipam.explainPeer(key);
  const name = hostLabelsIn(status)(key);
  const otherMesh = ipam.foreignPeers.find((foreign) => foreign.key === key)?.meshId;
  const percent = ipam.owners.find((owner) => owner.key === key)?.percent ?? 0;
  const share =
    addresses === 0 ? "no addresses" : `${addresses} addresses (${percent.toFixed(1)}% of the range, ${used} in use)`;
  const state = key === mesh.key || isPresent(mesh.peers.get(key)) ? "" : " and is unreachable";
  const malformed = gossip.neighbours.find(({ peer }) => peer === key)?.malformed ?? 0;
  const invalid = [
    ...quarantined,
    ...mesh.refusedRecords.filter(({ peer }) => peer === key),
    ...(malformed > 0 ? [{ reason: "gossip-malformed", count: malformed }] : []),
  ].map(({ reason, count }) => `${count} ${reason}`);
  return {
    sentence: `${name} ${otherMesh ? `belongs to a different mesh (${toHex(otherMesh)})` : `owns ${share}`}${state}`,
    todo: [
      ...disputed.map(
        ({ range }) => `another host also claims ${rangeText(range)}; see weave ipam ${formatIpv4(range.start)}`,
      ),
      ...(invalid.length > 0
        ? [
            `${name} is sending invalid records (${invalid.join(", ")}), which are ignored; check its version and its log`,
          ]
        : []),
    ],
    address: null,
    peer: { ...hostNamesIn(status)(key), key, ranges: ranges.map(rangeText), addresses },
  };
}

function listed(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? "no host") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
