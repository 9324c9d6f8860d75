/**
 * The names of Docker's networks whose driver is weave. Docker gives its driver only a network's id, so the router asks Docker's API.
 * It stores the answers, because a Docker that starts restarts its containers before its API answers.
 */
import { type Cidr, parseCidr } from "../../base/address.ts";
import { type Fields, fieldsAt, isFields, listAt, textAt } from "../../base/fields.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { askDocker } from "../../host/docker.ts";
import { oneAtATime } from "../../host/turns.ts";
import type { Overlay } from "../containers/overlay.ts";
import { dockerError } from "./error.ts";

/** The router as Docker's plugin uses it. */
export interface DockerOverlay extends Overlay {
  readonly dockerNetworks: Pick<DockerNetworkNames, "nameOf" | "read">;
}

export interface DockerNetwork {
  readonly id: string;
  readonly name: string;
  /** From `--subnet`; undefined: the mesh chooses it. */
  readonly subnet: Cidr | undefined;
}

export type NamesStore = DurableState & { write(writes: readonly DurableWrite[]): void };

/** The name of both the network driver and the address driver. */
const driver = "weave";
const keyPrefix = "docker/networks/";
const listPath = `/networks?filters=${encodeURIComponent(JSON.stringify({ driver: { [driver]: true } }))}`;

export class DockerNetworkNames {
  readonly #store: NamesStore;
  readonly #inTurn = oneAtATime();

  constructor(store: NamesStore) {
    this.#store = store;
  }

  /** @throws DOCKER_NETWORK_UNKNOWN */
  async nameOf(id: string): Promise<string> {
    const stored = this.#store.get(keyPrefix + id);
    const name = stored ? Buffer.from(stored).toString() : (await this.read()).find((one) => one.id === id)?.name;
    if (name !== undefined) return name;
    const text = `Docker did not report the name of network ${id.slice(0, 12)}. Start the container again`;
    throw dockerError("DOCKER_NETWORK_UNKNOWN", text, { network: id });
  }

  /** Asks Docker, stores new names and forgets those of removed networks. Empty if Docker does not answer. */
  read(): Promise<readonly DockerNetwork[]> {
    return this.#inTurn(async () => {
      const answer = await askDocker(listPath);
      if (answer?.status !== 200) return [];
      const listed: unknown = JSON.parse(answer.text);
      const networks = Array.isArray(listed) ? listed.filter(isFields).map(networkOf) : [];
      const stored = new Set(this.#store.keys(keyPrefix));
      const added = networks.filter(({ id }) => !stored.has(keyPrefix + id));
      for (const { id } of networks) stored.delete(keyPrefix + id);
      const writes = [
        ...added.map(({ id, name }) => ({ key: keyPrefix + id, value: Buffer.from(name) })),
        ...Array.from(stored, (key) => ({ key, value: undefined })),
      ];
      if (writes.length > 0) this.#store.write(writes);
      return networks;
    });
  }
}

function networkOf(listed: Fields): DockerNetwork {
  const ipam = fieldsAt(listed, "IPAM");
  const [pool] = textAt(ipam, "Driver") === driver ? listAt(ipam, "Config").filter(isFields) : [];
  const subnet = pool && parseCidr(textAt(pool, "Subnet") ?? "");
  return { id: textAt(listed, "Id") ?? "", name: textAt(listed, "Name") ?? "", subnet };
}
