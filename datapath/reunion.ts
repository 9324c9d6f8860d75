/**
 * Finds missing members again without a third host (docs/design/paths.md#reconnecting-without-a-server). This host
 * sends *probes*, datagrams that need no session (probe-wire.ts), as requests to the endpoint at which it last reached
 * each member. These requests also keep this host's NAT open for the member's requests.
 *
 * A request proves nothing, because it may be a replay: it gets an answer of the same size, and changes no state. Each
 * of our probes carries a *cookie*, a value that is specific to the endpoint to which it goes. A probe from that
 * endpoint that echoes a recent cookie proves that the member is there now, and begins a *meeting*. During a meeting
 * the member is in the overlay, the router's list of peers and paths, and its session handshakes travel in probes.
 * These messages are signed, as in gossip.
 *
 * Pure. The cost is O(contacts) for each call of `advance` and for each received probe.
 */
import { type Endpoint, formatEndpoint } from "../base/address.ts";
import { bytesEqual, concatBytes, fromHex, toHex, utf8Encode } from "../base/bytes.ts";
import { keyBytes, type PeerKey, shortIdOf } from "../base/host-id.ts";
import { isIp } from "../base/ip.ts";
import { areSameItems, minOf } from "../base/lists.ts";
import { type Millis, never } from "../base/time.ts";
import { hostIdOf, type Identity } from "../crypto/identity.ts";
import { pairKeyOf } from "../crypto/pair-keys.ts";
import { type Contact, Contacts } from "./contacts.ts";
import type { ControlPeer } from "./control-peer.ts";
import type { DatapathDeps, DatapathOutput, Overlay, OverlayPeer } from "./datapath-types.ts";
import { cookieBytes, decodeProbe, encodeProbe, type ReconnectProbe } from "./probe-wire.ts";
import type { ProbeMessage } from "./process-messages.ts";

/**
 * The interval between requests is a fifth of the member's absence, within these limits.
 * The maximum leaves a margin for NATs whose mappings expire after 30 s.
 */
const intervalMsMin: Millis = 1_000;
const intervalMsMax: Millis = 20_000;
/** How long a found member stays in the overlay after its last probe. The mesh needs this time to connect to it. */
const meetingMs: Millis = 20_000;
/** A found member's endpoint changes at most this often, because each change rebuilds the overlay. */
const moveEveryMs: Millis = 1_000;
/** A cookie is valid in its own period and in the next one. */
const cookiePeriodMs: Millis = 30_000;
const signatureLabel = utf8Encode("weave probe 1, message\0");
const signatureBytes = 64;
const none = new Uint8Array(0);

/** The remote endpoint and the local address of a probe. */
type ProbePath = Pick<ProbeMessage, "endpoint" | "local">;

interface Meeting {
  readonly path: ProbePath;
  readonly movedAt: Millis;
  readonly shortId: number;
  /** The latest cookie that the member sent. Our probes echo it. */
  readonly cookie: Uint8Array;
  readonly endsAt: Millis;
  readonly halves: Partial<Record<ReconnectProbe["kind"], Uint8Array>>;
}

/** The result of a probe that proved the member's presence. */
export interface Heard {
  readonly peer: PeerKey;
  /** Whether the member was just found, or has moved to another endpoint. */
  readonly isNew: boolean;
  /** A session handshake message, if this probe completed one. */
  readonly payload: Uint8Array | undefined;
}

export class Reunion {
  readonly #deps: DatapathDeps;
  readonly #identity: Identity;
  readonly #emit: (output: DatapathOutput) => void;
  readonly #contacts: Contacts;
  readonly #absences = new Map<PeerKey, { readonly since: Millis; requestAt: Millis }>();
  readonly #meetings = new Map<PeerKey, Meeting>();
  /** A cache of the key shared with each peer, so that it is derived only once for each `ControlPeer`. */
  readonly #pairKeys = new WeakMap<ControlPeer, Uint8Array | undefined>();
  #cookieSecret: Uint8Array | undefined;
  #shortId = 0;
  #wakeAt: Millis = never;
  /** The probe indexes that were last sent to the datapath process. */
  #pushed: readonly number[] | undefined;

  constructor(deps: DatapathDeps, identity: Identity, emit: (output: DatapathOutput) => void) {
    this.#deps = deps;
    this.#identity = identity;
    this.#emit = emit;
    this.#contacts = new Contacts(deps.crypto, deps.durable, identity.key);
  }

  /** Sends the probe indexes to a datapath process that has just connected. It may have those of an earlier router. */
  begin(): void {
    this.#pushed = undefined;
    this.#pushIndexes();
  }

  /** Returns the overlay with the members that probes have found, at the endpoints where they answer. */
  withMet(overlay: Overlay): Overlay {
    this.#shortId = overlay.self.shortId;
    if (this.#meetings.size === 0) return overlay;
    const peers = new Map(overlay.peers.map((peer) => [peer.key, peer]));
    const taken = new Set([overlay.self, ...overlay.peers].map(({ shortId }) => shortId));
    for (const [key, { path, shortId }] of this.#meetings) {
      const shown = peers.get(key);
      if (shown ? hasOrdinaryLink(shown) : taken.has(shortId) || !this.#deps.isMember(key)) continue;
      const peer = shown ?? this.#absentPeer(key, shortId);
      peers.set(key, { ...peer, underlay: path.endpoint, hops: [...new Set([key, ...peer.hops])] });
    }
    return { ...overlay, peers: [...peers.values()] };
  }

  /** Returns when the next request is due. */
  wakeAt(): Millis {
    return this.#wakeAt;
  }

  isMet(peer: PeerKey): boolean {
    return this.#meetings.has(peer);
  }

  /**
   * Updates the contacts, and sends the requests that are due. Call it with each report of counters, and at `wakeAt`. `busy` must
   * include all peers that have a session. Returns true if a meeting has ended, so that the overlay must be rebuilt.
   */
  advance(now: Millis, peers: ReadonlyMap<PeerKey, ControlPeer>, busy: Iterable<ControlPeer>): boolean {
    for (const peer of busy) this.#remember(peer);
    for (const contact of this.#contacts.all.values()) {
      if (isMissing(contact.peer, peers) || !this.#deps.isMember(contact.peer)) this.#seek(now, contact);
      else this.#absences.delete(contact.peer);
    }
    const writes = this.#contacts.takeWrites();
    if (writes.length > 0) {
      this.#pushIndexes();
      this.#emit({ kind: "persist", writes });
    }
    const before = this.#meetings.size;
    for (const [peer, { endsAt }] of this.#meetings) if (endsAt <= now) this.#meetings.delete(peer);
    this.#wakeAt = minOf(Array.from(this.#absences.values(), ({ requestAt }) => (requestAt > now ? requestAt : never)));
    return this.#meetings.size < before;
  }

  received(now: Millis, { datagram, endpoint, local }: ProbeMessage): Heard | undefined {
    if (!isIp(endpoint.host)) return undefined;
    const bytes = fromHex(datagram) ?? none;
    for (const contact of this.#contacts.all.values()) {
      const probe = decodeProbe(this.#deps.crypto, contact.receiving, bytes);
      if (!probe || !this.#deps.isMember(contact.peer)) continue;
      if (probe.shortId !== shortIdOf(hostIdOf(this.#deps.crypto, keyBytes(contact.peer)))) continue;
      if (probe.kind !== "request") return this.#meet(now, contact.peer, { endpoint, local }, probe);
      this.#send(now, contact, { endpoint, local }, { kind: "answer", echo: probe.cookie, content: none });
    }
    return undefined;
  }

  /** Sends a session handshake message in two probes, if there is a meeting with its receiver. */
  carry(now: Millis, to: PeerKey, payload: Uint8Array): void {
    const meeting = this.#meetings.get(to);
    const contact = this.#contacts.all.get(to);
    if (!meeting || !contact) return;
    const signed = concatBytes(this.#deps.crypto.sign(this.#identity.seed, signedText(to, payload)), payload);
    const { path, cookie: echo } = meeting;
    const middle = signed.length >> 1;
    this.#send(now, contact, path, { kind: "first-half", echo, content: signed.subarray(0, middle) });
    this.#send(now, contact, path, { kind: "second-half", echo, content: signed.subarray(middle) });
  }

  #remember(control: ControlPeer): void {
    const { peer, endpoint, pairShare } = control;
    if (!control.isReachedByUdp || !endpoint || !pairShare || !this.#deps.isMember(peer.key)) return;
    if (!this.#pairKeys.has(control))
      this.#pairKeys.set(control, pairKeyOf(this.#deps.crypto, this.#identity, peer.key, pairShare));
    const pairKey = this.#pairKeys.get(control);
    if (pairKey) this.#contacts.reached(peer.key, endpoint, pairKey);
  }

  #seek(now: Millis, contact: Contact): void {
    // Delay the first request, because a normal control connection usually comes back sooner.
    const absence = this.#absences.get(contact.peer) ?? { since: now, requestAt: now + intervalMsMin / 2 };
    this.#absences.set(contact.peer, absence);
    const absentMs = now - absence.since;
    if (!this.#deps.isMember(contact.peer) || !this.#deps.mayReturn(contact.peer, absentMs)) {
      this.#contacts.forget(contact.peer);
      this.#absences.delete(contact.peer);
    } else if (absence.requestAt <= now && this.#maySeek) {
      absence.requestAt = now + Math.min(intervalMsMax, Math.max(intervalMsMin, absentMs / 5));
      const request = { kind: "request", echo: new Uint8Array(cookieBytes), content: none } as const;
      this.#send(now, contact, { endpoint: contact.endpoint }, request);
    }
  }

  /**
   * Whether this host may search for members. It must not while it is fenced, that is, while another host has the same
   * identity: with the same keys, it would take over that host's sessions.
   */
  get #maySeek(): boolean {
    return this.#deps.isMember(this.#identity.key) && !this.#deps.isFenced();
  }

  #meet(
    now: Millis,
    peer: PeerKey,
    path: ProbePath,
    { kind, shortId, cookie, echo, content }: ReconnectProbe,
  ): Heard | undefined {
    const isRecent = [now, now - cookiePeriodMs].some((at) => bytesEqual(echo, this.#cookie(at, peer, path.endpoint)));
    if (!isRecent) return undefined;
    const before = this.#meetings.get(peer);
    const isElsewhere = !before || formatEndpoint(before.path.endpoint) !== formatEndpoint(path.endpoint);
    const isNew = !before || (isElsewhere && now - before.movedAt >= moveEveryMs);
    const place = isElsewhere && !isNew ? before : { path, shortId, cookie, movedAt: isNew ? now : before.movedAt };
    const halves = { ...before?.halves, [kind]: content };
    const payload = kind === "answer" ? undefined : this.#messageIn(halves, peer);
    this.#meetings.set(peer, { ...place, endsAt: now + meetingMs, halves: payload ? {} : halves });
    return { peer, isNew, payload };
  }

  /** Joins the two halves of a message, and verifies its signature. Undefined if a half is missing or does not fit. */
  #messageIn({ "first-half": first, "second-half": second }: Meeting["halves"], peer: PeerKey): Uint8Array | undefined {
    if (!first || !second) return undefined;
    const signed = concatBytes(first, second);
    const signature = signed.slice(0, signatureBytes);
    const payload = signed.slice(signatureBytes);
    if (payload.length === 0) return undefined;
    return this.#deps.crypto.verify(keyBytes(peer), signedText(this.#identity.key, payload), signature)
      ? payload
      : undefined;
  }

  #send(
    now: Millis,
    contact: Contact,
    path: ProbePath,
    probe: Pick<ReconnectProbe, "kind" | "echo" | "content">,
  ): void {
    if (this.#shortId === 0) return;
    const cookie = this.#cookie(now, contact.peer, path.endpoint);
    const datagram = encodeProbe(this.#deps.crypto, contact.sending, { ...probe, shortId: this.#shortId, cookie });
    this.#emit({ kind: "process", message: { kind: "probe", ...path, datagram: toHex(datagram) } });
  }

  #cookie(at: Millis, peer: PeerKey, endpoint: Endpoint): Uint8Array {
    this.#cookieSecret ??= this.#deps.random.bytes(32);
    const subject = utf8Encode(`${Math.floor(at / cookiePeriodMs)} ${formatEndpoint(endpoint)}`);
    return this.#deps.crypto.hkdf(this.#cookieSecret, keyBytes(peer), subject, cookieBytes);
  }

  #absentPeer(key: PeerKey, shortId: number): OverlayPeer {
    const id = hostIdOf(this.#deps.crypto, keyBytes(key));
    return { key, id, shortId, underlay: undefined, hops: [], linked: false, networks: this.#deps.networksOf(key) };
  }

  #pushIndexes(): void {
    const indexes = Array.from(this.#contacts.all.values(), ({ receiving }) => receiving.index);
    if (this.#pushed !== undefined && areSameItems(indexes, this.#pushed)) return;
    this.#pushed = indexes;
    this.#emit({ kind: "process", message: { kind: "probe-indexes", indexes } });
  }
}

/**
 * Whether to probe for a member. A path to it in the overlay does not prove that it is reachable: after a launch the
 * topology has links that are only remembered from before. A working control connection to one of the member's next
 * hops is normally enough. It is not if we keep a direct path to the member (kept-paths.ts), because the links behind
 * that hop may be only remembered too.
 */
export function isMissing(member: PeerKey, peers: ReadonlyMap<PeerKey, ControlPeer>): boolean {
  const control = peers.get(member);
  if (!control) return true;
  if (control.isReachedByUdp || hasOrdinaryLink(control.peer)) return false;
  const carriesGossip = (hop: ControlPeer | undefined) => hop !== control && hop?.peer.linked && hop.liveness.alive;
  return control.isKept || !control.peer.hops.some((hop) => carriesGossip(peers.get(hop)));
}

/** Whether this host has a control connection to the peer over TCP, as opposed to one inside the UDP session. */
export function hasOrdinaryLink({ linked, byDatagrams }: OverlayPeer): boolean {
  return linked && !byDatagrams;
}

function signedText(receiver: PeerKey, payload: Uint8Array): Uint8Array {
  return concatBytes(signatureLabel, keyBytes(receiver), payload);
}
