/**
 * Feeds the DNS server from the directory of all hosts' containers. `approval.ts` decides which names of an entry are
 * accepted, and with which precedence. The records of admins and approvals may arrive after a name, so a host's names
 * are read again when these change. Whether a host is reachable affects only the ranking of a name's replicas.
 */

import { apiError } from "../../api/error.ts";
import type { NamesView, RegisteredName } from "../../api/names.ts";
import { formatCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input, Revision, Variable } from "../../base/input.ts";
import { type Ip, type Prefix, prefixContains } from "../../base/ip.ts";
import { formatIpv6Prefix, ipv6Of } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import type { Millis } from "../../base/time.ts";
import type { FromProcess } from "../../datapath/process-messages.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { sandboxOf } from "../../host/containers/attachment.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { everyMsWhile, idleMs, type Task } from "../../host/system/periodic.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { DirectoryChange, DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { routeOwner } from "../containers/owners.ts";
import { type FeatureContext, rowsOf } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, numberOf } from "../networks/network.ts";
import {
  approvalKey,
  approvedName,
  countedNames,
  type NamePublisher,
  nameApprovals,
  nameNeedsApproval,
  nameRefusal,
  overriddenNameWarning,
  reservationOf,
} from "./approval.ts";
import { clientNetworkAt, clientsOf, type DnsClients, searchOrder } from "./clients.ts";
import type { NameRecord } from "./name-index.ts";
import type { DnsPaths, DnsPlatform } from "./platform.ts";
import { ResolvedNames } from "./resolved-names.ts";
import { RouteNames } from "./route-names.ts";
import { DnsServer, type QueryHooks } from "./server.ts";
import { isShortTasksName } from "./tasks-name.ts";
import type { Listening } from "./transport.ts";

export interface NamesOptions {
  /** The mesh's DNS domain, in lower case and without a trailing dot. */
  readonly domain: string;
  /** The time in seconds for which clients may cache a response. */
  readonly ttl: number;
  /** The addresses on which the DNS server listens. The list is empty if this host runs no DNS server. */
  readonly listenAt: readonly string[];
}

export interface NamesDeps
  extends Pick<
    FeatureContext,
    | "self"
    | "values"
    | "share"
    | "watchValues"
    | "host"
    | "check"
    | "isAdmin"
    | "clusterOf"
    | "hasNodeRole"
    | "confinement"
    | "endpoints"
    | "event"
    | "clock"
    | "random"
    | "revisions"
  > {
  readonly mayUseNetwork: FeatureContext["mayUseNetwork"];
  ipam(): Pick<ReturnType<FeatureContext["ipam"]>, "range" | "ipv6Prefix" | "addressOwners">;
  readonly networks: Pick<Networks, "usedHere" | "find" | "watch">;
  readonly directory: DirectoryView;
  readonly queryHooks: QueryHooks;
  readonly paths: DnsPaths;
  readonly platform: Pick<DnsPlatform, "openTransport" | "openJournals" | "ownAddresses">;
}

/** The names of one host in the index, and the facts about the host with which they were read. */
interface Indexed {
  readonly records: Map<DirectoryEntry, readonly NameRecord[]>;
  readonly isAway: boolean;
  readonly isAdmin: boolean;
  readonly isConfined: boolean;
}

/** How often the server tries again to listen at an address that has failed. */
const listenEveryMs: Millis = 2_000;
const expireEveryMs: Millis = 60_000;
/** How long the list of the host's addresses is cached. With many containers, reading it takes milliseconds. */
const ownAddressesFreshMs: Millis = 5_000;

export class MeshNames {
  readonly name = "names";
  readonly warningKind = "names";
  readonly #hasListenFailed = new Variable(false);
  readonly tasks: readonly Task[] = [
    { everyMs: everyMsWhile(listenEveryMs, this.#hasListenFailed, Boolean, idleMs), run: async () => this.#listen() },
    { everyMs: expireEveryMs, run: async () => this.server.resolvedNames.expire() },
  ];
  readonly server: DnsServer;
  readonly routeNames: RouteNames;
  readonly #options: NamesOptions;
  readonly #deps: NamesDeps;
  readonly #hosts = new Map<PeerKey, Indexed>();
  readonly #approvals: ReturnType<typeof nameApprovals.on>;
  /** The records in the index that reserve approved names, by host and name. */
  #reservations = new Map<string, NameRecord>();
  readonly #clients: Input<DnsClients>;
  /** Returns the name of the network with this number. */
  readonly networkName = (number: number) =>
    number === defaultNetwork ? defaultNetworkName : this.#deps.networks.find(number)?.name;
  #ownAddresses: { readonly readAt: Millis; readonly all: ReadonlySet<string> } | undefined;
  #listening: Listening = { addresses: [], failures: {} };
  /** The mesh's IPv4 and IPv6 address ranges. They are unknown until this host has received the address ring. */
  readonly ranges: Input<readonly Prefix[]>;
  #isServing = false;

  constructor(options: NamesOptions, deps: NamesDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#approvals = nameApprovals.on(deps);
    this.ranges = derived({ owners: deps.revisions.owners }, () => rangesIn(deps.ipam()));
    const networks = new Revision();
    deps.networks.watch(() => networks.advance());
    const inputs = { rows: rowsOf(deps.endpoints), networks, owners: deps.revisions.owners };
    this.#clients = derived(inputs, ({ rows }) => this.#clientsAmong(rows));
    this.server = new DnsServer(options, {
      clock: deps.clock,
      random: deps.random,
      hooks: deps.queryHooks,
      openTransport: (handler) => deps.platform.openTransport(deps.paths, handler),
      resolvedNames: new ResolvedNames(deps.platform.openJournals(deps.paths), deps.clock),
      isOfMesh: (address) => this.ranges.get().some((range) => prefixContains(range, address)),
      onUse: (hosts) => deps.check(hosts),
      clients: () => this.#clients.get(),
      networkName: this.networkName,
    });
    this.routeNames = new RouteNames({
      ...deps,
      index: this.server.index,
      domain: options.domain,
      isVisible: () => grantsNetwork(deps.confinement(), defaultNetwork),
    });
    for (const host of new Set(deps.directory.all().map((entry) => entry.host))) this.#readHost(host);
    this.#reserveNames();
    deps.directory.watch((change) => this.#take(change));
    this.#approvals.watch((approvals) => {
      for (const { host } of approvals) this.#readHost(host);
      this.#reserveNames();
    });
    deps.revisions.members.watch(() => this.#checkHosts());
    deps.revisions.present.watch(() => this.#checkHosts());
  }

  /** Starts serving, including the queries that were queued during a restart. The directory must be complete by now. */
  begin(): void {
    this.#isServing = true;
    const { endpoints } = this.#deps;
    this.server.resolvedNames.keepOnly(endpoints.all());
    endpoints.watch(({ removed }) => removed.length > 0 && this.server.resolvedNames.keepOnly(endpoints.all()));
    this.server.transport.begin();
    this.#listen();
  }

  close(): void {
    this.#isServing = false;
    this.server.transport.end();
    this.#listening = { addresses: [], failures: {} };
  }

  processMessage({ kind }: FromProcess): void {
    if (kind === "state") this.server.transport.depositSockets();
  }

  /** Explains why the DNS server is not listening. Returns undefined if it listens, or if it is switched off. */
  problem(): string | undefined {
    const { addresses, failures } = this.#listening;
    const [address] = this.#options.listenAt;
    if (address === undefined || addresses.length > 0) return undefined;
    return `the DNS server is not listening on ${address}: ${failures[address] ?? "it has not started"}`;
  }

  /** Reads a host's names again if its reachability, its admin role or its confinement to networks has changed. */
  #checkHosts(): void {
    this.#reserveNames();
    // Iterate over a copy, because `#readHost` deletes the host from the map and adds it again.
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
    return clientNetworkAt(this.#clients.get(), address);
  }

  /**
   * Returns the addresses to which a name resolves for the container with the address `from`, which may be on any host.
   * If no container has that address, the name is resolved for a client on `networks`.
   */
  lookUp(name: string, networks: readonly string[], from = ""): readonly string[] {
    const { directory } = this.#deps;
    const client = directory.at(from);
    const interfaces =
      client?.kind === "container"
        ? directory.of(client.host).filter(({ kind, id }) => kind === "container" && id === client.id)
        : networks.map((networkName) => ({ network: numberOf(networkName) }));
    const sandbox = sandboxOf(this.#clients.get().addresses.get(from) ?? {});
    return this.server.lookUp(name.replace(/\.$/, ""), searchOrder(interfaces, this.networkName), sandbox);
  }

  /**
   * Returns the addresses of all replicas that have this name, as seen by a container with these interfaces. The result
   * is empty for a name outside the mesh's domain. Such a name cannot be trusted, because on a separate network any
   * member can give a container the name of a public site.
   */
  replicasOf(name: string, interfaces: readonly Pick<Attachment, "network" | "priority">[]): readonly string[] {
    const seen = this.server.index.seenFrom(searchOrder(interfaces, this.networkName));
    const whole = this.qualifiedInMesh(name);
    const found = (whole === undefined ? undefined : seen.named(whole)) ?? [];
    // The records of `tasks.NAME` are not in the index, and are all replicas already.
    const [first] = found;
    const replicas = first === undefined || first.isTask ? found : this.server.index.replicasOf(first);
    return replicas.flatMap(({ addresses }) => addresses);
  }

  /** Returns the fully qualified form of a name in the mesh's domain, or undefined for any other name. */
  qualifiedInMesh(name: string): string | undefined {
    const { domain } = this.#options;
    const whole = name.includes(".") && !isShortTasksName(name) ? name : `${name}.${domain}`;
    return whole.endsWith(`.${domain}`) ? whole : undefined;
  }

  /**
   * Whether the address is public and not this host's own. A response from an upstream DNS server may open the firewall
   * only for such addresses.
   */
  isPublic(address: Ip): boolean {
    return !this.isOwn(address) && isPublicAddress(address, this.ranges.get());
  }

  /** Whether an interface of this host had the address within the last seconds. */
  isOwn(address: string): boolean {
    const now = this.#deps.clock.now();
    if (this.#ownAddresses === undefined || now - this.#ownAddresses.readAt > ownAddressesFreshMs)
      this.#ownAddresses = { readAt: now, all: new Set(this.#deps.platform.ownAddresses()) };
    return this.#ownAddresses.all.has(address);
  }

  /**
   * Warns of addresses on which the DNS server cannot listen, and of this host's names that other hosts ignore because
   * the names lack an approval or belong to another owner.
   */
  warnings(): readonly string[] {
    const { self, directory } = this.#deps;
    const { domain } = this.#options;
    const entries = directory.of(self).filter(({ kind }) => kind !== "stopped");
    const counts = (entry: DirectoryEntry, name: string) =>
      name.endsWith(`.${domain}`) || this.#recordsOf(entry).some((record) => record.name === name);
    const ignored = entries.flatMap((entry) => entry.names.flatMap(({ name }) => (counts(entry, name) ? [] : name)));
    const unapproved = [...new Set(ignored)].map(
      (name) =>
        `other hosts cannot resolve ${name}, because it is outside ${domain}. ${this.#isConfined(self) ? "Run" : "Use a separate network, or run"} this command on an admin host: weave dns approve ${this.#hostView(self).id} ${name}`,
    );
    const unserved = Object.entries(this.#listening.failures).map(
      ([address, reason]) =>
        `the DNS server is not listening on ${address}: ${reason}. Use ss -tulpn to find the program that is using that address, and stop it`,
    );
    // DNS servers stop accepting a name that this host published as an admin when the host loses the admin role.
    const refused = entries.flatMap(({ names, outside }) =>
      names
        .filter(({ name }) => name.endsWith(`.${domain}`) && nameNeedsApproval(name, outside))
        .flatMap(({ name }) => this.refusalOf(name, outside)?.message ?? []),
    );
    return [...unserved, ...unapproved, ...new Set(refused), ...this.#lossesOf(entries)];
  }

  /**
   * Explains why DNS servers ignore names of one owner (such as a container) on this host, or some of their addresses.
   * If `name` is given, only that name is checked.
   */
  warningsOf(owner: string, name?: string): readonly string[] {
    const entries = this.#deps.directory
      .of(this.#deps.self)
      .filter(({ kind, id }) => id === owner && kind !== "stopped");
    const refusals = entries.flatMap(({ names, addresses, outside }) =>
      names
        .filter((published) => published.name === (name ?? published.name))
        .flatMap((published) => this.refusalOf(published.name, [...addresses, ...outside])?.message ?? []),
    );
    return [...new Set(refusals), ...this.#lossesOf(entries, name)];
  }

  /**
   * Returns a warning for each running container whose `name` is overridden by the record of `owner` on `host`.
   * O(directory entries of the mesh).
   */
  takeoversOf(owner: string, name: string, host = this.#deps.self): readonly string[] {
    const isTaken = (record: NameRecord) => {
      const winner = record.name === name ? this.server.index.winnerOver(record) : undefined;
      return winner?.host === host && winner.owner === owner;
    };
    const remedy =
      owner === routeOwner
        ? "Approve the route with a different name"
        : "To undo this, remove the name with weave dns rm";
    const containers = this.#deps.directory.all().filter(({ kind }) => kind === "container");
    return containers
      .filter((entry) => this.#recordsOf(entry).some(isTaken))
      .map(
        (entry) =>
          `the name ${name} no longer resolves to container ${entry.name ?? entry.id} on ${entry.hostName}, and ports published for this name no longer forward to it. ${remedy}`,
      );
  }

  /** Returns an error if DNS servers would ignore this name of this host or one of its addresses, else undefined. */
  refusalOf(name: string, addresses: readonly string[]): Error | undefined {
    const { self } = this.#deps;
    if (this.#deps.clusterOf(self) !== undefined && !this.#deps.hasNodeRole(self))
      return apiError(
        "NAME_REFUSED",
        `cannot add ${name}: cluster nodes cannot have mesh DNS names. Use a Service instead`,
        { name },
      );
    const isGranted = (address: string) => grantsNetwork(this.#deps.confinement(), this.networkAt(address));
    const ungranted = addresses.find((address) => !isGranted(address));
    if (ungranted !== undefined)
      return apiError(
        "NETWORK_REFUSED",
        `cannot add a name for ${ungranted}: this host is confined to other networks. Run weave host ls to list them`,
      );
    const owns = (address: string) => this.#deps.ipam().addressOwners?.isOwner(self, address);
    return nameRefusal({ name, addresses }, { ...this.#publisher(self), owns }, this.#hostView(self).id);
  }

  /** Lets a host publish this name as a wildcard, or with addresses outside the mesh. @throws NOT_AN_ADMIN */
  approve(host: PeerKey, name: string): Promise<boolean> {
    return this.#approvals.change(approvalKey(host, name), {});
  }

  /**
   * If this host is an admin and publishes a name that needs an approval, writes that approval. The name then stays
   * valid when another host becomes the admin.
   */
  async approveOwn(name: string, addresses: readonly string[]): Promise<void> {
    const { self, isAdmin } = this.#deps;
    const outside = addresses.filter(
      (address) => this.#deps.ipam().addressOwners?.isOwner(self, address) === undefined,
    );
    if (isAdmin(self) && nameNeedsApproval(name, outside)) await this.approve(self, name);
  }

  /** If this host is an admin and no longer publishes the name, withdraws the approval of the name for this host. */
  async revokeOwn(name: string): Promise<void> {
    const { self, isAdmin, directory } = this.#deps;
    const isUsed = directory.of(self).some(({ names }) => names.some((published) => published.name === name));
    if (isAdmin(self) && !isUsed && this.#publisher(self).hasApproval(name)) await this.revoke(self, name);
  }

  /**
   * Withdraws the approval of a name for a host. Returns whether that changed anything.
   * @throws NOT_AN_ADMIN, NAME_UNKNOWN
   */
  async revoke(host: PeerKey, name: string): Promise<boolean> {
    if (!this.#approvals.hasRecord(approvalKey(host, name)))
      throw apiError("NAME_UNKNOWN", `${name} is not approved for that host. See weave dns ls`, { name });
    return this.#approvals.change(approvalKey(host, name), undefined);
  }

  /** Returns the mesh's DNS domain, or undefined if this host runs no DNS server. */
  servedDomain(): string | undefined {
    return this.#options.listenAt.length > 0 ? this.#options.domain : undefined;
  }

  viewOf(record: Omit<NameRecord, "host" | "level" | "isAway">): RegisteredName {
    const { network, owner, name, addresses, services = {}, isAlias: alias, isUnhealthy: unhealthy } = record;
    const { isStopping: stopping, isService: service } = record;
    const health = { ...(unhealthy && { unhealthy }), ...(stopping && { stopping }) };
    const view = { owner, name, addresses, services, ...(alias && { alias }), ...(service && { service }), ...health };
    if (network === defaultNetwork) return view;
    return { ...view, network: this.#deps.networks.find(network)?.name ?? String(network) };
  }

  status(): NamesView {
    const { counts, transport } = this.server;
    const listening = this.#listening;
    const { self } = this.#deps;
    const names = [...this.#hosts].flatMap(([, { records, isAway: offline }]) =>
      [...records].flatMap(([{ hostId, hostName, name: container }, list]) =>
        list.map((record) => ({
          ...this.viewOf(record),
          ...(container !== undefined && { container }),
          host: { id: hostId, name: hostName },
          offline,
          ...(this.server.index.winnerOver(record) && { overridden: true }),
        })),
      ),
    );
    const ofRoutes = this.routeNames
      .all()
      .map((record) => ({ ...this.viewOf(record), host: this.#hostView(record.host), offline: false }));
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
      upstream: listening.addresses.length === 0 ? [] : transport.upstreamServers(),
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
    // Keep a host even if none of its names is accepted now, because they may be accepted when it becomes an admin.
    if (this.#deps.directory.of(host).length === 0) this.#hosts.delete(host);
    else this.#hosts.set(host, indexed);
  }

  #readHost(host: PeerKey): void {
    for (const record of [...(this.#hosts.get(host)?.records.values() ?? [])].flat()) this.server.index.delete(record);
    this.#hosts.delete(host);
    this.#take({ host, added: this.#deps.directory.of(host), removed: [] });
  }

  /** Reserves the approved names of the members that may use the default network. O(approvals). */
  #reserveNames(): void {
    const former = this.#reservations;
    this.#reservations = new Map();
    for (const [{ host, id }] of this.#approvals.all()) {
      const name = approvedName(id);
      if (name === undefined || !this.#deps.mayUseNetwork(host, defaultNetwork)) continue;
      const key = `${host} ${name}`;
      const record = former.get(key) ?? reservationOf(host, name, this.#options.domain);
      if (record === undefined) continue;
      if (!former.has(key)) this.server.index.add(record);
      this.#reservations.set(key, record);
    }
    for (const [key, record] of former) if (!this.#reservations.has(key)) this.server.index.delete(record);
  }

  #recordsOf(entry: DirectoryEntry): readonly NameRecord[] {
    return this.#hosts.get(entry.host)?.records.get(entry) ?? [];
  }

  #lossesOf(entries: readonly DirectoryEntry[], name?: string): readonly string[] {
    const records = entries
      .flatMap((entry) => this.#recordsOf(entry))
      .filter((record) => record.name === (name ?? record.name));
    return records.flatMap((record) => {
      const winner = this.server.index.winnerOver(record);
      return winner === undefined ? [] : overriddenNameWarning(record, winner, this.#hostView(winner.host).name);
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

  #publisher(host: PeerKey): NamePublisher {
    return {
      isConfined: this.#isConfined(host),
      isAdmin: this.#deps.isAdmin(host),
      hasApproval: (name) => this.#approvals.get(approvalKey(host, name)) !== undefined,
    };
  }

  #clientsAmong(rows: readonly Attachment[]): DnsClients {
    const { ipv6Prefix } = this.#deps.ipam();
    const subnets = this.#deps.networks
      .usedHere()
      .flatMap(({ number, subnet }) => [
        { network: number, range: formatCidr(subnet) },
        ...(ipv6Prefix === undefined ? [] : [{ network: number, range: ipv6Of(ipv6Prefix, subnet) }]),
      ]);
    return clientsOf(rows, subnets, this.networkName);
  }

  /** Makes the server listen on the configured addresses, retries those that failed, and logs new failures. */
  #listen(): void {
    if (!this.#isServing) return;
    const before = this.#listening;
    this.#listening = this.server.transport.listen(this.#options.listenAt);
    this.#hasListenFailed.set(Object.keys(this.#listening.failures).length > 0);
    for (const [address, reason] of Object.entries(this.#listening.failures))
      if (reason !== before.failures[address]) this.#deps.event(event("warn", "names-not-served", { address, reason }));
  }
}

function rangesIn({ range, ipv6Prefix }: ReturnType<NamesDeps["ipam"]>): readonly Prefix[] {
  return [range && formatCidr(range), ipv6Prefix && formatIpv6Prefix(ipv6Prefix)].flatMap((prefix) => prefix ?? []);
}
