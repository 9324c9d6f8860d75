/**
 * The names of Docker's networks whose driver is weave. Docker gives its driver only a network's id, so the router asks Docker's API.
 * It stores the answers, because a Docker that starts restarts its containers before its API answers.
 */
import { type Cidr, parseCidr } from "../../base/address.ts";
import { type Fields, fieldsAt, isFields, jsonIn, listAt, textAt } from "../../base/fields.ts";
import { readDocker } from "../../host/docker.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { Overlay } from "../containers/overlay.ts";
import type { FeatureContext } from "../feature.ts";
import { refusal } from "./error.ts";
import type { PoolLock } from "./pool-lock.ts";

/** The router as Docker's plugin uses it. */
export interface DockerOverlay extends Overlay {
  /** Docker has finished its start: its API has answered. */
  isDockerUp(): boolean;
  /** In force when it returns, if a row `awaitsEgressInterface`. */
  holdNewPorts(): Promise<void>;
  readonly dockerNetworks: DockerNetworkNames;
  readonly pools: PoolLock;
  /** The last IPv6 address of each pool. Docker's request for it does not name the IPv4 address that it follows. */
  readonly latestIpv6: Map<string, string>;
}

export interface DockerNetwork {
  readonly id: string;
  readonly name: string;
  /** From `--subnet`; undefined: the mesh chooses it. */
  readonly subnet: Cidr | undefined;
  /** The id of its pool, if it has our address plugin and no `--subnet`. */
  readonly pool: string | undefined;
  readonly mtu: number | undefined;
  /** From `--ipv6`. */
  readonly ipv6: boolean;
}

type StoredNetwork = Pick<DockerNetwork, "name" | "pool" | "mtu" | "ipv6">;

export const mtuOption = "com.docker.network.driver.mtu";

/** The name of both the network driver and the address driver. */
const driver = "weave";
const keyPrefix = "docker/networks/";
const listPath = `/networks?filters=${encodeURIComponent(JSON.stringify({ driver: { [driver]: true } }))}`;

export class DockerNetworkNames {
  readonly #store: FeatureContext["store"];
  readonly #serialize = oneAtATime();

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
  }

  /** `id`: that of the network or of its pool. @throws DOCKER_REFUSED */
  async get(id: string): Promise<StoredNetwork> {
    const stored = this.#stored(keyPrefix + id) ?? this.#allStored().find(({ pool }) => pool === id);
    const network = stored ?? (await this.read()).find((one) => one.id === id || one.pool === id);
    if (network !== undefined) return network;
    throw refusal(`Docker did not report the name of network ${id.slice(0, 12)}. Start the container again`);
  }

  /** The stored names. */
  names(): readonly string[] {
    return this.#allStored().map(({ name }) => name);
  }

  /** The same, when the calls of `read` that are under way have ended. */
  namesWhenRead(): Promise<readonly string[]> {
    return this.#serialize(async () => this.names());
  }

  #allStored(): readonly StoredNetwork[] {
    return Array.from(this.#store.keys(keyPrefix)).flatMap((key) => this.#stored(key) ?? []);
  }

  #stored(key: string): StoredNetwork | undefined {
    return jsonIn(this.#store.get(key)) as StoredNetwork | undefined;
  }

  /** Asks Docker, stores new names and forgets those of removed networks. Empty if Docker does not answer. */
  read(): Promise<readonly DockerNetwork[]> {
    return this.#serialize(async () => {
      const listed = await readDocker(listPath);
      if (!Array.isArray(listed)) return [];
      const networks = listed.filter(isFields).map(networkOf);
      const stored = new Set(this.#store.keys(keyPrefix));
      const added = networks.filter(({ id }) => !stored.has(keyPrefix + id));
      for (const { id } of networks) stored.delete(keyPrefix + id);
      const writes = [
        ...added.map(({ id, name, pool, mtu, ipv6 }) => ({
          key: keyPrefix + id,
          value: Buffer.from(JSON.stringify({ name, pool, mtu, ipv6 })),
        })),
        ...Array.from(stored, (key) => ({ key, value: undefined })),
      ];
      if (writes.length > 0) this.#store.write(writes);
      return networks;
    });
  }
}

function networkOf(listed: Fields): DockerNetwork {
  const ipam = fieldsAt(listed, "IPAM");
  const pools = textAt(ipam, "Driver") === driver ? listAt(ipam, "Config").filter(isFields) : [];
  const open = pools.find((one) => one["Subnet"] === "0.0.0.0/0");
  const [subnet] = open ? [] : pools.flatMap((one) => parseCidr(textAt(one, "Subnet") ?? "") ?? []);
  const pool = open && textAt(open, "Gateway");
  const mtu = Number(fieldsAt(listed, "Options")[mtuOption]) || undefined;
  const ipv6 = listed["EnableIPv6"] === true;
  return { id: textAt(listed, "Id") ?? "", name: textAt(listed, "Name") ?? "", subnet, pool, mtu, ipv6 };
}
