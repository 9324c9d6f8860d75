/**
 * One TCP connection to another router, from dial or accept to its end: framing, handshake, sealed frames, heartbeats,
 * deadlines, and a reason for the end that both sides can show.
 *
 *   connecting -> handshaking -> authenticated -> (both sides accept) -> active -> ended
 *
 * Between `authenticated` and `active` the mesh decides whether it wants the connection; gossip flows only when it is active.
 * Then heartbeat.ts decides when silence ends it. When our own wake-up is late the mesh extends the
 * deadlines by as much, so that a host without processor time does not blame its neighbours.
 */
import type { Endpoint } from "../../base/address.ts";
import { type DialTarget, formatTarget, isTunnel } from "../../base/dial-target.ts";
import { isLoopback, parseIp, unmapped } from "../../base/ip.ts";
import { printable } from "../../base/printable.ts";
import type { Millis } from "../../base/time.ts";
import { never } from "../../base/time.ts";
import { tunnelLink } from "../../base/tunnel-link.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import {
  type Handshake,
  type HandshakeOutput,
  handshakeFrameBytesMax,
  type RemoteIdentity,
} from "../../crypto/handshake.ts";
import { RecordOpener, RecordSealer } from "../../crypto/record.ts";
import { type RefusalCode, refusalCodeOf, refusalMeanings } from "../../crypto/refusal.ts";
import type { ConnectionId, TunnelCode } from "../mesh-types.ts";
import {
  type Control,
  decodeControl,
  decodeHello,
  encodeControl,
  type Fence,
  frameBytesMax,
  type Hello,
  type Need,
  reasonBytesMax,
} from "../wire.ts";
import { FrameReader, frame } from "./framing.ts";
import { Heartbeat } from "./heartbeat.ts";
import { RecordsInFlight } from "./records-in-flight.ts";
import type { WallClock } from "./wall-clock.ts";

/** A refusal, or a failure that is not sent to the other side. */
export type EndCode = RefusalCode | TunnelCode | "lost" | "unreachable" | "slow";

export interface ConnectionEnd {
  readonly code: EndCode;
  readonly message: string;
  /** The other end closed the connection, and gave this reason. */
  readonly byRemote: boolean;
  /** The withdrawn record of a peer that leaves the mesh. */
  readonly record?: Uint8Array;
  /** Addresses of other peers, from a peer that has reached its connection limit. */
  readonly alternatives?: readonly string[];
}

export type ConnectionEvent =
  | { readonly kind: "write"; readonly bytes: Uint8Array }
  /** `remote` and `hello` are known. */
  | { readonly kind: "authenticated"; readonly remote: RemoteIdentity; readonly hello: Hello }
  | { readonly kind: "remote-accepted" }
  | { readonly kind: "gossip"; readonly bytes: Uint8Array }
  | { readonly kind: "records"; readonly bytes: Uint8Array }
  | Fence
  | { readonly kind: "pong"; readonly number: number }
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

export interface ConnectionLimits {
  /** For each of its two stages. The measured round trip extends it, but never for a caller that is not authenticated. */
  readonly handshakeMs: number;
  readonly backlogBytesMax: number;
  /** How long bytes may wait for the kernel. */
  readonly backlogMs: number;
}

export const defaultConnectionLimits: ConnectionLimits = {
  handshakeMs: 10_000,
  backlogBytesMax: 32 * 1_048_576,
  backlogMs: 30_000,
};

/** tunnel.ts limits each step, and reports which one failed. */
const tunnelDialMs = 60_000;
/** For a peer without a usable address (RFC 7600). It never answers, so the datapath takes the TCP fallback. */
const dummyAddress = "192.0.0.8";

export type ConnectionState = "connecting" | "handshaking" | "authenticated" | "active" | "ended";

interface ConnectionDeps {
  readonly crypto: Crypto;
  readonly handshake: Handshake;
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
  /** The client's address, if a front forwarded the connection to us (fronts.ts). */
  forwardedFor: string | undefined;
  state: ConnectionState = "connecting";
  remote: RemoteIdentity | undefined;
  hello: Hello | undefined;
  bytesIn = 0;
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

  readonly #crypto: Crypto;
  readonly #clock: WallClock;
  /** The reading, not the difference: a correction of our own clock must count before the next ping. */
  #theirClock: { readonly unixTime: number | undefined; readonly at: Millis } | undefined;
  readonly #slowestMs: () => Millis;
  readonly #limits: ConnectionLimits;
  /** Dropped when it is finished: its transcript and keys take more memory than all other fields. */
  #handshake: Handshake | undefined;
  readonly #reader = new FrameReader();
  #sealer: RecordSealer | undefined;
  #opener: RecordOpener | undefined;
  /** The start and the time limit of the current stage, until the connection is active. */
  #stageSince: Millis;
  #deadline: Millis;
  readonly #heartbeat: Heartbeat;
  #backlog = { bytes: 0, since: never };
  /** Most connections never carry records. */
  #records: RecordsInFlight | undefined;
  /** Describes the next frame, if that is a batch of records. */
  #announced: Extract<Control, { kind: "records" }> | undefined;

  constructor(
    deps: ConnectionDeps,
    options: Pick<Connection, "id" | "outbound" | "ownNonce"> & {
      readonly remote: DialTarget;
      readonly dialMs: Millis;
    },
    limits: ConnectionLimits,
    now: Millis,
  ) {
    this.#crypto = deps.crypto;
    this.#handshake = deps.handshake;
    this.#clock = deps.clock;
    this.#heartbeat = new Heartbeat(options.outbound);
    this.#slowestMs = deps.slowestMs;
    this.#limits = limits;
    this.id = options.id;
    this.outbound = options.outbound;
    this.ownNonce = options.ownNonce;
    this.remoteEndpoint = options.remote;
    this.tunnel = isTunnel(options.remote) ? options.remote : undefined;
    this.#deadline = now + (this.tunnel ? tunnelDialMs : options.dialMs);
    this.#stageSince = now;
  }

  /** How far the other end's wall clock is ahead of ours; undefined when either is unknown. */
  get clockAheadMs(): number | undefined {
    return this.#theirClock && this.#clock.leadOf(this.#theirClock.unixTime, this.#theirClock.at);
  }

  get isTunnelled(): boolean {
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
    return this.forwardedFor ?? formatTarget(this.tunnel ?? this.remoteEndpoint);
  }

  /** The other end, for our record in the topology. */
  get link(): string {
    if (this.isTunnelled) return tunnelLink(this.peerHost);
    return this.outbound ? this.address : this.peerHost;
  }

  /** Where the peer may be dialled again: the address that we see, then those that it announced. */
  get endpoints(): readonly Endpoint[] {
    const port = this.hello?.port ?? this.remoteEndpoint.port;
    return [this.peerHost, ...this.theirAddresses].map((host) => ({ host, port }));
  }

  /** The socket is open. */
  opened(now: Millis, local: Endpoint): readonly ConnectionEvent[] {
    this.localEndpoint = local;
    this.state = "handshaking";
    this.#nextStage(now);
    return this.#outcomes(now, this.#handshake?.start() ?? []);
  }

  /** A generator, because the consumer may close the connection between two frames. */
  *received(now: Millis, bytes: Uint8Array): Generator<ConnectionEvent> {
    this.bytesIn += bytes.length;
    this.#reader.push(bytes);
    while (this.state !== "ended") {
      const next = this.#reader.next(this.#opener ? frameBytesMax : handshakeFrameBytesMax);
      if (next.kind === "more") return;
      if (next.kind === "oversized") yield* this.#oversized();
      else yield* this.#frame(now, next.bytes);
    }
  }

  #oversized(): readonly ConnectionEvent[] {
    if (!this.tunnel || this.#opener) return this.close("malformed", "a frame is longer than allowed");
    return this.close(
      "tunnel-failed",
      "the answer is not from a router, but perhaps from a web server or a proxy that inspects TLS",
    );
  }

  /** The socket is gone. */
  socketClosed(reason: string, tunnelCode?: TunnelCode): readonly ConnectionEvent[] {
    if (this.tunnel?.tls && this.state === "handshaking" && this.bytesIn === 0)
      return this.close("tunnel-failed", "TLS works, but no router answers behind the front");
    const code = tunnelCode ?? (this.state === "connecting" ? "unreachable" : "lost");
    return this.#end({ code, message: printable(reason, reasonBytesMax), byRemote: false });
  }

  send(control: Sendable): ConnectionEvent {
    const sealed = this.#sealer?.seal(encodeControl(control)) ?? new Uint8Array();
    return this.#write(sealed);
  }

  /** The connection becomes active once both ends have accepted it. */
  accept(): ConnectionEvent {
    this.weAccepted = true;
    return this.send({ kind: "accept" });
  }

  /** Sends the reason to the other end, and ends. */
  close(
    code: EndCode,
    message: string = meaningOf(code),
    record: Uint8Array = new Uint8Array(),
    alternatives: readonly string[] = [],
  ): readonly ConnectionEvent[] {
    if (this.state === "ended") return [];
    const shown = printable(message, reasonBytesMax);
    const end = this.#end({ code, message: shown, byRemote: false });
    if (this.#sealer) return [this.send({ kind: "close", code, message: shown, record, alternatives }), ...end];
    if (this.localEndpoint === undefined || !isRefusal(code)) return end;
    const told = this.#handshake?.refuse(code, shown) ?? [];
    return [...told.flatMap((output) => (output.kind === "send" ? [this.#write(output.frame)] : [])), ...end];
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
    if (this.state !== "active") return now >= this.#deadline ? this.#deadlinePassed() : [];
    const { bytes, since } = this.#backlog;
    if (bytes > this.#limits.backlogBytesMax || now >= since + this.#limits.backlogMs)
      return this.close("slow", "the peer does not take our data");
    const due = this.#heartbeat.wake(now);
    if (due === "dead")
      return this.close("timeout", `nothing was heard for ${Math.round((now - this.heardAt) / 1_000)} s`);
    if (due === "overdue") return [{ kind: "overdue" }];
    return due === "ping" ? [this.ping(now)] : [];
  }

  wakeAt(): Millis {
    if (this.state === "ended") return never;
    if (this.state !== "active") return this.#deadline;
    return this.#backlog.bytes > this.#limits.backlogBytesMax
      ? 0
      : Math.min(this.#heartbeat.wakeAt(), this.#backlog.since + this.#limits.backlogMs);
  }

  /** Gossip or records were sent. */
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
    return this.ping(now, hops);
  }

  /** The answer repeats the number, which is `lastPing` from now on. */
  ping(now: Millis, rollCallHops = 0): ConnectionEvent {
    return this.send({
      kind: "ping",
      number: this.#heartbeat.ping(now),
      cannotDial: this.weCannotDial,
      rollCallHops,
      slowestMs: this.#slowestMs(),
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

  /** Drops the records and returns nothing while the connection is busy: gossip must not wait behind them. */
  sendRecords(now: Millis, bytes: Uint8Array): readonly ConnectionEvent[] {
    if (!this.#sealer) return [];
    this.#records ??= new RecordsInFlight();
    const admitted = this.#records.admit(now, bytes.length, this.#backlog.bytes > 0);
    if (!admitted) return [];
    const announcement = encodeControl({ kind: "records", length: bytes.length, ...admitted });
    return [this.#write(this.#sealer.seal(announcement), bytes)];
  }

  /** Our own wake-up was late by this much. */
  extendDeadline(byMs: number): void {
    this.#deadline += byMs;
    this.#stageSince += byMs;
    this.#heartbeat.extend(byMs);
  }

  /** The dial takes one round trip, and the handshake one or two. An accepted socket has no dial. */
  #nextStage(now: Millis): void {
    if (now > this.#stageSince) this.#heartbeat.roundTrip.sample(now - this.#stageSince);
    this.#stageSince = now;
    this.#deadline = now + this.#limits.handshakeMs + this.marginMs;
  }

  #deadlinePassed(): readonly ConnectionEvent[] {
    switch (this.state) {
      case "connecting":
        return this.#end({ code: "unreachable", message: "no answer to the dial", byRemote: false });
      case "handshaking":
      case "authenticated":
        return this.close("timeout", "the handshake was not finished in time");
      case "active":
      case "ended":
        return [];
    }
  }

  #frame(now: Millis, bytes: Uint8Array): readonly ConnectionEvent[] {
    if (!this.#opener) return this.#outcomes(now, this.#handshake?.received(bytes) ?? []);
    if (this.#announced) return this.#batch(now, bytes);
    const opened = this.#opener.open(bytes);
    if (!opened) return this.close("malformed", "a frame does not open");
    this.#heartbeat.heard(now);
    const decoded = decodeControl(opened);
    return decoded.ok ? this.#control(now, decoded.value) : this.close("malformed", decoded.error);
  }

  /** Only the datapath can authenticate these bytes, so they are no sign of life. */
  #batch(now: Millis, bytes: Uint8Array): readonly ConnectionEvent[] {
    const announced = this.#announced;
    this.#announced = undefined;
    if (bytes.length !== announced?.length) return this.close("malformed", "records do not have the announced length");
    const receipts = announced.wantsReceipt ? [this.send({ kind: "receipt", clock: now })] : [];
    return [...receipts, { kind: "records", bytes }];
  }

  #control(now: Millis, control: Control): readonly ConnectionEvent[] {
    switch (control.kind) {
      case "gossip":
        this.#heartbeat.gossipReceived(now);
        return [{ kind: "gossip", bytes: control.bytes }];
      case "records":
        this.#announced = control;
        return [];
      case "receipt":
        return this.#records?.receipt(now, control.clock) === true ? [] : this.close("malformed", "no receipt is due");
      case "ping":
        this.theyCannotDial = control.cannotDial;
        this.theirSlowestMs = control.slowestMs ?? 0;
        this.#heartbeat.answered(now);
        return [
          this.send({
            kind: "pong",
            number: control.number,
            unixTime: this.#clock.unixTime(now),
            slowestMs: this.#slowestMs(),
          }),
          ...(control.rollCallHops ? [{ kind: "roll-call", hops: control.rollCallHops - 1 } as const] : []),
        ];
      case "pong":
        this.theirSlowestMs = control.slowestMs ?? 0;
        if (this.#heartbeat.ponged(now, control.number)) {
          this.#theirClock = { unixTime: control.unixTime, at: now - (this.rttMs ?? 0) / 2 };
        }
        return [{ kind: "pong", number: control.number }];
      case "close":
        return this.#end({
          code: refusalCodeOf(control.code),
          message: control.message,
          byRemote: true,
          ...(control.record.length > 0 && { record: control.record }),
          ...(control.alternatives.length > 0 && { alternatives: control.alternatives }),
        });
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

  /** Frames of the handshake go first: the mesh may answer the other events with sealed frames. */
  #outcomes(now: Millis, outputs: readonly HandshakeOutput[]): readonly ConnectionEvent[] {
    const events = outputs.flatMap((output) => this.#outcome(now, output));
    const isWrite = (event: ConnectionEvent) => event.kind === "write";
    return [...events.filter(isWrite), ...events.filter((event) => !isWrite(event))];
  }

  #outcome(now: Millis, output: HandshakeOutput): readonly ConnectionEvent[] {
    switch (output.kind) {
      case "send":
        return [this.#write(output.frame)];
      case "refused":
        return this.#end({
          code: output.code,
          message: printable(output.message, reasonBytesMax),
          byRemote: output.byRemote,
        });
      case "established": {
        this.#sealer = new RecordSealer(this.#crypto, output.keys.send);
        this.#opener = new RecordOpener(this.#crypto, output.keys.receive);
        this.#handshake = undefined;
        const hello = decodeHello(output.remote.payload);
        if (!hello.ok) return this.close("malformed", hello.error);
        this.state = "authenticated";
        this.#nextStage(now);
        this.remote = output.remote;
        this.hello = hello.value;
        return [{ kind: "authenticated", remote: output.remote, hello: hello.value }];
      }
    }
  }

  #write(...frames: readonly Uint8Array[]): ConnectionEvent {
    const framed = frame(...frames);
    this.bytesOut += framed.length;
    return { kind: "write", bytes: framed };
  }

  #end(end: ConnectionEnd): readonly ConnectionEvent[] {
    if (this.state === "ended") return [];
    this.state = "ended";
    return [{ kind: "ended", end }];
  }
}

function isRefusal(code: EndCode): code is RefusalCode {
  return Object.hasOwn(refusalMeanings, code);
}

function meaningOf(code: EndCode): string {
  return isRefusal(code) ? refusalMeanings[code] : code;
}
