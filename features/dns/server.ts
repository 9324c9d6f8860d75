/**
 * The DNS server: decides how each query is answered. Its transport owns the sockets. An exception fails only the query
 * that caused it.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { type Random, seededRandom, shuffled } from "../../base/random.ts";
import type { Clock } from "../../base/time.ts";
import { type Attachment, sandboxOf } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { answerTo, withoutDomain, type Zone } from "./answer.ts";
import { ClientQuota } from "./client-quota.ts";
import { type ClientRow, type DnsClients, networksOf } from "./clients.ts";
import { LocalNames } from "./local-names.ts";
import { type IndexDeps, NameIndex } from "./name-index.ts";
import { isPlainQuery, queriedHostName, queriedName } from "./query.ts";
import { addressesIn, hasAnswers } from "./records.ts";
import type { ResolvedNames } from "./resolved-names.ts";
import { failure, type NamesOverlay, noSuchName, Responder } from "./responder.ts";
import type { Asked, DnsTransport, QueryHandler } from "./transport.ts";
import { isRefusal } from "./upstream.ts";

/** Counts of queries by result. */
interface QueryCounts {
  /** Answered from the mesh's names. */
  answered: number;
  /** Queries for names that do not exist, or that the client may not resolve. */
  unknown: number;
  forwarded: number;
  /** Queries that no upstream server answered, or that all upstream servers refused. */
  failed: number;
}

/** The parts of other features that take part in answering a query. */
export interface QueryHooks {
  screen(): QueryScreen;
  /** Called when a container gets a response with at least one answer. `name` is in lower case. */
  resolved(receiver: Attachment, name: string): void;
  /** Returns the DNS servers of Kubernetes clusters, by zone. */
  resolvers(): ReadonlyMap<string, string>;
  /** Returns the services as a sender sees them. `port` is undefined unless the sender is a container of this host. */
  services(port: string | undefined, networks: readonly number[]): NamesOverlay | undefined;
  /**
   * A response to a container waits for both, so that their rules can permit its addresses first. Each returns
   * undefined if there is nothing to wait for. If one rejects, the client gets SERVFAIL.
   */
  awaitAllowlist(receiver: Attachment): Promise<void> | undefined;
  awaitPolicies(receiver: Attachment): Promise<void> | undefined;
}

interface Deps extends Pick<IndexDeps, "networkName">, Pick<QueryHandler, "isOfMesh"> {
  readonly clock: Pick<Clock, "after">;
  readonly random: Random;
  readonly hooks: QueryHooks;
  readonly openTransport: (handler: QueryHandler) => DnsTransport;
  /** Called with the hosts whose name records were used in recent responses, in random order. */
  readonly onUse: (hosts: readonly PeerKey[]) => void;
  readonly clients: () => DnsClients;
  readonly resolvedNames: ResolvedNames;
}

/** Decides which queries get an answer at all. */
export interface QueryScreen {
  /**
   * Whether the container may resolve the name.
   * @param name in lower case, or undefined if it is not a valid host name
   * @param isOfMesh whether the server answers the query from the mesh's names
   */
  permits(sender: Attachment, name: string | undefined, isOfMesh: boolean): boolean;
  /** Whether a permitted query that the mesh cannot answer may be forwarded to an upstream server. */
  mayForward(sender: Attachment, name: string): boolean;
  /**
   * Whether a query from a mesh address that no container has may come from a container that has just stopped. The
   * server does not forward the query in that case.
   */
  isUnattributable(client: string): boolean;
}

const reportUseEveryMs = 1_000;
/** The maximum number of queries, of all containers together, that wait for the rules of a service address. */
const waitingForServicesMax = 1_024;

export class DnsServer {
  readonly counts: QueryCounts = { answered: 0, unknown: 0, forwarded: 0, failed: 0 };
  readonly localNames: LocalNames;
  readonly index: NameIndex;
  readonly resolvedNames: ResolvedNames;
  readonly transport: DnsTransport;
  readonly #zone: Zone;
  readonly #deps: Deps;
  readonly #responder: Responder;
  readonly #waitingForServices = new ClientQuota(waitingForServicesMax);

  constructor(zone: Zone, deps: Deps) {
    const { isOfMesh, networkName } = deps;
    this.#zone = zone;
    this.#deps = deps;
    this.resolvedNames = deps.resolvedNames;
    this.localNames = new LocalNames(deps.clock);
    this.index = new NameIndex({ isOwn: isOfMesh, networkName });
    // A seeded generator suffices, because the order of records is no secret. The system's generator is slow per call.
    const random = seededRandom(deps.random.uint32());
    this.#responder = new Responder(this.index, zone, random, useReporter(deps, random));
    this.transport = deps.openTransport({ take: (asked) => this.#take(asked), isOfMesh });
  }

  /**
   * Returns the addresses of a name, IPv4 first, for a client on these networks.
   * @param sandbox the client's sandbox id, if the client is a Docker container of this host
   */
  lookUp(name: string, networks: readonly number[], sandbox = ""): readonly string[] {
    const local = this.localNames.of(sandbox)?.(withoutDomain(name.toLowerCase(), this.#zone));
    if (local !== undefined && local !== "link") return local;
    return (["A", "AAAA"] as const).flatMap((type) =>
      (answerTo({ name, type }, this.index.seenFrom(networks), this.#zone, seededRandom(0))?.answers ?? [])
        .flatMap((answer) => (answer.type === type ? answer.data : []))
        .toSorted(),
    );
  }

  #take(asked: Asked): void {
    this.#answer(asked).catch(() => this.counts.failed++);
  }

  async #answer(asked: Asked, hasWaited = false): Promise<void> {
    const { query, isStream, client, send } = asked;
    const { hooks } = this.#deps;
    const isSandbox = this.transport.isServingIn(client);
    const clients = this.#deps.clients();
    // Drop the query if its container was detached while the query was queued.
    if (isSandbox ? !clients.containers.has(client) : asked.isInSandbox) return;
    const row = isSandbox ? clients.sandboxes.get(client) : clients.addresses.get(client);
    const networks = networksOf(clients, client);
    const services = hooks.services(row?.hostInterface, networks);
    let response = this.#responder.respond(query, isStream, networks, services);
    if (response.kind === "ignore") return;
    const isPlain = isPlainQuery(query);
    const name = isPlain ? queriedHostName(query) : undefined;
    if (row !== undefined && isPlain && !hooks.screen().permits(row, name, response.kind === "answer")) {
      this.counts.unknown++;
      return send(noSuchName(query));
    }
    const sandboxId = isSandbox ? client : sandboxOf(row ?? {});
    const prepare = hasWaited ? undefined : services?.prepare;
    if (sandboxId !== undefined && (response.kind === "answer" || prepare !== undefined)) {
      const lookUp = this.localNames.of(sandboxId);
      // Wait until Docker has reported the container's own networks. If it does not, drop the query: the client
      // retries.
      if (lookUp === undefined)
        return (await this.localNames.areReported(sandboxId)) ? this.transport.admit(asked) : undefined;
      if (response.kind === "answer" && response.isName)
        response = this.#responder.respondLocally(query, isStream, lookUp) ?? response;
    }
    if (prepare !== undefined) return this.#answerAfter(prepare, asked);
    if (response.kind === "ignore") return;
    if (response.kind === "answer") {
      this.counts[response.isName ? "answered" : "unknown"]++;
      return this.#deliver(asked, row, name, response.bytes);
    }
    if (row === undefined && this.#deps.isOfMesh(client) && hooks.screen().isUnattributable(client)) return;
    const forwarded = await this.#forward(asked, clients.addresses.get(client), networks);
    if (forwarded !== undefined && !isRefusal(forwarded)) {
      this.counts.forwarded++;
      const answer = addressesIn(forwarded);
      // Record the addresses only if the container still exists. It may have stopped while the query was forwarded.
      if (
        row !== undefined &&
        name !== undefined &&
        answer.addresses.length > 0 &&
        this.#deps.clients().containers.has(client)
      )
        this.resolvedNames.record(row, { name, ...answer });
      return this.#deliver(asked, row, name, forwarded);
    }
    this.counts[response.otherwise === undefined ? "failed" : "unknown"]++;
    send(response.otherwise ?? forwarded ?? failure(query));
  }

  /** Answers the query again when `prepare` has finished. Drops it if its sender has too many waiting queries. */
  async #answerAfter(prepare: () => Promise<void>, asked: Asked): Promise<void> {
    const leave = this.#waitingForServices.take(asked.client);
    if (leave === undefined) return;
    await prepare().finally(leave);
    return this.#answer(asked, true);
  }

  async #deliver(
    { query, send }: Asked,
    row: Attachment | undefined,
    name: string | undefined,
    response: Uint8Array,
  ): Promise<void> {
    const { hooks } = this.#deps;
    if (row !== undefined && name !== undefined && hasAnswers(response)) hooks.resolved(row, name);
    const rules = row === undefined ? [] : [hooks.awaitAllowlist(row), hooks.awaitPolicies(row)];
    const pending = rules.filter((written) => written !== undefined);
    // Most responses have nothing to wait for, and are sent synchronously.
    if (pending.length === 0) return send(response);
    send(
      await Promise.all(pending).then(
        () => response,
        () => failure(query),
      ),
    );
  }

  #forward(asked: Asked, row: ClientRow | undefined, networks: readonly number[]) {
    const { query } = asked;
    const { hooks } = this.#deps;
    // Do not forward for a container without an egress interface, or for a pod, whose policies may deny access to the
    // cluster's DNS. A forwarded query would let data leave despite these restrictions.
    if (row?.isInternal || row?.pod !== undefined) return undefined;
    if (row !== undefined && !hooks.screen().mayForward(row, queriedName(query))) return undefined;
    const zones = networks.includes(defaultNetwork) ? [...hooks.resolvers()] : [];
    const server = zones.find(([zone]) => `.${queriedName(query)}`.endsWith(`.${zone}`))?.[1];
    return this.transport.forward(asked, { server, chosen: row?.dnsServers });
  }
}

/**
 * Returns a function that collects the hosts whose name records were used in responses, and passes them on to `onUse`:
 * the first at once, and later ones in a batch every second.
 */
function useReporter({ onUse, clock }: Deps, random: Random): (hosts: Iterable<PeerKey>) => void {
  const used = new Set<PeerKey>();
  let isPausing = false;
  const report = () => {
    isPausing = used.size > 0;
    if (!isPausing) return;
    clock.after(reportUseEveryMs, report);
    onUse(shuffled(random, [...used]));
    used.clear();
  };
  return (hosts) => {
    for (const host of hosts) used.add(host);
    if (!isPausing) report();
  };
}
