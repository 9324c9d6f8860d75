/**
 * The ConfigMap `weave-mesh`. It stores the routers' token, the key of the cluster's first router, and the router keys
 * that have appeared on Nodes.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { ApiServer } from "../api-server.ts";
import { meshIdOf } from "../enrolment.ts";
import { kubeError } from "../error.ts";
import { type NodeFacts, nodeNamesText } from "../nodes.ts";
import type { ConfigMap } from "../objects.ts";
import { lostSecretAdvice, type Secret } from "./secret.ts";

export class MeshConfig {
  readonly #server: ApiServer;
  readonly #path: string;
  #data: ConfigMap["data"];

  constructor(server: ApiServer, namespace: string) {
    this.#server = server;
    this.#path = `/api/v1/namespaces/${namespace}/configmaps/weave-mesh`;
  }

  /** The key of the cluster's router that founded the mesh, or that joined it first. Undefined if none is stored. */
  get first(): string | undefined {
    return this.#data?.["first"];
  }

  /** @throws the errors of `ApiServer` */
  async setFirst(key: PeerKey): Promise<void> {
    await this.#write({ first: key });
  }

  /** The shortened router keys that have appeared on Nodes (see `namedKeys`). Undefined in a new installation. */
  get named(): readonly string[] | undefined {
    return this.#data?.["named"]?.split(" ").filter((key) => key !== "");
  }

  /** Stores the shortened router keys, unless they are unchanged. @throws the errors of `ApiServer` */
  async setNamed(keys: readonly string[]): Promise<void> {
    const named = keys.join(" ");
    if (named !== this.#data?.["named"]) await this.#write({ named });
  }

  /**
   * Writes the routers' token to the entry `join`, also after `kubectl replace` emptied the ConfigMap. A router's pod
   * does not start without that entry. So while the Secret is lost, an empty token is written, which lets routers
   * return to the mesh that they have on disk.
   * @throws KUBE_CONFIG_INVALID if Nodes are in a different mesh than the Secret names; the errors of `secret` and
   * `ApiServer`
   */
  async publish(secret: () => Secret, nodes: readonly NodeFacts[]): Promise<Secret> {
    this.#data = (await this.#server.call<ConfigMap>("GET", this.#path)).data;
    const published = this.#data?.["join"];
    try {
      const read = secret();
      if (published === read.forRouters) return read;
      const foreign = nodes.filter(({ meshId }) => meshId !== undefined && meshId !== meshIdOf(read.recoveryKey));
      if (foreign.length > 0) throw otherMesh(foreign);
      await this.#write({ join: read.forRouters });
      return read;
    } catch (error) {
      if (published === undefined && nodes.some(({ meshId }) => meshId)) await this.#write({ join: "" });
      throw error;
    }
  }

  async #write(data: Readonly<Record<string, string>>): Promise<void> {
    this.#data = (await this.#server.call<ConfigMap>("PATCH", this.#path, { data })).data;
  }
}

export function otherMesh(nodes: readonly NodeFacts[]): Error {
  return kubeError(
    "KUBE_CONFIG_INVALID",
    `the routers on ${nodeNamesText(nodes)} belong to a different mesh than the Secret. ${lostSecretAdvice}. If you deleted /var/lib/weave on those nodes, run kubectl annotate nodes --all weave/mesh-id-`,
  );
}
