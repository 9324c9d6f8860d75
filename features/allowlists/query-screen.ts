/** Decides which DNS queries of a container with an allowlist get an answer, and reports the refused names. */
import type { Clock, Millis } from "../../base/time.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { AppliedAllowlist } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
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
  /** Returns the lists that apply to the row's container. */
  listsOf(row: EndpointRow): readonly AppliedAllowlist[];
  /** @param lists those that deny the name */
  refusedName(row: EndpointRow, name: string, lists: readonly AppliedAllowlist[]): void;
}

/** The upper bound on the time for which a DNS query waits in socket buffers and queues. */
const queuedMs: Millis = 5_000;

export class AllowlistScreen implements QueryScreen {
  readonly #deps: ScreenDeps;
  readonly #hasEnded: (address: string) => boolean;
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

  permits({ hostInterface }: Attachment, name: string | undefined, isOfMesh: boolean): boolean {
    const row = this.#deps.endpoints.get(hostInterface);
    if (row === undefined) return false;
    const lists = this.#deps.listsOf(row);
    if (name === undefined) return lists.length === 0;
    // A network's containers find each other without entries. Such a query never leaves the host (`mayForward`).
    const isLocal = isOfMesh || !name.includes(".");
    const denying = lists.filter((list) => !(isLocal && list.scope !== "container") && !this.#isListed(list, name));
    if (denying.length > 0) this.#deps.refusedName(row, name, denying);
    return denying.length === 0;
  }

  /**
   * Whether the query may go to an upstream server. An allowlist entry without a dot names a container, so if the mesh
   * has no container of that name, no upstream server may supply an address for it.
   */
  mayForward({ hostInterface }: Attachment, name: string): boolean {
    const row = this.#deps.endpoints.get(hostInterface);
    const lists = row === undefined ? [] : this.#deps.listsOf(row);
    return lists.every((list) => name.includes(".") && this.#isListed(list, name));
  }

  #isListed({ entries }: AppliedAllowlist, name: string): boolean {
    return entriesFor(entries, name, this.#deps.domain).length > 0;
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
}
