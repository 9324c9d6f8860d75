/**
 * Years of ephemeral hosts, as their admin sees them. The admin runs the real membership and address machines on a
 * store. To keep the run short, each runner only signs the messages that a real one would send.
 */
import { type Cidr, parseCidr } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { seededRandom } from "../../base/random.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, hostIdOf, type Identity } from "../../crypto/identity.ts";
import { decodeRecords, type Envelope, encodeRecords, openRecord, signRecord } from "../../gossip/signed-record.ts";
import { Ipam } from "../../ipam-crdt/ipam.ts";
import type { IpamInput } from "../../ipam-crdt/ipam-types.ts";
import { decodeContent, encodeContent, type RingContent, ringKindName, versionStep } from "../../ipam-crdt/record.ts";
import { decodeIpamMessage, encodeIpamMessage, encodeRingDelta, type KnownMessage } from "../../ipam-crdt/wire.ts";
import { type AdmissionRequest, encodeAdmissionRequest } from "../../mesh/members/credentials.ts";
import { invitationKeys, signInvitation } from "../../mesh/members/invitation.ts";
import { signJoinTime } from "../../mesh/members/join-time.ts";
import { Members } from "../../mesh/members/members.ts";
import type { MembersInput } from "../../mesh/members/members-types.ts";
import { signNotice } from "../../mesh/members/notice.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import { chance } from "../simulation/draw.ts";

export interface ChurnOptions {
  readonly crypto: Crypto;
  readonly store: DurableState & { write(writes: readonly DurableWrite[]): void };
  readonly admin: Identity;
  /** The recovery key with which to found a mesh, if the store has none. */
  readonly found?: Identity;
  /** The start of the first day, in milliseconds since 1970. */
  readonly startMs: number;
  /** The share of runners that vanish without leaving, from 0 to 1. */
  readonly vanishing: number;
}

interface Runner {
  readonly identity: Identity;
  readonly request: AdmissionRequest;
}

export const dayMs = 86_400_000;
const hourMs = 3_600_000;
const runnersPerShift = 25;
const range = parseCidr("10.32.0.0/13") as Cidr;
const none = new Uint8Array(0);

export class Churn {
  readonly members: Members;
  readonly ipam: Ipam;
  readonly #options: ChurnOptions;
  readonly #random = seededRandom(1);
  readonly #token: { readonly recoveryKey: PeerKey; readonly secret: Uint8Array };
  #meshId: Uint8Array = none;
  #now = 0;

  constructor(options: ChurnOptions) {
    const { crypto, store: durable, admin: identity, found, startMs } = options;
    this.#options = options;
    const neededByRing = () => this.ipam.neededHosts();
    this.members = new Members({ crypto, durable, neededByRing }, { identity, name: "admin", found, unixMs: startMs });
    const secret = this.#random.bytes(16);
    const terms = { ...noTerms, ephemeralSeconds: 1_800 };
    this.#stepMembers({
      kind: "request",
      request: 1,
      body: { kind: "invite", secret, uses: 50, seconds: Infinity, terms },
    });
    this.#token = { recoveryKey: this.members.status().recoveryKey as PeerKey, secret };
    const idOf = (peer: PeerKey) => hostIdOf(crypto, keyBytes(peer));
    this.ipam = new Ipam(
      { crypto, durable, random: this.#random, authority: this.members, idOf, labelOf: idOf },
      { identity, range, founds: true, hasTargets: false },
    );
    this.#pass(0);
  }

  /** Lets 50 runners join, get addresses and depart, in two shifts. */
  playDay(): void {
    for (let shift = 0; shift < 2; shift++) {
      const runners = Array.from({ length: runnersPerShift }, () => this.#join());
      this.#setPresent(runners);
      const grants = runners.map((runner) => ({ runner, ...this.#getAddresses(runner) }));
      this.#pass(hourMs);
      for (const { runner, token, prefix } of grants)
        if (!chance(this.#random, this.#options.vanishing)) this.#leave(runner, token, prefix);
      this.#setPresent([]);
      this.#pass(hourMs);
      this.#pass(10 * hourMs);
    }
  }

  #join(): Runner {
    const { crypto, startMs } = this.#options;
    const identity = deriveIdentity(crypto, this.#random.bytes(32));
    const request = {
      peer: identity.key,
      name: `runner-${identity.key.slice(0, 8)}`,
      invitation: invitationKeys(crypto, this.#token.secret).key,
      signature: signInvitation(crypto, this.#token, identity.key),
      time: signJoinTime(crypto, identity, this.#token.recoveryKey, Math.floor((startMs + this.#now) / 1_000)),
    };
    this.#ask(request);
    assert(this.members.isMember(identity.key), "the token admits every runner");
    return { identity, request };
  }

  #getAddresses({ identity }: Runner): { readonly token: Envelope; readonly prefix: Cidr } {
    const answers = this.#tell(identity.key, { kind: "space-request", number: 1, ...range });
    const bytes = decodeRecords(answers.find((answer) => answer.kind === "space-answer")?.records ?? none)?.at(-1);
    const token = bytes && openRecord(this.#options.crypto, bytes);
    const content = token && decodeContent(token.content);
    assert(token !== undefined && content?.kind === "token", "every runner gets addresses");
    const usage = { kind: "usage", blocks: [], floating: [], borrowed: [] } as const;
    const records = this.#sign(identity, usage, this.#epoch(), 1);
    const payload = encodeRingDelta({ meshId: this.#meshId, genesis: none, records });
    this.#stepIpam({ kind: "ring", source: identity.key, payload });
    assert(this.ipam.hasUsageOf(identity.key), "the ring stores every runner's usage");
    return { token, prefix: content.prefix };
  }

  #epoch(): number {
    let newest = 0;
    for (const { epoch } of this.ipam.records?.records() ?? []) newest = Math.max(newest, epoch);
    return newest;
  }

  #leave({ identity, request }: Runner, { epoch, version }: Envelope, prefix: Cidr): void {
    const { crypto, admin } = this.#options;
    const records = this.#sign(identity, { kind: "transfer", prefix, owner: admin.key }, epoch, version + versionStep);
    this.#tell(identity.key, { kind: "hand-over", number: 1, records });
    const notice = signNotice(crypto, identity, this.#token.recoveryKey, { sequence: 1, leaves: true });
    this.#ask({ ...request, notice });
  }

  #sign(author: Identity, content: RingContent, epoch: number, version: number): Uint8Array {
    const domain = { kind: ringKindName, context: this.#meshId };
    return encodeRecords([
      signRecord(this.#options.crypto, author, domain, { epoch, version, content: encodeContent(content) }),
    ]);
  }

  #setPresent(runners: readonly Runner[]): void {
    const present = new Set([this.#options.admin.key, ...runners.map(({ identity }) => identity.key)]);
    this.#stepMembers({ kind: "peers", present });
    this.#stepIpam({ kind: "peers", present });
  }

  /** Advances the clock, and connects the two machines as router/core/core-wiring.ts does. */
  #pass(ms: number): void {
    this.#now += ms;
    const time = { kind: "unix-time", unixMs: this.#options.startMs + this.#now } as const;
    this.#stepMembers(time);
    this.#stepIpam(time);
    this.#stepIpam({ kind: "members-changed" });
    const peers = [...this.ipam.owners()].filter((peer) => this.members.mayTakeOver(peer));
    if (peers.length > 0) this.#stepIpam({ kind: "take-over", peers });
  }

  #ask(request: AdmissionRequest): void {
    this.#stepMembers({ kind: "unicast", source: this.#options.admin.key, payload: encodeAdmissionRequest(request) });
  }

  #tell(source: PeerKey, message: KnownMessage) {
    return this.#stepIpam({ kind: "unicast", source, payload: encodeIpamMessage(this.#meshId, message) });
  }

  #stepMembers(input: MembersInput): void {
    for (const output of this.members.step(this.#now, input))
      if (output.kind === "persist") this.#options.store.write(output.writes);
  }

  /** Returns the messages that the admin sends. */
  #stepIpam(input: IpamInput) {
    return this.ipam.step(this.#now, input).flatMap((output) => {
      if (output.kind === "persist") this.#options.store.write(output.writes);
      if (output.kind === "mesh") this.#meshId = output.meshId;
      const decoded = output.kind === "unicast" ? decodeIpamMessage(output.payload) : undefined;
      return decoded?.ok ? [decoded.value.message] : [];
    });
  }
}
