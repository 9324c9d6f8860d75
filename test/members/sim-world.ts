/**
 * Many machines of membership and the network between them: partitions, messages that are lost, late, repeated and out of
 * order, and handshakes as the router makes them. A test moves the time.
 */

import { assert } from "../../base/assert.ts";
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import { type AdmissionRequest, decodeAdmissionRequest, decodeCredentials } from "../../mesh/members/credentials.ts";
import type { MembersOptions } from "../../mesh/members/members-types.ts";
import type { Notice } from "../../mesh/members/notice.ts";
import { type Sent, SimHost } from "./sim-host.ts";
import { noticeText } from "./tickets.ts";

interface Message {
  readonly from: SimHost;
  readonly to: SimHost;
  readonly kind: "merge" | "unicast";
  readonly payload: Uint8Array;
}

const startMs = 1_800_000_000_000;
const inFlightMax = 400;
const exchangeRoundsMax = 4;

export class SimWorld {
  readonly hosts: SimHost[] = [];
  readonly random: Random;
  readonly log: (line: string) => void;
  nowMs = startMs;
  /** The share of messages that are lost, and of those that come twice. */
  lossPercent = 0;
  repeatPercent = 0;
  /** Payloads that an attacker has seen. */
  readonly seen: Uint8Array[] = [];
  /** The number of payloads that exchanges delivered. */
  delivered = 0;
  /** Called in place of `deliver` for each request to admit or eject a host. */
  onRequest: (to: SimHost, request: AdmissionRequest, deliver: () => void) => void = (_to, _request, deliver) =>
    deliver();
  /** The requests that an attacker has seen. */
  readonly seenRequests: AdmissionRequest[] = [];
  /** The notices that hosts have signed with their own keys, as `noticeText` names them. */
  readonly notices = new Set<string>();
  #groups = new Map<SimHost, number>();
  #inFlight: Message[] = [];
  readonly #refusals = new Map<SimHost, Map<SimHost, { states: readonly Uint8Array[]; retryAtMs: number }>>();

  constructor(random: Random, log: (line: string) => void = () => undefined) {
    this.random = random;
    this.log = log;
  }

  launch(options: Partial<MembersOptions> = {}): SimHost {
    const host = new SimHost(this.hosts.length + 1, options, (from, output) => this.#send(from, output));
    this.hosts.push(host);
    host.setTime(this.nowMs);
    return host;
  }

  hostOf(peer: PeerKey): SimHost | undefined {
    return this.hosts.find(({ key }) => key === peer);
  }

  pass(ms: number): void {
    this.nowMs += ms;
    for (const host of this.hosts) {
      if (host.isGone) continue;
      host.setTime(this.nowMs);
      const present = new Set(this.hosts.filter((other) => this.areConnected(host, other)).map(({ key }) => key));
      host.step(this.nowMs, { kind: "peers", present: present.add(host.key) });
      if (host.members.wakeAt() <= this.nowMs) host.step(this.nowMs, { kind: "wake" });
    }
  }

  partition(groups: number): void {
    this.#groups = new Map(this.hosts.map((host) => [host, randomBelow(this.random, groups)]));
  }

  canReach(a: SimHost, b: SimHost): boolean {
    return a !== b && !a.isGone && !b.isGone && (this.#groups.get(a) ?? 0) === (this.#groups.get(b) ?? 0);
  }

  areConnected(a: SimHost, b: SimHost): boolean {
    return this.canReach(a, b) && a.members.isMember(b.key) && b.members.isMember(a.key);
  }

  /** Some messages arrive, in any order. */
  deliver(count: number): void {
    for (let i = 0; i < count && this.#inFlight.length > 0; i++) {
      const [message] = this.#inFlight.splice(randomBelow(this.random, this.#inFlight.length), 1);
      if (!message || this.#percent(this.lossPercent)) continue;
      if (this.#percent(this.repeatPercent)) this.#inFlight.push(message);
      const { from, to, kind, payload } = message;
      if (!this.areConnected(from, to)) continue;
      if (kind === "merge") to.step(this.nowMs, { kind, payload });
      else this.deliverRequest(from, to, payload);
    }
  }

  deliverAll(): void {
    while (this.#inFlight.length > 0) this.deliver(this.#inFlight.length);
  }

  /** A payload of the channel `admission` arrives now. */
  deliverRequest(from: SimHost, to: SimHost, payload: Uint8Array): void {
    const request = decodeAdmissionRequest(payload);
    assert(request, "hosts and attackers send well-formed requests");
    this.seenRequests.push(request);
    this.onRequest(to, request, () => to.step(this.nowMs, { kind: "unicast", payload, source: from.key }));
  }

  /** Without requests for admission, which come with each handshake while the issuer is away. */
  get recordsInFlight(): number {
    return this.#inFlight.filter(({ kind }) => kind === "merge").length;
  }

  /** `a` dials `b`: a handshake, and an exchange if both accept. */
  meet(a: SimHost, b: SimHost): boolean {
    if (!this.canReach(a, b)) return false;
    // A host that has not joined is in no topology, so two such hosts never dial each other.
    if (!a.members.wasMember(a.key) && !b.members.wasMember(b.key)) return false;
    // The router reads credentials only from a peer that it refuses.
    if (this.areConnected(a, b)) {
      this.#exchange(a, b);
      return true;
    }
    const states = [a.members.channelState.digest(), b.members.channelState.digest()] as const;
    const last = this.#refusals.get(a)?.get(b);
    // A refusal that changed nothing is repeated only after news or after some minutes, as a router's back-off does it.
    if (last?.states[0] === states[0] && last.states[1] === states[1] && this.nowMs < last.retryAtMs) return false;
    const refusal = this.#introduce(a, b);
    if (refusal !== undefined && refusal !== "admission-pending")
      this.#refusals.set(a, (this.#refusals.get(a) ?? new Map()).set(b, { states, retryAtMs: this.nowMs + 300_000 }));
    return false;
  }

  /** The order of mesh/connections/introductions.ts. Returns the refusal, if there is one. */
  #introduce(dialer: SimHost, listener: SimHost): RefusalCode | undefined {
    const none = new Uint8Array(0);
    if (listener.members.whyRefuse(dialer.key, none) !== undefined) {
      if (dialer.members.whyRefuse(listener.key, none) === "removed") return this.#evaluate(dialer, listener, none);
      const refusal = this.#evaluate(listener, dialer, dialer.members.credentials());
      if (refusal) return refusal;
    }
    return this.#evaluate(dialer, listener, listener.members.credentials());
  }

  #evaluate(host: SimHost, peer: SimHost, credentials: Uint8Array): RefusalCode | undefined {
    if (host.members.isMember(peer.key)) return undefined;
    const { invitation, notice, time } = decodeCredentials(credentials);
    this.#noteNotice(peer, notice);
    if (invitation) this.seenRequests.push({ peer: peer.key, name: peer.name, ...invitation, notice, time });
    const [first, proof] = [
      host.members.whyRefuse(peer.key, credentials),
      host.members.refusalProof(peer.key, credentials),
    ];
    host.step(this.nowMs, { kind: "credentials", peer: peer.key, name: peer.name, credentials });
    const refusal =
      first === undefined || first === "admission-pending" ? host.members.whyRefuse(peer.key, credentials) : first;
    if (refusal === undefined) return undefined;
    peer.step(this.nowMs, { kind: "credentials", peer: host.key, name: host.name, credentials: proof });
    return refusal;
  }

  sendTo(from: SimHost, to: SimHost, payload: Uint8Array): void {
    this.#inFlight.push({ from, to, kind: "merge", payload });
  }

  /** Imitates anti-entropy (gossip/anti-entropy.ts). */
  #exchange(a: SimHost, b: SimHost): void {
    let [requester, responder] = [a, b];
    let message: Uint8Array | undefined = a.members.channelState.digest();
    if (bytesEqual(message, b.members.channelState.digest())) return;
    for (let round = 0; message && round < exchangeRoundsMax; round++) {
      for (const payload of responder.members.channelState.diff(message)) {
        if (this.#percent(this.lossPercent)) continue;
        this.delivered++;
        requester.step(this.nowMs, { kind: "merge", payload });
      }
      message = responder.members.channelState.refine?.(message);
      [requester, responder] = [responder, requester];
    }
  }

  #send(from: SimHost, output: Sent): void {
    if (output.kind === "publish") {
      this.seen.push(output.payload);
      for (const to of this.hosts)
        if (to !== from && this.#inFlight.length < inFlightMax)
          this.#inFlight.push({ from, to, kind: "merge", payload: output.payload });
      return;
    }
    const to = this.hostOf(output.to);
    const request = decodeAdmissionRequest(output.payload);
    if (request?.peer === from.key) this.#noteNotice(from, request.notice);
    if (to) this.#inFlight.push({ from, to, kind: "unicast", payload: output.payload });
  }

  #noteNotice(host: SimHost, notice: Notice | undefined): void {
    if (notice) this.notices.add(noticeText(host.key, notice));
  }

  #percent(share: number): boolean {
    return share > 0 && randomBelow(this.random, 100) < share;
  }
}
