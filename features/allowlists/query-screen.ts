/** Decides which DNS queries of a container with an allowlist get an answer, and reports the refused names. */
import type { Clock, Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/attachment.ts";
import { allowlistOf } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { withoutDomain } from "../dns/answer.ts";
import type { QueryScreen } from "../dns/server.ts";
import type { EndpointsView } from "../feature.ts";
import { entriesFor } from "./permissions.ts";

export interface ScreenDeps {
  readonly clock: Pick<Clock, "now">;
  readonly endpoints: EndpointsView<EndpointRow>;
  /** The mesh's. */
  readonly domain: string;
  /** A container with an allowlist may have ended while no router ran. */
  readonly hadAllowlists: boolean;
  refusedName(row: EndpointRow, name: string): void;
}

/** Queries wait in sockets and queues for less than this. */
const queuedMs: Millis = 5_000;
/** A resolver tries the domains of its search list within this time. */
const searchMs: Millis = 200;

export class AllowlistScreen implements QueryScreen {
  readonly #deps: ScreenDeps;
  readonly #hasEnded: (address: string) => boolean;
  readonly #lastRefused = new WeakMap<EndpointRow, { readonly name: string; readonly at: Millis }>();
  #beganAt: Millis = 0;

  /** `hasEnded`: whether a container with an allowlist had this address a moment ago. */
  constructor(deps: ScreenDeps, hasEnded: (address: string) => boolean) {
    this.#deps = deps;
    this.#hasEnded = hasEnded;
  }

  /** Call it just before the server reads the queries that have waited for this router. */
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

  /** An entry without a dot means a container. If the mesh has none of that name, no other server may supply one. */
  mayForward({ hostInterface }: Attachment, name: string): boolean {
    return name.includes(".") || allowlistOf(this.#deps.endpoints.get(hostInterface)) === undefined;
  }

  /** A query may be read after its container's row is gone. It must not be forwarded like that of a device behind a LAN port then. */
  isUnattributable(client: string): boolean {
    const { clock, hadAllowlists } = this.#deps;
    return this.#hasEnded(client) || (hadAllowlists && clock.now() - this.#beganAt < queuedMs);
  }

  /** Leaves out the names that no user has to add: reverse look-ups, and a refused name with the domains of a search list. */
  #report(row: EndpointRow, name: string): void {
    const [last, at] = [this.#lastRefused.get(row), this.#deps.clock.now()];
    const isExpansion = last !== undefined && name.startsWith(`${last.name}.`) && at - last.at < searchMs;
    if (isExpansion || name.endsWith(".arpa")) return;
    this.#lastRefused.set(row, { name, at });
    this.#deps.refusedName(row, name);
  }
}
