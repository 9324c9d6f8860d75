/** Puts the DNS server together, and gives it the places to listen at. */

import { randomBytes } from "node:crypto";
import type { PeerKey } from "../../base/host-id.ts";
import { type Prefix, prefixContains } from "../../base/ip.ts";
import { type Random, seededRandom, shuffled } from "../../base/random.ts";
import { resolvConf } from "../../host/resolv-conf.ts";
import { answerTo, withoutDomain, type Zone } from "./answer.ts";
import type { Clients } from "./clients.ts";
import { type IndexDeps, NameIndex } from "./name-index.ts";
import { Responder } from "./responder.ts";
import { divertQuestions, listenIn } from "./sandbox.ts";
import { DnsServer, type Listening } from "./server.ts";
import { Upstream } from "./upstream.ts";

interface ServiceDeps extends Pick<IndexDeps, "networkName"> {
  /** Answers had names of these hosts, which are in random order. */
  readonly onUse: (hosts: readonly PeerKey[]) => void;
  readonly clients: () => Clients;
}

const reportUseEveryMs = 1_000;

export class NameService {
  readonly index: NameIndex;
  readonly #zone: Zone;
  readonly #server: DnsServer;
  readonly #upstream = new Upstream(resolvConf, (address): boolean => this.#server.isAt(address));
  /** For each container whose questions are answered in its namespace: the function that ends that. */
  readonly #sandboxes = new Map<string, () => void>();
  #ranges: readonly Prefix[] = [];
  listening: Listening = { addresses: [], failures: {} };

  constructor(zone: Zone, { onUse, clients, networkName }: ServiceDeps) {
    this.#zone = zone;
    const isOfMesh = (address: string) => this.#ranges.some((range) => prefixContains(range, address));
    const random = systemOrder();
    this.index = new NameIndex({ isOwn: isOfMesh, networkName });
    const responder = new Responder(this.index, zone, random);
    responder.onUse = useReporter(onUse, random);
    this.#server = new DnsServer(responder, this.#upstream, isOfMesh, clients);
  }

  get state() {
    const upstream = this.listening.addresses.length === 0 ? [] : this.#upstream.servers;
    return { ...this.listening, counts: { ...this.#server.counts }, upstream };
  }

  get localNames(): DnsServer["localNames"] {
    return this.#server.localNames;
  }

  /** The addresses of a name, IPv4 first, for a client on these networks. `sandbox`: that of a Docker container of this host. */
  lookUp(name: string, networks: readonly number[], sandbox = ""): readonly string[] {
    const local = this.localNames.of(sandbox)?.(withoutDomain(name.toLowerCase(), this.#zone));
    if (local !== undefined && local !== "link") return local;
    return (["A", "AAAA"] as const).flatMap((type) =>
      (answerTo({ name, type }, this.index.seenFrom(networks), this.#zone, seededRandom(0))?.answers ?? [])
        .flatMap((answer) => (answer.type === type ? answer.data : []))
        .toSorted(),
    );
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

  stopIn(id: string): void {
    this.#sandboxes.get(id)?.();
    this.#sandboxes.delete(id);
    this.#server.setSandbox(id, undefined);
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
function useReporter(take: ServiceDeps["onUse"], random: Random): (hosts: Iterable<PeerKey>) => void {
  const used = new Set<PeerKey>();
  let isPausing = false;
  const report = () => {
    isPausing = used.size > 0;
    if (!isPausing) return;
    setTimeout(report, reportUseEveryMs).unref();
    take(shuffled(random, [...used]));
    used.clear();
  };
  return (hosts) => {
    for (const host of hosts) used.add(host);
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
