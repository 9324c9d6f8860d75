/**
 * The DNS server's view of the directory. `approval.ts` decides which names of an entry count, and at which level. The records for
 * that may arrive after the name, so a host's names are read again when admins or approvals change. Whether a host is reachable only
 * orders the replicas of a name.
 */

import { apiError } from "../../api/error.ts";
import type { NamesView, RegisteredName } from "../../api/names.ts";
import { formatCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Ip, Prefix } from "../../base/ip.ts";
import { formatIpv6Prefix, ipv6Of } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import type { Millis } from "../../base/time.ts";
import type { FromProcess } from "../../datapath/process-messages.ts";
import type { Attachment } from "../../host/attachment.ts";
import { sandboxOf } from "../../host/attachment.ts";
import { dockersResolver } from "../../host/dns-ports.ts";
import type { JournalFiles } from "../../host/journal-files.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { ownAddresses } from "../../host/underlay-devices.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { DirectoryChange, DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { routeOwner } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import {
  approvalKey,
  approvedName,
  countedNames,
  lossOf,
  nameApprovals,
  needsAdmin,
  type Publisher,
  refusalOf,
} from "./approval.ts";
import { type Clients, clientsOf, networkAt, searchOrder } from "./clients.ts";
import { HeldSockets } from "./held-sockets.ts";
import type { NameRecord } from "./name-index.ts";
import { ResolvedNames } from "./resolved-names.ts";
import { RouteNames } from "./route-names.ts";
import { sendHeartbeat } from "./sandbox.ts";
import { DnsServer } from "./server.ts";

export interface NamesOptions {
  /** In lower case, without a dot at the end. */
  readonly domain: string;
  readonly ttl: number;
  /** Addresses of the DNS server. Empty: there is none. */
  readonly listenAt: readonly string[];
}

export interface NamesDeps
  extends Pick<
    FeatureContext,
    | "self"
    | "values"
    | "share"
    | "host"
    | "check"
    | "isAdmin"
    | "clusterOf"
    | "confinement"
    | "endpoints"
    | "event"
    | "clock"
  > {
  readonly mayUseNetwork: FeatureContext["mayUseNetwork"];
  ipam(): Pick<ReturnType<FeatureContext["ipam"]>, "range" | "ipv6Prefix" | "addressOwners">;
  readonly networks: Pick<Networks, "usedHere" | "find">;
  readonly directory: DirectoryView;
  /** The socket of the datapath process, which holds the server's sockets. */
  readonly datapathSocket?: string;
  /** For `ResolvedNames`. */
  readonly journals?: JournalFiles;
}

/** The names of one host in the index, and the facts about the host with which they were read. */
interface Indexed {
  readonly records: Map<DirectoryEntry, readonly NameRecord[]>;
  readonly isAway: boolean;
  readonly isAdmin: boolean;
  readonly isConfined: boolean;
}

const listenEveryMs: Millis = 2_000;
const expireEveryMs: Millis = 60_000;
/** Listing the addresses of a host with many containers takes milliseconds. */
const ownAddressesFreshMs: Millis = 5_000;

export class MeshNames {
  readonly name = "names";
  readonly warningKind = "names";
  readonly tasks: readonly Task[] = [
    { everyMs: listenEveryMs, run: async () => this.#listen() },
    { everyMs: expireEveryMs, run: async () => this.server.resolvedNames.expire() },
  ];
  readonly server: DnsServer;
  readonly routeNames: RouteNames;
  readonly #options: NamesOptions;
  readonly #deps: NamesDeps;
  readonly #held: HeldSockets;
  readonly #hosts = new Map<PeerKey, Indexed>();
  readonly #approvals: ReturnType<typeof nameApprovals.on>;
  /** With the rows that they follow from. */
  #clients: { readonly rows: readonly Attachment[]; readonly clients: Clients } | undefined;
  readonly #networkName = (number: number) =>
    number === defaultNetwork ? defaultNetworkName : this.#deps.networks.find(number)?.name;
  #ownAddresses: { readonly readAt: Millis; readonly all: ReadonlySet<string> } | undefined;
  #failures = "";
  #isServing = false;

  constructor(options: NamesOptions, deps: NamesDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#approvals = nameApprovals.on(deps);
    this.#held = new HeldSockets(deps.datapathSocket);
    this.server = new DnsServer(options, {
      held: this.#held,
      resolvedNames: new ResolvedNames(deps.journals, deps.clock),
      onUse: (hosts) => deps.check(hosts),
      clients: () => this.#currentClients(),
      networkName: this.#networkName,
    });
    this.routeNames = new RouteNames({
      ...deps,
      index: this.server.index,
      domain: options.domain,
      isVisible: () => grantsNetwork(deps.confinement(), defaultNetwork),
    });
    for (const host of new Set(deps.directory.all().map((entry) => entry.host))) this.#readHost(host);
    deps.directory.watch((change) => this.#take(change));
  }

  /** Queries that have waited are answered now, so the directory must be complete. */
  begin(): void {
    this.#isServing = true;
    const { endpoints } = this.#deps;
    this.server.resolvedNames.keepOnly(endpoints.all());
    endpoints.watch(({ removed }) => removed.length > 0 && this.server.resolvedNames.keepOnly(endpoints.all()));
    this.#held.begin();
    // Docker needs a while to report many containers, and its resolver must not deny the mesh's names meanwhile.
    for (const socket of this.#held.inheritedAt(dockersResolver)) sendHeartbeat(socket);
    this.#listen();
  }

  close(): void {
    this.#isServing = false;
    this.server.end();
  }

  processMessage({ kind }: FromProcess): void {
    if (kind === "state") this.#held.deposit();
  }

  /** Why containers get no responses; undefined: they do, or this host is to have no DNS server. */
  problem(): string | undefined {
    const { addresses, failures } = this.server.listening;
    const [address] = this.#options.listenAt;
    if (address === undefined || addresses.length > 0) return undefined;
    return `no DNS server answers at ${address}: ${failures[address] ?? "it has not started"}`;
  }

  update(changed: Iterable<string>): void {
    const names = [...changed];
    for (const { host } of this.#approvals.update(names)) this.#readHost(host);
    this.routeNames.update(names);
  }

  /** The first ring brings the ranges of reverse look-ups. */
  ownersChanged(): void {
    this.networksChanged();
    this.#listen();
  }

  networksChanged(): void {
    this.#clients = undefined;
  }

  /** Reads the hosts that have become reachable or unreachable, or have another role. */
  hostsChanged(): void {
    this.routeNames.membersChanged();
    // A copy, because `#readHost` adds the host again.
    for (const [host, { isAway, isAdmin, isConfined }] of new Map(this.#hosts))
      if (
        isAway !== this.#isAway(host) ||
        isAdmin !== this.#deps.isAdmin(host) ||
        isConfined !== this.#isConfined(host)
      )
        this.#readHost(host);
  }

  /** The network that an address is on. Addresses outside the mesh count as the default network's. */
  networkAt(address: string): number {
    return networkAt(this.#currentClients(), address);
  }

  /** The response that the container with the address `from` gets, on any host. Other clients are on `networks`. */
  lookUp(name: string, networks: readonly string[], from = ""): readonly string[] {
    const { directory } = this.#deps;
    const client = directory.at(from);
    const interfaces =
      client?.kind === "container"
        ? directory.of(client.host).filter(({ kind, id }) => kind === "container" && id === client.id)
        : networks.map((one) => ({ network: numberOf(one) }));
    const sandbox = sandboxOf(this.#currentClients().addresses.get(from) ?? {});
    return this.server.lookUp(name.replace(/\.$/, ""), searchOrder(interfaces, this.#networkName), sandbox);
  }

  /**
   * The addresses of all replicas that have this name, for a container with these interfaces. A name outside the mesh's domain has none:
   * on a separate network, any member can give a container the name of a public site.
   */
  replicasOf(name: string, interfaces: readonly Attachment[]): readonly string[] {
    const { domain } = this.#options;
    const seen = this.server.index.seenFrom(searchOrder(interfaces, this.#networkName));
    const whole = name.includes(".") ? name : `${name}.${domain}`;
    const [found] = (whole.endsWith(`.${domain}`) ? seen.named(whole) : undefined) ?? [];
    return found === undefined ? [] : this.server.index.replicasOf(found).flatMap(({ addresses }) => addresses);
  }

  /** Whether a name of the internet may open this address. */
  isPublic(address: Ip): boolean {
    return !this.isOwn(address) && isPublicAddress(address, this.#ranges());
  }

  /** Whether an interface of this host had the address within the last seconds. */
  isOwn(address: string): boolean {
    const now = this.#deps.clock.now();
    if (this.#ownAddresses === undefined || now - this.#ownAddresses.readAt > ownAddressesFreshMs)
      this.#ownAddresses = { readAt: now, all: new Set(ownAddresses()) };
    return this.#ownAddresses.all.has(address);
  }

  /** Addresses without a server, and names of this host that other hosts ignore: they are outside the domain, or belong to another owner. */
  warnings(): readonly string[] {
    const [{ self, directory }, { domain }] = [this.#deps, this.#options];
    const entries = directory.of(self).filter(({ kind }) => kind !== "stopped");
    const counts = (entry: DirectoryEntry, name: string) =>
      name.endsWith(`.${domain}`) || this.#recordsOf(entry).some((one) => one.name === name);
    const ignored = entries.flatMap((entry) => entry.names.flatMap(({ name }) => (counts(entry, name) ? [] : name)));
    const unapproved = [...new Set(ignored)].map(
      (name) =>
        `other hosts do not find ${name}, because it is outside ${domain}. ${this.#isConfined(self) ? "Run" : "Use a separate network, or run"} this on an admin: weave dns approve ${name} ${this.#hostView(self).id}`,
    );
    const unserved = Object.entries(this.server.listening.failures).map(
      ([address, reason]) =>
        `no DNS server answers at ${address}: ${reason}. Stop the program that ss -tulpn shows there`,
    );
    // A name that this host published as an admin stops counting when the host is an admin no longer.
    const refused = entries.flatMap(({ names, outside }) =>
      names
        .filter(({ name }) => name.endsWith(`.${domain}`) && needsAdmin(name, outside))
        .flatMap(({ name }) => this.refusalOf(name, outside)?.message ?? []),
    );
    return [...unserved, ...unapproved, ...new Set(refused), ...this.#lossesOf(entries)];
  }

  /** Why DNS servers ignore names of one owner on this host, or some of their addresses. With `name`, only about that one. */
  warningsOf(owner: string, name?: string): readonly string[] {
    const entries = this.#deps.directory
      .of(this.#deps.self)
      .filter(({ kind, id }) => id === owner && kind !== "stopped");
    const refusals = entries.flatMap(({ names, addresses, outside }) =>
      names
        .filter((one) => one.name === (name ?? one.name))
        .flatMap((one) => this.refusalOf(one.name, [...addresses, ...outside])?.message ?? []),
    );
    return [...new Set(refusals), ...this.#lossesOf(entries, name)];
  }

  /** A warning for each running container that loses `name` to this owner on `host`. O(entries of the mesh). */
  takeoversOf(owner: string, name: string, host = this.#deps.self): readonly string[] {
    const isTaken = (record: NameRecord) => {
      const winner = record.name === name ? this.server.index.winnerOver(record) : undefined;
      return winner?.host === host && winner.owner === owner;
    };
    const remedy = owner === routeOwner ? "Approve the route with another name" : "weave dns rm gives it back";
    const containers = this.#deps.directory.all().filter(({ kind }) => kind === "container");
    return containers
      .filter((entry) => this.#recordsOf(entry).some(isTaken))
      .map(
        (entry) =>
          `the name ${name} no longer leads to the container ${entry.name ?? entry.id} on ${entry.hostName}, nor do ports that are published to this name. ${remedy}`,
      );
  }

  /** Why DNS servers would ignore this name of this host, or one of its addresses; undefined: they would not. */
  refusalOf(name: string, addresses: readonly string[]): Error | undefined {
    const { self } = this.#deps;
    if (this.#deps.clusterOf(self) !== undefined)
      return apiError(
        "NAME_REFUSED",
        `cannot add ${name}: a node of a cluster has no names in the mesh. Use a Service`,
        { name },
      );
    const isGranted = (address: string) => grantsNetwork(this.#deps.confinement(), this.networkAt(address));
    const other = addresses.find((address) => !isGranted(address));
    if (other !== undefined)
      return apiError(
        "NETWORK_REFUSED",
        `cannot name ${other}: this host is confined to other networks. weave host ls lists them`,
      );
    const owns = (address: string) => this.#deps.ipam().addressOwners?.isOwner(self, address);
    return refusalOf({ name, addresses }, { ...this.#publisher(self), owns }, this.#hostView(self).id);
  }

  /** Lets a host publish this name as a wildcard, or with addresses outside the mesh. @throws NOT_AN_ADMIN */
  approve(host: PeerKey, name: string): Promise<boolean> {
    return this.#approvals.change(approvalKey(host, name), {});
  }

  /** On an admin: approves its own name if that needs an approval, so that the name stays when another host becomes the admin. */
  async approveOwn(name: string, addresses: readonly string[]): Promise<void> {
    const { self, isAdmin } = this.#deps;
    const outside = addresses.filter(
      (address) => this.#deps.ipam().addressOwners?.isOwner(self, address) === undefined,
    );
    if (isAdmin(self) && needsAdmin(name, outside)) await this.approve(self, name);
  }

  /** On an admin: withdraws its approval of an own name that it has removed. */
  async revokeOwn(name: string): Promise<void> {
    const { self, isAdmin, directory } = this.#deps;
    const isUsed = directory.of(self).some(({ names }) => names.some((other) => other.name === name));
    if (isAdmin(self) && !isUsed && this.#publisher(self).hasApproval(name)) await this.revoke(self, name);
  }

  /** @throws NOT_AN_ADMIN, NAME_UNKNOWN */
  async revoke(host: PeerKey, name: string): Promise<boolean> {
    if (!this.#approvals.wasEverSet(approvalKey(host, name)))
      throw apiError("NAME_UNKNOWN", `${name} was never approved for this host. See weave dns ls`, { name });
    return this.#approvals.change(approvalKey(host, name), undefined);
  }

  /** Undefined: this host has no DNS server. */
  servedDomain(): string | undefined {
    return this.#options.listenAt.length > 0 ? this.#options.domain : undefined;
  }

  viewOf(
    record: Pick<NameRecord, "network" | "owner" | "name" | "addresses" | "services" | "isAlias" | "isUnhealthy">,
  ): RegisteredName {
    const { network, owner, name, addresses, services = {}, isAlias: alias, isUnhealthy: unhealthy } = record;
    const view = { owner, name, addresses, services, ...(alias && { alias }), ...(unhealthy && { unhealthy }) };
    if (network === defaultNetwork) return view;
    return { ...view, network: this.#deps.networks.find(network)?.name ?? String(network) };
  }

  status(): NamesView {
    const [{ listening, counts, upstream }, { self }] = [this.server, this.#deps];
    const names = [...this.#hosts].flatMap(([, { records, isAway: away }]) =>
      [...records].flatMap(([{ hostId, hostName, name: container }, list]) =>
        list.map((record) => ({
          ...this.viewOf(record),
          ...(container !== undefined && { container }),
          host: { id: hostId, name: hostName },
          away,
          ...(this.server.index.winnerOver(record) && { overridden: true }),
        })),
      ),
    );
    const ofRoutes = this.routeNames
      .all()
      .map((record) => ({ ...this.viewOf(record), host: this.#hostView(record.host), away: false }));
    const approvals = this.#approvals.all().flatMap(([{ host, id }]) => {
      const name = approvedName(id);
      return name === undefined ? [] : [{ name, host: this.#hostView(host) }];
    });
    return {
      approvals: approvals.filter(({ host }) => !this.#isConfined(self) || host.id === this.#hostView(self).id),
      domain: this.#options.domain,
      ttl: this.#options.ttl,
      listening: listening.addresses,
      failures: listening.failures,
      upstream,
      queries: { ...counts },
      names: [...names, ...ofRoutes].toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    };
  }

  #take({ host, added, removed }: DirectoryChange): void {
    const facts = { isAway: this.#isAway(host), isAdmin: this.#deps.isAdmin(host), isConfined: this.#isConfined(host) };
    const indexed = this.#hosts.get(host) ?? { records: new Map<DirectoryEntry, readonly NameRecord[]>(), ...facts };
    for (const entry of removed) {
      for (const record of indexed.records.get(entry) ?? []) this.server.index.delete(record);
      indexed.records.delete(entry);
    }
    for (const entry of added) {
      const names = countedNames(entry, this.#options.domain, this.#publisher(host));
      const records = names.map((name) => ({ ...name, isAway: indexed.isAway }));
      for (const record of records) this.server.index.add(record);
      if (records.length > 0) indexed.records.set(entry, records);
    }
    // A host without counted names stays, because it may become an admin.
    if (this.#deps.directory.of(host).length === 0) this.#hosts.delete(host);
    else this.#hosts.set(host, indexed);
  }

  #readHost(host: PeerKey): void {
    for (const record of [...(this.#hosts.get(host)?.records.values() ?? [])].flat()) this.server.index.delete(record);
    this.#hosts.delete(host);
    this.#take({ host, added: this.#deps.directory.of(host), removed: [] });
  }

  #recordsOf(entry: DirectoryEntry): readonly NameRecord[] {
    return this.#hosts.get(entry.host)?.records.get(entry) ?? [];
  }

  #lossesOf(entries: readonly DirectoryEntry[], name?: string): readonly string[] {
    const records = entries.flatMap((entry) => this.#recordsOf(entry)).filter((one) => one.name === (name ?? one.name));
    return records.flatMap((record) => {
      const winner = this.server.index.winnerOver(record);
      return winner === undefined ? [] : lossOf(record, winner, this.#hostView(winner.host).name);
    });
  }

  #hostView(key: PeerKey): { readonly id: string; readonly name: string } {
    const { id = "", name = "" } = this.#deps.host(key) ?? {};
    return { id, name };
  }

  #isAway(host: PeerKey): boolean {
    return host !== this.#deps.self && (this.#deps.host(host)?.isAway ?? true);
  }

  #isConfined(host: PeerKey): boolean {
    return !this.#deps.mayUseNetwork(host, defaultNetwork);
  }

  #publisher(host: PeerKey): Publisher {
    return {
      isConfined: this.#isConfined(host),
      isAdmin: this.#deps.isAdmin(host),
      hasApproval: (name) => this.#approvals.get(approvalKey(host, name)) !== undefined,
    };
  }

  #currentClients(): Clients {
    const rows = this.#deps.endpoints.all();
    if (this.#clients?.rows === rows) return this.#clients.clients;
    const { ipv6Prefix } = this.#deps.ipam();
    const subnets = this.#deps.networks
      .usedHere()
      .flatMap(({ number, subnet }) => [
        { network: number, range: formatCidr(subnet) },
        ...(ipv6Prefix === undefined ? [] : [{ network: number, range: ipv6Of(ipv6Prefix, subnet) }]),
      ]);
    this.#clients = { rows, clients: clientsOf(rows, subnets, this.#networkName) };
    return this.#clients.clients;
  }

  /** The mesh's, in both families. */
  #ranges(): readonly Prefix[] {
    const { range, ipv6Prefix } = this.#deps.ipam();
    return [range && formatCidr(range), ipv6Prefix && formatIpv6Prefix(ipv6Prefix)].flatMap((prefix) => prefix ?? []);
  }

  /** Also retries the addresses that failed. */
  #listen(): void {
    if (!this.#isServing) return;
    this.#held.reconcile();
    this.server.listen(this.#options.listenAt, this.#ranges());
    const { failures } = this.server.listening;
    if (JSON.stringify(failures) === this.#failures) return;
    this.#failures = JSON.stringify(failures);
    for (const [address, reason] of Object.entries(failures))
      this.#deps.event(event("warn", "names-not-served", { address, reason }));
  }
}
