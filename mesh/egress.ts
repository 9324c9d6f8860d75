/** Lets dials use another egress interface than the kernel would choose. features/uplinks/ implements it. */
import type { Socket } from "node:net";

export interface Egress {
  /**
   * Returns an unconnected socket for dialling this IP address. The caller must connect it in the same iteration of the
   * event loop. May throw.
   */
  socketFor(address: string): Socket;
  /** Resolves a name or address to addresses, best first. Undefined if the system's resolver and routes suffice. */
  lookup(host: string): Promise<readonly string[]> | undefined;
}
