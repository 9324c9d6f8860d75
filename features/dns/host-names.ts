/**
 * Names of this host's containers, which it shares with the mesh, and those of all other hosts, for the name server. A
 * host's names are shared values of its own: they outlast its router, and no other host can change them. They come in
 * pages, and only changed pages are read. `approval.ts` decides which names count. The records for that may arrive
 * after the name, so names are checked again when owners, admins or approvals change.
 */

import { apiError } from "../../api/error.ts";
import type { NamesView, RegisteredName } from "../../api/names.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { ignoring } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { formatIpv6Prefix, ipv6Of } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { isShareable } from "../../gossip/shared-values.ts";
import type { Attachment } from "../../host/attachment.ts";
import type { Container } from "../../host/container.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { sharedTurns } from "../../host/turns.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import {
  approvalKey,
  approvedName,
  countedNames,
  countsOutside,
  nameApprovals,
  type Publisher,
  refusalOf,
} from "./approval.ts";
import { addressesOn, clientsOf, networkAt, noClients } from "./clients.ts";
import { addressesMax, nameFor, nameOf, outsideName, type Registration, servicesMax } from "./registration.ts";
import { namePages, RegistrationPages } from "./registration-pages.ts";
import { NameService } from "./service.ts";
import { checkedName, invalid } from "./user-input.ts";

export interface NamesOptions {
  /** In lower case, without a dot at the end. */
  readonly domain: string;
  readonly ttl: number;
  /** Addresses of the DNS server. Empty: there is none. */
  readonly listenAt: readonly string[];
}

export interface NamesDeps
  extends Pick<FeatureContext, "self" | "values" | "share" | "host" | "check" | "isAdmin" | "attached" | "event"> {
  /** The mesh's addresses; undefined before the mesh has a ring. */
  ipam(): {
    readonly range: Cidr | undefined;
    readonly ipv6Prefix: Uint8Array | undefined;
    /** The same object until an address has another owner. `isOwner`: undefined for addresses that are not of the mesh. */
    readonly addressOwners: { isOwner(host: PeerKey, address: string): boolean | undefined } | undefined;
  };
  readonly networks: Pick<Networks, "usedHere" | "find">;
}

type AddressOwners = ReturnType<NamesDeps["ipam"]>["addressOwners"];

/** Names that a host shares. */
interface HostPages {
  readonly pages: Map<string, readonly Registration[]>;
  /** When the name server learned them; undefined: the mesh had forgotten the host. */
  isAway: boolean | undefined;
  /** The host's role at the same moment. */
  isAdmin: boolean;
}

/** The prefix of owners whose names stay without a container. */
const hostsOwn = "weave:";
/** A container that ends has no name after as long. */
const reconcileEveryMs: Millis = 2_000;

export class HostNames {
  readonly name = "names";
  readonly tasks: readonly Task[] = [{ everyMs: reconcileEveryMs, run: (changed) => this.#reconcile(changed) }];
  readonly #options: NamesOptions;
  readonly #deps: NamesDeps;
  readonly #service: NameService;
  readonly #own = new RegistrationPages();
  /** Owners that got a name after the current listing of containers began. */
  readonly #fresh = new Set<string>();
  /** The addresses of each container at the last listing. */
  #here = new Map<string, ReadonlySet<string>>();
  #isHereStale = false;
  /** Owners whose health check has not passed. */
  readonly #unhealthy = new Set<string>();
  readonly #hosts = new Map<PeerKey, HostPages>();
  readonly #approvals: ReturnType<typeof nameApprovals.on>;
  /** As of the last `#review`. */
  #addressOwners: AddressOwners;
  /** Own pages as they were shared last, and those that changed since `recall` read them. */
  readonly #shared = new Map<string, Uint8Array | undefined>();
  readonly #toRecall = new Set<string>();
  /** Own pages as stored before this launch, until `recall` reads them: a copy of this host may withdraw them before that. */
  readonly #stored: Map<string, Uint8Array | undefined>;
  #sharing: Promise<unknown> = Promise.resolve();
  #failures = "";
  #started: Promise<void> | undefined;

  constructor(options: NamesOptions, deps: NamesDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#approvals = nameApprovals.on(deps);
    this.#stored = new Map([...deps.values.all()].filter(([name]) => namePages.keyOf(name)?.host === deps.self));
    this.#service = new NameService(options, (pages) =>
      deps.check([...new Set(pages.flatMap((page) => namePages.keyOf(page)?.host ?? []))]),
    );
  }

  /** The names that the DNS server answers from. */
  get directory(): NameService["directory"] {
    return this.#service.directory;
  }

  /** Starts with the attached containers, and withdraws the names of all others. */
  async begin(attached: readonly Attachment[]): Promise<void> {
    for (const one of attached) this.#saw(one.containerId, addressesOn(one));
    this.update(Array.from(this.#deps.values.all(), ([name]) => name));
    // A refused page must not stop the launch. The periodic task tries it again, and reports the failure.
    await this.recall().catch(ignoring("ROUTER_FENCED")).catch(ignoring("SHARED_VALUES_FULL"));
    await this.keep(async () => attached);
    await this.readClients();
    this.#review();
  }

  async #reconcile({ ports, host }: KernelChanges): Promise<void> {
    this.#isHereStale ||= ports || host;
    if (this.#isHereStale && this.#needsHere()) {
      await this.#keepAttached();
      this.#isHereStale = false;
    }
    if (ports || host) await this.readClients();
    this.#review();
    // A router with a twin publishes nothing.
    await this.recall().catch(ignoring("ROUTER_FENCED"));
  }

  /** Pods have no names, so a Kubernetes node need not list its interfaces. */
  #needsHere(): boolean {
    const isNamed = [...this.#own.values()].some(({ owner }) => !owner.startsWith(hostsOwn));
    return isNamed || this.#fresh.size > 0;
  }

  readonly #keepAttached = sharedTurns(() => this.keep(this.#deps.attached));

  /** The task would miss a container that is attached again at once, and leave it its former names. It retries after a failure. */
  afterDetach({ containerId }: Pick<Attachment, "containerId">): void {
    if (this.#own.hasOwner(containerId)) this.#keepAttached().catch(() => ignoreError("name-removal-is-retried"));
  }

  /** Gives each container's networks to the name server. Without separate networks it does not ask the kernel. */
  readonly readClients = sharedTurns(async () => {
    const { ipv6Prefix } = this.#deps.ipam();
    const subnets = this.#deps.networks
      .usedHere()
      .flatMap(({ number, name, subnet }) => [
        { network: number, name, range: formatCidr(subnet) },
        ...(ipv6Prefix === undefined ? [] : [{ network: number, name, range: ipv6Of(ipv6Prefix, subnet) }]),
      ]);
    this.#service.setClients(subnets.length === 0 ? noClients : clientsOf(await this.#deps.attached(), subnets));
  });

  /** The network that an address is on. Addresses outside the mesh count as the default network's. */
  networkAt(address: string): number {
    return networkAt(this.#service.clients, address);
  }

  /**
   * Recovers the names that this host published earlier, which the mesh remembers: before this launch, or after the copy to which
   * its disk was restored. Names of present containers are adopted unless we have newer ones; the rest is withdrawn.
   */
  async recall(): Promise<void> {
    const changed = [...this.#toRecall];
    this.#toRecall.clear();
    for (const name of changed) {
      const value = this.#deps.values.get(name);
      const stored = this.#stored.get(name);
      this.#stored.delete(name);
      if (stored === undefined && isSame(value, this.#shared.get(name))) continue;
      for (const one of [value, stored].flatMap((page) => namePages.read(page) ?? [])) {
        const addresses = this.#addressesHere(one);
        if (addresses.length === 0 || this.#own.get(one) !== undefined) continue;
        this.#own.set({ ...one, addresses });
        if (one.unhealthy) this.#unhealthy.add(one.owner);
      }
      this.#own.recall(Number(namePages.keyOf(name)?.id));
    }
    await this.#share();
  }

  /** A restored disk can have a container's former address, which may now be another's. */
  #addressesHere({ owner, addresses, manual }: Registration): readonly string[] {
    if (owner.startsWith(hostsOwn)) return addresses;
    const present = this.#here.get(owner);
    if (present === undefined) return [];
    return manual ? addresses : addresses.filter((address) => present.has(address));
  }

  /**
   * Gives an attached container the `wanted` names, or else those that it has in its runtime. Returns warnings for the user.
   * @throws NAME_INVALID
   */
  async afterAttach(
    container: Container,
    attachment: Attachment,
    wanted: readonly string[] | undefined,
    aliases?: { readonly formerAliases: readonly string[] },
  ): Promise<readonly string[]> {
    const names = wanted?.map((text) => this.whole(text)) ?? this.#namesOf(container);
    const addresses = addressesOn(attachment);
    const { containerId: owner, network } = attachment;
    const former = aliases?.formerAliases ?? [];
    this.#fresh.add(owner);
    this.#saw(owner, addresses);
    await this.readClients();
    await this.remove((one) => one.owner === owner && former.some((text) => this.whole(text) === one.name));
    for (const name of new Set(names)) {
      const registration = { owner, name, network, addresses, services: {} };
      const isAlias = aliases !== undefined && (this.#own.get(registration) ?? { alias: true }).alias;
      await this.add({ ...registration, ...(isAlias && { alias: true }) });
    }
    const refusals = names.flatMap((name) => this.refusalOf({ name, addresses })?.message ?? []);
    const [name] = names;
    if (wanted !== undefined || name === undefined || `${name}.`.startsWith(`${container.name.toLowerCase()}.`))
      return refusals;
    return [
      ...refusals,
      `${container.name} is not a valid DNS name: the container is found as ${name}; --name NAME gives it another name`,
    ];
  }

  /**
   * Names that a runtime gave an interface, whether DNS can have them or not: first the container's own, then aliases.
   * `former`: one that it took away. `isHealthy`: as for `setHealth`; undefined: unchanged.
   */
  async publish(attachment: Attachment, names: readonly string[], former?: string, isHealthy?: boolean): Promise<void> {
    const { domain } = this.#options;
    const [{ containerId: owner, network }, addresses] = [attachment, addressesOn(attachment)];
    this.#saw(owner, addresses);
    if (isHealthy !== undefined) await this.setHealth(owner, isHealthy);
    const formsOf = (name: string) => [nameFor(name, domain), outsideName(name, domain) ?? []].flat();
    if (former !== undefined) await this.remove((one) => one.owner === owner && formsOf(former).includes(one.name));
    for (const [at, name] of [...new Set(names.flatMap(formsOf))].entries())
      await this.add({ owner, name, network, addresses, services: {}, ...(at > 0 && { alias: true }) });
  }

  /**
   * Names addresses of this host, which are on one network. Without a `given` name they keep the one that they have, or get the
   * `hostName`. Returns the name; undefined: none was given, and an address is outside the mesh.
   * @throws NAME_REFUSED
   */
  async publishHost(
    owner: string,
    addresses: readonly string[],
    given: string | undefined,
    hostName: string,
  ): Promise<string | undefined> {
    const [first = ""] = addresses;
    const known = [...this.#own.values()].find((one) => one.owner === owner && one.addresses.includes(first));
    const name = given ?? known?.name ?? nameFor(hostName, this.#options.domain);
    const { addressOwners } = this.#deps.ipam();
    // Most containers cannot reach an address outside the mesh.
    if (given === undefined && !addresses.every((one) => addressOwners?.isOwner(this.#deps.self, one)))
      return known?.name;
    const refusal = this.refusalOf({ name, addresses });
    if (refusal !== undefined) throw refusal;
    await this.add({ owner, name, network: this.networkAt(first), addresses, services: {} });
    return name;
  }

  /** Moves the addresses that `publishHost` named after the `former` name to the new one. */
  async renameHost(owner: string, former: string, hostName: string): Promise<void> {
    const [before, name] = [nameFor(former, this.#options.domain), nameFor(hostName, this.#options.domain)];
    if (before === name) return;
    const isFormer = (one: Registration) => one.owner === owner && one.name === before;
    for (const one of [...this.#own.values()].filter(isFormer)) await this.add({ ...one, name });
    await this.remove(isFormer);
  }

  /** The DNS server in the namespaces of Docker's containers. */
  get inContainers(): Pick<NameService, "serveIn" | "setLocalNames" | "stopIn"> {
    return this.#service;
  }

  /** Names of this host's containers that other hosts ignore. */
  warnings(): readonly string[] {
    const [{ self }, { domain }] = [this.#deps, this.#options];
    const publisher = this.#publisher(self, undefined);
    const ignored = [...this.#own.values()].filter(
      (one) => !one.name.endsWith(`.${domain}`) && !countsOutside(one, domain, publisher),
    );
    return [...new Set(ignored.map(({ name }) => name))].map(
      (name) =>
        `other hosts do not find ${name}, because it is outside ${domain}. Use a separate network, or run this on an admin: weave dns approve ${name} ${this.#hostView(self).id}`,
    );
  }

  /** Applies to all names of the owner, also to later ones. A container without a health check is healthy. */
  async setHealth(owner: string, isHealthy: boolean): Promise<void> {
    this.#fresh.add(owner);
    if (isHealthy) this.#unhealthy.delete(owner);
    else this.#unhealthy.add(owner);
    const changed = [...this.#own.values()].filter((one) => one.owner === owner && isHealthy !== !one.unhealthy);
    for (const one of changed) this.#own.set(this.#withHealth(one));
    await this.#share();
  }

  #withHealth(registration: Registration): Registration {
    return { ...registration, unhealthy: this.#unhealthy.has(registration.owner) || undefined };
  }

  /** Why DNS servers would ignore this name of this host, or one of its addresses; undefined: they would not. */
  refusalOf(registration: Pick<Registration, "name" | "addresses">): Error | undefined {
    const { self } = this.#deps;
    const publisher = this.#publisher(self, this.#deps.ipam().addressOwners);
    return refusalOf(registration, publisher, this.#deps.host(self)?.id ?? "HOST");
  }

  /** Lets a host publish this name as a wildcard, or with addresses outside the mesh. @throws NOT_AN_ADMIN */
  async approve(host: PeerKey, name: string): Promise<void> {
    await this.#approvals.set(approvalKey(host, name), {});
  }

  /** @throws NOT_AN_ADMIN, NAME_UNKNOWN */
  async revoke(host: PeerKey, name: string): Promise<void> {
    if (this.#approvals.get(approvalKey(host, name)) === undefined)
      throw apiError("NAME_UNKNOWN", `${name} is not approved for this host. See weave dns ls`, { name });
    await this.#approvals.set(approvalKey(host, name), undefined);
  }

  /** A name more, or addresses and services more for one that its owner has. @throws NAME_INVALID */
  async add(registration: Registration): Promise<Registration> {
    this.#fresh.add(registration.owner);
    const before = this.#own.get(registration);
    const merged = {
      ...this.#withHealth(registration),
      ...(before?.manual && { manual: before.manual }),
      addresses: [...new Set([...(before?.addresses ?? []), ...registration.addresses])],
      services: { ...before?.services, ...registration.services },
    };
    if (merged.addresses.length > addressesMax || Object.keys(merged.services).length > servicesMax)
      throw invalid(merged.name, `a name has at most ${addressesMax} addresses and ${servicesMax} services`);
    this.#own.set(merged);
    try {
      await this.#share();
    } catch (error) {
      if (before === undefined) this.#own.delete(registration);
      else this.#own.set(before);
      throw error;
    }
    return merged;
  }

  /** Removes the registrations that `isMeant` picks, or only these addresses of them. Returns how many names changed. */
  async remove(isMeant: (registration: Registration) => boolean, addresses: readonly string[] = []): Promise<number> {
    const meant = [...this.#own.values()].filter(
      (one) => isMeant(one) && (addresses.length === 0 || one.addresses.some((address) => addresses.includes(address))),
    );
    for (const one of meant) {
      const left = addresses.length === 0 ? [] : one.addresses.filter((address) => !addresses.includes(address));
      if (left.length === 0) this.#own.delete(one);
      else this.#own.set({ ...one, addresses: left });
    }
    if (meant.length > 0) await this.#share();
    return meant.length;
  }

  /** Withdraws the names of containers that are gone, and the addresses of removed interfaces. */
  async keep(list: () => Promise<readonly Attachment[]>): Promise<void> {
    this.#fresh.clear();
    const attached = (await list()).filter(({ waits }) => waits !== true);
    const before = this.#here;
    this.#here = new Map();
    for (const one of attached) this.#saw(one.containerId, addressesOn(one));
    // A container that started during the listing may be missing from it.
    for (const owner of this.#fresh) this.#saw(owner, before.get(owner) ?? []);
    for (const owner of this.#unhealthy) if (!this.#here.has(owner)) this.#unhealthy.delete(owner);
    await this.remove(({ owner }) => !owner.startsWith(hostsOwn) && !this.#here.has(owner));
    for (const [owner, addresses] of before) {
      const lost = [...addresses].filter((address) => this.#here.get(owner)?.has(address) === false);
      if (lost.length > 0) await this.remove((one) => one.owner === owner, lost);
    }
  }

  /** Reads these values, which changed. */
  update(names: Iterable<string>): void {
    const { addressOwners } = this.#deps.ipam();
    const changed = [...names];
    const approved = new Set(this.#approvals.update(changed).map(({ host }) => host));
    for (const name of changed) {
      const host = namePages.keyOf(name)?.host;
      if (host === undefined) continue;
      if (host === this.#deps.self) this.#toRecall.add(name);
      const known = this.#hosts.get(host) ?? { pages: new Map(), isAway: undefined, isAdmin: false };
      this.#hosts.set(host, known);
      known.pages.set(name, namePages.read(this.#deps.values.get(name)) ?? []);
      this.#serve(host, known, [name], addressOwners);
    }
    for (const host of approved) {
      const known = this.#hosts.get(host);
      if (known !== undefined) this.#serve(host, known, [...known.pages.keys()], addressOwners);
    }
    // At once, because a restart would lose names that a copy of this host has withdrawn. The task retries.
    if (this.#started && this.#toRecall.size > 0) this.recall().catch(() => ignoreError("name-recall-is-retried"));
  }

  /** Checks which addresses have new owners, and which hosts joined or left. */
  ownersChanged(): void {
    const { addressOwners } = this.#deps.ipam();
    const hasNewOwners = addressOwners !== this.#addressOwners;
    this.#addressOwners = addressOwners;
    for (const [host, known] of this.#hosts)
      this.#serve(host, known, hasNewOwners ? known.pages.keys() : [], addressOwners);
    // The first ring brings the ranges of reverse lookups.
    if (hasNewOwners && this.#started) void this.#listen();
  }

  #review(): void {
    this.ownersChanged();
    const listening = this.#listen();
    this.#started ??= listening;
    this.#warn();
  }

  /** Sends the changed pages to the name server, or all pages of a host that joined, left, or changed its role. */
  #serve(host: PeerKey, known: HostPages, changed: Iterable<string>, owners: AddressOwners): void {
    const isAway = this.#deps.host(host)?.isAway;
    const isAdmin = this.#deps.isAdmin(host);
    const pages = isAway === known.isAway && isAdmin === known.isAdmin ? changed : [...known.pages.keys()];
    known.isAway = isAway;
    known.isAdmin = isAdmin;
    const { domain } = this.#options;
    for (const page of pages) {
      const shared = known.pages.get(page) ?? [];
      if (shared.length === 0) known.pages.delete(page);
      const registrations = countedNames(shared, domain, this.#publisher(host, owners));
      // A host that the mesh has forgotten has no names.
      const isGone = registrations.length === 0 || isAway === undefined;
      this.#service.set(page, isGone ? undefined : { registrations, isAway });
    }
  }

  #publisher(host: PeerKey, owners: AddressOwners): Publisher {
    return {
      owns: (address) => owners?.isOwner(host, address),
      isApproved: (name) => this.#deps.isAdmin(host) || this.#approvals.get(approvalKey(host, name)) !== undefined,
    };
  }

  /** Returns when the DNS server has tried its addresses for the first time. The launch does not wait for that. */
  async started(): Promise<void> {
    await this.#started;
  }

  async #listen(): Promise<void> {
    const { range, ipv6Prefix } = this.#deps.ipam();
    const ranges = [range && formatCidr(range), ipv6Prefix && formatIpv6Prefix(ipv6Prefix)].flatMap((one) => one ?? []);
    await this.#service.listen(this.#options.listenAt, ranges);
  }

  /** Returns the full name for `db` or `db.weave.internal`. @throws NAME_INVALID */
  whole(text: string): string {
    return checkedName(text, this.#options.domain);
  }

  /** As `whole`, but also accepts a name outside the domain. @throws NAME_INVALID */
  approvable(text: string): string {
    return outsideName(text, this.#options.domain) ?? this.whole(text);
  }

  /** Undefined: this host has no DNS server. */
  servedDomain(): string | undefined {
    return this.#options.listenAt.length > 0 ? this.#options.domain : undefined;
  }

  viewOf({ network, owner, name, addresses, services, alias, unhealthy }: Registration): RegisteredName {
    const registration = { owner, name, addresses, services, ...(alias && { alias }), ...(unhealthy && { unhealthy }) };
    if (network === defaultNetwork) return registration;
    return { ...registration, network: this.#deps.networks.find(network)?.name ?? String(network) };
  }

  status(): NamesView {
    const { addresses, failures, counts, upstream } = this.#service.state;
    const names = [...this.#service.pages].flatMap(([page, { registrations, isAway }]) => {
      const host = this.#hostView(page.split("/")[0] as PeerKey);
      return registrations.map((registration) => ({
        ...this.viewOf(registration),
        host,
        away: isAway,
      }));
    });
    const approvals = this.#approvals.all().flatMap(([{ host, id }]) => {
      const name = approvedName(id);
      return name === undefined ? [] : [{ name, host: this.#hostView(host) }];
    });
    return {
      approvals,
      domain: this.#options.domain,
      ttl: this.#options.ttl,
      listening: addresses,
      failures,
      upstream,
      questions: counts,
      names: names.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    };
  }

  #hostView(key: PeerKey): { readonly id: string; readonly name: string } {
    const { id = "", name = "" } = this.#deps.host(key) ?? {};
    return { id, name };
  }

  close(): void {
    this.#service.end();
  }

  #saw(owner: string, addresses: Iterable<string>): void {
    this.#here.set(owner, new Set([...(this.#here.get(owner) ?? []), ...addresses]));
  }

  /** The container's name in its runtime, and its host name if that is in the mesh's domain. A process has no name. */
  #namesOf({ name, hostname = "", runtime }: Container): readonly string[] {
    const { domain } = this.#options;
    const own = nameOf(hostname);
    return [
      ...(runtime === "process" ? [] : [nameFor(name, domain)]),
      ...(own?.endsWith(`.${domain}`) === true ? [own] : []),
    ];
  }

  /** Serialized, so that the later of two changes is published last. @throws NAME_INVALID */
  async #share(): Promise<void> {
    const pages = this.#own.takeChanged();
    const sharing = this.#sharing.then(async () => {
      let failure: Error | undefined;
      for (const [page, value] of pages)
        await this.#sharePage(namePages.nameOf({ host: this.#deps.self, id: String(page) }), value).catch(
          (error: Error) => {
            // The next call tries it again. The other pages may withdraw names, and must not wait for that.
            this.#own.recall(page);
            failure ??= error;
          },
        );
      if (failure) throw failure;
    });
    this.#sharing = Promise.allSettled([sharing]);
    return sharing;
  }

  async #sharePage(name: string, value: Uint8Array | undefined): Promise<void> {
    if (!isShareable(name, value)) throw invalid("", "this host's names and addresses exceed the limit of 128 KiB");
    this.#shared.set(name, value);
    if (!isSame(this.#deps.values.get(name), value)) await this.#deps.share(name, value);
  }

  #warn(): void {
    const { failures } = this.#service.listening;
    const told = JSON.stringify(failures);
    if (told === this.#failures) return;
    this.#failures = told;
    for (const [address, reason] of Object.entries(failures))
      this.#deps.event(event("warn", "names-not-served", { address, reason }));
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && Buffer.compare(a, b) === 0);
}
