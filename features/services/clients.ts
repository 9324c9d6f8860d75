/**
 * Decides which DNS clients get service addresses, and remembers who has received one
 * (features/services/README.md#dns).
 */
import { fallBackTo } from "../../base/ignored-errors.ts";
import type { Clock, Millis } from "../../base/time.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView } from "../feature.ts";
import type { ServicesPlatform } from "./platform.ts";
import { canTranslate, type ServiceTranslation } from "./translation.ts";

interface Deps {
  readonly clock: Pick<Clock, "now">;
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly platform: Pick<ServicesPlatform, "servesDns">;
}

/** How long the result of an inspection counts. A query after that time waits for the next inspection. */
const inspectionFreshMs: Millis = 2_000;

export class ServiceClients {
  readonly #translation: ServiceTranslation;
  readonly #deps: Deps;
  /** The last inspection of each port's namespace. */
  readonly #inspected = new Map<string, { readonly at: Millis; readonly servesDns: boolean }>();
  /** The runs of `prepare` in progress, by port. */
  readonly #preparing = new Map<string, Promise<void>>();
  /** For each service address, the identities of the namespaces that may have received it. */
  readonly #holders = new Map<string, Set<string>>();

  /** @param stored the addresses that an earlier router may have given to any container that is still running */
  constructor(translation: ServiceTranslation, stored: readonly string[], deps: Deps) {
    this.#translation = translation;
    this.#deps = deps;
    for (const address of stored) this.#holders.set(address, this.#running());
    deps.endpoints.watch(({ removed }) => {
      for (const { hostInterface } of removed) this.#inspected.delete(hostInterface);
    });
  }

  /** Whether DNS gives this service address to the container with this port, as far as is known without waiting. */
  gets(port: string, address: string): boolean {
    return this.#translation.isInForce(port, address) && !this.#inspected.get(port)?.servesDns;
  }

  /** Whether `prepare` may change the result of `gets`. */
  needsPreparing(port: string, address: string): boolean {
    const row = this.#deps.endpoints.get(port);
    if (row === undefined || !canTranslate(row)) return false;
    const ageMs = this.#deps.clock.now() - (this.#inspected.get(port)?.at ?? Number.NEGATIVE_INFINITY);
    if (ageMs > inspectionFreshMs) return true;
    return !this.#translation.isInForce(port, address) && !this.#translation.hasFailed(port);
  }

  /** Brings the rules of this port's namespace up to date, and finds out whether a DNS server runs there. */
  prepare(port: string): Promise<void> {
    return this.#preparing.getOrInsertComputed(port, () =>
      this.#prepare(port).finally(() => this.#preparing.delete(port)),
    );
  }

  async #prepare(port: string): Promise<void> {
    const { endpoints, platform, clock } = this.#deps;
    await this.#translation.repair(port);
    await this.#translation.write(port);
    const netns = await this.#translation.namespaceOf(port);
    const servesDns =
      netns !== undefined &&
      (await platform.servesDns(netns).catch(fallBackTo(false, "service-client-is-checked-again")));
    if (endpoints.get(port) !== undefined) this.#inspected.set(port, { at: clock.now(), servesDns });
  }

  /** Records that the container with this port has received the address. */
  noteHolder(port: string, address: string): void {
    const identity = this.#deps.endpoints.get(port)?.inside?.identity;
    if (identity !== undefined) this.#holders.getOrInsertComputed(address, () => new Set()).add(identity);
  }

  /** Whether a running container may have received the address. O(containers) unless it has no holder left. */
  isHeld(address: string): boolean {
    const holders = this.#holders.get(address);
    return (
      holders !== undefined && this.#deps.endpoints.all().some(({ inside }) => holders.has(inside?.identity ?? ""))
    );
  }

  /** Forgets the holders that have stopped. */
  prune(): void {
    const running = this.#running();
    for (const [address, holders] of this.#holders) {
      const left = holders.intersection(running);
      if (left.size > 0) this.#holders.set(address, left);
      else this.#holders.delete(address);
    }
  }

  #running(): Set<string> {
    return new Set(this.#deps.endpoints.all().flatMap(({ inside }) => inside?.identity ?? []));
  }
}
