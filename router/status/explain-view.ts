/**
 * The answer of `weave ipam ADDRESS|PEER`: the ring's explanation (ipam-crdt/ipam-types.ts) with names of peers, a
 * sentence for each step and finding, and remedies. Pure, O(answer).
 */

import type { ClaimView, ExplainView, PeerExplainView } from "../../api/diagnosis.ts";
import { formatCidr, formatIpv4, type Ipv4 } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ipOf } from "../../base/ip.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import type { AddressExplanation, ClaimExplanation, Origin, PeerExplanation } from "../../ipam-crdt/ipam-types.ts";
import type { Range } from "../../ipam-crdt/range.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import { peerKeyOf } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";
import { labelsIn, namesIn } from "./status-view.ts";

type Shown = (key: PeerKey) => string;

/** `about` is an address, with or without a prefix length, or a peer. @throws PEER_UNKNOWN, PEER_AMBIGUOUS */
export function explainView(status: RouterStatus, about: string): ExplainView {
  const address = parseAsIpv4(status.ipam.ipv6Prefix, ipOf(about));
  return address === undefined ? peerAnswer(status, peerKeyOf(status, about)) : addressAnswer(status, address);
}

function addressAnswer(status: RouterStatus, address: Ipv4): ExplainView {
  const found = status.ipam.explainAddress(address);
  const name = labelsIn(status);
  const owners = [...new Set(found.claims.map(({ owner }) => owner))];
  const disputed = owners.length > 1;
  const { holding } = found;
  const todo = addressTodo(found, status, name);
  return {
    sentence: addressSentence(found, status, name),
    attention: todo.length > 0,
    todo,
    address: {
      address: formatIpv4(address),
      inRange: found.inRange,
      disputed,
      holding: holding.kind,
      container: holding.kind === "here" ? { id: holding.owner.container, interface: holding.owner.interface } : null,
      saidUsedBy: holding.kind === "elsewhere" ? holding.peers.map(namesIn(status)) : [],
      claims: found.claims.map((claim) => claimView(claim, status)),
    },
    peer: null,
  };
}

function addressSentence(found: AddressExplanation, status: RouterStatus, name: Shown): string {
  const { ipam } = status;
  const text = formatIpv4(found.address);
  const held = found.holding.kind === "here" ? found.holding.owner : undefined;
  const bearer = held && `container ${held.container} (${held.interface}) of this host`;
  if (!ipam.range) return `there is no ring yet, so no host owns ${text}${bearer ? `; ${bearer} uses it` : ""}`;
  if (!found.inRange)
    return `${text} is outside the mesh's range ${formatCidr(ipam.range)}${bearer ? `; ${bearer} uses it, because the user asked for it` : ", so no host gives it out"}`;
  const owners = [...new Set(found.claims.map(({ owner }) => owner))];
  const [owner] = owners;
  if (owner === undefined || owners.length > 1)
    return `${text} is claimed by ${listed(owners.map(name))}: no host gives it out${bearer ? `; ${bearer} uses it` : ""}`;
  const isOurs = owner === status.mesh.key;
  const owning = isOurs ? "this host" : name(owner);
  switch (found.holding.kind) {
    case "here":
      return isOurs
        ? `${text} is used by ${bearer}`
        : `${bearer} uses ${text}, which belongs to ${owning}; this host is asking for it`;
    case "elsewhere": {
      const { peers } = found.holding;
      const isOwners = peers.length === 1 && peers[0] === owner;
      return isOwners
        ? `${text} was given to a container by ${owning}`
        : `${text} belongs to ${owning}; ${listed(peers.map(name))} ${peers.length === 1 ? "has" : "have"} a container that uses it`;
    }
    case "withheld":
      return `${text} is reserved: this host's restored state does not show which container uses it`;
    case "resting":
      return `${text} was released; this host gives it out again in ${Math.ceil(found.holding.leftMs / 1_000)} s`;
    case "free":
      return isReserved(found.address, status)
        ? `${text} is the first or last address of the range, which no container gets`
        : `${text} is free; ${owning} may give it out`;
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
  const { kind } = found.holding;
  if (kind === "withheld")
    return [
      `attach its container again with ${text}, or give it back: DELETE /v1/addresses/CONTAINER/INTERFACE?address=${text}`,
    ];
  if (owner === undefined || owner === mesh.key || kind !== "here") return [];
  const reachable = ipam.owners.find(({ key }) => key === owner)?.reachable ?? false;
  return [
    reachable
      ? `if this does not change, ${name(owner)} has given it to another container: run weave ipam ${text} there, and detach one of the two`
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
    "containers keep their addresses of this range, and one of the hosts hands the unused ones to the other automatically",
    `run weave ps on ${listed(owners.map(name))}, and on one of them weave detach the containers that use this range`,
    ...gone.map((owner) => `if ${name(owner)} is gone for good, remove it with weave host rm`),
  ];
}

function rangeText({ start, end }: Range): string {
  return `${formatIpv4(start)}-${formatIpv4(end - 1)}`;
}

function claimView({ owner, range, origin }: ClaimExplanation, status: RouterStatus): ClaimView {
  const name = labelsIn(status);
  return {
    ...namesIn(status)(owner),
    self: owner === status.mesh.key,
    range: rangeText(range),
    origin: originText(origin, name),
  };
}

function originText(origin: Origin, name: Shown): string {
  switch (origin.kind) {
    case "founder":
      return `${name(origin.peer)} has owned it since it founded the mesh`;
    case "gift":
      return `${name(origin.from)} gave it to ${name(origin.peer)}`;
    case "unconfirmed":
      return `${name(origin.from)} gave it to ${name(origin.peer)}, and no admin has confirmed that yet`;
    case "confirmed":
      return `another host gave it to ${name(origin.peer)}, and the admin ${name(origin.from)} confirmed that`;
    case "decision":
      return `decision ${origin.number} gave it to ${name(origin.peer)}, because its owner was removed`;
  }
}

function peerAnswer(status: RouterStatus, key: PeerKey): ExplainView {
  const found = status.ipam.explainPeer(key);
  const name = labelsIn(status);
  const foreign = status.ipam.foreignPeers.find((one) => one.key === key);
  const self = key === status.mesh.key;
  const todo = peerTodo(found, status, name);
  const percent = status.ipam.owners.find((owner) => owner.key === key)?.percent ?? 0;
  const peer: PeerExplainView = {
    ...namesIn(status)(key),
    key,
    self,
    reachable: self || isPresent(status.mesh.peers.get(key)),
    otherMeshId: foreign ? toHex(foreign.meshId) : null,
    ranges: found.ranges.map(rangeText),
    addresses: found.addresses,
    used: found.used,
    share: percent / 100,
    disputed: found.disputed.map(({ range, claims }) => ({
      range: rangeText(range),
      claims: claims.map((claim) => claimView(claim, status)),
    })),
    records: found.records,
    quarantined: quarantinedOf(found, status),
  };
  const sentence = peerSentence(peer, name(key), percent);
  return { sentence, attention: todo.length > 0, todo, address: null, peer };
}

/** Invalid records and messages from the peer, on any channel. */
function quarantinedOf(found: PeerExplanation, { mesh, gossip }: RouterStatus): PeerExplainView["quarantined"] {
  const topology = mesh.refusedRecords.filter(({ peer }) => peer === found.key);
  const malformed = gossip.neighbours.find(({ peer }) => peer === found.key)?.malformed ?? 0;
  return [
    ...found.quarantined.map(({ reason, count }) => ({ reason, count, meaning: meaningOf(reason) })),
    ...topology.map(({ reason, count }) => ({ reason, count, meaning: "an invalid topology record" })),
    ...(malformed > 0 ? [{ reason: "gossip-malformed", count: malformed, meaning: "a malformed gossip message" }] : []),
  ];
}

function peerSentence(peer: PeerExplainView, name: string, percent: number): string {
  const state = peer.reachable ? "" : ", and is not reachable";
  if (peer.otherMeshId !== null) return `${name} belongs to another mesh, ${peer.otherMeshId}${state}`;
  if (peer.addresses === 0 && peer.disputed.length === 0) return `${name} owns no addresses${state}`;
  const ranges = `${peer.ranges.length} range${peer.ranges.length === 1 ? "" : "s"}`;
  return `${name} owns ${peer.addresses} addresses in ${ranges} (${percent.toFixed(1)}% of the range, ${peer.used} in use)${state}`;
}

function peerTodo(found: PeerExplanation, status: RouterStatus, name: Shown): readonly string[] {
  const todo: string[] = [];
  const claimants = new Set(found.disputed.flatMap(({ claims }) => claims.map(({ owner }) => owner)));
  if (claimants.size > 0) todo.push(...disputeTodo([...claimants], status.ipam, name));
  if (quarantinedOf(found, status).length > 0)
    todo.push(`${name(found.key)} sends invalid records, which are ignored; check its version and its log`);
  return todo;
}

/** Why a record is invalid. `reason` is a code of the decoders. */
function meaningOf(reason: string): string {
  if (reason === "signature") return "its signature is invalid";
  if (reason.endsWith("outside-range")) return "it contains addresses outside the range";
  return "it is malformed";
}

function listed(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? "no host") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
