/**
 * The adapter's cache of Docker's networks. Docker gives its driver only a network's id, and while dockerd starts it
 * restarts its containers before its API answers. So the networks whose driver is weave are also kept in the store.
 */
import type { NetworkInspectInfo } from "dockerode";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { jsonIn } from "../../base/json/values.ts";
import { runtimeLabelsIn, type Sent } from "../../host/runtimes/runtime-container.ts";
import { coalesced } from "../../host/serialize.ts";
import { egressLabel } from "../containers/allowlist.ts";
import type { HostAllowlists } from "../containers/host-allowlists.ts";
import type { FeatureContext } from "../feature.ts";
import { dockerRefusal } from "./error.ts";

export interface DockerNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  /** Whether the network was created with `--internal`. */
  readonly isInternal: boolean;
  /** The value of `--subnet`, if the network uses weave's address plugin. Undefined if the mesh chooses the subnet. */
  readonly subnet: Cidr | undefined;
  /** The id of the network's pool, if it uses weave's address plugin without `--subnet`. */
  readonly pool: string | undefined;
  readonly mtu: number | undefined;
  /** Whether the network was created with `--ipv6`. */
  readonly ipv6: boolean;
  /** The value of the label `weave.egress`. */
  readonly egress: string | undefined;
}

type StoredNetwork = Pick<DockerNetwork, "name" | "isInternal" | "pool" | "mtu" | "ipv6">;
/** Lists Docker's networks. Returns undefined if Docker does not answer. */
type ListNetworks = () => Promise<readonly Sent<NetworkInspectInfo>[] | undefined>;

export const mtuOption = "com.docker.network.driver.mtu";

/** The name of both the network driver and the address driver. */
const weaveDriver = "weave";
const keyPrefix = "docker/networks/";

export class KnownNetworks {
  readonly #store: FeatureContext["store"];
  readonly #list: ListNetworks;
  readonly #allowlists: Pick<HostAllowlists, "setNetworks">;
  readonly #watchers: ((networks: readonly DockerNetwork[]) => void)[] = [];
  /** The latest list of networks from Docker. The request may still be pending. */
  #latest: Promise<readonly DockerNetwork[] | undefined> | undefined;

  constructor(store: FeatureContext["store"], allowlists: Pick<HostAllowlists, "setNetworks">, list: ListNetworks) {
    this.#allowlists = allowlists;
    this.#store = store;
    this.#list = list;
  }

  /** Finds a network whose driver is weave, by its id or by the id of its pool. @throws DOCKER_REFUSED */
  async get(id: string): Promise<StoredNetwork> {
    const stored = this.find(id) ?? this.#allStored().find(({ pool }) => pool === id);
    const network =
      stored ?? (await this.read())?.filter(isWeaveNetwork).find((listed) => listed.id === id || listed.pool === id);
    if (network !== undefined) return network;
    throw dockerRefusal(`Docker did not report the name of network ${id.slice(0, 12)}. Start the container again`);
  }

  /** Finds a network whose driver is weave by its id, without asking Docker. */
  find(id: string): StoredNetwork | undefined {
    return this.#stored(keyPrefix + id);
  }

  /** The names of the networks whose driver is weave. */
  names(): readonly string[] {
    return this.#allStored().map(({ name }) => name);
  }

  /**
   * Returns the networks of all drivers. It asks Docker only if the cache is empty, or lacks one of the names or ids in
   * `wanted`.
   * @throws DOCKER_REFUSED if Docker does not answer
   */
  async including(wanted: readonly string[]): Promise<readonly DockerNetwork[]> {
    const [latest] = await Promise.allSettled([this.#latest ?? this.read()]);
    const known = latest.status === "fulfilled" ? latest.value : undefined;
    const networks = known && wanted.every((key) => findNetwork(known, key)) ? known : await this.read();
    if (networks === undefined) throw dockerRefusal("Docker did not list its networks. Check that docker ps works");
    return networks;
  }

  /** Calls `listed` with the networks of all drivers, whenever Docker has listed them. */
  watch(listed: (networks: readonly DockerNetwork[]) => void): void {
    this.#watchers.push(listed);
  }

  /** Clears the cache. Call it after each event about a network, and when events may have been missed. */
  forget(): void {
    this.#latest = undefined;
  }

  /** Asks Docker for its networks, and caches them. Returns undefined if Docker does not answer. */
  read(): Promise<readonly DockerNetwork[] | undefined> {
    this.#latest = this.#readShared();
    return this.#latest;
  }

  /** Lists and stores the networks. Calls are coalesced, so that containers that start together share one request. */
  readonly #readShared = coalesced(async () => {
    const networks = (await this.#list())?.map(parseDockerNetwork);
    if (networks === undefined) return undefined;
    this.#keep(networks.filter(isWeaveNetwork));
    for (const listed of this.#watchers) listed(networks);
    return networks;
  });

  #keep(networks: readonly DockerNetwork[]): void {
    // Store the lists first, because containers can join a network as soon as it is stored.
    this.#allowlists.setNetworks(
      "docker",
      networks.map(({ id, name, egress }) => ({ id, network: name, label: egress })),
    );
    const stored = new Set(this.#store.keys(keyPrefix));
    const added = networks.filter(({ id }) => !stored.has(keyPrefix + id));
    for (const { id } of networks) stored.delete(keyPrefix + id);
    const writes = [
      ...added.map(({ id, name, isInternal, pool, mtu, ipv6 }) => ({
        key: keyPrefix + id,
        value: Buffer.from(JSON.stringify({ name, isInternal, pool, mtu, ipv6 })),
      })),
      ...Array.from(stored, (key) => ({ key, value: undefined })),
    ];
    if (writes.length > 0) this.#store.write(writes);
  }

  #allStored(): readonly StoredNetwork[] {
    return this.#store.keys(keyPrefix).flatMap((key) => this.#stored(key) ?? []);
  }

  #stored(key: string): StoredNetwork | undefined {
    return jsonIn(this.#store.get(key)) as StoredNetwork | undefined;
  }
}

export function isWeaveNetwork({ driver }: DockerNetwork): boolean {
  return driver === weaveDriver;
}

/** Finds a network by its name, its id or a prefix of its id, as the user gave it to Docker. */
export function findNetwork(networks: readonly DockerNetwork[], key: string): DockerNetwork | undefined {
  return networks.find(({ name }) => name === key) ?? networks.find(({ id }) => key.length >= 12 && id.startsWith(key));
}

export function parseDockerNetwork(sent: Sent<NetworkInspectInfo>): DockerNetwork {
  const pools = sent.IPAM?.Driver === weaveDriver ? (sent.IPAM.Config ?? []) : [];
  const open = pools.find(({ Subnet }) => Subnet === "0.0.0.0/0");
  const [subnet] = open ? [] : pools.flatMap(({ Subnet }) => parseCidr(Subnet ?? "") ?? []);
  return {
    id: String(sent.Id),
    name: String(sent.Name),
    driver: String(sent.Driver),
    isInternal: sent.Internal === true,
    subnet,
    pool: open?.Gateway || undefined,
    mtu: Number(sent.Options?.[mtuOption]) || undefined,
    ipv6: sent.EnableIPv6 === true,
    egress: runtimeLabelsIn(sent.Labels)[egressLabel],
  };
}
