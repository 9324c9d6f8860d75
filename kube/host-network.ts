/**
 * Reports whether this host's network works: to kubelet by the presence of the CNI configuration, and to the scheduler
 * by the node's condition. A runtime needs the configuration to stop containers, too, so it stays while any is on the
 * mesh: then the condition alone keeps new pods away.
 *
 * A network works when the host itself reaches pods, too: the API server calls webhooks from nodes that have no pod,
 * and load balancers use the NodePort of any node. So the host has its addresses on the mesh first.
 */

import { existsSync } from "node:fs";
import { whyNotReady } from "../api/readiness.ts";
import { type IpFamily, ipOf } from "../base/ip.ts";
import { hasAttachments } from "../host/attachment.ts";
import {
  type CniFolders,
  earlierNetworks,
  networkFile,
  placeNetwork,
  putNetworkAside,
  setNetworkFamily,
  weaveNetsFiles,
} from "../host/cni-files.ts";
import { clusterFamily } from "./cluster-family.ts";
import { meshAddresses, meshAddressesMax } from "./nodes.ts";
import type { Parts } from "./surroundings.ts";
import { Verdict } from "./verdict.ts";

export class HostNetwork {
  readonly #parts: Parts;
  readonly #folders: CniFolders;
  readonly #verdict = new Verdict();
  #works: boolean | undefined;
  /** The host's own on the mesh; undefined: it has none yet. */
  #addresses: readonly string[] | undefined;
  /** Undefined: not read yet. */
  #cluster: { readonly family: IpFamily | undefined } | undefined;
  #trouble = "";
  #earlier = "";

  constructor(parts: Parts, folders: CniFolders) {
    this.#parts = parts;
    this.#folders = folders;
  }

  async look(): Promise<void> {
    const file = networkFile(this.#folders);
    // Do not wait for the router: as soon as it answers, pods would start with Weave Net's configuration.
    if (weaveNetsFiles(this.#folders).length > 0) await this.#place(file);
    this.#trouble = await this.#troubleNow();
    // The first pods would keep addresses of a family that the cluster does not have.
    if (this.#cluster === undefined && !existsSync(file))
      this.#trouble ||= "the cluster's ServiceCIDRs are not known yet";
    this.#works = this.#verdict.look(this.#parts.now(), this.#trouble === "");
    this.#tellEarlier(file);
    const isThere = existsSync(file);
    if (this.#works === true && !isThere) await this.#place(file);
    else if (this.#works === false && isThere && !hasAttachments()) {
      putNetworkAside(this.#folders);
      this.#parts.say("warn", "cni-configuration-put-aside", { reason: this.#trouble });
    }
  }

  /** Makes new pods get addresses in the cluster's IP families. A cluster can gain a family while it runs. */
  async followFamily(): Promise<void> {
    this.#cluster = { family: await clusterFamily(this.#parts.server) };
    this.#writeFamily();
  }

  #writeFamily(): void {
    if (this.#cluster === undefined) return;
    const { family } = this.#cluster;
    if (setNetworkFamily(this.#folders, family))
      this.#parts.say("info", "ip-family-changed", { family: family ?? "both" });
  }

  /** Warns once for each set of files that take precedence over ours: their pods are not on the mesh. */
  #tellEarlier(file: string): void {
    const earlier = earlierNetworks(this.#folders).join(" ");
    if (earlier !== "" && earlier !== this.#earlier)
      this.#parts.say("warn", "cni-configuration-not-first", { earlier, file });
    this.#earlier = earlier;
  }

  async #place(file: string): Promise<void> {
    await placeNetwork(this.#folders, this.#cluster?.family);
    this.#writeFamily();
    this.#parts.say("info", "cni-configuration-placed", { file });
  }

  /** Empty: packets can flow. */
  async #troubleNow(): Promise<string> {
    const { router } = this.#parts;
    try {
      this.#addresses = (await router.call("POST /v1/gateway")).addresses;
      return whyNotReady(await router.call("GET /v1/ready"));
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Writes the current state to the Node object, and corrects changes by other writers. */
  async tell(): Promise<void> {
    const { server, node, nodes, say } = this.#parts;
    const known = nodes.get(node);
    if (this.#works === undefined || known === undefined) return;
    const status = this.#works ? "False" : "True";
    const reason = this.#works ? "WeaveWorks" : "WeaveDown";
    const own = this.#addresses?.map(ipOf);
    const mesh = own?.slice(0, meshAddressesMax) ?? known.mesh;
    const isSaid = known.network?.status === status && known.network.reason === reason;
    if (isSaid && known.mesh.join() === mesh.join()) return;
    const time = new Date().toISOString();
    const message = this.#works ? "packets pass between containers" : this.#trouble;
    const condition = { type: "NetworkUnavailable", status, reason, message };
    const conditions = [{ ...condition, lastHeartbeatTime: time, lastTransitionTime: time }];
    const metadata = { annotations: { [meshAddresses]: mesh.join() } };
    await server.call("PATCH", `/api/v1/nodes/${node}/status`, { metadata, status: { conditions } });
    if (!isSaid) say("info", "node-condition-set", { networkUnavailable: status, reason: message });
  }
}
