/**
 * Identifies the client and the server of a flow: which container, host or DNS name has an address, or had it at an
 * earlier time. All times are those of the router's clock.
 */
import { isDeepStrictEqual } from "node:util";
import type { FlowEndView } from "../../api/mesh-map.ts";
import { type Cidr, cidrContains, formatIpv4, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isPrivate, linkLocalIpv6, prefixContains } from "../../base/ip.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { isClosed } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { addressesOn, type EndpointRow, sharesLabels, visibleContainerId } from "../containers/endpoint-row.ts";
import { publicLabelsOf } from "../containers/shared-labels.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import { isContainer } from "../policy/mesh-objects.ts";
import { withOwner } from "../policy/objects/owner-labels.ts";
import type { FlowKey } from "./flow-counters.ts";
import { flowEndKey } from "./flow-identity.ts";
import type { FlowsPlatform } from "./platform.ts";

export interface ResolvedFlowEnd extends Omit<FlowEndView, "ended"> {
  /** The id of the container, or of the host's directory entry. Undefined if the address belongs to neither. */
  readonly id: string | undefined;
}

export interface ResolvedFlowEnds {
  readonly from: ResolvedFlowEnd;
  readonly to: ResolvedFlowEnd;
}

type Holder = Omit<ResolvedFlowEnd, "address">;

export interface HoldersDeps extends Pick<FeatureContext, "self" | "mac" | "ipam" | "host" | "clusterOf" | "clock"> {
  readonly platform: FlowsPlatform;
  readonly directory: DirectoryView;
  readonly endpoints: EndpointsView<EndpointRow>;
  /** The label keys that the mesh's policies test. */
  readonly testedKeys: { get(): ReadonlySet<string> };
  /** Returns the subnet routes to networks behind gateway hosts, including the default route. */
  routes(): readonly { readonly network: Cidr; readonly gateway: PeerKey }[];
  /** Returns the names of the services that have a replica at this address, without the mesh's domain. */
  servicesAt(address: string): readonly string[];
}

const addressesMax = 4_096;
const formerOfAddressMax = 4;
const unknown = { id: undefined, name: null, host: null };
const visitors: ResolvedFlowEnd = { ...unknown, type: "internet", address: null };

export class Holders {
  /** Caches each container's formatted addresses, because all endpoint rows are read again whenever one changes. */
  readonly #addressesByRow = new WeakMap<EndpointRow, readonly string[]>();
  #holdersByRow = new WeakMap<EndpointRow, Holder>();
  /** This host's name when `#holdersByRow` was filled. The cached entries contain it in the label `weave.host`. */
  #hostName = "";
  readonly #deps: HoldersDeps;
  /**
   * This host's containers by address, including addresses outside the mesh's range, as on Docker's egress interface.
   */
  #local = new Map<string, Holder>();
  /** The addresses that containers have or had on Docker's egress interface. */
  readonly #egressAddresses = new Map<string, true>();
  /**
   * The previous holders of each address. Both the map and each list are ordered by the time of release, oldest first.
   */
  readonly #former = new Map<string, readonly { readonly holder: Holder; readonly until: Millis }[]>();

  constructor(deps: HoldersDeps) {
    this.#deps = deps;
    const leave = (address: string, holder: Holder) => {
      const earlier = this.#former.get(address)?.slice(1 - formerOfAddressMax) ?? [];
      this.#former.delete(address);
      this.#former.set(address, [...earlier, { holder, until: this.#deps.clock.now() }]);
      if (this.#former.size > addressesMax) this.#former.delete(this.#former.keys().next().value as string);
    };
    const readLocal = () => {
      const before = this.#local;
      this.#local = this.#readLocal();
      for (const [address, holder] of before) if (isReplaced(holder, this.#local.get(address))) leave(address, holder);
    };
    deps.directory.watch(({ host, added, removed }) => {
      // A pod's labels and the host's name are not in the endpoint rows, so their changes are only seen in the
      // directory.
      const isNews = ({ asPod, hostName }: DirectoryEntry) => asPod !== undefined || hostName !== this.#hostName;
      if (host === deps.self && added.some(isNews)) readLocal();
      for (const entry of host === deps.self ? [] : removed) {
        if (entry.kind === "name" || entry.addresses.length === 0) continue;
        const holder = this.#holderOf(entry);
        for (const address of entry.addresses) leave(address, holder);
      }
    });
    deps.endpoints.watch(readLocal);
    this.#local = this.#readLocal();
  }

  /**
   * Returns a function that identifies a flow's client and server. The function caches the host's addresses and routes,
   * so use it for only one reading of the counters.
   * @param nameOf returns the DNS name that resolved to an address for one of this host's containers
   */
  endsFinder(
    nameOf: (client: ResolvedFlowEnd, address: string) => string | undefined,
  ): (flow: FlowKey, time: Millis) => ResolvedFlowEnds {
    let own: ReadonlySet<string> | undefined;
    let networks: readonly Cidr[] | undefined;
    const isOwn = (address: string) => {
      own ??= new Set([...this.#deps.platform.ownAddresses(), linkLocalAddress]);
      return own.has(address);
    };
    const isRouted = (address: string) => {
      networks ??= this.#deps.routes().flatMap(({ network }) => (network.prefixLength === 0 ? [] : network));
      const ipv4 = parseIpv4(address);
      return ipv4 !== undefined && networks.some((network) => cidrContains(network, ipv4));
    };
    const endAt = (address: string, time: Millis): ResolvedFlowEnd => {
      const holder = this.#at(address, time) ?? (isOwn(address) ? this.#self() : this.#inRange(address));
      if (holder !== undefined) return { ...holder, address };
      const isNear = isPrivate(address) || isLinkLocal(address) || isRouted(address);
      return { ...unknown, type: isNear ? "route" : "internet", address };
    };
    const isOutside = ({ type, host }: ResolvedFlowEnd) => (type === "route" || type === "internet") && host === null;
    return ({ client, server }, time) => {
      const from = endAt(client, time);
      const to = this.#withServices(endAt(server, time));
      // A connection to a container's address on Docker's egress interface can only have come through a published port.
      const isPublished = to.type === "container" && this.#egressAddresses.has(server);
      if (from.type === "internet" || (isOutside(from) && isPublished)) return { from: visitors, to };
      const isLocal = from.type === "container" && from.host === this.#deps.mac;
      const name = isLocal && isOutside(to) ? nameOf(from, server) : undefined;
      return { from, to: name === undefined ? to : { ...to, type: "name", name } };
    };
  }

  /** Describes a container of this host as the client of a flow, for a DNS query that was refused. */
  endOf(row: EndpointRow): ResolvedFlowEnd {
    return { ...this.#holderOfRow(row), address: addressesOn(row)[0] ?? null };
  }

  /** Whether the end is a container whose address now belongs to no container of the same service. */
  hasEnded(end: FlowEndView): boolean {
    if (end.type !== "container" || end.address === null) return false;
    const holder = this.now(end.address);
    return holder === undefined || flowEndKey({ ...holder, address: end.address }) !== flowEndKey(end);
  }

  isInRange(address: string): boolean {
    return this.#inRange(address) !== undefined;
  }

  now(address: string): Holder | undefined {
    const { directory, ipam } = this.#deps;
    // A host's directory entry has only its IPv4 addresses, so also look up the IPv4 equivalent of an IPv6 address.
    const ipv4 = parseAsIpv4(ipam().ipv6Prefix, address);
    const entry = directory.at(address) ?? (ipv4 === undefined ? undefined : directory.at(formatIpv4(ipv4)));
    return this.#local.get(address) ?? (entry === undefined || entry.isWithheld ? undefined : this.#holderOf(entry));
  }

  /** Adds the services of a flow's server, unless its address has passed to another container since. */
  #withServices(end: ResolvedFlowEnd): ResolvedFlowEnd {
    const address = end.address ?? "";
    const services = this.#deps.servicesAt(address);
    return services.length > 0 && this.now(address)?.id === end.id ? { ...end, services } : end;
  }

  /**
   * Returns the holder of an address at `time`. If the address was free then, returns its next holder, or else its
   * last.
   */
  #at(address: string, time: Millis): Holder | undefined {
    const former = this.#former.get(address);
    return former?.find(({ until }) => until >= time)?.holder ?? this.now(address) ?? former?.at(-1)?.holder;
  }

  /**
   * Describes an address in the mesh's range that no known container has, such as that of a device behind a LAN port.
   * Returns undefined if the address is outside the range.
   */
  #inRange(address: string): Holder | undefined {
    const { ipv6Prefix, range, ownerOf } = this.#deps.ipam();
    const ipv4 = parseAsIpv4(ipv6Prefix, address);
    if (ipv4 === undefined || range === undefined || !cidrContains(range, ipv4)) return undefined;
    const owner = ownerOf(ipv4);
    return { ...unknown, type: "route", host: (owner && this.#deps.host(owner)?.id) ?? null };
  }

  #self(): Holder {
    const { self, mac } = this.#deps;
    return { id: undefined, type: "host", name: this.#deps.host(self)?.name ?? mac, host: mac };
  }

  /**
   * Maps the addresses of this host's containers to their holders. A container whose port is still closed is skipped
   * until its runtime has described it, because only its id is known before that.
   */
  #readLocal(): Map<string, Holder> {
    const hostName = this.#deps.directory.of(this.#deps.self)[0]?.hostName ?? this.#hostName;
    if (hostName !== this.#hostName) {
      this.#hostName = hostName;
      this.#holdersByRow = new WeakMap();
    }
    const rows = this.#deps.endpoints.all().filter((row) => !isClosed(row) || row.description);
    const addressesOf = (row: EndpointRow) => {
      const egress = row.egressInterface?.addresses ?? [];
      for (const address of egress) setLatest(this.#egressAddresses, address, true, 4 * addressesMax);
      return [...addressesOn(row), ...egress];
    };
    // An address on Docker's egress interface does not show the container's networks, whose allowlists apply to it.
    const onSeparate = Map.groupBy(
      rows.filter(({ network }) => network !== defaultNetwork),
      visibleContainerId,
    );
    return new Map(
      rows.flatMap((row) => {
        const networks = onSeparate.get(visibleContainerId(row))?.map(({ network }) => network);
        const holder = networks ? { ...this.#holderOfRow(row), networks } : this.#holderOfRow(row);
        return this.#addressesByRow
          .getOrInsertComputed(row, () => addressesOf(row))
          .map((address) => [address, holder] as const);
      }),
    );
  }

  #holderOfRow(row: EndpointRow): Holder {
    const { directory, mac } = this.#deps;
    const named = { id: visibleContainerId(row), type: "container", name: row.name, host: mac } as const;
    if (row.isPod) {
      const entry = directory.at(addressesOn(row)[0] ?? "");
      return entry?.id === named.id ? { ...this.#holderOf(entry), ...named } : named;
    }
    const { namespace = "default", labels = {} } = row.labelled ?? {};
    const withLabels = (shown: typeof labels) => {
      const owned = withOwner(shown, { hostName: this.#hostName });
      return { ...named, namespace, labels: owned, ...(row.resolvers?.length && { resolvers: row.resolvers }) };
    };
    // Flows are stored, sent to admins and shown in the map, so they get no value that may be secret.
    if (sharesLabels(row)) return withLabels(publicLabelsOf(labels, this.#deps.testedKeys.get()));
    return this.#holdersByRow.getOrInsertComputed(row, () => withLabels(labels));
  }

  #holderOf(entry: DirectoryEntry): Holder {
    const { kind, id, name = id, hostId, hostName, cluster } = entry;
    if (kind === "host") return { id, type: "host", name: hostName, host: hostId };
    const isNear = cluster === undefined || cluster === this.#deps.clusterOf(this.#deps.self);
    const named = { id, type: "container", name: isNear ? name : `${name}@${cluster}`, host: hostId } as const;
    return { ...named, ...policyFacts.getOrInsertComputed(entry, () => policyFactsOf(entry)) };
  }
}

const policyFacts = new WeakMap<DirectoryEntry, Partial<Holder>>();

/**
 * Returns the namespace, labels and other facts of a container as policies see them. It mirrors the policies' `buildPodObject`.
 */
function policyFactsOf(entry: DirectoryEntry): Partial<Holder> {
  const { asPod, labelled, cluster, resolvers } = entry;
  if (asPod !== undefined) return { ...asPod, labels: withOwner(asPod.labels, entry), ...(cluster && { cluster }) };
  if (!isContainer(entry)) return {};
  const { namespace = "default", labels = {} } = labelled ?? {};
  return { namespace, labels: withOwner(labels, entry), ...(resolvers && { resolvers }) };
}

/**
 * Whether an address has passed to another holder, or its holder's labels have changed. The arrival of a container's
 * first labels does not count as a change, so that these labels also describe the container's earlier packets.
 */
function isReplaced(before: Holder, after: Holder | undefined): boolean {
  if (after?.id !== before.id) return true;
  if (before.labels === undefined || after?.labels === before.labels) return false;
  return after?.namespace !== before.namespace || !isDeepStrictEqual(after?.labels, before.labels);
}

function isLinkLocal(address: string): boolean {
  return address.startsWith("169.254.") || prefixContains(linkLocalIpv6, address);
}
