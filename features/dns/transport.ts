/** The interface between the DNS server and its sockets. `socket-transport.ts` implements it for a real host. */
import type { TableSpec } from "../../host/kernel/state.ts";
import type { NetnsIdentity } from "../../host/netns.ts";
import type { Via } from "./upstream.ts";

/** A query from a client, and the function that sends the response back. */
export interface Asked {
  readonly query: Buffer;
  readonly isStream: boolean;
  /** The client's source address, or its Docker sandbox id if the query arrived inside the container's namespace. */
  readonly client: string;
  readonly isInSandbox?: true;
  readonly send: (response: Uint8Array) => void;
}

export interface Listening {
  /** The addresses on which the server listens. */
  readonly addresses: readonly string[];
  /** The error message for each address on which the server cannot listen. */
  readonly failures: Readonly<Record<string, string>>;
}

/** The server, as its transport sees it. */
export interface QueryHandler {
  /** Answers or drops a query. Never throws. */
  take(asked: Asked): void;
  /** Whether the address is in the mesh's range, in which a client cannot forge its source address. */
  isOfMesh(address: string): boolean;
}

export interface DnsTransport {
  /** Takes over the previous router's sockets. Call it before the first `listen`. */
  begin(): void;
  /** Closes all sockets. New queries wait in them for the next router, unless the datapath process exits too. */
  end(): void;
  /** Listens on exactly these addresses. Another call retries those that failed. */
  listen(addresses: readonly string[]): Listening;
  /** Sends copies of the sockets to a new datapath process, which keeps them open while the router restarts. */
  depositSockets(): void;
  /**
   * Listens in a container's network namespace, and returns the nftables tables that divert the container's queries.
   * The caller must install them. Do not call this method while a call of `stopIn` is pending.
   * @param id the container's sandbox id, from `sandboxOf`
   * @throws the system's error if a socket cannot be opened
   */
  serveIn(id: string, netns: string, identity: NetnsIdentity): readonly TableSpec[];
  stopIn(id: string): Promise<void>;
  isServingIn(id: string): boolean;
  /** Passes a query to the handler: at once, or later if the server is busy. It may be dropped under a flood. */
  admit(asked: Asked): void;
  /** Forwards a query. Resolves with undefined if no server responded in time, or the client has too many pending. */
  forward(asked: Asked, via: Omit<Via, "sandbox">): Promise<Buffer | undefined>;
  /** The host's own upstream servers. */
  upstreamServers(): readonly string[];
}
