/** Puts service addresses in place of the replicas' addresses in one DNS response (features/services/README.md#dns). */
import type { PeerKey } from "../../base/host-id.ts";
import type { NameRecord, VisibleNames } from "../dns/name-index.ts";
import type { NamesOverlay } from "../dns/responder.ts";
import type { ServiceClients } from "./clients.ts";
import type { ServiceTable, VirtualService } from "./service-table.ts";

export interface ServiceNamesDeps {
  readonly self: PeerKey;
  readonly clients: ServiceClients;
  networkName(network: number): string | undefined;
  /** Whether an admin has confined the host that introduced the service to separate networks. */
  isOfConfinedHost(service: VirtualService): boolean;
}

/** The services as the sender of one query sees them. */
export class ServiceNames implements NamesOverlay {
  isUsed = false;
  prepare: (() => Promise<void>) | undefined;
  readonly #table: ServiceTable;
  readonly #port: string | undefined;
  readonly #networks: readonly number[];
  readonly #deps: ServiceNamesDeps;

  /**
   * @param port the sender's port, or undefined if the sender is not a container of this host
   * @param networks the sender's networks in search order
   */
  constructor(table: ServiceTable, port: string | undefined, networks: readonly number[], deps: ServiceNamesDeps) {
    this.#table = table;
    this.#port = port;
    this.#networks = networks;
    this.#deps = deps;
  }

  over(names: VisibleNames): VisibleNames {
    return {
      ...names,
      named: (name) => {
        const records = names.named(name);
        return this.#translated(records ?? [], () => this.#first(() => name)) ?? records;
      },
      outside: (name, domain) => {
        const records = names.outside(name, domain);
        return this.#translated(records, () => this.#retiredOutside(name, domain)) ?? records;
      },
      isOwn: (address) => this.#at(address) !== undefined || names.isOwn(address),
      at: (address) => {
        const service = this.#at(address);
        return service === undefined ? names.at(address) : [service.name];
      },
    };
  }

  /**
   * Returns the records with the service's address in place of their own, or undefined if they stay as they are.
   * @param findRetired is asked only if none of the sender's networks has the name, so a retired service hides nothing
   */
  #translated(records: readonly NameRecord[], findRetired: () => VirtualService | undefined) {
    const [first] = records;
    if (first?.isTask) return undefined;
    const service = first === undefined ? findRetired() : this.#table.named(first);
    if (service === undefined) return undefined;
    this.isUsed = true;
    const { network, name, address, isRetired } = service;
    const port = this.#port;
    const isOrdinaryName = isRetired && records.some(({ addresses }) => addresses.length > 0);
    if (port === undefined || address === undefined || isOrdinaryName) return undefined;
    const { clients, self } = this.#deps;
    if (clients.needsPreparing(port, address)) this.prepare = () => clients.prepare(port);
    if (!clients.gets(port, address)) return undefined;
    clients.noteHolder(port, address);
    const standIn: NameRecord = { host: self, owner: "", network, name, level: "other", isAway: false, addresses: [] };
    // Keep the replicas' records, because they have the ports for SRV queries.
    return (first === undefined ? [standIn] : records).map((record) => ({ ...record, addresses: [address] }));
  }

  /** Finds a retired service by a name with a dot, or by `NAME.NETWORK`, which must not hide a public name unduly. */
  #retiredOutside(name: string, domain: string): VirtualService | undefined {
    const qualified = this.#first((network) => {
      const suffix = `.${this.#deps.networkName(network)?.toLowerCase() ?? ""}`;
      return name.endsWith(suffix) ? `${name.slice(0, -suffix.length)}.${domain}` : "";
    });
    const service = this.#first(() => name) ?? qualified;
    return service?.isRetired && !this.#deps.isOfConfinedHost(service) ? service : undefined;
  }

  /** Returns the service on the first of the sender's networks that has one with the name that `nameOn` gives. */
  #first(nameOn: (network: number) => string): VirtualService | undefined {
    return this.#networks.flatMap((network) => this.#table.named({ network, name: nameOn(network) }) ?? [])[0];
  }

  #at(address: string): VirtualService | undefined {
    const service = this.#table.at(address);
    if (service === undefined || !this.#networks.includes(service.network)) return undefined;
    this.isUsed = true;
    return service;
  }
}
