/** The ConfigMap `weave-mesh`: the routers' token, and the key with which the cluster began. */
import type { PeerKey } from "../../base/host-id.ts";
import type { ApiServer } from "../api-server.ts";
import { meshIdOf } from "../enrolment.ts";
import { kubeError } from "../error.ts";
import { type NodeFacts, namesOf } from "../nodes.ts";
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

  /** The key of the router that founded the mesh, or that joined it first; undefined: unknown. */
  get first(): string | undefined {
    return this.#data?.["first"];
  }

  /** @throws the errors of `ApiServer` */
  async setFirst(key: PeerKey): Promise<void> {
    await this.#write({ first: key });
  }

  /**
   * Writes the routers' token, also after `kubectl replace` emptied the ConfigMap. A router's pod does not start without the
   * key. So while the Secret is lost, an empty token lets routers return to the mesh that they have on disk.
   * @throws KUBE_CONFIG_INVALID if Nodes are in another mesh than the Secret's; the errors of `secret` and `ApiServer`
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
    `the routers of ${namesOf(nodes)} are in another mesh than the Secret's. ${lostSecretAdvice}. If you deleted /var/lib/weave there: kubectl annotate nodes --all weave/mesh-id-`,
  );
}
