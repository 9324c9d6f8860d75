/**
 * Finds the hosts and containers that the user names. A target's name is resolved as the source's DNS would resolve it.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { WeaveClient } from "../../api/client.ts";
import type { MapContainerView, MapHostView } from "../../api/mesh-map.ts";
import type { NetworkView } from "../../api/networks.ts";
import { ignoring } from "../../base/error.ts";
import { familyOf, ipOf, type Prefix, parseIp, prefixContains } from "../../base/ip.ts";
import { isOverlayDevice } from "../../host/devices/network-devices.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { resolveContainer } from "../../host/runtimes/container.ts";
import { atMost } from "../../host/serialize.ts";
import { attachedAs } from "../containers/ps.ts";
import { cliError } from "../error.ts";
import type { MeantService } from "../networks/meant-service.ts";
import { isServiceName, resolveOutside, unknownServiceText } from "../networks/service-name.ts";
import { note } from "../output.ts";
import { resolveIn } from "./outside-name.ts";

/** The source or the target of a traced connection. */
export interface End {
  /** The name or address, as the user wrote it. */
  readonly text: string;
  /** The addresses of this end. Empty if the source cannot resolve the target's name. */
  readonly addresses: readonly string[];
  /** The names of this end's networks. Empty for an address outside the mesh. */
  readonly networks: readonly string[];
  /** The host on which this end is. Absent for an address outside the mesh. */
  readonly host?: MapHostView | undefined;
  readonly container?: MapContainerView | undefined;
  /** Whether this end is the host itself, and not a container on it. */
  readonly isHost: boolean;
}

export const defaultTraceNetwork = "weave";
/** The most addresses of one name that are tested. Many containers may share a name. */
const targetsMax = 16;
/**
 * The timing of the wait for another host's description of itself: its greatest age, the longest wait, and the polling
 * interval. While this host keeps asking, other hosts send a description every second.
 */
const describedMs = { fresh: 1_500, timeout: 3_000, poll: 100 };

export class Ends {
  readonly #client: WeaveClient;
  readonly #networks: readonly NetworkView[];
  readonly #roundTripMs: number;

  constructor(client: WeaveClient, networks: readonly NetworkView[], roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
    this.#client = client;
    this.#networks = networks;
  }

  /** Finds the source of a connection. An empty text means this host. @throws TRACE_END_UNKNOWN */
  async source(text: string): Promise<End> {
    const literal = parseIp(text);
    const end = literal
      ? await this.at(text, literal)
      : ((await this.#containerHere(text)) ?? (await this.host(text)) ?? (await this.#anywhere(text)));
    if (end === undefined) throw unknown(text);
    if (!literal && end.host === undefined)
      throw cliError("TRACE_END_UNKNOWN", `${text} is not on the mesh. See weave ps and weave attach`, { text });
    const { addresses, networks } = literal ? end : (end.container ?? end);
    return { ...end, addresses, networks };
  }

  /**
   * Returns a target for each address that the source may connect to.
   * @param netnsOfSource returns the source's network namespace, if the source is a container of this host
   * @throws TRACE_END_UNKNOWN
   */
  async targets(text: string, source: End, netnsOfSource: () => Promise<string | undefined>): Promise<readonly End[]> {
    const all = (addresses: readonly string[]) =>
      Promise.all(tested(text, addresses).map((address) => this.at(text, address)));
    const literal = parseIp(text);
    const found = literal
      ? [literal]
      : await this.#lookUp(text, source.container?.networks ?? [defaultTraceNetwork], source.addresses[0]);
    // Skip IPv6 addresses if the source has no IPv6, as its programs would.
    const usable = (await sendsIpv6(source)) ? found : found.filter((address) => !isIpv6(address));
    if (found.length > 0) return all(usable.length > 0 ? usable : found);
    const hidden = (await this.host(text)) ?? (await this.#anywhere(text));
    // The target exists, but the source cannot resolve its name, so it gets no address. The exception is a pod given as
    // `namespace/name`, which is not meant as a DNS name.
    if (hidden !== undefined) return [/^[^/]+\//.test(text) ? hidden : { ...hidden, addresses: [] }];
    const netns = text.includes(".") ? await netnsOfSource() : undefined;
    const asSource = netns === undefined ? [] : await resolveIn(netns, text);
    const outside = asSource.length > 0 ? asSource : await resolveOutside(text);
    if (outside.length === 0) throw unknown(text);
    return all(outside);
  }

  /**
   * Returns a target for each replica's address that gets the source's connections to a service.
   * @param isTranslated whether the source uses the service address. Otherwise it uses the addresses that DNS gives it
   */
  async replicas(service: MeantService, source: End, isTranslated: boolean): Promise<readonly End[]> {
    const ready = service.replicas.flatMap(({ state, addresses }) => (state === "ready" ? addresses : []));
    const found = isTranslated ? ready : await this.#lookUp(service.dnsName, [service.network]);
    const hasIpv6 = !isTranslated && (await sendsIpv6(source));
    const targets = service.replicas.flatMap(({ name, addresses }) =>
      addresses
        .filter((address) => found.includes(address) && (hasIpv6 || !isIpv6(address)))
        .map((address) => ({ name, address })),
    );
    return Promise.all(tested(service.name, targets).map(({ name, address }) => this.at(name, address)));
  }

  /** The end that has this address now. */
  async at(text: string, address: string): Promise<End> {
    const { address: explained } =
      (await this.#client.call("GET /v1/ipam/explain", { about: address }).catch(ignoring("PEER_UNKNOWN"))) ?? {};
    if (!explained?.inRange && !explained?.container)
      return { text, addresses: [address], networks: [], isHost: false };
    const { self } = await this.#client.call("GET /v1/map");
    const host = await this.#described(
      explained.container ? self : (explained.reportedUsedBy[0] ?? explained.claims[0])?.id,
    );
    const container = host?.containers.find(({ addresses }) => addresses.includes(explained.address));
    const separate = this.#networks.find(
      ({ number, subnet }) => number !== 0 && prefixContains(subnet as Prefix, explained.address),
    );
    const networks = container?.networks.length === 1 ? container.networks : [separate?.name ?? defaultTraceNetwork];
    return { text, addresses: [address], networks, host, container, isHost: host?.address === explained.address };
  }

  /** Finds a host by its name or id. An empty text means this host. @throws PEER_AMBIGUOUS */
  async host(text: string): Promise<End | undefined> {
    const { self, hosts } = await this.#client.call("GET /v1/map");
    const called = hosts.filter(({ id, name }) =>
      text === "" ? id === self : [id, name.toLowerCase()].includes(text.toLowerCase()),
    );
    // The router decides which of several hosts a name means.
    const meant = called.length > 1 ? (await this.#client.call("GET /v1/trace", { to: text })).to : called[0];
    const host = await this.#described(meant?.id);
    if (host === undefined) return undefined;
    const addresses = host.address === null ? [] : [host.address];
    return { text: text || host.name, addresses, networks: [defaultTraceNetwork], host, isHost: true };
  }

  async #containerHere(text: string): Promise<End | undefined> {
    const [address] = await this.#addressesOf(text, ({ state }) => state === "self");
    return address === undefined ? undefined : this.at(text, address);
  }

  /**
   * Finds a container on any network and any host. Asks the local runtime last, because only the runtime knows a
   * container's name until the router has learned its labels.
   */
  async #anywhere(text: string): Promise<End | undefined> {
    const inDns = await Promise.all(this.#networks.map(({ name }) => this.#lookUp(text, [name])));
    const named = [...inDns.flat(), ...(await this.#addressesOf(text, () => true))];
    const addresses = named.length > 0 ? named : await addressesInRuntime(text);
    const limited = atMost(targetsMax);
    const ends = await Promise.all(addresses.map((address) => limited(() => this.at(text, address))));
    return ends.find(({ host }) => host?.state === "self") ?? ends[0];
  }

  /** The addresses of the containers with this name or id. */
  async #addressesOf(text: string, isMeant: (host: MapHostView) => boolean): Promise<readonly string[]> {
    const { hosts } = await this.#client.call("GET /v1/map");
    const containers = hosts.filter(isMeant).flatMap((host) => host.containers);
    return attachedAs(text, containers).flatMap(({ addresses }) => addresses);
  }

  async #lookUp(name: string, networks: readonly string[], from?: string): Promise<readonly string[]> {
    return (await this.#client.call("POST /v1/names/lookup", { name, networks, from })).addresses;
  }

  /** Returns the host with the id `name`. If that host is reachable, first waits for its current description. */
  async #described(name: string | undefined): Promise<MapHostView | undefined> {
    if (name === undefined) return undefined;
    for (
      const deadline = performance.now() + describedMs.timeout + this.#roundTripMs;
      ;
      await sleep(describedMs.poll)
    ) {
      const { hosts } = await this.#client.call("GET /v1/map");
      const host = hosts.find((candidate) => candidate.id === name);
      if (host?.state !== "reachable" || performance.now() > deadline) return host;
      if (host.describedMs !== null && host.describedMs < describedMs.fresh + this.#roundTripMs) return host;
    }
  }
}

/** Limits the targets of one name, and tells the user if it leaves some out. */
function tested<Target>(text: string, targets: readonly Target[]): readonly Target[] {
  if (targets.length > targetsMax)
    note(
      `${text} has ${targets.length} addresses; testing only ${targetsMax} of them. To test a different one, specify its address`,
    );
  return targets.slice(0, targetsMax);
}

const isIpv6 = (address: string) => familyOf(address) === "IPv6";

/**
 * Whether the source has an IPv6 address. For this host it asks the kernel, because the map lists only its IPv4
 * address.
 */
async function sendsIpv6({ isHost, host, addresses }: End): Promise<boolean> {
  if (!isHost || host?.state !== "self") return addresses.some(isIpv6);
  return (await listAddresses()).some((own) => isOverlayDevice(own.device) && !own.isLocal && isIpv6(own.address));
}

async function addressesInRuntime(text: string): Promise<readonly string[]> {
  const container = await resolveContainer(text).catch(ignoring("HOST_CONTAINER_UNKNOWN"));
  const listed = container ? await listAddresses(undefined, container.netns) : [];
  return listed.flatMap(({ address, isLocal }) => (isLocal || isIpv6(address) ? [] : ipOf(address)));
}

function unknown(text: string): Error {
  const reason = `no host, container or DNS name matches ${text}. See weave ps --all-hosts and weave dns ls`;
  return cliError("TRACE_END_UNKNOWN", isServiceName(text) ? unknownServiceText(text) : reason, { text });
}
