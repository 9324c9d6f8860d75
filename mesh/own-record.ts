/**
 * This host's own topology record: its content, when it is published, and how it survives a restart.
 *
 * The first version of an incarnation (a counter that rises with each launch) is durable before another host gets it,
 * and the next launch starts one above. A power cut may lose later versions, but a crash does not. The links of the last launch stay listed as
 * stale, that is, without a connection: if our datapath process outlived the router, peers see no change while we
 * connect again. A link whose connection died stays listed while the peer's datapath answers, at most for
 * `restartWindowMs` (compare graceful restart, RFC 4724). Changes are combined (base/pacing.ts): the first is sent at
 * once, the next after a wait that grows with the number of changes and peers. A change is sent earlier if a peer
 * cannot be reached without it, and later if it only adds a *shortcut*: a link to a peer that is reachable anyway
 * (mesh/README.md#large-full-meshes).
 */
import { decodeSafely, plain } from "../base/bytes.ts";
import { mesh } from "../base/generated/mesh.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../base/host-id.ts";
import type { DurableState, DurableWrite } from "../base/machine.ts";
import { allPairsWaitMs, Pacing } from "../base/pacing.ts";
import { type Millis, never } from "../base/time.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Identity } from "../crypto/identity.ts";
import type { Fence } from "./fence.ts";
import { type LinkId, linkIdOf, type PeerLink } from "./packed-links.ts";
import { counterMax, decodeRecord, linksOf, type PeerRecord, signPeerRecord } from "./peer-record.ts";
import { buildPatch, type RecordPatch } from "./record-patch.ts";
import { linksPerRecordMax } from "./wire.ts";

export const ownRecordKey = "mesh/self";
/** The rate limits for publishing our record: for urgent changes, and for ordinary changes of links. */
const urgentPacing = { leastMs: 100, mostMs: 800 };
const publishPacing = { leastMs: 400, mostMs: 800, mostPerPeerMs: 5 };
/** How long a link from before our restart stays listed if the peer's datapath has not been heard yet. */
const restoredGraceMs = 30_000;
/** How long a stale link stays listed after the peer's datapath has fallen silent too. */
const silentDatapathMs = 5_000;
const ownRecordArrivalsMs = 60_000;
/**
 * How often within `ownRecordArrivalsMs` a newer record of ours may arrive before we assume a twin: another host with our
 * identity. The first may be from an earlier launch of this host. We raise our incarnation above each such record, so
 * two more that are newer again must come from a twin.
 */
const ownRecordArrivalsMax = 2;
/**
 * A patch applies to this many earlier versions, so a host that missed one patch can still apply the next. Older
 * changes have reached all peers.
 */
const patchedVersions = 4;
const patchedMs = 10_000;

interface OwnLink {
  readonly remote: string;
  readonly outbound: boolean;
  staleSince: Millis | undefined;
  staleUntil: Millis;
}

export interface OwnRecordOptions {
  readonly identity: Identity;
  readonly port: number;
  readonly restartWindowMs: number;
  /** If false, the record marks this host as a stub, which prefers not to relay for others. */
  readonly relays?: boolean;
  /** The number of control connections to keep. 0 or undefined means no limit. */
  readonly connectionLimit?: number;
}

export class OwnRecord {
  readonly #crypto: Crypto;
  readonly #options: OwnRecordOptions;
  readonly #links = new Map<PeerKey, OwnLink>();
  readonly #sightings: Millis[] = [];
  #incarnation = 1;
  #version = 0;
  #dirty = true;
  /** Whether something other than the links has changed, so that the record is published at the faster pace. */
  #isUrgent = true;
  #tellAt: Millis = never;
  /** The peers whose new links are not published yet because they are only shortcuts, and when that is due. */
  readonly #shortcuts = new Set<PeerKey>();
  #shortcutsAt: Millis = never;
  #withdrawn = false;
  readonly #pacing = new Pacing(publishPacing);
  readonly #urgentPacing = new Pacing(urgentPacing);
  /** The last record that was published. `#touched` lists the links that changed in it and in its predecessors. */
  #published: PeerRecord | undefined;
  #touched: { readonly at: Millis; readonly links: readonly LinkId[] }[] = [];
  readonly #fence: Fence;

  constructor(
    deps: { readonly crypto: Crypto; readonly durable: DurableState; readonly fence: Fence },
    options: OwnRecordOptions,
  ) {
    this.#crypto = deps.crypto;
    this.#fence = deps.fence;
    this.#options = options;
    const past = this.#restore(deps.durable);
    if (!past) return;
    this.#incarnation = past.incarnation + 1;
    if (past.withdrawn) return;
    for (const { peer, remote, outbound } of linksOf(past))
      this.#links.set(peer, { remote, outbound, staleSince: never, staleUntil: never });
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get linkedPeers(): Iterable<PeerKey> {
    return this.#links.keys();
  }

  /** Call it at the first step. It starts the time limit of the stale links that were restored from the last launch. */
  started(now: Millis): void {
    for (const link of this.#links.values()) {
      link.staleSince = now;
      link.staleUntil = now + Math.min(restoredGraceMs, this.#options.restartWindowMs);
    }
  }

  isStale(peer: PeerKey): boolean {
    return this.#links.get(peer)?.staleSince !== undefined;
  }

  /** Returns the peer's address in our record: `host:port` if we dialled the peer, or else only the host. */
  remoteOf(peer: PeerKey): string | undefined {
    return this.#links.get(peer)?.remote;
  }

  /** Adds or refreshes a link. `tellAt` is a deadline for publishing it, if no other path leads to the peer. */
  linkUp(peer: PeerKey, remote: string, outbound: boolean, tellAt: Millis = never): void {
    if (!this.#setLink(peer, remote, outbound)) return;
    this.#dirty = true;
    this.#tellAt = Math.min(this.#tellAt, tellAt);
  }

  /** Adds or refreshes a link to a peer that is reachable without it. Such a link is published after a delay. */
  shortcutUp(now: Millis, peer: PeerKey, remote: string, outbound: boolean): void {
    if (!this.#setLink(peer, remote, outbound)) return;
    this.#shortcuts.add(peer);
    this.#shortcutsAt = Math.min(this.#shortcutsAt, now + allPairsWaitMs(this.#links.size));
  }

  /** Ends the wait of the unpublished shortcuts if one of their peers has become unreachable without them. */
  reviewShortcuts(isReached: (peer: PeerKey) => boolean): void {
    for (const peer of this.#shortcuts) if (!isReached(peer)) this.#dirty = true;
  }

  /** Returns whether the record changes. */
  #setLink(peer: PeerKey, remote: string, outbound: boolean): boolean {
    const known = this.#links.get(peer);
    this.#links.set(peer, { remote, outbound, staleSince: undefined, staleUntil: never });
    return known?.remote !== remote || known.outbound !== outbound;
  }

  /** Cancels the deadline for publishing new links, because all new neighbours are reachable through other peers. */
  othersLeadThere(): void {
    this.#tellAt = never;
  }

  linkStale(now: Millis, peer: PeerKey): void {
    const link = this.#links.get(peer);
    if (!link) return;
    link.staleSince = now;
    link.staleUntil = now + this.#options.restartWindowMs;
  }

  linkDown(peer: PeerKey): boolean {
    if (!this.#links.delete(peer)) return false;
    this.#dirty = true;
    return true;
  }

  datapath(now: Millis, peer: PeerKey, alive: boolean): void {
    const link = this.#links.get(peer);
    if (link?.staleSince === undefined) return;
    const windowEnd = link.staleSince + this.#options.restartWindowMs;
    link.staleUntil = alive ? windowEnd : Math.min(windowEnd, now + silentDatapathMs);
  }

  /** Removes the stale links whose restart window is over, and returns their peers. */
  expire(now: Millis): readonly PeerKey[] {
    const expired: PeerKey[] = [];
    for (const [peer, link] of this.#links) if (link.staleUntil <= now) expired.push(peer);
    for (const peer of expired) this.linkDown(peer);
    return expired;
  }

  /**
   * Handles a record with our key that is newer than the one we published. It comes from an earlier launch whose
   * counters we lost, or from a twin: another running host with our identity. We raise our incarnation above the
   * record's. Returns true if that has happened so often that there must be a twin, or if this host is already fenced
   * because of a twin. If several neighbours report the same old record before we publish again, it counts once.
   */
  heardOwn(now: Millis, record: PeerRecord): boolean {
    if (record.incarnation < this.#incarnation) return false;
    while (this.#sightings.length > 0 && now - (this.#sightings[0] as Millis) > ownRecordArrivalsMs)
      this.#sightings.shift();
    this.#sightings.push(now);
    this.continueAbove(record.incarnation);
    return this.#sightings.length > ownRecordArrivalsMax || this.#fence.cause !== undefined;
  }

  /** Raises our incarnation. Another running host with our identity must answer the new record with a higher one. */
  probe(): void {
    this.continueAbove(this.#incarnation);
  }

  continueAbove(incarnation: number): void {
    this.#incarnation = Math.min(counterMax, incarnation + 1);
    this.#version = 0;
    this.#dirty = true;
    this.#isUrgent = true;
  }

  withdraw(): void {
    this.#withdrawn = true;
    this.#links.clear();
    this.#dirty = true;
  }

  /** Returns the earliest time at which the changed record may be published or a stale link expires. */
  wakeAt(): Millis {
    let earliest = this.#fence.mayPublish ? this.#publishAt : never;
    for (const link of this.#links.values()) earliest = Math.min(earliest, link.staleUntil);
    return earliest;
  }

  mayPublish(now: Millis): boolean {
    return this.#fence.mayPublish && now >= this.#publishAt;
  }

  /**
   * Signs the next version. Also returns a patch from earlier versions, if that is shorter, and the writes that must be
   * persisted before the record is sent. `peers` is the number of receivers, which slows the pace of publications.
   */
  publish(
    now: Millis,
    peers = 0,
  ): {
    readonly record: PeerRecord;
    readonly patch: RecordPatch | undefined;
    readonly writes: readonly DurableWrite[];
  } {
    this.#dirty = false;
    this.#isUrgent = false;
    this.#tellAt = never;
    this.#shortcuts.clear();
    this.#shortcutsAt = never;
    this.#pacing.took(now, peers);
    this.#urgentPacing.took(now);
    this.#version++;
    if (this.#version > counterMax) {
      this.#incarnation++;
      this.#version = 1;
    }
    const { identity, port, connectionLimit = 0 } = this.#options;
    const content = {
      publicKey: identity.publicKey,
      incarnation: this.#incarnation,
      version: this.#version,
      port,
      links: this.#listedLinks(),
      withdrawn: this.#withdrawn,
      isStub: this.#options.relays === false,
      connectionLimit,
    };
    const record = signPeerRecord(this.#crypto, identity.seed, content);
    const patch = this.#patchTo(now, record);
    // Only the incarnation must survive a power cut. The links matter only if the datapath process survives too.
    const isCache = this.#published?.incarnation === record.incarnation;
    this.#published = record;
    return { record, patch, writes: [{ key: ownRecordKey, value: storedRecord(record), ...(isCache && { isCache }) }] };
  }

  get #publishAt(): Millis {
    if (!this.#dirty) return Math.max(this.#pacing.notBefore, this.#shortcutsAt);
    const urgentAt = this.#isUrgent ? 0 : this.#tellAt;
    return Math.min(this.#pacing.notBefore, Math.max(this.#urgentPacing.notBefore, urgentAt));
  }

  #patchTo(now: Millis, record: PeerRecord): RecordPatch | undefined {
    const before = this.#published;
    const follows =
      before?.incarnation === record.incarnation &&
      before.version + 1 === record.version &&
      before.withdrawn === record.withdrawn;
    if (!before || !follows) {
      this.#touched = [];
      return undefined;
    }
    this.#touched = this.#touched.filter(({ at }) => now - at < patchedMs).slice(1 - patchedVersions);
    this.#touched.push({ at: now, links: changedBetween(before, record) });
    const touched = new Set(this.#touched.flatMap(({ links }) => links));
    const patch = buildPatch(record, record.version - this.#touched.length, touched);
    return 2 * patch.bytes.length < record.bytes.length ? patch : undefined;
  }

  /**
   * Returns the links for the record. Of two peers whose keys begin with the same 8 bytes, only one is listed, because
   * a packed link holds no more of the key. Only an attacker has such keys.
   */
  #listedLinks(): readonly PeerLink[] {
    return [...this.#links]
      .map(([peer, { remote, outbound }]) => ({ peer, remote, outbound }))
      .sort((a, b) => (a.peer < b.peer ? -1 : 1))
      .filter(({ peer }, at, all) => at === 0 || linkIdOf(peer) !== linkIdOf((all[at - 1] as PeerLink).peer))
      .slice(0, linksPerRecordMax);
  }

  #restore(durable: DurableState): PeerRecord | undefined {
    const stored = durable.get(ownRecordKey);
    const read = stored && decodeSafely(stored, (bytes) => mesh.OwnRecord.decode(bytes));
    if (!read?.ok) return undefined;
    const keys = new Map(read.value.linked.map((key) => [linkIdOf(peerKeyOf(key)), peerKeyOf(key)]));
    const decoded = decodeRecord(this.#crypto, read.value.record, (id) => keys.get(id));
    return decoded.ok && decoded.value.key === this.#options.identity.key ? decoded.value : undefined;
  }
}

/**
 * Encodes our record for the store. It adds the linked peers' full keys, because the next launch knows no peers yet.
 */
export function storedRecord({ bytes, linked }: PeerRecord): Uint8Array {
  return plain(mesh.OwnRecord.encode({ record: bytes, linked: linked.map(keyBytes) }).finish());
}

/** The ids of the links that were added, changed or removed. */
function changedBetween(before: PeerRecord, after: PeerRecord): readonly LinkId[] {
  const said = ({ remote, outbound }: PeerLink) => `${outbound} ${remote}`;
  const old = new Map(linksOf(before).map((link) => [link.peer, said(link)]));
  const changed = linksOf(after)
    .filter((link) => old.get(link.peer) !== said(link))
    .map(({ peer }) => peer);
  for (const peer of after.linked) old.delete(peer);
  return [...changed, ...old.keys()].map(linkIdOf);
}
