/**
 * Detaches containers whose pods are gone and which the runtime forgot. Only attachments for which the runtime named a
 * pod are considered, because other programs may attach containers too.
 */

import { runPaths } from "../api/paths.ts";
import { formatCidr } from "../base/address.ts";
import { recordTag } from "../host/containers/attachment.ts";
import { listAttached } from "../host/containers/endpoint-files.ts";
import { type Collection, listAll } from "./collection.ts";
import type { KubePod } from "./objects.ts";
import { Orphans } from "./orphans.ts";
import type { Parts, Progress } from "./surroundings.ts";

export class Pods {
  /** The pods of this node, each reduced to the short tag made from its UID. Attachments refer to a pod by that tag. */
  readonly collection: Collection<KubePod, string>;
  readonly #parts: Parts;
  readonly #orphans = new Orphans();

  constructor(parts: Parts) {
    this.#parts = parts;
    const query = { fieldSelector: `spec.nodeName=${parts.node}` };
    this.collection = { path: "/api/v1/pods", query, keep: ({ metadata }) => recordTag(metadata.uid) };
  }

  async reconcile(): Promise<Progress> {
    const { server, router, node, nodes, now, say } = this.#parts;
    if (nodes.get(node)?.isReady !== true) {
      this.#orphans.pause();
      return "waiting";
    }
    // List the containers before the pods. A pod that starts in between is then in the list of pods, so its container
    // does not look orphaned.
    const attached = listAttached(runPaths(process.env).endpoints);
    const containers = attached.flatMap((attachment) =>
      attachment.pod === undefined ? [] : [{ ...attachment, pod: attachment.pod }],
    );
    const pods = new Set((await listAll(server, this.collection)).items);
    for (const { containerId, interface: name, addresses } of this.#orphans.update(now(), containers, pods)) {
      await router.call("DELETE /v1/containers/{container}", { container: containerId, interface: name });
      say("warn", "orphan-detached", { container: containerId, addresses: addresses.map(formatCidr).join(" ") });
    }
    return containers.every(({ pod }) => pods.has(pod)) ? "settled" : "waiting";
  }
}
