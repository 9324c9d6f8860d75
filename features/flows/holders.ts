/** Which container or host has an address, and which had it at an earlier time. Times are those of `performance.now`. */
import type { FlowEndView } from "../../api/mesh-map.ts";
import { formatIpv4 } from "../../base/address.ts";
import { isPrivate } from "../../base/ip.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { isClosed } from "../../host/attachment.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { addressesOn, type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";
import { isContainer } from "../policy/mesh-objects.ts";
import { withOwner } from "../policy/objects/owner-labels.ts";

/** An end of a flow, without its address. */
export interface Holder extends Omit<FlowEndView, "address" | "ended"> {
  /** Undefined: the address is not known as a container's or a host's. */
  readonly id: string | undefined;
}

export interface HoldersDeps extends Pick<FeatureContext, "self" | "mac" | "ipam" | "host" | "clusterOf"> {
  readonly directory: DirectoryView;
  readonly endpoints: EndpointsView<EndpointRow>;
}

const addressesMax = 4_096;
const formerOfAddressMax = 4;

export class Holders {
  /** Each change of a row reads all rows, so their addresses are formatted once. */
  readonly #entriesByRow = new WeakMap<EndpointRow, readonly (readonly [string, Holder])[]>();
  readonly #deps: HoldersDeps;
  /** This host's containers, also at their addresses outside the mesh's range, such as those on Docker's egress interface. */
  #local = new Map<string, Holder>();
  /** Addresses, and the holders of each, are in the order in which they were given up. */
  readonly #former = new Map<string, readonly (Holder & { readonly until: Millis })[]>();

  /** `left` is called after a holder has given up an address. */
  constructor(deps: HoldersDeps, left: () => void) {
    this.#deps = deps;
    const leave = (address: string, holder: Holder) => {
      const earlier = this.#former.get(address)?.slice(1 - formerOfAddressMax) ?? [];
      this.#former.delete(address);
      this.#former.set(address, [...earlier, { ...holder, until: performance.now() }]);
      if (this.#former.size > addressesMax) this.#former.delete(this.#former.keys().next().value as string);
      left();
    };
    deps.directory.watch(({ host, removed }) => {
      for (const entry of host === deps.self ? [] : removed)
        for (const address of entry.kind === "name" ? [] : entry.addresses) leave(address, this.#holderOf(entry));
    });
    deps.endpoints.watch(() => {
      const before = this.#local;
      this.#local = this.#readLocal();
      for (const [address, holder] of before) if (this.#local.get(address)?.id !== holder.id) leave(address, holder);
    });
    this.#local = this.#readLocal();
  }

  /** An address that nothing had at `time` belongs to its next holder, or else to its last one. */
  at(address: string, time: Millis): Holder {
    const former = this.#former.get(address);
    const holder = former?.find(({ until }) => until >= time) ?? this.now(address) ?? former?.at(-1);
    if (holder !== undefined) return holder;
    const { ipv6Prefix, ownerOf } = this.#deps.ipam();
    const ipv4 = parseAsIpv4(ipv6Prefix, address);
    const owner = ipv4 === undefined ? undefined : ownerOf(ipv4);
    const type = owner !== undefined || isPrivate(address) ? "route" : "internet";
    return { id: undefined, type, name: null, host: (owner && this.#deps.host(owner)?.id) ?? null };
  }

  now(address: string): Holder | undefined {
    const { directory, ipam } = this.#deps;
    // A host's record has only its IPv4 addresses.
    const ipv4 = parseAsIpv4(ipam().ipv6Prefix, address);
    const entry = directory.at(address) ?? (ipv4 === undefined ? undefined : directory.at(formatIpv4(ipv4)));
    return this.#local.get(address) ?? (entry === undefined || entry.isWithheld ? undefined : this.#holderOf(entry));
  }

  /** Until its runtime has described a container, it has only an id. */
  #readLocal(): Map<string, Holder> {
    const rows = this.#deps.endpoints.all().filter((row) => !isClosed(row) || row.description);
    const entriesOf = (row: EndpointRow) => {
      const { namespace = "default", labels = {} } = row.labelled ?? {};
      const hostName = this.#deps.host(this.#deps.self)?.name ?? "";
      const holder: Holder = {
        id: idOf(row),
        type: "container",
        name: row.name,
        host: this.#deps.mac,
        namespace,
        labels: withOwner(labels, { hostName }),
      };
      return [...addressesOn(row), ...(row.egressInterface?.addresses ?? [])].map(
        (address) => [address, holder] as const,
      );
    };
    return new Map(rows.flatMap((row) => getOrCreate(this.#entriesByRow, row, () => entriesOf(row))));
  }

  #holderOf(entry: DirectoryEntry): Holder {
    const { kind, id, name = id, hostId, hostName, cluster } = entry;
    if (kind === "host") return { id, type: "host", name: hostName, host: hostId };
    const isNear = cluster === undefined || cluster === this.#deps.clusterOf(this.#deps.self);
    return { id, type: "container", name: isNear ? name : `${name}@${cluster}`, host: hostId, ...policyFactsOf(entry) };
  }
}

/** As `podOf` gives them to policies. */
function policyFactsOf(entry: DirectoryEntry): Partial<Holder> {
  const { asPod, labelled, cluster, resolvers } = entry;
  if (asPod !== undefined) return { ...asPod, labels: withOwner(asPod.labels, entry), ...(cluster && { cluster }) };
  if (!isContainer(entry)) return {};
  const { namespace = "default", labels = {} } = labelled ?? {};
  return { namespace, labels: withOwner(labels, entry), ...(resolvers && { resolvers }) };
}
