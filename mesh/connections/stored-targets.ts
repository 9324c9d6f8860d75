/**
 * Stores the targets (addresses that the router keeps dialling) over a restart, with the host that was last met at
 * each. The target of an ejected host is not dialled, until the ejection is taken back or the user gives the target
 * again. No host is stored for a DNS name with several addresses, because it may lead to several hosts.
 */

import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import { formatTarget, parseTarget } from "../../base/dial-target.ts";
import { keyBytes, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { familyOf, isIp } from "../../base/ip.ts";
import type { DurableWrite, PersistOutput } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { MeshDeps, MeshInput } from "../mesh-types.ts";
import { decodeTargetList, encodeTargetList, targetsMax } from "../wire.ts";
import type { ConnectionMaker } from "./connection-maker.ts";

/** The store key of the targets: the addresses that the user asked this host to connect to. */
const targetsKey = "mesh/targets";
/** The store key of the list of those targets that came from a token. */
const tokenTargetsKey = "mesh/token-targets";
/**
 * The start of the store keys that record the host at a target. The target follows it, and the value is the host's
 * public key.
 */
const hostPrefix = "mesh/host-at/";
const none = new Uint8Array(0);

export class StoredTargets {
  readonly #deps: Pick<MeshDeps, "durable" | "members">;
  readonly #maker: ConnectionMaker;
  readonly #defaultPort: number;
  readonly #hosts = new Map<string, PeerKey>();
  /** The names that had several addresses of one family when they were last resolved. */
  readonly #pools = new Set<string>();

  constructor(deps: Pick<MeshDeps, "durable" | "members">, maker: ConnectionMaker, defaultPort: number) {
    this.#deps = deps;
    this.#maker = maker;
    this.#defaultPort = defaultPort;
  }

  get all(): readonly string[] {
    return [...this.#maker.targets, ...this.#ejected];
  }

  get #ejected(): Set<string> {
    return this.#maker.tokenTargets.ejected;
  }

  get #tokenHosts(): Map<string, PeerKey | undefined> {
    return this.#maker.tokenTargets.hosts;
  }

  get ejected(): ReadonlySet<string> {
    return new Set(this.#ejected);
  }

  /**
   * Loads the stored targets and adds `given`, the targets of this launch. `ofToken` are the given targets that come
   * only from the token, and not from the user.
   */
  start(now: Millis, given: readonly string[], ofToken: readonly string[]): void {
    const { durable } = this.#deps;
    const stored = decodeTargetList(durable.get(targetsKey) ?? none);
    for (const target of [...given, ...(stored.ok ? stored.value : [])]) this.#maker.addTarget(now, target);
    for (const target of this.#maker.targets) {
      const host = durable.get(hostPrefix + target);
      if (host?.length === 32) this.#hosts.set(target, peerKeyOf(host));
    }
    const earlier = decodeTargetList(durable.get(tokenTargetsKey) ?? none);
    for (const target of [...ofToken, ...(earlier.ok ? earlier.value.filter((stored) => !given.includes(stored)) : [])])
      this.#tokenHosts.set(target, this.#hosts.get(target));
    this.reconcile(now);
  }

  connect(
    now: Millis,
    { targets, replace, isOfLaunch }: Extract<MeshInput, { kind: "connect" }>,
  ): readonly PersistOutput[] {
    const ofToken = isOfLaunch ? targets.filter((target) => this.#tokenHosts.has(target)) : [];
    const connected = new Set(this.#maker.destinations.flatMap((at) => (at.state === "connected" ? [at.target] : [])));
    // If the user gives an unconnected target again, the host that is stored for it is forgotten, because the user may
    // expect a different host there.
    const renewed = targets.filter((target) => this.#hosts.has(target) && !connected.has(target));
    const replaced = replace ? this.all.filter((known) => !targets.includes(known)) : [];
    const writes = this.#remove([...renewed, ...replaced]);
    for (const target of targets) {
      this.#maker.addTarget(now, target);
      if (ofToken.includes(target)) this.#tokenHosts.set(target, this.#hosts.get(target));
      else this.#tokenHosts.delete(target);
    }
    // Match the neighbours' known addresses against the targets again. A host that joins passes its targets here a
    // second time, which may have removed their stored hosts, and neighbours announce their addresses only once.
    const claims = [...this.#maker.neighbours].flatMap(([peer, endpoints]) => this.announced(peer, endpoints));
    return [...this.#withList(writes), ...claims];
  }

  forget(targets: readonly string[]): readonly PersistOutput[] {
    return this.#withList(this.#remove(targets));
  }

  resolved(target: string, endpoints: readonly Endpoint[]): readonly PersistOutput[] {
    if (!this.#maker.targets.includes(target)) return [];
    const addresses = [...new Set(endpoints.map(({ host }) => host))].filter(isIp);
    if (new Set(addresses.map(familyOf)).size < addresses.length) this.#pools.add(target);
    else this.#pools.delete(target);
    if (!this.#pools.has(target) || !this.#hosts.delete(target)) return [];
    return [{ kind: "persist", writes: [{ key: hostPrefix + target, value: undefined }] }];
  }

  /** Stores `peer` as the host at `target`, where it has proved its key. */
  answered(now: Millis, target: string, peer: PeerKey): readonly PersistOutput[] {
    if (this.#hosts.get(target) === peer || this.#pools.has(target) || !this.#maker.targets.includes(target)) return [];
    const outputs = this.#setHost([target], peer);
    this.reconcile(now);
    return outputs;
  }

  /**
   * Records a neighbour as the host at each target that matches one of its endpoints. The first endpoint is where this
   * host sees the neighbour. The others matter because a token has several addresses of one host, of which this host
   * may reach only one. But they are only the neighbour's claim, so they count only if the neighbour is already known
   * at a target. Otherwise any member could claim the target of a host that is off, and after that member's ejection
   * the target would no longer be dialled.
   */
  announced(peer: PeerKey, endpoints: readonly Endpoint[]): readonly PersistOutput[] {
    const seen = this.#claim(peer, endpoints.slice(0, 1));
    return [...this.#hosts.values()].includes(peer) ? [...seen, ...this.#claim(peer, endpoints)] : seen;
  }

  #claim(peer: PeerKey, endpoints: readonly Endpoint[]): readonly PersistOutput[] {
    const addresses = new Set(endpoints.map(formatEndpoint));
    const isAnnounced = (target: string) => {
      const parsed = parseTarget(target, this.#defaultPort);
      return parsed !== undefined && addresses.has(formatTarget(parsed));
    };
    return this.#setHost(
      this.#maker.targets.filter((target) => !this.#hosts.has(target) && isAnnounced(target)),
      peer,
    );
  }

  /**
   * Suspends the targets of ejected hosts, and resumes those whose ejection was undone. Call it when members change.
   */
  reconcile(now: Millis): void {
    for (const [target, host] of this.#hosts) {
      if (this.#deps.members.whyRefuse(host, none) === "removed") {
        this.#maker.forget(target);
        this.#ejected.add(target);
      } else if (this.#ejected.delete(target)) this.#maker.addTarget(now, target);
    }
  }

  #setHost(targets: readonly string[], peer: PeerKey): readonly PersistOutput[] {
    for (const target of targets) {
      this.#hosts.set(target, peer);
      if (this.#tokenHosts.has(target)) this.#tokenHosts.set(target, peer);
    }
    const writes = targets.map((target) => ({ key: hostPrefix + target, value: keyBytes(peer) }));
    return writes.length === 0 ? [] : [{ kind: "persist", writes }];
  }

  #remove(targets: readonly string[]): readonly DurableWrite[] {
    return targets.flatMap((target) => {
      this.#maker.forget(target);
      this.#ejected.delete(target);
      this.#pools.delete(target);
      this.#tokenHosts.delete(target);
      return this.#hosts.delete(target) ? [{ key: hostPrefix + target, value: undefined }] : [];
    });
  }

  #withList(writes: readonly DurableWrite[]): readonly PersistOutput[] {
    const list = { key: targetsKey, value: encodeTargetList(this.all.slice(0, targetsMax)) };
    const ofToken = { key: tokenTargetsKey, value: encodeTargetList([...this.#tokenHosts.keys()]) };
    return [{ kind: "persist", writes: [...writes, list, ofToken] }];
  }
}
