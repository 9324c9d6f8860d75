/**
 * The names of peers, also after they are gone and after a restart, because users remove dead peers by name.
 * Display only. At most `namesMax`; then the oldest that is not present is forgotten.
 */

import { type HostId, hostIdOfKeyHash, keyBytes, type PeerKey, parsePeerKey } from "../base/host-id.ts";
import type { DurableState } from "../base/machine.ts";
import type { Crypto } from "../crypto/crypto.ts";
import type { Outbox } from "./outbox.ts";
import { nameBytesMax } from "./wire.ts";

const namesMax = 4_096;
const prefix = "ipam/name/";

export class Names {
  readonly #outbox: Outbox;
  readonly #crypto: Crypto;
  readonly #names = new Map<PeerKey, string>();
  readonly #derived = new Map<PeerKey, HostId>();

  constructor(crypto: Crypto, outbox: Outbox) {
    this.#crypto = crypto;
    this.#outbox = outbox;
  }

  open(durable: DurableState): void {
    for (const key of durable.keys(prefix)) {
      const peer = parsePeerKey(key.slice(prefix.length));
      const codes = durable.get(key);
      if (peer && codes) this.#names.set(peer, textOf(codes));
    }
  }

  of(peer: PeerKey): string {
    return this.#names.get(peer) ?? "";
  }

  /** The name that derives from its key. */
  idOf(peer: PeerKey): HostId {
    const known = this.#derived.get(peer);
    if (known) return known;
    const id = hostIdOfKeyHash(this.#crypto.sha256(keyBytes(peer)));
    if (this.#derived.size >= namesMax) this.#derived.clear();
    this.#derived.set(peer, id);
    return id;
  }

  remembered(): ReadonlyMap<PeerKey, { readonly id: HostId; readonly name: string }> {
    return new Map([...this.#names].map(([key, name]) => [key, { id: this.idOf(key), name }]));
  }

  /** The name, with the id if another host has the same name. */
  shown(peer: PeerKey): string {
    const id = this.idOf(peer);
    const name = this.of(peer);
    if (name === "") return id;
    const isShared = [...this.#names].some(([other, text]) => other !== peer && text === name);
    return isShared ? `${name} (${id})` : name;
  }

  learn(names: ReadonlyMap<PeerKey, string>): void {
    for (const [peer, name] of names) {
      const known = this.#names.get(peer);
      if (known === name || name === "" || name.length > nameBytesMax) continue;
      if (known === undefined && this.#names.size >= namesMax) this.#forgetOldest(names);
      this.#names.set(peer, name);
      this.#outbox.persist(prefix + peer, codesOf(name));
    }
  }

  #forgetOldest(present: ReadonlyMap<PeerKey, string>): void {
    const oldest = [...this.#names.keys()].find((peer) => !present.has(peer));
    if (oldest === undefined) return;
    this.#names.delete(oldest);
    this.#outbox.persist(prefix + oldest, undefined);
  }
}

/** UTF-16, two bytes a unit: exact for any string, and private to our store. */
function codesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(2 * text.length);
  for (let i = 0; i < text.length; i++) {
    bytes[2 * i] = text.charCodeAt(i) >>> 8;
    bytes[2 * i + 1] = text.charCodeAt(i) & 0xff;
  }
  return bytes;
}

function textOf(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i + 1 < bytes.length; i += 2) {
    text += String.fromCharCode(((bytes[i] as number) << 8) | (bytes[i + 1] as number));
  }
  return text;
}
