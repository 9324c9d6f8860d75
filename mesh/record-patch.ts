/**
 * A patch turns a known topology record into a newer version. It holds the links that changed, and the signature of the
 * whole resulting record. So a link that comes or goes costs about 100 bytes at each router, however many links its
 * peer has.
 *
 * A patch applies to any version from `base` on, because it has the current state of every link that changed after
 * `base`. A host ignores a patch if it has none of these versions, or if the signature is not valid. It then gets the
 * whole record from anti-entropy, gossip's comparison of records. So patches save bytes, and do not change the result.
 */

import { decodeSafely, fromHex, plain, toHex } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import { mesh } from "../base/generated/mesh.js";
import { encodeAs } from "../base/wire-fields.ts";
import { limitedReader } from "../gossip/limited-reader.ts";
import {
  checkLinks,
  countLinks,
  forEachLink,
  idAt,
  type LinkId,
  linkIdOf,
  linksOfIds,
  patchLinks,
} from "./packed-links.ts";
import { counterMax, laterVersion, type PeerRecord } from "./peer-record.ts";
import { linksPerRecordMax } from "./wire.ts";

export interface RecordPatch {
  readonly peer: LinkId;
  readonly incarnation: number;
  readonly base: number;
  readonly version: number;
  /** The links that were added or changed since version `base`, in packed form (packed-links.ts). */
  readonly changed: Uint8Array;
  readonly gone: ReadonlySet<LinkId>;
  readonly signature: Uint8Array;
  readonly bytes: Uint8Array;
}

const idLength = 8;
const signatureLength = 64;

/** Builds a patch that turns any version from `base` on into `record`. `touched` are the links changed since `base`. */
export function buildPatch(record: PeerRecord, base: number, touched: ReadonlySet<LinkId>): RecordPatch {
  const { packed, incarnation, version } = record;
  const changed = linksOfIds(packed, touched);
  const gone = new Set(touched);
  forEachLink(changed, (at) => gone.delete(idAt(changed, at)));
  const peer = linkIdOf(record.key);
  const signature = record.bytes.slice(0, signatureLength);
  const ids = { peer: fromHex(peer), gone: fromHex([...gone].join("")) };
  const bytes = encodeAs(mesh.RecordPatch, { ...ids, incarnation, base, version, changed, signature });
  return { peer, incarnation, base, version, changed, gone, signature, bytes };
}

export function decodePatch(bytes: Uint8Array): Result<RecordPatch> {
  const decoded = decodeSafely(bytes, (input) => mesh.RecordPatch.decode(limitedReader(input)));
  if (!decoded.ok) return decoded;
  const { peer, incarnation, base, version, signature } = decoded.value;
  if (peer.length !== idLength) return failed("patch-peer");
  if (incarnation < 1 || incarnation > counterMax || version > counterMax) return failed("patch-order");
  if (base < 1 || base >= version) return failed("patch-base");
  if (signature.length !== signatureLength) return failed("patch-signature");
  const changed = checkLinks(plain(decoded.value.changed));
  if (!changed.ok) return changed;
  const { gone } = decoded.value;
  if (gone.length % idLength !== 0 || gone.length > idLength * linksPerRecordMax) return failed("patch-gone");
  return ok({
    peer: toHex(peer) as LinkId,
    incarnation,
    base,
    version,
    changed: changed.value,
    gone: new Set(toHex(gone).match(/.{16}/g) as LinkId[] | null),
    signature: plain(signature),
    bytes: plain(bytes),
  });
}

/**
 * Applies a patch to `known`, or returns undefined if it does not apply. The caller must decode and verify the result.
 */
export function patched(known: PeerRecord, patch: RecordPatch): Uint8Array | undefined {
  if (known.withdrawn || !goesOnto(patch, known)) return undefined;
  const packed = patchLinks(known.packed, patch.changed, patch.gone);
  return countLinks(packed) > linksPerRecordMax ? undefined : laterVersion(known, patch, packed);
}

export function goesOnto(
  patch: Pick<RecordPatch, "incarnation" | "base" | "version">,
  known: Pick<PeerRecord, "incarnation" | "version">,
): boolean {
  return known.incarnation === patch.incarnation && known.version >= patch.base && known.version < patch.version;
}
