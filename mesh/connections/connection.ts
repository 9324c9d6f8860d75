/**
 * One connection to another router, from dial or accept to its end: framing, the proofs of the mesh's secret, heartbeats,
 * deadlines, and a reason for the end that both sides can show. The shell does TLS; by datagrams, the
 * datapath's session takes its place (datagram-transport.ts).
 *
 *   connecting -> handshaking -> authenticated -> (both sides accept) -> active -> ended
 *
 * The handshake is TLS, then both ends' proofs, then their hellos. introductions.ts decides when our hello is sent, and whether the
 * peer's is good.
 * Between `authenticated` and `active` the mesh decides whether it wants the connection; gossip flows only when it is active.
 * Then heartbeat.ts decides when silence ends it. When our own wake-up is late the mesh extends the
 * deadlines by as much, so that a host without processor time does not blame its neighbours.
 */
import type { Endpoint } from "../../base/address.ts";
import { secretsEqual } from "../../base/bytes.ts";
import { type DialTarget, formatTarget, isTunnel } from "../../base/dial-target.ts";
import { type HostId, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { isLoopback, parseIp, unmapped } from "../../base/ip.ts";
import { datagramLink, tunnelLink } from "../../base/link-address.ts";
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
import { secretProofOf } from "./secret-proof.ts";

/** A refusal, or a failure that is not sent to the other side. */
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

/** A message that is in its order, and that the connection does not settle alone. `batch`: the announced datagrams. */
export type Received =
  | Exclude<Control, { readonly kind: "close" | "receipt" | "datagrams" }>
  | { readonly kind: "batch"; readonly bytes: Uint8Array };

/**
 * For each of the handshake's two stages: until the peer's proof, and from there until both ends accept. The measured round trip
 * extends it, but never for a caller that is not authenticated.
 */
const handshakeMs = 10_000;
const backlogBytesMax = 32 * 1_048_576;
/** How long bytes may wait for the kernel. */
const backlogMs = 30_000;

/** tunnel.ts limits each step, and reports which one failed. */
const tunnelDialMs = 60_000;
/** For a peer without a usable address (RFC 7600). It never answers, so the datapath takes the TCP fallback. */
export const dummyAddress = "192.0.0.8";

/** The only reasons that a peer can give without the mesh's secret. Any host can answer at an address, so its text is not shown. */
const codesOfStrangers: readonly RefusalCode[] = ["wrong-password", "no-common-version", "timeout", "stopping"];

export type ConnectionState = "connecting" | "handshaking" | "authenticated" | "active" | "ended";

export interface ConnectionDeps {
  readonly crypto: Crypto;
  /** The secrets of this host's mesh. */
  readonly secrets: () => readonly Uint8Array[];
  readonly launchProof: () => LaunchProof;
  /** This host's wall clock at a monotonic time, in seconds; undefined: unknown. */
  readonly unixTime: (at: Millis) => number | undefined;
  /** The addresses of this host's interfaces. */
  readonly ownAddresses: () => readonly string[];
  /** The round trip of this host's slowest connection. */
  readonly slowestMs: () => Millis;
  write(connection: Connection, bytes: Uint8Array): void;
  received(now: Millis, connection: Connection, message: Received): void;
  /** The socket must be closed, unless it is already. */
  ended(now: Millis, connection: Connection, end: ConnectionEnd): void;
}

type Announcement = Extract<Control, { kind: "datagrams" }>;

export class Connection {
  readonly id: ConnectionId;
  readonly outbound: boolean;
  /** The nonce of our hello. */
  readonly ownNonce: Uint8Array;
  /** Where we dialled, or from where we were dialled. */
  remoteEndpoint: Endpoint;
  localEndpoint: Endpoint | undefined;
  /** The target, if we dialled it through a proxy or a front. `remoteEndpoint` is then that machine. */
  readonly tunnel: DialTarget | undefined;
  /** The peer in whose datapath session the connection runs; undefined: it runs over TCP. */
  readonly sessionPeer: PeerKey | undefined;
  /** The client's address, if a front forwarded the connection to us (fronts.ts). */
  forwardedFor: string | undefined;
  readonly heartbeat: Heartbeat;
  state: ConnectionState = "connecting";
  remote: RemoteIdentity | undefined;
  hello: Hello | undefined;
  hasSentHello = false;
  /** Until when the verdict on the peer's hello is put off. */
  waitsUntil: Millis = never;
  bytesOut = 0;
  activeSince: Millis = never;
  weAccepted = false;
  remoteAccepted = false;
  /** How much each end needs the connection, as last sent. */
  ourNeed: Need = "wanted";
  theirNeed: Need = "wanted";
  theirAddresses: readonly string[] = [];
  /** The end that was dialled cannot dial the other one (reachability-check.ts). */
  weCannotDial = false;
  theyCannotDial = false;
  /** The round trip of the peer's slowest connection, as the peer reports it. */
  theirSlowestMs: Millis = 0;

  readonly #deps: ConnectionDeps;
  /** The reading, not the difference: a correction of our own clock must count before the next ping. */
  #theirClock: { readonly unixTime: number | undefined; readonly at: Millis } | undefined;
  /** Set when TLS is finished. */
  #channel: SecureChannel | undefined;
  /** The secret that the peer proved. */
  #secret: Uint8Array | undefined;
  readonly #reader = new FrameReader();
  /** The start and the time limit of the current stage, until the connection is active. */
  #stageSince: Millis;
  #deadline: Millis;
  #backlog = { bytes: 0, since: never };
  /** Most connections never carry datagrams. */
  #datagrams: DatagramsInFlight | undefined;
  /** Describes the next frame, if that is a batch of datagrams. */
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
    const { unixTime: theirs, at = 0 } = this.#theirClock ?? {};
    const ours = this.#deps.unixTime(at);
    return ours === undefined || theirs === undefined ? undefined : 1_000 * (theirs - ours);
  }

  /** The mesh has found nothing against the peer, and the connection has not ended. */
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

  /** The peer's address. Through a tunnel it is a guess: the front that we reached directly, or else the peer's own report. */
  get peerHost(): string {
    if (!this.isTunnelled) return this.remoteEndpoint.host;
    const guess = parseIp((this.tunnel && !this.tunnel.proxied ? this.remoteEndpoint.host : this.hello?.address) ?? "");
    return guess === undefined || isLoopback(unmapped(guess)) ? dummyAddress : unmapped(guess);
  }

  /** The other end, for display. */
  get address(): string {
    if (!this.isTcp) return datagramLink(formatTarget(this.remoteEndpoint));
    return this.forwardedFor ?? formatTarget(this.tunnel ?? this.remoteEndpoint);
  }

  /** The other end, for our record in the topology. */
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

  /** The socket is open. */
  opened(now: Millis, local?: Endpoint): void {
    this.localEndpoint = local;
    this.state = "handshaking";
    this.#nextStage(now);
  }

  /** TLS is finished. The dialer proves its secrets first, so a stranger that dials gets nothing to test passwords against. */
  secured(channel: SecureChannel): void {
    this.#channel = channel;
    if (this.outbound) this.sendProof(false);
  }

  /** `helloFollows`: see `Proof`. */
  sendProof(helloFollows: boolean): void {
    const secrets = (this.#secret ? [this.#secret] : this.#deps.secrets()).map((one) => this.#proofOf(one, "ours"));
    this.send({ kind: "proof", versionMin: protocolVersion, versionMax: protocolVersion, secrets, helloFollows });
  }

  /** `ofHost`: the fields that are the same on all connections. */
  sendHello(ofHost: Omit<Hello, "connectionNonce">): void {
    this.hasSentHello = true;
    const [address] = this.#deps.ownAddresses();
    const hello = { ...ofHost, connectionNonce: this.ownNonce, tunnelled: this.tunnel !== undefined, address };
    this.send({ kind: "hello", hello });
  }

  /** Any frame may end the connection, and the later ones are not read then. */
  received(now: Millis, bytes: Uint8Array): void {
    this.#reader.push(bytes);
    while (this.state !== "ended") {
      const next = this.#reader.next(this.state === "handshaking" ? handshakeFrameBytesMax : frameBytesMax);
      if (next.kind === "more") return;
      if (next.kind === "oversized") this.close(now, "malformed", "a frame is longer than allowed");
      else this.#frame(now, next.bytes);
    }
  }

  /** The socket is gone. */
  socketClosed(now: Millis, reason: string, tunnelCode?: TunnelCode): void {
    const code = tunnelCode ?? (this.state === "connecting" ? "unreachable" : "lost");
    if (this.tunnel && this.state === "handshaking" && !this.#channel)
      this.close(now, "tunnel-failed", `no router answers at ${this.address}: ${reason}`);
    else this.#end(now, { code, message: printable(reason, reasonBytesMax), byRemote: false });
  }

  /** The shell ended the TLS handshake, and the socket is gone. A dialer learns of `wrong-password` from the listener's alert. */
  handshakeRefused(now: Millis, code: HandshakeRefusal, reason: string): void {
    const message = code === "wrong-password" ? refusalMeanings[code] : reason;
    this.#end(now, { code, message, byRemote: this.outbound });
  }

  send(control: Exclude<Control, { kind: "unknown" }>): void {
    this.#write(encodeControl(control));
  }

  /** Sends the reason to the other end, and ends. */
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

  /** Call it at `wakeAt`. True: the peer is late with its answer to a check. */
  wake(now: Millis): boolean {
    const { bytes, since } = this.#backlog;
    if (this.state === "connecting") this.close(now, "unreachable", "no answer to the dial");
    else if (this.state !== "active") this.close(now, "timeout");
    else if (bytes > backlogBytesMax || now >= since + backlogMs)
      this.close(now, "slow", "the peer does not take our data");
    if (this.state !== "active") return false;
    const due = this.heartbeat.wake(now);
    const silentSeconds = Math.round((now - this.heartbeat.heardAt) / 1_000);
    if (due === "dead") this.close(now, "timeout", `nothing was heard for ${silentSeconds} s`);
    if (due === "ping") this.ping(now);
    return due === "overdue";
  }

  wakeAt(): Millis {
    if (this.state === "ended") return never;
    if (this.state !== "active") return Math.min(this.#deadline, this.waitsUntil);
    return this.#backlog.bytes > backlogBytesMax
      ? 0
      : Math.min(this.heartbeat.wakeAt(), this.#backlog.since + backlogMs);
  }

  /** The answer repeats the number, which is `heartbeat.number` from now on. */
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

  /** 0: unknown. */
  get expectedRttMs(): Millis {
    return this.heartbeat.roundTrip.expectedMs;
  }

  /** `bytes`: how many the kernel has not taken yet. */
  backlog(now: Millis, bytes: number): void {
    this.#backlog = { bytes, since: bytes === 0 ? never : Math.min(now, this.#backlog.since) };
  }

  /** Drops the datagrams and returns false while the connection is busy: gossip must not wait behind them. Only TCP takes any. */
  sendDatagrams(now: Millis, bytes: Uint8Array): boolean {
    if (!this.isTcp) return false;
    this.#datagrams ??= new DatagramsInFlight();
    const admitted = this.#datagrams.admit(now, bytes.length, this.#backlog.bytes > 0);
    if (admitted) this.#write(encodeControl({ kind: "datagrams", length: bytes.length, ...admitted }), bytes);
    return admitted !== undefined;
  }

  /** Our own wake-up was late by this much. */
  extendDeadline(byMs: number): void {
    this.#deadline += byMs;
    this.#stageSince += byMs;
    this.heartbeat.extend(byMs);
  }

  /** The dial takes one round trip, and TLS with the proofs one or two. An accepted socket has no dial. */
  #nextStage(now: Millis): void {
    if (now > this.#stageSince) this.heartbeat.roundTrip.sample(now - this.#stageSince);
    this.#stageSince = now;
    this.#deadline = now + handshakeMs + this.heartbeat.marginMs;
  }

  #frame(now: Millis, bytes: Uint8Array): void {
    this.heartbeat.heard(now);
    const announced = this.#announced;
    this.#announced = undefined;
    const problem = announced ? this.#batch(now, announced, bytes) : this.#control(now, bytes);
    if (problem !== undefined) this.close(now, "malformed", problem);
  }

  /** The order of the handshake: proof, hello, then all other messages. */
  #expects(kind: Control["kind"]): boolean {
    if (kind === "close") return true;
    if (!this.remote) return kind === "proof";
    if (!this.hello) return kind === "hello";
    return this.hasSentHello && kind !== "proof" && kind !== "hello";
  }

  /** Returns why the proof is refused. */
  #proofReceived(now: Millis, proof: Proof): RefusalCode | undefined {
    if (protocolVersion < proof.versionMin || protocolVersion > proof.versionMax) return "no-common-version";
    // By datagrams the peer can choose the same exporter again, so it may have many attempts.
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
    // This end finds out itself that an address leads back to it. Otherwise any host there could make it avoid the address.
    const isBelieved = this.remote ? code !== "self" : codesOfStrangers.includes(code);
    const shown = isBelieved ? code : "malformed";
    if (!this.remote || !isBelieved) return { code: shown, message: refusalMeanings[shown], byRemote: true };
    const { message, record, alternatives } = close;
    const details = { ...(record.length > 0 && { record }), ...(alternatives.length > 0 && { alternatives }) };
    return { code, message, byRemote: true, ...details };
  }

  /** Returns why the frame is malformed. */
  #batch(now: Millis, { length, wantsReceipt }: Announcement, bytes: Uint8Array): string | undefined {
    if (bytes.length !== length) return "datagrams do not have the announced length";
    if (wantsReceipt) this.send({ kind: "receipt", clock: now });
    this.#deps.received(now, this, { kind: "batch", bytes });
    return undefined;
  }

  /** Returns why the frame is malformed. */
  #control(now: Millis, bytes: Uint8Array): string | undefined {
    const decoded = decodeControl(bytes);
    if (!decoded.ok) return decoded.error;
    const control = decoded.value;
    if (!this.#expects(control.kind)) return `an unexpected ${control.kind}`;
    if (control.kind === "receipt")
      return this.#datagrams?.receipt(now, control.clock) ? undefined : "no receipt is due";
    if (control.kind === "datagrams") {
      this.#announced = control;
      return this.isTcp ? undefined : "datagrams in a connection by datagrams";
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

  /** Both ends accepted: from now on silence ends the connection. */
  becomeActive(now: Millis): void {
    this.state = "active";
    this.activeSince = now;
    this.heartbeat.heard(now);
  }

  #write(...frames: readonly Uint8Array[]): void {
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
