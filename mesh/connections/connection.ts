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
import type { Millis } from "../../base/time.ts";
import { never } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { hostIdOf } from "../../crypto/identity.ts";
import { type RefusalCode, refusalCodeOf, refusalMeanings } from "../../crypto/refusal.ts";
import type { ConnectionId, SecureChannel, TunnelCode } from "../mesh-types.ts";
import {
  type Control,
  decodeControl,
  encodeControl,
  type Fence,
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
import type { WallClock } from "./wall-clock.ts";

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

export type ConnectionEvent =
  | { readonly kind: "write"; readonly bytes: Uint8Array }
  /** `remote` is known. A listener must answer with `sendProof`. `helloFollows`: the peer does not wait for our hello. */
  | { readonly kind: "proved"; readonly peer: PeerKey; readonly helloFollows: boolean }
  /** `hello` is known. */
  | { readonly kind: "hello" }
  /** The time of `waitsUntil` has come. */
  | { readonly kind: "waited" }
  | { readonly kind: "remote-accepted" }
  | { readonly kind: "gossip"; readonly bytes: Uint8Array }
  | { readonly kind: "datagrams"; readonly bytes: Uint8Array }
  | Fence
  | { readonly kind: "pong"; readonly number: number; readonly launch: LaunchProof | undefined }
  /** The peer is late with its answer to a check. */
  | { readonly kind: "overdue" }
  | { readonly kind: "roll-call"; readonly hops: number }
  /** `theirNeed` changed. */
  | { readonly kind: "need" }
  /** `endpoints` changed. */
  | { readonly kind: "addresses" }
  | { readonly kind: "skipped" }
  /** The socket must be closed, unless it is already. */
  | { readonly kind: "ended"; readonly end: ConnectionEnd };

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

interface ConnectionDeps {
  readonly crypto: Crypto;
  /** The secrets of this host's mesh. */
  readonly secrets: () => readonly Uint8Array[];
  readonly launchProof: () => LaunchProof;
  readonly clock: WallClock;
  /** The round trip of this host's slowest connection. */
  readonly slowestMs: () => Millis;
}

type Sendable = Exclude<Control, { kind: "unknown" }>;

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
  readonly #heartbeat: Heartbeat;
  #backlog = { bytes: 0, since: never };
  /** Most connections never carry datagrams. */
  #datagrams: DatagramsInFlight | undefined;
  /** Describes the next frame, if that is a batch of datagrams. */
  #announced: Extract<Control, { kind: "datagrams" }> | undefined;

  constructor(
    deps: ConnectionDeps,
    options: Pick<Connection, "id" | "outbound" | "ownNonce" | "sessionPeer"> & {
      readonly remote: DialTarget;
      readonly dialMs: Millis;
    },
    now: Millis,
  ) {
    this.#deps = deps;
    this.#heartbeat = new Heartbeat(options.outbound);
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
    return this.#theirClock && this.#deps.clock.leadOf(this.#theirClock.unixTime, this.#theirClock.at);
  }

  /** The mesh has found nothing against the peer, and the connection has not ended. */
  get isAdmitted(): boolean {
    return this.state === "authenticated" || this.state === "active";
  }

  get isTcp(): boolean {
    return this.sessionPeer === undefined;
  }

  get isOverdue(): boolean {
    return this.#heartbeat.isOverdue;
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
  secured(channel: SecureChannel): readonly ConnectionEvent[] {
    this.#channel = channel;
    return this.outbound ? [this.sendProof(false)] : [];
  }

  /** `helloFollows`: see `Proof`. */
  sendProof(helloFollows: boolean): ConnectionEvent {
    const secrets = (this.#secret ? [this.#secret] : this.#deps.secrets()).map((one) => this.#proofOf(one, "ours"));
    return this.send({
      kind: "proof",
      versionMin: protocolVersion,
      versionMax: protocolVersion,
      secrets,
      helloFollows,
    });
  }

  sendHello(hello: Hello): ConnectionEvent {
    this.hasSentHello = true;
    return this.send({ kind: "hello", hello });
  }

  /** A generator, because the consumer may close the connection between two frames. */
  *received(now: Millis, bytes: Uint8Array): Generator<ConnectionEvent> {
    this.#reader.push(bytes);
    while (this.state !== "ended") {
      const next = this.#reader.next(this.state === "handshaking" ? handshakeFrameBytesMax : frameBytesMax);
      if (next.kind === "more") return;
      if (next.kind === "oversized") yield* this.close("malformed", "a frame is longer than allowed");
      else yield* this.#frame(now, next.bytes);
    }
  }

  /** The socket is gone. */
  socketClosed(reason: string, tunnelCode?: TunnelCode): readonly ConnectionEvent[] {
    if (this.tunnel && this.state === "handshaking" && !this.#channel)
      return this.close("tunnel-failed", `no router answers at ${this.address}: ${reason}`);
    const code = tunnelCode ?? (this.state === "connecting" ? "unreachable" : "lost");
    return this.#end({ code, message: printable(reason, reasonBytesMax), byRemote: false });
  }

  send(control: Sendable): ConnectionEvent {
    return this.#write(encodeControl(control));
  }

  /** The connection becomes active once both ends have accepted it. */
  accept(): ConnectionEvent {
    this.weAccepted = true;
    return this.send({ kind: "accept" });
  }

  /** Sends the reason to the other end, and ends. */
  close(code: EndCode, text: string = meaningOf(code), details: CloseDetails = {}): readonly ConnectionEvent[] {
    if (this.state === "ended") return [];
    const message = printable(text, reasonBytesMax);
    const end = this.#end({ code, message, byRemote: false });
    if (!this.#channel) return end;
    const { record = new Uint8Array(), alternatives = [] } = details;
    return [this.send({ kind: "close", code, message, record, alternatives }), ...end];
  }

  sendNeed(need: Need): ConnectionEvent {
    this.ourNeed = need;
    return this.send({ kind: "need", need });
  }

  /** Sends the addresses of our interfaces. */
  sendAddresses(addresses: readonly string[]): readonly ConnectionEvent[] {
    return addresses.length > 0 ? [this.send({ kind: "addresses", addresses })] : [];
  }

  wake(now: Millis): readonly ConnectionEvent[] {
    if (now >= this.waitsUntil) return [{ kind: "waited" }];
    if (this.state !== "active") return now >= this.#deadline ? this.#deadlinePassed() : [];
    const { bytes, since } = this.#backlog;
    if (bytes > backlogBytesMax || now >= since + backlogMs)
      return this.close("slow", "the peer does not take our data");
    const due = this.#heartbeat.wake(now);
    if (due === "dead")
      return this.close("timeout", `nothing was heard for ${Math.round((now - this.heardAt) / 1_000)} s`);
    if (due === "overdue") return [{ kind: "overdue" }];
    return due === "ping" ? [this.ping(now)] : [];
  }

  wakeAt(): Millis {
    if (this.state === "ended") return never;
    if (this.state !== "active") return Math.min(this.#deadline, this.waitsUntil);
    return this.#backlog.bytes > backlogBytesMax
      ? 0
      : Math.min(this.#heartbeat.wakeAt(), this.#backlog.since + backlogMs);
  }

  /** Gossip or datagrams were sent. */
  messageSent(now: Millis): void {
    this.#heartbeat.messageSent(now);
  }

  /** Ends the connection within seconds unless the peer answers. */
  check(now: Millis): void {
    this.#heartbeat.checkSoon(now);
  }

  /** Checks at once, and passes a roll call on. */
  callRoll(now: Millis, hops: number): ConnectionEvent {
    this.#heartbeat.beginCheck(now);
    return this.ping(now, { rollCallHops: hops });
  }

  /** The answer repeats the number, which is `lastPing` from now on. */
  ping(now: Millis, asks: { readonly rollCallHops?: number; readonly wantsLaunch?: boolean } = {}): ConnectionEvent {
    return this.send({
      kind: "ping",
      number: this.#heartbeat.ping(now),
      cannotDial: this.weCannotDial,
      ...asks,
      slowestMs: this.#deps.slowestMs(),
    });
  }

  get heardAt(): Millis {
    return this.#heartbeat.heardAt;
  }

  get lastPing(): number {
    return this.#heartbeat.number;
  }

  get rttMs(): Millis | undefined {
    return this.#heartbeat.roundTrip.latestMs || undefined;
  }

  /** 0: unknown. */
  get expectedRttMs(): Millis {
    return this.#heartbeat.roundTrip.expectedMs;
  }

  /** To add to the time limit for an answer of the peer. */
  get marginMs(): Millis {
    return this.#heartbeat.marginMs;
  }

  /** `bytes`: how many the kernel has not taken yet. */
  backlog(now: Millis, bytes: number): void {
    this.#backlog = { bytes, since: bytes === 0 ? never : Math.min(now, this.#backlog.since) };
  }

  /** Drops the datagrams and returns nothing while the connection is busy: gossip must not wait behind them. Only TCP takes any. */
  sendDatagrams(now: Millis, bytes: Uint8Array): readonly ConnectionEvent[] {
    if (!this.isTcp) return [];
    this.#datagrams ??= new DatagramsInFlight();
    const admitted = this.#datagrams.admit(now, bytes.length, this.#backlog.bytes > 0);
    if (!admitted) return [];
    const announcement = encodeControl({ kind: "datagrams", length: bytes.length, ...admitted });
    return [this.#write(announcement, bytes)];
  }

  /** Our own wake-up was late by this much. */
  extendDeadline(byMs: number): void {
    this.#deadline += byMs;
    this.#stageSince += byMs;
    this.#heartbeat.extend(byMs);
  }

  /** The dial takes one round trip, and TLS with the proofs one or two. An accepted socket has no dial. */
  #nextStage(now: Millis): void {
    if (now > this.#stageSince) this.#heartbeat.roundTrip.sample(now - this.#stageSince);
    this.#stageSince = now;
    this.#deadline = now + handshakeMs + this.marginMs;
  }

  #deadlinePassed(): readonly ConnectionEvent[] {
    switch (this.state) {
      case "connecting":
        return this.#end({ code: "unreachable", message: "no answer to the dial", byRemote: false });
      case "handshaking":
      case "authenticated":
        return this.close("timeout");
      case "active":
      case "ended":
        return [];
    }
  }

  #frame(now: Millis, bytes: Uint8Array): readonly ConnectionEvent[] {
    this.#heartbeat.heard(now);
    if (this.#announced) return this.#batch(now, bytes);
    const decoded = decodeControl(bytes);
    if (!decoded.ok) return this.close("malformed", decoded.error);
    const { kind } = decoded.value;
    return this.#expects(kind) ? this.#control(now, decoded.value) : this.close("malformed", `an unexpected ${kind}`);
  }

  /** The order of the handshake: proof, hello, then all other messages. */
  #expects(kind: Control["kind"]): boolean {
    if (kind === "close") return true;
    if (!this.remote) return kind === "proof";
    if (!this.hello) return kind === "hello";
    return this.hasSentHello && kind !== "proof" && kind !== "hello";
  }

  #proofReceived(now: Millis, proof: Proof): readonly ConnectionEvent[] {
    if (protocolVersion < proof.versionMin || protocolVersion > proof.versionMax)
      return this.close("no-common-version");
    // By datagrams the peer can choose the same exporter again, so it may have many attempts.
    this.#secret = this.#deps.secrets().find((secret) => {
      const expected = this.#proofOf(secret, "theirs");
      return proof.secrets.some((shown) => secretsEqual(shown, expected));
    });
    if (!this.#secret) return this.close("wrong-password");
    const { publicKey } = this.#channel as SecureChannel;
    this.remote = { key: peerKeyOf(publicKey), id: hostIdOf(this.#deps.crypto, publicKey) };
    this.#nextStage(now);
    return [{ kind: "proved", peer: this.remote.key, helloFollows: proof.helloFollows }];
  }

  #proofOf(secret: Uint8Array, whose: "ours" | "theirs"): Uint8Array {
    const role = this.outbound === (whose === "ours") ? "dialer" : "listener";
    return secretProofOf(this.#deps.crypto, secret, (this.#channel as SecureChannel).exporter, role);
  }

  #closeReceived(close: Extract<Control, { kind: "close" }>): readonly ConnectionEvent[] {
    const code = refusalCodeOf(close.code);
    // This end finds out itself that an address leads back to it. Otherwise any host there could make it avoid the address.
    const isBelieved = this.remote ? code !== "self" : codesOfStrangers.includes(code);
    if (!this.remote || !isBelieved) {
      const shown = isBelieved ? code : "malformed";
      return this.#end({ code: shown, message: refusalMeanings[shown], byRemote: true });
    }
    const { message, record, alternatives } = close;
    return this.#end({
      code,
      message,
      byRemote: true,
      ...(record.length > 0 && { record }),
      ...(alternatives.length > 0 && { alternatives }),
    });
  }

  #batch(now: Millis, bytes: Uint8Array): readonly ConnectionEvent[] {
    const announced = this.#announced;
    this.#announced = undefined;
    if (bytes.length !== announced?.length)
      return this.close("malformed", "datagrams do not have the announced length");
    const receipts = announced.wantsReceipt ? [this.send({ kind: "receipt", clock: now })] : [];
    return [...receipts, { kind: "datagrams", bytes }];
  }

  #control(now: Millis, control: Control): readonly ConnectionEvent[] {
    switch (control.kind) {
      case "proof":
        return this.#proofReceived(now, control);
      case "hello":
        this.hello = control.hello;
        return [{ kind: "hello" }];
      case "gossip":
        this.#heartbeat.gossipReceived(now);
        return [{ kind: "gossip", bytes: control.bytes }];
      case "datagrams":
        if (!this.isTcp) return this.close("malformed", "datagrams in a connection by datagrams");
        this.#announced = control;
        return [];
      case "receipt":
        return this.#datagrams?.receipt(now, control.clock) === true
          ? []
          : this.close("malformed", "no receipt is due");
      case "ping":
        this.theyCannotDial = control.cannotDial;
        this.theirSlowestMs = control.slowestMs ?? 0;
        this.#heartbeat.answered(now);
        return [
          this.send({
            kind: "pong",
            number: control.number,
            unixTime: this.#deps.clock.unixTime(now),
            ...(control.wantsLaunch && { launch: this.#deps.launchProof() }),
            slowestMs: this.#deps.slowestMs(),
          }),
          ...(control.rollCallHops ? [{ kind: "roll-call", hops: control.rollCallHops - 1 } as const] : []),
        ];
      case "pong":
        this.theirSlowestMs = control.slowestMs ?? 0;
        if (this.#heartbeat.ponged(now, control.number)) {
          this.#theirClock = { unixTime: control.unixTime, at: now - (this.rttMs ?? 0) / 2 };
        }
        return [{ kind: "pong", number: control.number, launch: control.launch }];
      case "close":
        return this.#closeReceived(control);
      case "accept":
        this.remoteAccepted = true;
        return [{ kind: "remote-accepted" }];
      case "fence":
        return [control];
      case "need":
        this.theirNeed = control.need;
        return [{ kind: "need" }];
      case "addresses":
        this.theirAddresses = control.addresses;
        return [{ kind: "addresses" }];
      case "unknown":
        return [{ kind: "skipped" }];
    }
  }

  /** Both ends accepted: from now on silence ends the connection. */
  becomeActive(now: Millis): void {
    this.state = "active";
    this.activeSince = now;
    this.#heartbeat.heard(now);
  }

  #write(...frames: readonly Uint8Array[]): ConnectionEvent {
    const framed = frame(...frames);
    this.bytesOut += framed.length;
    return { kind: "write", bytes: framed };
  }

  #end(end: ConnectionEnd): readonly ConnectionEvent[] {
    if (this.state === "ended") return [];
    this.state = "ended";
    this.waitsUntil = never;
    return [{ kind: "ended", end }];
  }
}

function meaningOf(code: EndCode): string {
  return Object.hasOwn(refusalMeanings, code) ? refusalMeanings[code as RefusalCode] : code;
}
