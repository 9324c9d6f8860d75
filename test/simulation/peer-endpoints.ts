/**
 * Where a datapath twin sends the datagrams for one peer, as in datapath/native/nat/endpoint.h. The router configures an endpoint,
 * which is wrong for a peer behind a NAT and old for one that has moved. A candidate replaces it when only the candidate answers.
 */
import type { Endpoint } from "../../base/address.ts";

const candidatesMax = 8;

export class PeerEndpoints {
  /** Undefined: the peer is reached through relays only. */
  inUse: Endpoint | undefined;
  /** Our endpoint as the peer sees it. */
  observed: Endpoint | undefined;
  #configured: Endpoint | undefined;
  /** The newest first. */
  #learned: readonly Endpoint[] = [];

  /** The endpoint in use, if it is not the configured one. */
  get discovered(): Endpoint | undefined {
    return isSame(this.inUse, this.#configured) ? undefined : this.inUse;
  }

  /** The endpoints to probe while the one in use does not answer. */
  get candidates(): readonly Endpoint[] {
    const learned = this.#learned.filter((endpoint) => !isSame(endpoint, this.#configured));
    return [...learned, ...(this.#configured ? [this.#configured] : [])].filter((other) => !isSame(other, this.inUse));
  }

  /** The router has no proof that the peer is there, so its endpoint replaces only one that does not answer. */
  configure(configured: Endpoint | undefined, isAnswered: boolean): void {
    if (isSame(configured, this.#configured)) return;
    this.#configured = configured;
    if (!isAnswered) this.use(configured);
  }

  /** An authenticated datagram came from there, or the peer listed it in a hole punch. */
  learn(endpoint: Endpoint): void {
    if (isSame(endpoint, this.inUse) || isSame(endpoint, this.#learned[0])) return;
    this.#learned = [endpoint, ...this.#learned.filter((other) => !isSame(other, endpoint))].slice(0, candidatesMax);
  }

  /** The former endpoint stays a candidate, because the peer may return to it. */
  use(endpoint: Endpoint | undefined): void {
    const former = this.inUse;
    this.inUse = endpoint;
    if (former) this.learn(former);
  }
}

function isSame(a: Endpoint | undefined, b: Endpoint | undefined): boolean {
  return a?.host === b?.host && a?.port === b?.port;
}
