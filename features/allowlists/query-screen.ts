/** Decides which DNS queries of a container with an allowlist get an answer, and reports the refused names. */
import type { Clock, Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { allowlistOf } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { withoutDomain } from "../dns/answer.ts";
import type { QueryScreen } from "../dns/server.ts";
import type { EndpointsView } from "../feature.ts";
import { entriesFor } from "./permissions.ts";

export interface ScreenDeps {
  readonly clock: Pick<Clock, "now">;
  readonly endpoints: EndpointsView<EndpointRow>;
  /** The mesh's DNS domain. */
  readonly domain: string;
  /** Whether a container with an allowlist may have stopped while no router was running. */
  readonly hadAllowlists: boolean;
  refusedName(row: EndpointRow, name: string): void;
}

/** The upper bound on the time for which a DNS query waits in socket buffers and queues. */
const queuedMs: Millis = 5_000;
/** The time within which a client's resolver retries a name with all domains of its search list. */
const searchMs: Millis = 200;

export class AllowlistScreen implements QueryScreen {
  readonly #deps: ScreenDeps;
  readonly #hasEnded: (address: string) => boolean;
  readonly #lastRefused = new WeakMap<EndpointRow, { readonly name: string; readonly at: Millis }>();
  #beganAt: Millis = 0;

  /** @param hasEnded tells whether an address belonged to a container with an allowlist that has just stopped */
  constructor(deps: ScreenDeps, hasEnded: (address: string) => boolean) {
    this.#deps = deps;
    this.#hasEnded = hasEnded;
  }

  /** Call this method just before the DNS server reads the queries that were queued while the router restarted. */
  begin(): void {
    this.#beganAt = this.#deps.clock.now();
  }

  permits({ hostInterface }: Attachment, name: string | undefined): boolean {
    const { endpoints, domain } = this.#deps;
    const row = endpoints.get(hostInterface);
    const allowlist = allowlistOf(row);
    if (allowlist === undefined) return row !== undefined;
    if (row === undefined || name === undefined) return false;
    if (entriesFor(allowlist, name, domain).length > 0) return true;
    this.#report(row, withoutDomain(name, { domain }));
    return false;
  }

  /**
   * Whether the query may go to an upstream server. An allowlist entry without a dot names a container, so if the mesh
   * has no container of that name, no upstream server may supply an address for it.
   */
  mayForward({ hostInterface }: Attachment, name: string): boolean {
    return name.includes(".") || allowlistOf(this.#deps.endpoints.get(hostInterface)) === undefined;
  }

  /**
   * Whether a query from an unknown address may come from a container that had an allowlist and has just stopped. The
   * server must not forward such a query upstream, although it does so for other unknown clients, such as devices on a
   * bridged LAN.
   */
  isUnattributable(client: string): boolean {
    const { clock, hadAllowlists } = this.#deps;
    return this.#hasEnded(client) || (hadAllowlists && clock.now() - this.#beganAt < queuedMs);
  }

  /**
   * Reports a refused name, unless the user would never add it to the allowlist. That applies to reverse look-ups, and
   * to retries of a refused name with a domain of the resolver's search list appended.
   */
  #report(row: EndpointRow, name: string): void {
    const last = this.#lastRefused.get(row);
    const at = this.#deps.clock.now();
    const isExpansion = last !== undefined && name.startsWith(`${last.name}.`) && at - last.at < searchMs;
    if (isExpansion || name.endsWith(".arpa")) return;
    this.#lastRefused.set(row, { name, at });
    this.#deps.refusedName(row, name);
  }
}
