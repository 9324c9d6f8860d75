/**
 * Stores a contact for each member that this host has reached directly. A contact holds the endpoint at which the
 * member was last reached, and the secret key that the two hosts share (crypto/pair-keys.ts). reunion.ts uses the
 * contacts to find a member again after all connections to it were lost.
 */
import * as v from "valibot";
import type { Endpoint } from "../base/address.ts";
import { bytesEqual, fromHex, toHex, utf8Encode } from "../base/bytes.ts";
import { type PeerKey, parsePeerKey } from "../base/host-id.ts";
import { isIp } from "../base/ip.ts";
import { jsonIn } from "../base/json/values.ts";
import type { DurableState, DurableWrite } from "../base/machine.ts";
import type { Crypto } from "../crypto/crypto.ts";
import { type ProbeKey, probeKeyOf } from "./probe-wire.ts";

const prefix = "datapath/contact/";
/** The maximum number of contacts. It equals the maximum size of a mesh, and the limit in native/process/commands.cc. */
const contactsMax = 4_096;

const stored = v.object({
  host: v.pipe(v.string(), v.check(isIp)),
  port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
  pairKey: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
});

export interface Contact {
  readonly peer: PeerKey;
  readonly endpoint: Endpoint;
  readonly pairKey: Uint8Array;
  readonly sending: ProbeKey;
  readonly receiving: ProbeKey;
}

export class Contacts {
  readonly #crypto: Crypto;
  readonly #self: PeerKey;
  readonly #all = new Map<PeerKey, Contact>();
  #writes: DurableWrite[] = [];

  constructor(crypto: Crypto, durable: DurableState, self: PeerKey) {
    this.#crypto = crypto;
    this.#self = self;
    for (const key of durable.keys(prefix).slice(0, contactsMax)) {
      const peer = parsePeerKey(key.slice(prefix.length));
      const { success, output } = v.safeParse(stored, jsonIn(durable.get(key)));
      if (peer && success)
        this.#set(peer, { host: output.host, port: output.port }, fromHex(output.pairKey) as Uint8Array);
    }
  }

  get all(): ReadonlyMap<PeerKey, Contact> {
    return this.#all;
  }

  reached(peer: PeerKey, endpoint: Endpoint, pairKey: Uint8Array): void {
    const known = this.#all.get(peer);
    if (!known && this.#all.size >= contactsMax) return;
    const isSameEndpoint = known?.endpoint.host === endpoint.host && known.endpoint.port === endpoint.port;
    if (isSameEndpoint && bytesEqual(known.pairKey, pairKey)) return;
    this.#set(peer, endpoint, pairKey);
    const value = utf8Encode(JSON.stringify({ ...endpoint, pairKey: toHex(pairKey) }));
    this.#writes.push({ key: prefix + peer, value, mayWait: true });
  }

  forget(peer: PeerKey): void {
    if (this.#all.delete(peer)) this.#writes.push({ key: prefix + peer, value: undefined, mayWait: true });
  }

  /** Returns the store writes for the contacts that have changed since the last call. */
  takeWrites(): readonly DurableWrite[] {
    const writes = this.#writes;
    this.#writes = [];
    return writes;
  }

  #set(peer: PeerKey, endpoint: Endpoint, pairKey: Uint8Array): void {
    const towards = (receiver: PeerKey) => probeKeyOf(this.#crypto, pairKey, receiver);
    this.#all.set(peer, { peer, endpoint, pairKey, sending: towards(peer), receiving: towards(this.#self) });
  }
}
