/**
 * Lets an IPv6-only host reach IPv4 hosts through its network's NAT64 (docs/design/paths.md#nat64).
 *
 * Addresses are translated only at the router's edges: in the sockets of control connections, and in the messages to
 * and from the datapath process. The rest of the router, and all other hosts, see the peers' real IPv4 addresses.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Cidr, cidrContains, type Endpoint, parseIpv4 } from "../../base/address.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import type { Prefix } from "../../base/ip.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { extracted, synthesized } from "../../base/nat64.ts";
import type { Millis } from "../../base/time.ts";
import type { FromProcess, PeerEntry, ToProcess } from "../../datapath/process-messages.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { coalesced } from "../../host/serialize.ts";
import { discoverNat64Prefix, isIpv6Only } from "../../host/underlay/nat64.ts";
import { ownNetworks } from "../../host/underlay/route.ts";

/** How long a launch waits for the name server, so that the first dials usually have the prefix. */
const launchWaitMs: Millis = 2_000;
/** The time between two queries while no prefix is known, and while one is. A change of the network causes one at once. */
const searchEveryMs: Millis = 10_000;
const refreshEveryMs: Millis = 600_000;

export class Nat64 implements Feature {
  readonly name = "NAT64";
  readonly tasks = [{ everyMs: searchEveryMs, run: async () => this.#discoverIfDue() }];
  readonly #report: (event: EventOutput) => void;
  readonly #start: () => Promise<void>;
  readonly #watchers: (() => void)[] = [];
  #isIpv6Only = false;
  #prefix: Prefix | undefined;
  /** The IPv4 networks to which the host has routes although it has no default route. They need no translation. */
  #routed: readonly Cidr[] = [];
  #askedAt: Millis = 0;
  /** Whether an IPv4 address was needed since the last query. A mesh that has only IPv6 causes no repeated queries. */
  #isWanted = false;
  /** The peers of the datapath process by short id, each with the address that the process has for it. */
  readonly #peers = new Map<number, { readonly entry: PeerEntry; readonly told: string | undefined }>();

  constructor(
    { kernel, controllers }: Pick<FeatureContext, "kernel" | "controllers">,
    report: (event: EventOutput) => void,
  ) {
    this.#report = report;
    const controller = controllers.add({
      name: "the check of which IP families this host can use",
      warningKind: "connections",
      enforces: [],
      inputs: { host: kernel.changes(({ host }) => host) },
      pauseMs: 2_000,
      apply: () => this.#readRoutes(),
    });
    this.#start = () => controller.start();
  }

  async begin(): Promise<void> {
    await this.#start();
    if (this.#isIpv6Only) await Promise.race([this.#discover(), sleep(launchWaitMs, undefined, { ref: false })]);
  }

  statusLine(): string | undefined {
    return this.#prefix && `this host reaches IPv4 hosts through ${this.#prefix}`;
  }

  /** Calls `changed` whenever the translation of some addresses has changed. */
  watch(changed: () => void): void {
    this.#watchers.push(changed);
  }

  /** Returns the address to which this host's sockets must send to reach `address`. */
  outgoing(address: string): string {
    const ipv4 = this.#isIpv6Only ? parseIpv4(address) : undefined;
    if (ipv4 === undefined || this.#routed.some((network) => cidrContains(network, ipv4))) return address;
    this.#isWanted = true;
    return this.#prefix ? synthesized(this.#prefix, address) : address;
  }

  /** Returns the real address of the host that this host's sockets see at `address`. */
  incoming(address: string): string {
    return this.#prefix ? extracted(this.#prefix, address) : address;
  }

  /** Translates the peers' addresses in a message to the datapath process. */
  toProcess(message: ToProcess): ToProcess {
    const translate = (host: string) => this.outgoing(host);
    if (message.kind === "probe") return withHost(message, translate);
    if (message.kind !== "peers") return message;
    for (const shortId of message.remove) this.#peers.delete(shortId);
    const set = message.set.map((entry) => {
      const translated = withHost(entry, translate);
      this.#peers.set(entry.shortId, { entry, told: translated.endpoint?.host });
      return translated;
    });
    return { ...message, set };
  }

  /** Restores the peers' real addresses in a message from the datapath process. */
  fromProcess(message: FromProcess): FromProcess {
    const restore = <Item extends HasEndpoint>(item: Item) => withHost(item, (host) => this.incoming(host));
    if (message.kind === "state") {
      this.#peers.clear();
      for (const entry of message.peers)
        this.#peers.set(entry.shortId, { entry: restore(entry), told: entry.endpoint?.host });
      return { ...message, peers: message.peers.map(restore) };
    }
    if (this.#prefix === undefined) return message;
    if (message.kind === "probe" || message.kind === "endpoint-changed") return restore(message);
    if (message.kind !== "counters") return message;
    const peers = message.peers.map((peer) => ({
      ...restore(peer),
      paths: peer.paths.map(restore),
      ...(peer.silentAddresses && { silentAddresses: peer.silentAddresses.map(restore) }),
    }));
    return { ...message, peers };
  }

  /** Returns the peers for which the datapath process has an address from before the last change of the translation. */
  outdatedPeers(): readonly PeerEntry[] {
    return [...this.#peers.values()].flatMap(({ entry, told }) =>
      entry.endpoint && this.outgoing(entry.endpoint.host) !== told ? entry : [],
    );
  }

  /** The query runs in the background, because the barrier must not wait for a name server. */
  async #readRoutes(): Promise<void> {
    this.#isIpv6Only = await isIpv6Only();
    this.#routed = this.#isIpv6Only ? await ownNetworks() : [];
    if (this.#isIpv6Only) void this.#discover();
    else this.#use(undefined);
  }

  #discoverIfDue(): void {
    const isDue = this.#prefix ? performance.now() - this.#askedAt >= refreshEveryMs : this.#isWanted;
    if (this.#isIpv6Only && isDue) void this.#discover();
  }

  readonly #discover = coalesced(async () => {
    this.#askedAt = performance.now();
    this.#isWanted = false;
    const prefix = await discoverNat64Prefix().catch(fallBackTo(this.#prefix, "nat64-keeps-its-last-prefix"));
    this.#use(this.#isIpv6Only ? prefix : undefined);
  });

  #use(prefix: Prefix | undefined): void {
    if (prefix === this.#prefix) return;
    this.#prefix = prefix;
    this.#report(event("info", "nat64-prefix", { prefix: prefix ?? "none" }));
    for (const changed of this.#watchers) changed();
  }
}

interface HasEndpoint {
  readonly endpoint?: Endpoint | undefined;
}

function withHost<Item extends HasEndpoint>(item: Item, translate: (host: string) => string): Item {
  const { endpoint } = item;
  return endpoint ? { ...item, endpoint: { ...endpoint, host: translate(endpoint.host) } } : item;
}
