/**
 * The links of a record, packed: about 13 bytes a link where plain fields take 57, so that a record of 100 links is a
 * little more than a kilobyte (mesh/README.md#packed-links-and-patches).
 *
 *   id        8 bytes: the start of the peer's key. Ids ascend, so each set of links has exactly one encoding
 *   flags     1 byte. Bit 0: the record's owner dialled; bits 1-2: 1 for IPv4, 2 for text; bit 3: a port follows
 *             address 4 bytes, or 1 byte length and so many of UTF-8 text
 *             port    2 bytes, big endian
 *
 * An id names a peer whose record is known. If two keys have the same id (64 bits, so not by accident), the id means
 * the key that was known first. Links are read in place, at an offset into the packed bytes, because an object for each
 * link would take ten times the memory. A walk over the links is O(links).
 */
import { formatIpv4, parseIpv4 } from "../base/address.ts";
import { concatBytes, joinBytes, toHex, utf8Encode } from "../base/bytes.ts";
import { failed, ok, type Result } from "../base/error.ts";
import type { PeerKey } from "../base/host-id.ts";
import { isDatagramLink } from "../base/link-address.ts";
import { isPrintable } from "../base/printable.ts";
import { addressTextMax, linksPerRecordMax } from "./wire.ts";

/** The first 16 hex digits of a peer's key. */
export type LinkId = string & { readonly linkId: unique symbol };

export interface PeerLink {
  readonly peer: PeerKey;
  /** The peer's address: `host:port` if the record's owner dialled the peer, or only the host if the peer dialled. */
  readonly remote: string;
  readonly outbound: boolean;
}

const idLength = 8;
const headLength = idLength + 1;
const ipv4Address = 1;
const textAddress = 2;

export function linkIdOf(key: PeerKey): LinkId {
  return key.slice(0, 2 * idLength) as LinkId;
}

/** Encodes one link. `packLinks` concatenates the results, sorted by peer. */
function packLink({ peer, remote, outbound }: PeerLink): Uint8Array {
  const port = /:(\d{1,5})$/.exec(remote);
  const host = parseIpv4(port ? remote.slice(0, port.index) : remote);
  const head = new Uint8Array(headLength);
  for (let i = 0; i < idLength; i++) head[i] = Number.parseInt(peer.slice(2 * i, 2 * i + 2), 16);
  const dialled = outbound ? 1 : 0;
  if (host === undefined || remoteOf(host, port?.[1]) !== remote || Number(port?.[1] ?? 0) > 65_535) {
    const text = utf8Encode(remote);
    head[idLength] = dialled | (textAddress << 1);
    return concatBytes(head, Uint8Array.of(text.length), text);
  }
  head[idLength] = dialled | (ipv4Address << 1) | (port ? 8 : 0);
  const address = Uint8Array.of(host >>> 24, host >>> 16, host >>> 8, host);
  if (!port) return concatBytes(head, address);
  const number = Number(port[1]);
  return concatBytes(head, address, Uint8Array.of(number >>> 8, number));
}

function remoteOf(host: number, port: string | undefined): string {
  return port === undefined ? formatIpv4(host) : `${formatIpv4(host)}:${Number(port)}`;
}

export function packLinks(links: readonly PeerLink[]): Uint8Array {
  return joinBytes(links.toSorted((a, b) => (a.peer < b.peer ? -1 : 1)).map(packLink));
}

/** Validates the encoding, order and number of packed links, and returns `packed` itself if they are valid. */
export function checkLinks(packed: Uint8Array): Result<Uint8Array> {
  let count = 0;
  let previous = -1;
  for (let at = 0; at < packed.length;) {
    const length = linkLength(packed, at);
    if (length === undefined || at + length > packed.length) return failed("link-form");
    if (previous >= 0 && compareLinkIds(packed, previous, packed, at) >= 0) return failed("link-order");
    if (++count > linksPerRecordMax) return failed("record-links");
    if (!isShownRemote(packed, at)) return failed("link-remote");
    previous = at;
    at += length;
  }
  return ok(packed);
}

/** Calls `take` with the offsets of each link. `packed` must have been validated. */
export function forEachLink(packed: Uint8Array, take: (at: number, end: number) => void): void {
  for (let at = 0; at < packed.length;) {
    const end = linkEnd(packed, at);
    take(at, end);
    at = end;
  }
}

/** The offset of the next link. `packed` must have been validated. */
function linkEnd(packed: Uint8Array, at: number): number {
  return at + (linkLength(packed, at) as number);
}

export function countLinks(packed: Uint8Array): number {
  let count = 0;
  forEachLink(packed, () => count++);
  return count;
}

export function idAt(packed: Uint8Array, at: number): LinkId {
  return toHex(packed.subarray(at, at + idLength)) as LinkId;
}

/** Compares the ids of the links at these offsets. */
function compareLinkIds(a: Uint8Array, atA: number, b: Uint8Array, atB: number): number {
  for (let i = 0; i < idLength; i++) {
    const difference = (a[atA + i] as number) - (b[atB + i] as number);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** The offset of the link to the owner of `publicKey`. */
export function findLink(packed: Uint8Array, publicKey: Uint8Array): number | undefined {
  for (let at = 0; at < packed.length; at += linkLength(packed, at) as number) {
    const order = compareLinkIds(packed, at, publicKey, 0);
    if (order === 0) return at;
    if (order > 0) return undefined;
  }
  return undefined;
}

/** Returns the ids of the links that run over datagrams. It is cheap: only the few text addresses are decoded. */
export function datagramLinkIds(packed: Uint8Array): ReadonlySet<LinkId> {
  const ids = new Set<LinkId>();
  forEachLink(packed, (at) => {
    const form = ((packed[at + idLength] as number) >> 1) & 3;
    if (form === textAddress && isDatagramLink(remoteAt(packed, at))) ids.add(idAt(packed, at));
  });
  return ids;
}

/** Whether the link's address is safe to display. A binary IPv4 address always is, but text must be printable. */
function isShownRemote(packed: Uint8Array, at: number): boolean {
  const form = ((packed[at + idLength] as number) >> 1) & 3;
  return form !== textAddress || isPrintable(remoteAt(packed, at), addressTextMax);
}

function linkLength(packed: Uint8Array, at: number): number | undefined {
  const head = packed[at + idLength];
  if (head === undefined || head > 15) return undefined;
  const form = (head >> 1) & 3;
  const port = head & 8 ? 2 : 0;
  if (form === ipv4Address) return headLength + 4 + port;
  if (port > 0) return undefined;
  const length = packed[at + headLength];
  return form === textAddress && length !== undefined ? headLength + 1 + length : undefined;
}

export function remoteAt(packed: Uint8Array, at: number): string {
  const head = packed[at + idLength] as number;
  const form = (head >> 1) & 3;
  const start = at + headLength;
  if (form === textAddress) return textOf(packed.subarray(start + 1, start + 1 + (packed[start] as number)));
  const view = new DataView(packed.buffer, packed.byteOffset + start);
  const host = formatIpv4(view.getUint32(0));
  return head & 8 ? `${host}:${view.getUint16(4)}` : host;
}

export function outboundAt(packed: Uint8Array, at: number): boolean {
  return ((packed[at + idLength] as number) & 1) === 1;
}

/** Replaces non-ASCII bytes by NUL, which fails the check for printable text. An address never needs them. */
function textOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => (byte < 0x80 ? String.fromCharCode(byte) : "\u0000")).join("");
}

/** Returns a copy of `packed` in which the links of `changed` are added or replaced, and those in `gone` removed. */
export function patchLinks(packed: Uint8Array, changed: Uint8Array, gone: ReadonlySet<LinkId>): Uint8Array {
  const parts: Uint8Array[] = [];
  let next = 0;
  const takeChanged = () => {
    const end = next + (linkLength(changed, next) as number);
    parts.push(changed.subarray(next, end));
    next = end;
  };
  forEachLink(packed, (at, end) => {
    while (next < changed.length && compareLinkIds(changed, next, packed, at) < 0) takeChanged();
    if (next < changed.length && compareLinkIds(changed, next, packed, at) === 0) takeChanged();
    else if (gone.size === 0 || !gone.has(idAt(packed, at))) parts.push(packed.subarray(at, end));
  });
  while (next < changed.length) takeChanged();
  return joinBytes(parts);
}

/** The links of `packed` whose ids are in `ids`. */
export function linksOfIds(packed: Uint8Array, ids: ReadonlySet<LinkId>): Uint8Array {
  const parts: Uint8Array[] = [];
  forEachLink(packed, (at, end) => {
    if (ids.has(idAt(packed, at))) parts.push(packed.subarray(at, end));
  });
  return joinBytes(parts);
}
