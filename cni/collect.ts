/**
 * GC of `weave-net`: removes the network's attachments that the runtime no longer knows. A delegated IPAM plugin gets a
 * DEL for each stale attachment, because `host-local` collects nothing by itself, and then a GC. All steps are tried,
 * and the first failure is reported.
 */

import type { CniRequest } from "../api/containers.ts";
import { pluginDone } from "../api/plugin-reply.ts";
import type { HttpReply } from "../api/routes.ts";
import { ownerBy, portOf } from "../features/containers/owners.ts";
import { assertSucceeded, type CniOverlay, runDelegate, throwCarried, toCarry } from "./delegate.ts";
import type { Invocation } from "./invocation.ts";
import { delegateOf, validAttachmentsOf } from "./network.ts";

/** Runs one round of GC. The reply is final, or asks the plugin executable to run the IPAM plugin and call again. */
export async function collectInterfaces(
  invocation: Invocation,
  call: CniRequest,
  overlay: CniOverlay,
): Promise<HttpReply> {
  const { network } = invocation;
  const { delegated } = call;
  const valid = validAttachmentsOf(invocation);
  const program = delegateOf(invocation);
  const delegations = overlay.delegations(network);
  const step = async (): Promise<undefined> => {
    throwCarried(call);
    if (program !== undefined && delegated !== undefined) {
      assertSucceeded(delegated, program);
      return undefined;
    }
    const rows = overlay.endpoints
      .all()
      .filter(({ runtime }) => runtime?.kind === "cni" && runtime.networkName === network);
    const stale = rows.map(ownerBy).filter((owner) => valid?.has(owner) === false);
    if (program !== undefined) for (const owner of stale) delegations.set(portOf(owner), owner);
    const tried = await Promise.allSettled(stale.map((owner) => overlay.containers.leave(owner)));
    for (const outcome of tried) if (outcome.status === "rejected") throw outcome.reason;
  };
  if (program === undefined || delegated?.command === "GC") return step().then(() => pluginDone);
  const failure = await step().catch(toCarry);
  const owner = [...delegations.values()].find((candidate) => valid?.has(candidate) === false);
  if (owner !== undefined) delegations.delete(portOf(owner));
  return runDelegate(call, program, owner === undefined ? "GC" : "DEL", { failure, owner });
}
