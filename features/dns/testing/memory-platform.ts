/** A DNS platform without sockets or files. A test sends the queries, and plays the upstream server. */
import type { DnsPlatform } from "../platform.ts";
import type { QueryHooks } from "../server.ts";
import type { DnsTransport, QueryHandler } from "../transport.ts";

export const noPaths = { datapathSocket: "", resolved: "" };

/** The hooks of a server without allowlists, policies or clusters. */
export const noHooks: QueryHooks = {
  screen: () => ({ permits: () => true, mayForward: () => true, isUnattributable: () => false }),
  resolved() {},
  resolvers: () => new Map(),
  services: () => undefined,
  awaitAllowlist: () => undefined,
  awaitPolicies: () => undefined,
};

export class MemoryDnsPlatform implements DnsPlatform {
  /** Responds to forwarded queries. */
  upstream = async (_query: Buffer): Promise<Buffer | undefined> => undefined;
  readonly resolved = { instance: () => undefined, searches: () => undefined, async route() {}, async unroute() {} };
  readonly ownAddresses = (): readonly string[] => [];
  readonly resolveContainer = async (id: string) => ({ id, name: id });
  readonly hasAttachments = () => false;
  readonly hasZones = async () => false;
  readonly forgetUntranslatedQueries = async () => {};
  readonly #journals: Map<string, string>;
  /** The server, while it listens. */
  #handler: QueryHandler | undefined;

  /** @param journals pass the same map to the next router's platform to model a restart */
  constructor(journals = new Map<string, string>()) {
    this.#journals = journals;
  }

  /** Sends a query by UDP from the address `client`. The promise stays pending if the query is dropped. */
  ask(client: string, query: Buffer): Promise<Uint8Array> {
    return new Promise((send) => this.#handler?.take({ query, isStream: false, client, send }));
  }

  openTransport(_paths: unknown, handler: QueryHandler): DnsTransport {
    const sandboxes = new Set<string>();
    return {
      begin() {},
      end: () => {
        this.#handler = undefined;
      },
      listen: (addresses) => {
        this.#handler = addresses.length > 0 ? handler : undefined;
        return { addresses, failures: {} };
      },
      depositSockets() {},
      serveIn(id) {
        sandboxes.add(id);
        return [];
      },
      stopIn: async (id) => void sandboxes.delete(id),
      isServingIn: (id) => sandboxes.has(id),
      admit: (asked) => handler.take(asked),
      forward: ({ query }) => this.upstream(query),
      upstreamServers: () => [],
    };
  }

  openJournals(): ReturnType<DnsPlatform["openJournals"]> {
    const journals = this.#journals;
    return {
      readAll: () => new Map(journals),
      append: (key, text) => void journals.set(key, (journals.get(key) ?? "") + text),
      replace: (key, text) => void journals.set(key, text),
      remove: (key) => void journals.delete(key),
    };
  }
}
