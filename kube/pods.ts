/**
 * Detaches containers whose pods are gone and which the runtime forgot. Only attachments for which the runtime named a
 * pod are considered, because other programs may attach containers too.
 */
import { formatCidr } from "../base/address.ts";
import { listAttached, recordTag } from "../host/attachment.ts";
import { listAll } from "./collection.ts";
import type { Pod } from "./objects.ts";
import { Orphans } from "./orphans.ts";
import type { Parts } from "./surroundings.ts";

export class Pods {
  readonly #parts: Parts;
  readonly #orphans = new Orphans();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  async look(): Promise<void> {
    const { server, router, node, nodes, now, say } = this.#parts;
    if (nodes.get(node)?.isReady !== true) {
      this.#orphans.pause();
      return;
    }
    // List containers first, so that a pod that starts in between is in the later list.
    const attached = await listAttached();
    const containers = attached.flatMap((one) => (one.pod === undefined ? [] : [{ ...one, pod: one.pod }]));
    const query = { fieldSelector: `spec.nodeName=${node}` };
    const keep = ({ metadata }: Pod) => recordTag(metadata.uid);
    const pods = new Set((await listAll(server, { path: "/api/v1/pods", query, keep })).items);
    for (const { containerId, interface: name, addresses } of this.#orphans.look(now(), containers, pods)) {
      await router.call("DELETE /v1/containers/{container}", { container: containerId, interface: name });
      say("warn", "orphan-detached", { container: containerId, addresses: addresses.map(formatCidr).join(" ") });
    }
  }
}
