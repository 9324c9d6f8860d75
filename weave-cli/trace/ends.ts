/** Finds the hosts and containers that the user names. A target's name means what the source's DNS would answer. */
import { setTimeout as sleep } from "node:timers/promises";
import type { WeaveClient } from "../../api/client.ts";
import type { MapContainerView, MapHostView } from "../../api/mesh-map.ts";
import type { NetworkView } from "../../api/networks.ts";
import { parseHostPort } from "../../base/address.ts";
import { ignoring } from "../../base/error.ts";
import { familyOf, ipOf, type Prefix, parseIp, prefixContains } from "../../base/ip.ts";
import { resolveContainer } from "../../host/container.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { isOverlayDevice } from "../../host/network-devices.ts";
import { atMost } from "../../host/serialize.ts";
import { cliError } from "../error.ts";
import { note } from "../output.ts";
import { attachedAs } from "../ps.ts";
import { isServiceName, resolveOutside, unknownServiceText } from "../service-name.ts";
import { resolveIn } from "./outside-name.ts";

export interface End {
  /** As the user wrote it. */
  readonly text: string;
  /** Empty: the source cannot learn an address. */
  readonly addresses: readonly string[];
  /** Empty outside the mesh. */
  readonly networks: readonly string[];
  /** Absent outside the mesh. */
  readonly host?: MapHostView | undefined;
  readonly container?: MapContainerView | undefined;
  /** It is `host` itself. */
  readonly isHost: boolean;
}

export const defaultNetwork = "weave";
/** A name may have many containers. */
const targetsMax = 16;
/** Hosts describe themselves each second while this host asks. */
const describedMs = { fresh: 1_500, patience: 3_000, poll: 100 };

export class Ends {
  readonly #client: WeaveClient;
  readonly #networks: readonly NetworkView[];
  readonly #roundTripMs: number;

  constructor(client: WeaveClient, networks: readonly NetworkView[], roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
    this.#client = client;
    this.#networks = networks;
  }

  /** An empty text is this host. @throws TRACE_END_UNKNOWN */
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

  /** One for each address that the source may connect to. `netnsOfSource`: for a container of this host. @throws TRACE_END_UNKNOWN */
  async targets(text: string, source: End, netnsOfSource: () => Promise<string | undefined>): Promise<readonly End[]> {
    const all = (addresses: readonly string[]) => {
      if (addresses.length > targetsMax)
        note(
          `${text} has ${addresses.length} addresses, and only ${targetsMax} are tested. To test another one, give its address`,
        );
      return Promise.all(addresses.slice(0, targetsMax).map((address) => this.at(text, address)));
    };
    const literal = parseIp(text);
    const found = literal
      ? [literal]
      : await this.#lookUp(text, source.container?.networks ?? [defaultNetwork], source.addresses[0]);
    // Programs skip an address of a family that they cannot send in.
    const usable = (await sendsIpv6(source)) ? found : found.filter((one) => !isIpv6(one));
    if (found.length > 0) return all(usable.length > 0 ? usable : found);
    const hidden = (await this.host(text)) ?? (await this.#anywhere(text));
    // A pod's `namespace/name` is not meant as a DNS name.
    if (hidden !== undefined) return [/^[^/]+\//.test(text) ? hidden : { ...hidden, addresses: [] }];
    const netns = text.includes(".") ? await netnsOfSource() : undefined;
    const asSource = netns === undefined ? [] : await resolveIn(netns, text);
    const outside = asSource.length > 0 ? asSource : await resolveOutside(text);
    if (outside.length === 0) throw unknown(text);
    return all(outside);
  }

  /** The end that has this address now. */
  async at(text: string, address: string): Promise<End> {
    const { address: explained } =
      (await this.#client.call("GET /v1/ipam/explain", { about: address }).catch(ignoring("PEER_UNKNOWN"))) ?? {};
    if (!explained?.inRange && !explained?.container)
      return { text, addresses: [address], networks: [], isHost: false };
    const { self } = await this.#client.call("GET /v1/map");
    const host = await this.#described(
      explained.container ? self : (explained.saidUsedBy[0] ?? explained.claims[0])?.id,
    );
    const container = host?.containers.find(({ addresses }) => addresses.includes(explained.address));
    const separate = this.#networks.find(
      ({ number, subnet }) => number !== 0 && prefixContains(subnet as Prefix, explained.address),
    );
    const networks = container?.networks.length === 1 ? container.networks : [separate?.name ?? defaultNetwork];
    return { text, addresses: [address], networks, host, container, isHost: host?.address === explained.address };
  }

  /** Empty: this host. @throws PEER_AMBIGUOUS */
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
    return { text: text || host.name, addresses, networks: [defaultNetwork], host, isHost: true };
  }

  /** The port that a member publishes at this address outside the mesh. Undefined: none is known. */
  async publishedAt(address: string, port: number, protocol: string) {
    const { self, hosts } = await this.#client.call("GET /v1/map");
    const isOwn = (await listAddresses()).some((own) => ipOf(own.address) === address);
    const owner = hosts.find(({ id, underlay }) =>
      isOwn ? id === self : parseHostPort(underlay ?? "", 0)?.host === address,
    );
    const host = await this.#described(owner?.id);
    const published = host?.published.find(({ address: at, hostPorts }) => {
      const [range = "", ownProtocol] = hostPorts.split("/");
      const [first = 0, last = first] = range.split("-").map(Number);
      return (at ?? address) === address && ownProtocol === protocol && first <= port && port <= last;
    });
    return host && published && { ...published, host: host.name };
  }

  async #containerHere(text: string): Promise<End | undefined> {
    const [address] = await this.#addressesOf(text, ({ state }) => state === "self");
    return address === undefined ? undefined : this.at(text, address);
  }

  /** A container on any network. Until its labels are known, only its runtime knows its name. */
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

  /** Waits for a current description, unless the host cannot send one. */
  async #described(name: string | undefined): Promise<MapHostView | undefined> {
    if (name === undefined) return undefined;
    for (
      const deadline = performance.now() + describedMs.patience + this.#roundTripMs;
      ;
      await sleep(describedMs.poll)
    ) {
      const { hosts } = await this.#client.call("GET /v1/map");
      const host = hosts.find((one) => one.id === name);
      if (host?.state !== "reachable" || performance.now() > deadline) return host;
      if (host.describedMs !== null && host.describedMs < describedMs.fresh + this.#roundTripMs) return host;
    }
  }
}

export const isIpv6 = (address: string) => familyOf(address) === "IPv6";

/** The map has only a host's IPv4 address. */
async function sendsIpv6({ isHost, host, addresses }: End): Promise<boolean> {
  if (!isHost || host?.state !== "self") return addresses.some(isIpv6);
  return (await listAddresses()).some((one) => isOverlayDevice(one.device) && !one.isLocal && isIpv6(one.address));
}

async function addressesInRuntime(text: string): Promise<readonly string[]> {
  const container = await resolveContainer(text).catch(ignoring("HOST_CONTAINER_UNKNOWN"));
  const listed = container ? await listAddresses(undefined, container.netns) : [];
  return listed.flatMap(({ address, isLocal }) => (isLocal || isIpv6(address) ? [] : ipOf(address)));
}

function unknown(text: string): Error {
  const reason = `no host, container or DNS name is called ${text}. See weave ps --all and weave dns ls`;
  return cliError("TRACE_END_UNKNOWN", isServiceName(text) ? unknownServiceText(text) : reason, { text });
}
