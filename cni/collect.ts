/**
 * GC of `weave-net`: removes the network's attachments that the runtime no longer knows. A delegated address plugin
 * gets a DEL for each, because `host-local` collects nothing by itself, and then a GC. All steps are tried, and the
 * first failure is reported.
 */

import type { CniRequest } from "../api/containers.ts";
import { WeaveError } from "../base/error.ts";
import { type AddressOwner, ownerBy } from "../features/containers/owners.ts";
import { recordTag } from "../host/attachment.ts";
import { assertSucceeded, type CniAnswer, carriedFailure, runDelegate } from "./delegate.ts";
import type { CniOverlay } from "./delegations.ts";
import { type CniFailure, failureOf } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { delegateOf, validAttachmentsOf } from "./network.ts";

export async function collectInterfaces(
  invocation: Invocation,
  call: CniRequest,
  overlay: CniOverlay,
): Promise<CniAnswer> {
  const { network } = invocation;
  const { delegated } = call;
  const valid = validAttachmentsOf(invocation);
  const program = delegateOf(invocation);
  const failure =
    carriedFailure(call) ??
    (await failureIn(async () => {
      if (program !== undefined && delegated !== undefined) return assertSucceeded(delegated, program);
      const rows = overlay.endpoints.all().filter(({ tag }) => tag === recordTag(network));
      const stale = rows.map(ownerBy).filter((owner) => valid !== undefined && !valid.has(owner));
      if (program !== undefined) for (const owner of stale) overlay.delegations.note(network, owner);
      await leaveAll(stale, overlay);
    }));
  if (program === undefined || delegated?.command === "GC")
    return failure === undefined ? { kind: "done", result: undefined } : { kind: "failed", failure };
  const owner = valid && overlay.delegations.takeStale(network, valid);
  return runDelegate(call, program, owner === undefined ? "GC" : "DEL", { failure, owner });
}

async function leaveAll(owners: readonly AddressOwner[], overlay: CniOverlay): Promise<void> {
  const tried = await Promise.allSettled(owners.map((owner) => overlay.containers.leave(owner)));
  for (const outcome of tried) if (outcome.status === "rejected") throw outcome.reason;
}

async function failureIn(work: () => Promise<void>): Promise<CniFailure | undefined> {
  try {
    await work();
    return undefined;
  } catch (error) {
    if (error instanceof WeaveError) return failureOf(error);
    throw error;
  }
}
