/**
 * Creates the state machines of a router and connects them. No other file knows which options and dependencies each one
 * takes.
 */
import { hostLabels } from "../../api/host-label.ts";
import { formatCidr } from "../../base/address.ts";
import { type HostId, keyBytes, type PeerKey } from "../../base/host-id.ts";
import { deriveIdentity, hostIdOf } from "../../crypto/identity.ts";
import { DatapathControl } from "../../datapath/control.ts";
import { Gossip } from "../../gossip/gossip.ts";
import { gossipDefaults } from "../../gossip/gossip-types.ts";
import { authorsOf, type Confinement, SharedValues } from "../../gossip/shared-values.ts";
import { Survey } from "../../gossip/survey/survey.ts";
import { Ipam } from "../../ipam-crdt/ipam.ts";
import { Founding } from "../../mesh/members/founding.ts";
import { Members } from "../../mesh/members/members.ts";
import { PreparedWait } from "../../mesh/members/prepared-wait.ts";
import type { GrantedNetwork } from "../../mesh/members/terms.ts";
import { Mesh } from "../../mesh/mesh.ts";
import type { RouterDeps, RouterOptions, RouterOutput } from "./core-types.ts";

/** The size at which the cache of host ids is cleared. It is more than a mesh has hosts. */
const cachedIdsMax = 8_192;

/** The names of gossip's broadcast channels, by the state machine that owns each. */
export const channels = { members: "members", mesh: "topology", ipam: "ring", values: "values" } as const;
export const unicastChannels = {
  members: "admission",
  founding: "founding",
  preparedWait: "waiting",
  ipam: "ipam",
  datapath: "session",
  survey: "survey",
} as const;

export type Machines = Readonly<ReturnType<typeof createMachines>>;

export type MachineName = Exclude<keyof Machines, "self" | "idOf">;
export type OutputOf<Name extends MachineName> = ReturnType<Machines[Name]["step"]>[number];

/**
 * The input type of each receiver of inner messages. The shell is the code that does the I/O. A message to `shell`
 * becomes an output at once, and one to `shell-later` only after all messages queued before it have been processed.
 */
export type MachineInputs = { readonly [Name in MachineName]: Parameters<Machines[Name]["step"]>[1] } & {
  readonly [Name in "shell" | "shell-later"]: RouterOutput;
};

/**
 * A message between the state machines of one router. `request`, if set, is the id of a request to share a value, which
 * is answered after the receiver has processed the input.
 */
export type InnerMessage = {
  [To in keyof MachineInputs]: { readonly to: To; readonly input: MachineInputs[To]; readonly request?: number };
}[keyof MachineInputs];

export function createMachines(deps: RouterDeps, options: RouterOptions) {
  const { crypto, random, durable, decodeCache } = deps;
  const identity = deriveIdentity(crypto, options.identitySeed);
  const clockAheadMs = (peer: PeerKey): number | undefined => mesh.clockAheadMs(peer);
  const isLive = (host: PeerKey): boolean => {
    const peer = mesh.view.peers.get(host);
    return peer?.reachable === true && !peer.stale;
  };
  const isCatchingUp = (): boolean => preparedWait.isWaiting;
  const isWaitingAdmin = (host: PeerKey): boolean => preparedWait.isWaitingAdmin(host);
  const neededByRing = (): ReadonlySet<PeerKey> | undefined => ipam.neededHosts();
  const members = new Members(
    { crypto, durable, decodeCache, clockAheadMs, isLive, isWaitingAdmin, neededByRing },
    { identity, name: options.name, ...options.membership },
  );
  const mesh = new Mesh(
    {
      crypto,
      random,
      durable,
      decodeCache,
      cpuWaitMs: deps.cpuWaitMs,
      isConfined: (peer) => members.isConfinedByAdmin(peer),
      secrets: () => members.secrets(),
      nameOf: (peer) => members.nameOf(peer),
      members,
    },
    { ...options, identity, relays: options.relayKbits !== 0, rangeText: formatCidr(options.range) },
  );
  const roundTripMs = () => mesh.roundTripMs();
  const ids = new Map<PeerKey, HostId>();
  const idOf = (peer: PeerKey) => {
    const id = ids.get(peer) ?? hostIdOf(crypto, keyBytes(peer));
    if (ids.size >= cachedIdsMax) ids.clear();
    ids.set(peer, id);
    return id;
  };
  const labelOf = (peer: PeerKey) =>
    hostLabels(members.status().hosts.filter(({ state }) => state !== "removed"))({
      id: idOf(peer),
      name: members.nameOf(peer),
    });
  const ipam = new Ipam(
    { crypto, random, durable, decodeCache, authority: members, idOf, labelOf, roundTripMs, isCatchingUp },
    { ...options, identity, hasTargets: options.targets.length > 0 },
  );
  const datapath = new DatapathControl(
    {
      crypto,
      random,
      durable,
      isMember: (peer) => members.mayConnect(peer),
      mayReturn: (peer, absentMs) =>
        !mesh.hasLeft(peer) && absentMs < 1_000 * (members.termsOf(peer).ephemeralSeconds ?? Infinity),
      isFenced: () => mesh.isFenced,
      networksOf: (peer) => members.termsOf(peer).networks?.map(({ number }) => number),
    },
    { ...options, identity, encrypted: !options.suites.includes("none"), meshId: new Uint8Array() },
  );
  const values = new SharedValues(
    {
      crypto,
      durable,
      validate: deps.validateValue,
      isUnknown: (name) => deps.kindOf !== undefined && deps.kindOf(name) === undefined,
      isCache: (name) => deps.kindOf?.(name)?.declaration.isCache === true,
      itemsOf: (change, stored) => deps.kindOf?.(change.name)?.itemsIn(change, stored) ?? 0,
      authors: { ...authorsOf(members), confinementOf: confinements(members, deps) },
    },
    identity,
  );
  const survey = new Survey(
    {
      crypto,
      random,
      roundTripMs,
      isAdmin: (host) => members.isAdmin(host),
      isConfined: (host) => members.termsOf(host).networks !== undefined,
    },
    identity,
  );
  const states = Object.entries({ members, mesh, ipam, values }).map(
    ([owner, { channelState }]) => [channels[owner as keyof typeof channels], channelState] as const,
  );
  const gossip = new Gossip(
    { crypto, random, channels: new Map(states), isMember: (peer) => members.isMember(peer) },
    { identity, unicastChannels: ["check", ...Object.values(unicastChannels)], limits: gossipDefaults },
  );
  const preparedWait = new PreparedWait(
    {
      crypto,
      durable,
      isAdmin: (host) => members.isAdmin(host),
      members: () => members.status(),
      hasFormerMembers: () => members.formerMembers().length > 0,
      hasRun: (host) => ipam.hasUsageOf(host),
      hasAnswered: (host) => isLive(host) && ipam.hasAnswered(host),
      differingNeighbours: () =>
        gossip.status().neighbours.flatMap(({ peer, differing }) => (differing.includes(channels.members) ? peer : [])),
    },
    identity.key,
  );
  const founding = new Founding(
    {
      crypto,
      members: () => members.members().map(({ peer, name }) => ({ key: peer, id: idOf(peer), name })),
      targets: () =>
        Array.from(mesh.targets(), ([target, peer]) => [
          target,
          peer ? members.wasMember(peer) : mesh.isNeighbourAt(target),
        ]),
      isAdmin: (host) => members.isAdmin(host),
      isLive,
      hasRing: () => ipam.hasRing(),
      needsRing: () => ipam.needsRing(),
    },
    { ...options, self: identity.key, hasPassword: options.membership.password !== undefined },
  );
  return { self: identity.key, idOf, members, founding, preparedWait, mesh, gossip, ipam, values, survey, datapath };
}

/**
 * Returns a lookup of the check that limits what a confined host may share. The same list of networks always gives the
 * same function object, because `SharedValues` caches its verdicts by that object.
 */
function confinements(members: Members, { isWithinNetworks }: RouterDeps): (host: PeerKey) => Confinement | undefined {
  const known = new WeakMap<readonly GrantedNetwork[], Confinement>();
  return (host) => {
    const { networks } = members.termsOf(host);
    if (networks === undefined) return undefined;
    if (!known.has(networks)) known.set(networks, (name, value) => isWithinNetworks?.(networks, name, value) === true);
    return known.get(networks);
  };
}
