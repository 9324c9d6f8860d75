/** Puts the DNS server together, and gives it pages of names, its clients, and the places to listen at. */

import { randomBytes } from "node:crypto";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { type Random, shuffled } from "../../base/random.ts";
import { resolvConf } from "../../host/resolv-conf.ts";
import type { Zone } from "./answer.ts";
import type { Clients } from "./clients.ts";
import { Directory } from "./directory.ts";
import type { Registration } from "./registration.ts";
import { Responder } from "./responder.ts";
import { divertQuestions, listenIn } from "./sandbox.ts";
import { DnsServer, type Listening } from "./server.ts";
import { Upstream } from "./upstream.ts";

export interface Page {
  readonly registrations: readonly Registration[];
  /** Its host is unreachable. */
  readonly isAway: boolean;
}

/** Answers came from these pages, which are in random order. */
type OnUse = (pages: readonly string[]) => void;

const reportUseEveryMs = 1_000;

export class NameService {
  readonly directory: Directory;
  readonly #server: DnsServer;
  readonly #upstream = new Upstream(resolvConf, (address): boolean => this.#server.isAt(address));
  readonly #pages = new Map<string, Page>();
  /** For each container whose questions are answered in its namespace: the function that ends that. */
  readonly #sandboxes = new Map<string, () => void>();
  #ranges: readonly Prefix[] = [];
  listening: Listening = { addresses: [], failures: {} };

  constructor(zone: Zone, onUse: OnUse) {
    const isOfMesh = (address: string) => this.#ranges.some((range) => prefixContains(range, address));
    const random = systemOrder();
    this.directory = new Directory(isOfMesh);
    const responder = new Responder(this.directory, zone, random);
    responder.onUse = useReporter(onUse, random);
    this.#server = new DnsServer(responder, this.#upstream, isOfMesh);
  }

  get state() {
    const upstream = this.listening.addresses.length === 0 ? [] : this.#upstream.servers;
    return { ...this.listening, counts: { ...this.#server.counts }, upstream };
  }

  get pages(): ReadonlyMap<string, Page> {
    return this.#pages;
  }

  get clients(): Clients {
    return this.#server.clients;
  }

  setClients(clients: Clients): void {
    if (clients === this.#server.clients) return;
    this.#server.clients = clients;
    this.directory.nameNetworks(clients.subnets);
  }

  /**
   * Answers a container's questions in its namespace. `id`: its `Attachment.sandbox`. Calls must not overlap.
   * @throws if the kernel refuses
   */
  async serveIn(id: string, netns: string): Promise<void> {
    if (this.#sandboxes.has(id)) return;
    this.#server.setSandbox(id, listenIn(netns));
    try {
      this.#sandboxes.set(id, await divertQuestions(netns));
    } catch (error) {
      this.stopIn(id);
      throw error;
    }
  }

  /** Names that Docker's resolver answers for this container, although the mesh may have them. In lower case. */
  setLocalNames(id: string, names: readonly string[]): void {
    this.#server.setLocalNames(id, names);
  }

  stopIn(id: string): void {
    this.#sandboxes.get(id)?.();
    this.#sandboxes.delete(id);
    this.#server.setSandbox(id, undefined);
  }

  /** Replaces a page; undefined removes it. */
  set(name: string, page: Page | undefined): void {
    const before = this.#pages.get(name);
    if (before?.registrations === page?.registrations && before?.isAway === page?.isAway) return;
    if (page === undefined) this.#pages.delete(name);
    else this.#pages.set(name, page);
    this.directory.set(name, page?.registrations ?? [], page?.isAway ?? false);
  }

  /**
   * Resolves when `listening` has the result. Call it regularly to retry failed addresses. `ranges`: the mesh's, such as
   * `10.32.0.0/12`; the names of other addresses are not served.
   */
  async listen(addresses: readonly string[], ranges: readonly Prefix[]): Promise<void> {
    this.#ranges = ranges;
    this.listening = await this.#server.listen(addresses);
  }

  end(): void {
    for (const id of this.#sandboxes.keys()) this.stopIn(id);
    void this.listen([], []);
  }
}

/** Reports the first use at once, and further ones together. */
function useReporter(take: OnUse, random: Random): (pages: Iterable<string>) => void {
  const used = new Set<string>();
  let isPausing = false;
  const report = () => {
    isPausing = used.size > 0;
    if (!isPausing) return;
    setTimeout(report, reportUseEveryMs).unref();
    take(shuffled(random, [...used]));
    used.clear();
  };
  return (pages) => {
    for (const page of pages) used.add(page);
    if (!isPausing) report();
  };
}

/** Random bytes for shuffling records, drawn in advance because each draw is slow. */
function systemOrder(): Random {
  let drawn = Buffer.alloc(0);
  const bytes = (length: number) => {
    if (drawn.length < length) drawn = randomBytes(Math.max(length, 4_096));
    const taken = drawn.subarray(0, length);
    drawn = drawn.subarray(length);
    return taken;
  };
  return { bytes, uint32: () => bytes(4).readUInt32BE() };
}
