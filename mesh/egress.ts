/** Lets dials take another egress interface (features/uplinks/) or address (router/network/nat64.ts). */
import type { Socket } from "node:net";

export interface Egress {
  /**
   * Returns an unconnected socket for dialling this IP address. The caller must connect it in the same iteration of the
   * event loop. May throw.
   */
  socketFor(address: string): Socket;
  /** Resolves a name or address to addresses, best first. Undefined if the system's resolver and routes suffice. */
  lookup(host: string): Promise<readonly string[]> | undefined;
  /** Absent if every socket has the peer's own address as its other end. */
  readonly translation?: AddressTranslation;
}

/** Maps between peers' addresses and those of this host's sockets, as a NAT64 needs. Other texts pass unchanged. */
export interface AddressTranslation {
  /** Returns the address to which a socket must connect to reach `address`. */
  outgoing(address: string): string;
  /** Returns the real address of the host that a socket sees at `address`. */
  incoming(address: string): string;
}
