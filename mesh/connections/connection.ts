/**
 * One connection to another router, from dial or accept to its end: framing, the proofs of the mesh's secret,
 * heartbeats, deadlines, and a reason for the end that both sides can show. The socket layer (tcp.ts) does TLS. For a
 * connection over datagrams, the datapath's session takes the place of TLS (datagram-transport.ts).
 *
 *   connecting -> handshaking -> authenticated -> (both sides accept) -> active -> ended
 *
 * The handshake is TLS, then both ends' proofs, then their hellos. introductions.ts decides when our hello is sent, and
 * whether the peer's hello is acceptable. Between `authenticated` and `active` the mesh decides whether it wants the
 * connection. Gossip flows only on an active connection, and heartbeat.ts decides when silence ends it. When this
 * router gets too little CPU time, the mesh extends the deadlines by the time lost (starvation.ts).
 */

import type { Endpoint } from "../../base/address.ts";
import { secretsEqual } from "../../base/bytes.ts";
import { type DialTarget, formatTarget, isTunnel } from "../../base/dial-target.ts";
import { failed, ok, type Result } from "../../base/error.ts";
import { type HostId, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { isLoopback, parseIp, unmapped } from "../../base/ip.ts";
import { datagramLink, tunnelLink } from "../../base/link-address.ts";
import { allPairsWaitMs } from "../../base/pacing.ts";
import { printable } from "../../base/printable.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import { type RefusalCode, refusalCodeOf, refusalMeanings } from "../../crypto/refusal.ts";
import type { ConnectionId, HandshakeRefusal, SecureChannel, TunnelCode } from "../mesh-types.ts";
import {
  type Control,
  decodeControl,
  encodeControl,
  frameBytesMax,
  type Hello,
  handshakeFrameBytesMax,
  type LaunchProof,
  type Need,
  type Proof,
  protocolVersion,
  reasonBytesMax,
} from "../wire.ts";
import { DatagramsInFlight } from "./datagrams-in-flight.ts";
import { FrameReader, frame } from "./framing.ts";
import { Heartbeat } from "./heartbeat.ts";
import { costOfControl, type NeighbourBudgets, partialReadCost } from "./neighbour-budgets.ts";
import { secretProofOf } from "./secret-proof.ts";

/** Why a connection ended: a refusal that both ends know, or a failure that this end observed. */
export type EndCode = RefusalCode | TunnelCode | "lost" | "unreachable" | "slow";

/** The optional parts of a `close`, beside its code and text. */
export interface CloseDetails {
  /** The withdrawn record of a peer that leaves the mesh, or signed records that prove a refusal. */
  readonly record?: Uint8Array | undefined;
  /** Addresses of other peers, from a peer that has reached its connection limit. */
  readonly alternatives?: readonly string[];
}

export interface ConnectionEnd extends CloseDetails {
  readonly code: EndCode;
  readonly message: string;
  /** The other end closed the connection, and gave this reason. */
  readonly byRemote: boolean;
}

/** A peer that has proved its key and the mesh's secret. */
export interface RemoteIdentity {
  readonly key: PeerKey;
  readonly id: HostId;
}

/**
 * A message that passed the check of the protocol's order and that the connection hands to its owner.
 * A `batch` holds the datapath's datagrams that the preceding `datagrams` message announced.
 */
export type Received =
  | Exclude<Control, { readonly kind: "close" | "receipt" | "datagrams" }>
  | { readonly kind: "batch"; readonly bytes: Uint8Array };

/**
 * The time limit of each of the handshake's two stages: until the peer's proof, and from there until both ends accept.
 * The measured round-trip time extends the limit. So does the size of the mesh, because a handshake often comes while
 * all hosts are busy with a new one. Neither does for an inbound connection that is not yet authenticated.
 */
const handshakeMs = 10_000;
const backlogBytesMax = 32 * 1_048_576;
/** How long written bytes may wait for room in the kernel's send buffer before the connection is closed as `slow`. */
const backlogMs = 30_000;
/** The most bytes that may arrive during a pause. A connection over datagrams cannot make its peer stop sending. */
const pausedBytesMax = 4 * 1_048_576;

/**
 * The overall time limit of a dial through a proxy or a front (a reverse proxy). tunnel.ts limits each step and reports
 * which step failed.
 */
const tunnelDialMs = 60_000;
/**
 * The IPv4 dummy address (RFC 7600), which stands in for a peer without a usable address.
 * Nothing answers at this address, so the datapath uses the TCP fallback.
 */
export const dummyAddress = "192.0.0.8";

/**
 * The only close reasons that are believed from a peer that has not proved the mesh's secret.
 * Any host can answer at an address, so the message text of such a peer is never shown.
 */
const codesOfStrangers: readonly RefusalCode[] = ["wrong-password", "no-common-version", "timeout", "stopping"];

export type ConnectionState = "connecting" | "handshaking" | "authenticated" | "active" | "ended";

export interface ConnectionDeps {
  readonly crypto: Crypto;
  /** The secrets of this host's mesh. */
  readonly secrets: () => readonly Uint8Array[];
  readonly launchProof: () => LaunchProof;
  /** Converts a monotonic time to this host's Unix time in seconds. Returns undefined if the wall clock is unknown. */
  readonly unixTime: (at: Millis) => number | undefined;
  /** The addresses of this host's interfaces. */
  readonly ownAddresses: () => readonly string[];
  /** The round trip of this host's slowest connection. */
  readonly slowestMs: () => Millis;
  /** The number of hosts in the topology. */
  readonly hosts: () => number;
  readonly budgets: NeighbourBudgets;
  setPaused(connection: Connection, isPaused: boolean): void;
  write(connection: Connection, bytes: Uint8Array): void;
  received(now: Millis, connection: Connection, message: Received): void;
  /** Reports that the connection has ended. The callee must close the socket if it is still open. */
  ended(now: Millis, connection: Connection, end: ConnectionEnd): void;
}

type Announcement = Extract<Control, { kind: "datagrams" }>;
type Decoded = Control | { readonly kind: "batch"; readonly announced: Announcement; readonly bytes: Uint8Array };

export class Connection {
  readonly id: ConnectionId;
  readonly outbound: boolean;
  /** The nonce of our hello. */
  readonly ownNonce: Uint8Array;
  /** The endpoint that this host dialled, or the source endpoint of an inbound connection. */
  remoteEndpoint: Endpoint;
  localEndpoint: Endpoint | undefined;
  /**
   * The dialled target, if the connection leads through a proxy or a front (a reverse proxy). `remoteEndpoint` is then
   * the address of the proxy or front.
   */
  readonly tunnel: DialTarget | undefined;
  /** The peer whose datapath session carries this connection. Undefined if the connection runs over TCP. */
  readonly sessionPeer: PeerKey | undefined;
  /** The client's address, if a front (a reverse proxy) forwarded the connection to this host (fronts.ts). */
  forwardedFor: string | undefined;
  readonly heartbeat: Heartbeat;
  state: ConnectionState = "connecting";
  remote: RemoteIdentity | undefined;
  hello: Hello | undefined;
  hasSentHello = false;
  /** The time until which the decision on the peer's hello is postponed, while the peer awaits its admission. */
  waitsUntil: Millis = never;
  bytesOut = 0;
  activeSince: Millis = never;
  weAccepted = false;
  remoteAccepted = false;
  /** How much each end needs the connection, as last sent. */
  ourNeed: Need = "wanted";
  theirNeed: Need = "wanted";
  theirAddresses: readonly string[] = [];
  /**
   * `weCannotDial`: this host accepted the connection, but fails to dial the peer back (reachability-check.ts).
   * `theyCannotDial`: the peer reports the same about this host.
   */
  weCannotDial = false;
  theyCannotDial = false;
  /** The round trip of the peer's slowest connection, as the peer reports it. */
  theirSlowestMs: Millis = 0;

  readonly #deps: ConnectionDeps;
  /**
   * The peer's last reported Unix time in seconds, and our monotonic time at that moment. The reading is stored instead
   * of the offset, so that a correction of our own clock takes effect before the next ping.
   */
  #theirClock: { readonly unixTime: number | undefined; readonly at: Millis } | undefined;
  /** Set when TLS is finished. */
  #channel: SecureChannel | undefined;
  /** The secret that the peer proved. */
  #secret: Uint8Array | undefined;
  readonly #reader = new FrameReader();
  /** When reading resumes. It is `never` unless the peer is over its budget. */
  #pausedUntil: Millis = never;
  /** The start and the time limit of the current stage, until the connection is active. */
  #stageSince: Millis;
  #deadline: Millis;
  #backlog = { bytes: 0, since: never };
  /** The batches of datagrams in flight. Created on first use, because most connections never carry datagrams. */
  #datagrams: DatagramsInFlight | undefined;
  /** The last `datagrams` message, while the next frame is expected to be the batch that it announced. */
  #announced: Announcement | undefined;

  constructor(
    deps: ConnectionDeps,
    options: Pick<Connection, "id" | "outbound" | "ownNonce" | "sessionPeer"> & {
      readonly remote: DialTarget;
      readonly dialMs: Millis;
    },
    now: Millis,
  ) {
    this.#deps = deps;
    this.heartbeat = new Heartbeat(options.outbound);
    this.id = options.id;
    this.outbound = options.outbound;
    this.ownNonce = options.ownNonce;
    this.sessionPeer = options.sessionPeer;
    this.remoteEndpoint = options.remote;
    this.tunnel = isTunnel(options.remote) ? options.remote : undefined;
    this.#deadline = now + (this.tunnel ? tunnelDialMs : options.dialMs);
    this.#stageSince = now;
  }

  /** How far the other end's wall clock is ahead of ours; undefined when either is unknown. */
  get clockAheadMs(): number | undefined {
    const theirs = this.#theirClock?.unixTime;
    const at = this.#theirClock?.at ?? 0;
    const ours = this.#deps.unixTime(at);
    return ours === undefined || theirs === undefined ? undefined : 1_000 * (theirs - ours);
  }

  /** Whether the peer's hello was accepted and the connection has not ended. */
  get isAdmitted(): boolean {
    return this.state === "authenticated" || this.state === "active";
  }

  get isTcp(): boolean {
    return this.sessionPeer === undefined;
  }

  get isTunnelled(): boolean {
    if (!this.isTcp) return false;
    return this.outbound
      ? this.tunnel !== undefined
      : this.hello?.tunnelled === true || this.forwardedFor !== undefined;
  }

  /**
   * The peer's IP address. Through a proxy or a front (a reverse proxy) it is a guess: the address of the front if this
   * host dialled the front directly, or else the address that the peer reported in its hello.
   */
  get peerHost(): string {
    if (!this.isTunnelled) return this.remoteEndpoint.host;
    const guess = parseIp((this.tunnel && !this.tunnel.proxied ? this.remoteEndpoint.host : this.hello?.address) ?? "");
    return guess === undefined || isLoopback(unmapped(guess)) ? dummyAddress : unmapped(guess);
  }

  /** The address of the other end, formatted for display. */
  get address(): string {
    if (!this.isTcp) return datagramLink(formatTarget(this.remoteEndpoint));
    return this.forwardedFor ?? formatTarget(this.tunnel ?? this.remoteEndpoint);
  }

  /** The address of the other end, in the form in which this host's topology record lists the link. */
  get link(): string {
    if (!this.isTcp) return datagramLink(this.peerHost);
    if (this.isTunnelled) return tunnelLink(this.peerHost);
    return this.outbound ? this.address : this.peerHost;
  }

  /** Where the peer may be dialled again: the address that we see, then those that it announced. */
  get endpoints(): readonly Endpoint[] {
    const port = this.hello?.port ?? this.remoteEndpoint.port;
    return [this.peerHost, ...this.theirAddresses].map((host) => ({ host, port }));
  }

  /** Starts the handshake stage, once the socket is open. */
  opened(now: Millis, local?: Endpoint): void {
    this.localEndpoint = local;
    this.state = "handshaking";
    this.#nextStage(now);
  }

  /**
   * Call it when the TLS handshake has finished. The dialer proves the mesh's secrets first, so a stranger that dials
   * this host gets nothing to test passwords against.
   */
  secured(channel: SecureChannel): void {
    this.#channel = channel;
    if (this.outbound) this.sendProof(false);
  }

  /**
   * Sends our proof of the mesh's secrets. `helloFollows` tells the dialer that this host sends its hello without
   * waiting for the dialer's.
   */
  sendProof(helloFollows: boolean): void {
    const secrets = (this.#secret ? [this.#secret] : this.#deps.secrets()).map((secret) =>
      this.#proofOf(secret, "ours"),
    );
    this.send({ kind: "proof", versionMin: protocolVersion, versionMax: protocolVersion, secrets, helloFollows });
  }

  /** Sends our hello. `ofHost` holds the fields that are the same on all connections of this host. */
  sendHello(ofHost: Omit<Hello, "connectionNonce">): void {
    this.hasSentHello = true;
    const [address] = this.#deps.ownAddresses();
    const hello = { ...ofHost, connectionNonce: this.ownNonce, tunnelled: this.tunnel !== undefined, address };
    this.send({ kind: "hello", hello });
  }

  /** Processes bytes from the socket. If a frame ends the connection, the frames after it are not read. */
  received(now: Millis, bytes: Uint8Array): void {
    if (this.#pausedUntil === never) {
      this.#read(now, bytes);
      return;
    }
    this.#reader.push(bytes);
    if (this.#reader.unreadBytes > pausedBytesMax) this.close(now, "slow", "the peer keeps exceeding its rate limit");
  }

  /** Reads the frames that have waited for the peer's budget, if the pause is over. Call it before `wake`. */
  resumeIfDue(now: Millis): void {
    if (now < this.#pausedUntil) return;
    this.#pausedUntil = never;
    this.#read(now);
    if (this.#pausedUntil === never) this.#deps.setPaused(this, false);
  }

  /** Handles frames until none is complete, or the peer is over its budget. */
  #read(now: Millis, arrived?: Uint8Array): void {
    let unread = this.#reader.unreadBytes + (arrived?.length ?? 0);
    let next = this.#decodeNext(arrived);
    if (!next) this.#charge(now, partialReadCost);
    while (next?.ok) {
      const bytes = unread - this.#reader.unreadBytes;
      unread -= bytes;
      this.#handle(now, next.value);
      if (next.value.kind !== "batch") this.#charge(now, costOfControl(next.value, bytes));
      next = this.#pausedUntil === never ? this.#decodeNext() : undefined;
    }
    if (next) this.close(now, "malformed", next.error);
  }

  /** Charges an admitted peer, and pauses if it is over its budget. Until then the limits of handshakes apply. */
  #charge(now: Millis, cost: number): void {
    if (!this.remote || !this.isAdmitted) return;
    this.#deps.budgets.charge(now, this.remote.key, cost);
    this.#pausedUntil = this.#deps.budgets.pauseOf(now, this.remote.key) ?? never;
    if (this.#pausedUntil !== never) this.#deps.setPaused(this, true);
  }

  /** Ends the connection because its socket was closed or its dial failed. */
  socketClosed(now: Millis, reason: string, tunnelCode?: TunnelCode): void {
    const code = tunnelCode ?? (this.state === "connecting" ? "unreachable" : "lost");
    if (this.tunnel && this.state === "handshaking" && !this.#channel)
      this.close(now, "tunnel-failed", `no router is responding at ${this.address}: ${reason}`);
    else this.#end(now, { code, message: printable(reason, reasonBytesMax), byRemote: false });
  }

  /**
   * Ends the connection because the socket layer aborted the TLS handshake and closed the socket.
   * A dialer learns of `wrong-password` from the listener's TLS alert.
   */
  handshakeRefused(now: Millis, code: HandshakeRefusal, reason: string): void {
    const message = code === "wrong-password" ? refusalMeanings[code] : reason;
    this.#end(now, { code, message, byRemote: this.outbound });
  }

  send(control: Exclude<Control, { kind: "unknown" }>): void {
    this.#write(encodeControl(control));
  }

  /** Ends the connection. The reason is sent to the other end if the secure channel is already established. */
  close(now: Millis, code: EndCode, text: string = meaningOf(code), details: CloseDetails = {}): void {
    if (this.state === "ended") return;
    const message = printable(text, reasonBytesMax);
    const { record = new Uint8Array(), alternatives = [] } = details;
    if (this.#channel) this.send({ kind: "close", code, message, record, alternatives });
    this.#end(now, { code, message, byRemote: false });
  }

  sendNeed(need: Need): void {
    if (need !== this.ourNeed) this.send({ kind: "need", need });
    this.ourNeed = need;
  }

  sendAddresses(): void {
    const addresses = this.#deps.ownAddresses();
    if (addresses.length > 0) this.send({ kind: "addresses", addresses });
  }

  /** Handles due deadlines; call it at `wakeAt`. Returns true if the peer's answer to a liveness check is overdue. */
  wake(now: Millis): boolean {
    const { bytes, since } = this.#backlog;
    if (this.state === "connecting") this.close(now, "unreachable", "the connection attempt timed out");
    else if (this.state !== "active") this.close(now, "timeout");
    else if (bytes > backlogBytesMax || now >= since + backlogMs)
      this.close(now, "slow", "the peer is not reading the data sent to it");
    if (this.state !== "active") return false;
    const due = this.heartbeat.wake(now);
    const silentSeconds = Math.round((now - this.heartbeat.heardAt) / 1_000);
    if (due === "dead") this.close(now, "timeout", `nothing was received for ${silentSeconds} s`);
    if (due === "ping") this.ping(now);
    return due === "overdue";
  }

  wakeAt(): Millis {
    if (this.state === "ended") return never;
    if (this.state !== "active") return Math.min(this.#deadline, this.waitsUntil, this.#pausedUntil);
    return this.#backlog.bytes > backlogBytesMax
      ? 0
      : Math.min(this.heartbeat.wakeAt(), this.#backlog.since + backlogMs, this.#pausedUntil);
  }

  /** Sends a ping with a new sequence number, which `heartbeat.number` holds afterwards and the pong repeats. */
  ping(now: Millis, asks: { readonly rollCallHops?: number; readonly wantsLaunch?: boolean } = {}): void {
    this.send({
      kind: "ping",
      number: this.heartbeat.ping(now),
      cannotDial: this.weCannotDial,
      ...asks,
      slowestMs: this.#deps.slowestMs(),
    });
  }

  get rttMs(): Millis | undefined {
    return this.heartbeat.roundTrip.latestMs || undefined;
  }

  /** The smoothed round-trip time, or 0 if it has not been measured. */
  get expectedRttMs(): Millis {
    return this.heartbeat.roundTrip.expectedMs;
  }

  /** Records how many written bytes still wait for room in the kernel's send buffer. */
  backlog(now: Millis, bytes: number): void {
    this.#backlog = { bytes, since: bytes === 0 ? never : Math.min(now, this.#backlog.since) };
  }

  /**
   * Sends a batch of the datapath's datagrams (the TCP fallback). Drops the batch and returns false if the connection
   * is not TCP, or if it is busy, because gossip must not queue behind datagrams.
   */
  sendDatagrams(now: Millis, bytes: Uint8Array): boolean {
    if (!this.isTcp) return false;
    this.#datagrams ??= new DatagramsInFlight();
    const admitted = this.#datagrams.admit(now, bytes.length, this.#backlog.bytes > 0);
    if (admitted) this.#write(encodeControl({ kind: "datagrams", length: bytes.length, ...admitted }), bytes);
    return admitted !== undefined;
  }

  /** Postpones the deadlines by the time that this router has lost, so that the peer is not blamed for it. */
  extendDeadline(byMs: number): void {
    this.#deadline += byMs;
    this.#stageSince += byMs;
    this.heartbeat.extend(byMs);
  }

  /**
   * Starts the next stage of the handshake, and takes the duration of the last stage as a round-trip sample. The dial
   * takes one round trip, and TLS with the proofs takes one or two. An accepted socket has no dial stage.
   */
  #nextStage(now: Millis): void {
    if (now > this.#stageSince) this.heartbeat.roundTrip.sample(now - this.#stageSince);
    this.#stageSince = now;
    const isStranger = !this.outbound && this.remote === undefined;
    this.#deadline =
      now + handshakeMs + this.heartbeat.marginMs + (isStranger ? 0 : allPairsWaitMs(this.#deps.hosts()));
  }

  /**
   * Queues `arrived`, and decodes the next frame. Returns undefined if the frame is incomplete or the connection has
   * ended.
   *
   * Any exception here is returned as a failure, so that a peer's bytes can end only its own connection. That is safe
   * because decoding changes nothing but the reader, which ends with the connection. `#handle` must stay outside: it
   * changes the mesh's state, which an exception would leave half-updated.
   */
  #decodeNext(arrived?: Uint8Array): Result<Decoded> | undefined {
    if (this.state === "ended") return undefined;
    try {
      if (arrived) this.#reader.push(arrived);
      const next = this.#reader.next(this.state === "handshaking" ? handshakeFrameBytesMax : frameBytesMax);
      if (next.kind === "more") return undefined;
      if (next.kind === "oversized") return failed("a frame exceeds the maximum length");
      const announced = this.#announced;
      return announced ? ok({ kind: "batch", announced, bytes: next.bytes }) : decodeControl(next.bytes);
    } catch (error) {
      return failed(`cannot decode a frame: ${String(error)}`);
    }
  }

  #handle(now: Millis, decoded: Decoded): void {
    this.heartbeat.heard(now);
    this.#announced = undefined;
    const problem =
      decoded.kind === "batch" ? this.#batch(now, decoded.announced, decoded.bytes) : this.#control(now, decoded);
    if (problem !== undefined) this.close(now, "malformed", problem);
  }

  /** Whether a message of this kind is allowed now. The order is: proof, hello, then all other messages. */
  #expects(kind: Control["kind"]): boolean {
    if (kind === "close") return true;
    if (!this.remote) return kind === "proof";
    if (!this.hello) return kind === "hello";
    return this.hasSentHello && kind !== "proof" && kind !== "hello";
  }

  /** Verifies the peer's proof and records its identity. Returns the refusal code, or undefined on success. */
  #proofReceived(now: Millis, proof: Proof): RefusalCode | undefined {
    if (protocolVersion < proof.versionMin || protocolVersion > proof.versionMax) return "no-common-version";
    // The comparison must take constant time. The expected proof depends on the channel's exporter value, and over
    // datagrams the peer can choose the same value again. So it can make many attempts against the same proof.
    this.#secret = this.#deps.secrets().find((secret) => {
      const expected = this.#proofOf(secret, "theirs");
      return proof.secrets.some((shown) => secretsEqual(shown, expected));
    });
    if (!this.#secret) return "wrong-password";
    const { publicKey } = this.#channel as SecureChannel;
    this.remote = { key: peerKeyOf(publicKey), id: hostIdOf(this.#deps.crypto, publicKey) };
    this.#nextStage(now);
    return undefined;
  }

  #proofOf(secret: Uint8Array, whose: "ours" | "theirs"): Uint8Array {
    const role = this.outbound === (whose === "ours") ? "dialer" : "listener";
    return secretProofOf(this.#deps.crypto, secret, (this.#channel as SecureChannel).exporter, role);
  }

  #endIn(close: Extract<Control, { kind: "close" }>): ConnectionEnd {
    const code = refusalCodeOf(close.code);
    // A peer's code `self` is never believed, because this end detects by itself that an address leads back to it.
    // Otherwise any host at the address could make this host stop dialling there.
    const isBelieved = this.remote ? code !== "self" : codesOfStrangers.includes(code);
    const shown = isBelieved ? code : "malformed";
    if (!this.remote || !isBelieved) return { code: shown, message: refusalMeanings[shown], byRemote: true };
    const { message, record, alternatives } = close;
    const details = { ...(record.length > 0 && { record }), ...(alternatives.length > 0 && { alternatives }) };
    return { code, message, byRemote: true, ...details };
  }

  /** Handles a batch of datagrams. Returns why the frame is malformed, or undefined if it is valid. */
  #batch(now: Millis, { length, wantsReceipt }: Announcement, bytes: Uint8Array): string | undefined {
    if (bytes.length !== length) return "datagrams do not have the announced length";
    if (wantsReceipt) this.send({ kind: "receipt", clock: now });
    this.#deps.received(now, this, { kind: "batch", bytes });
    return undefined;
  }

  /** Handles a control message. Returns why the frame is malformed, or undefined if it is valid. */
  #control(now: Millis, control: Control): string | undefined {
    if (!this.#expects(control.kind)) return `an unexpected ${control.kind}`;
    if (control.kind === "receipt")
      return this.#datagrams?.receipt(now, control.clock) ? undefined : "an unexpected receipt";
    if (control.kind === "datagrams") {
      this.#announced = control;
      return this.isTcp ? undefined : "datagrams tunnelled over a datagram connection";
    }
    const refusal = control.kind === "proof" ? this.#proofReceived(now, control) : undefined;
    if (refusal) this.close(now, refusal);
    else if (control.kind === "close") this.#end(now, this.#endIn(control));
    else {
      if (control.kind === "ping" || control.kind === "pong") this.#beatReceived(now, control);
      this.#deps.received(now, this, control);
    }
    return undefined;
  }

  #beatReceived(now: Millis, beat: Extract<Control, { kind: "ping" | "pong" }>): void {
    const { number } = beat;
    this.theirSlowestMs = beat.slowestMs ?? 0;
    if (beat.kind === "ping") {
      this.theyCannotDial = beat.cannotDial;
      this.heartbeat.answered(now);
      const launch = beat.wantsLaunch ? this.#deps.launchProof() : undefined;
      this.send({
        kind: "pong",
        number,
        launch,
        unixTime: this.#deps.unixTime(now),
        slowestMs: this.#deps.slowestMs(),
      });
    } else if (this.heartbeat.ponged(now, number))
      this.#theirClock = { unixTime: beat.unixTime, at: now - (this.rttMs ?? 0) / 2 };
  }

  /** Marks the connection active after both ends accepted it. From now on, silence of the peer ends the connection. */
  becomeActive(now: Millis): void {
    this.state = "active";
    this.activeSince = now;
    this.heartbeat.heard(now);
  }

  #write(...frames: readonly Uint8Array[]): void {
    // biome-ignore lint/plugin: The callers pass one or two frames.
    const framed = frame(...frames);
    this.bytesOut += framed.length;
    this.#deps.write(this, framed);
  }

  #end(now: Millis, end: ConnectionEnd): void {
    if (this.state === "ended") return;
    this.state = "ended";
    this.waitsUntil = never;
    this.#deps.ended(now, this, end);
  }
}

function meaningOf(code: EndCode): string {
  return Object.hasOwn(refusalMeanings, code) ? refusalMeanings[code as RefusalCode] : code;
}
