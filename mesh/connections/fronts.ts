/**
 * A front such as nginx or HAProxy forwards all clients from one address, and names each client in a first line (PROXY
 * protocol, version 1). The line decides only which limit a handshake counts against, and which address is shown
 * (mesh/README.md#proxies-and-fronts).
 */

import { latin1Decode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Ip, isLoopback, isPrivate, parseIp, unmapped } from "../../base/ip.ts";
import { MemberAddresses } from "./member-addresses.ts";

const lineBytesMax = 107;

/**
 * Parses the PROXY protocol line at the start of a connection's first bytes; undefined if there is none.
 * Fronts send the line in one piece, and no TLS record begins like it.
 */
export function readProxyLine(
  bytes: Uint8Array,
): { readonly client: Ip | undefined; readonly rest: Uint8Array } | undefined {
  const text = latin1Decode(bytes.subarray(0, lineBytesMax));
  const [line, address = ""] = /^PROXY (?:TCP[46] (\S+)|UNKNOWN).*\r\n/.exec(text) ?? [];
  const client = parseIp(address);
  return line === undefined ? undefined : { client: client && unmapped(client), rest: bytes.subarray(line.length) };
}

/**
 * The source addresses whose PROXY protocol line is believed. If every source were believed, a stranger on the internet
 * could get a fresh rate limit for each client address that it invents.
 */
export class Fronts {
  readonly #proven: MemberAddresses;

  constructor(isMember: (peer: PeerKey) => boolean) {
    this.#proven = new MemberAddresses(isMember);
  }

  /** Whether the PROXY line from `host` is believed. `local` is our own address on the connection. */
  has(host: string, local: string | undefined): boolean {
    const isNear = host === local || isLoopback(host) || isPrivate(host);
    return isNear || this.#proven.has(host);
  }

  /** Records that a member connected through the front at `host`, whose PROXY lines are believed from now on. */
  add(peer: PeerKey, host: string): void {
    this.#proven.add(peer, host);
  }
}
