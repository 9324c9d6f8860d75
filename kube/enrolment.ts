/**
 * Gets this node's router into the mesh, by writing its key on the Node object, where the controller finds it. A router
 * that was ejected while its Node was gone is reset, and kubelet starts it again with a new key. A router that belongs
 * to the host, and not to the pod, is never reset.
 */

import { createHash } from "node:crypto";
import type { PeerKey } from "../base/host-id.ts";
import { kubeError } from "./error.ts";
import { meshIdAnnotation, routerKeyAnnotation } from "./nodes.ts";
import { rangeRefusal, serviceRanges } from "./service-ranges.ts";
import type { Parts, Progress } from "./surroundings.ts";

/**
 * Returns the value of `meshIdAnnotation`: a hash of the mesh's public recovery key. The key itself is not published,
 * because anyone who knows it can start a handshake with the mesh's routers.
 */
export function meshIdOf(recoveryKey: PeerKey): string {
  return createHash("sha256").update(`weave mesh id\0${recoveryKey}`).digest("hex").slice(0, 16);
}

/** Writes the router's key and mesh id on the Node. @throws KUBE_CONFIG_INVALID; the errors of `ApiServer` */
export async function enrol(parts: Parts): Promise<Progress> {
  const { server, router, node, nodes, membership, say } = parts;
  const known = nodes.get(node);
  if (known === undefined) return "settled";
  const status = await router.call("GET /v1/status");
  const { key, excluded } = status.router;
  // Fetch the members only if the router is excluded from the mesh. The list can be long, because it has all keys that
  // were ever admitted.
  const members = excluded === null || parts.isBesideHost ? [] : (await router.call("GET /v1/members")).members;
  if (members.some((member) => member.key === key && member.state === "removed")) {
    say("warn", "router-reset", { key, reason: "its key was removed from the mesh" });
    await router.call("POST /v1/leave", { force: true });
    return "settled";
  }
  const recoveryKey = status.ipam.meshId === null ? undefined : membership?.recoveryKey();
  const meshId = recoveryKey && meshIdOf(recoveryKey);
  if (meshId === undefined && membership?.hasNewToken()) {
    say("info", "router-restarts", { reason: "the cluster has a new token" });
    await router.call("POST /v1/stop");
    return "settled";
  }
  const progress = excluded === null && meshId !== undefined ? "settled" : "waiting";
  if (known.key === key && known.meshId === meshId) return progress;
  // Check the range before publishing the key. The controller founds or joins the mesh when it sees the first key, and
  // after that the range cannot change.
  const refusal = meshId === undefined ? rangeRefusal(parts, await serviceRanges(server), status) : "";
  if (refusal !== "") throw kubeError("KUBE_CONFIG_INVALID", refusal);
  const annotations = { [routerKeyAnnotation]: key, [meshIdAnnotation]: meshId ?? "" };
  await server.call("PATCH", `/api/v1/nodes/${node}/status`, { metadata: { annotations } });
  say("info", meshId === undefined ? "waiting-for-controller" : "router-admitted", { key });
  return progress;
}
