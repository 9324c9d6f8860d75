/**
 * Decodes each record and patch once for all routers of a process, and shares the result, which is never changed.
 * Otherwise each of a thousand hosts would decode, check and store a thousand copies. Links are resolved to all hosts
 * that exist, whether the reader knows them or not: a link to an unknown peer counts only after that peer's record
 * arrives, in both cases.
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableWrite } from "../../base/machine.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { linkIdOf } from "../../mesh/packed-links.ts";
import type { PeerRecord } from "../../mesh/peer-record.ts";
import { goesOnto, type RecordPatch } from "../../mesh/record-patch.ts";
import { type RecordReader, recordReader } from "../../mesh/record-reader.ts";

const signatureLength = 64;

export function sharedRecords(crypto: Crypto, hosts: readonly PeerKey[]): RecordReader {
  const reader = recordReader(crypto);
  const keys = new Map(hosts.map((key) => [linkIdOf(key), key]));
  const records = new Shelf<PeerRecord>(8 * hosts.length);
  const patches = new Shelf<RecordPatch>(8 * hosts.length);
  const verified = new WeakSet<PeerRecord>();
  const keyOfId = keys.get.bind(keys);
  return {
    decode(bytes, known) {
      const there = records.find(bytes);
      if (there && bytesEqual(there.bytes, bytes)) return { ok: true, value: there };
      const read = reader.decode(bytes, known, keyOfId);
      return read.ok ? { ok: true, value: records.put(bytes, read.value) } : read;
    },
    verify(record) {
      if (verified.has(record)) return true;
      const isAuthentic = reader.verify(record);
      if (isAuthentic) verified.add(record);
      return isAuthentic;
    },
    decodePatch(bytes) {
      const signature = bytes.subarray(-signatureLength); // its last field
      const there = patches.find(signature);
      if (there && bytesEqual(there.bytes, bytes)) return { ok: true, value: there };
      const read = reader.decodePatch(bytes);
      if (read.ok) patches.put(signature, read.value);
      return read;
    },
    patched(known, patch) {
      const there = records.find(patch.signature);
      const isSame = there?.key === known.key && there.version === patch.version && verified.has(there);
      if (isSame && !known.withdrawn && goesOnto(patch, known)) return there;
      const made = reader.patched(known, patch, keyOfId);
      if (made === "gap" || made === "unverified") return made;
      const record = records.put(patch.signature, made);
      verified.add(record);
      return record;
    },
  };
}

/** For the disks, on which hosts remember the same of each other: of equal writes the first. */
export function sharedWrites(): (write: DurableWrite) => DurableWrite {
  const shelf = new Map<string, DurableWrite>();
  return (write) => {
    const { key, value } = write;
    const there = shelf.get(key);
    if (there?.value && value && bytesEqual(there.value, value)) return there;
    shelf.set(key, write);
    return write;
  };
}

/** A cache of recent records by signature. It has two halves, and drops the older one when the newer is full. */
class Shelf<Item> {
  readonly #sizeMax: number;
  #newer = new Map<number, Item>();
  #older = new Map<number, Item>();

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  find(signature: Uint8Array): Item | undefined {
    const place = placeOf(signature);
    const item = this.#newer.get(place);
    if (item) return item;
    const old = this.#older.get(place);
    return old && this.put(signature, old);
  }

  put(signature: Uint8Array, item: Item): Item {
    if (this.#newer.size >= this.#sizeMax) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(placeOf(signature), item);
    return item;
  }
}

/** 48 bits of the signature; a match needs a full comparison. */
function placeOf(signature: Uint8Array): number {
  const view = new DataView(signature.buffer, signature.byteOffset);
  return view.getUint32(0) * 2 ** 16 + view.getUint16(4);
}
