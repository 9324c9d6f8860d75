/**
 * GC of `weave-net`: removes the network's attachments that the runtime no longer knows. A delegated address plugin
 * gets a DEL for each, because `host-local` collects nothing by itself, and then a GC. All steps are tried, and the
 * first failure is reported.
 */

import type { CniRequest } from "../api/containers.ts";
import { WeaveError } from "../base/error.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { recordTag } from "../host/attachment.ts";
import { assertSucceeded, type CniAnswer, carriedFailure, runDelegate } from "./delegate.ts";
import type { CniOverlay } from "./delegations.ts";
import { type CniFailure, failureOf } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { delegateOf } from "./network.ts";
import { validAttachmentsOf } from "./valid-attachments.ts";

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
      const stale = valid === undefined ? [] : staleOwners(network, valid, overlay);
      if (program !== undefined) for (const owner of stale) overlay.delegations.note(network, owner);
      await leaveAll(stale, overlay);
    }));
  if (program === undefined || delegated?.command === "GC")
    return failure === undefined ? { kind: "done", result: undefined } : { kind: "failed", failure };
  const owner = valid && overlay.delegations.takeStale(network, valid);
  return runDelegate(call, program, owner === undefined ? "GC" : "DEL", { failure, owner });
}

function staleOwners(
  network: string,
  valid: { has(owner: AddressOwner): boolean },
  overlay: CniOverlay,
): readonly AddressOwner[] {
  const tag = recordTag(network);
  return overlay.endpoints
    .all()
    .filter((one) => one.tag === tag)
    .map((one) => ({ container: one.containerId, interface: one.interface }))
    .filter((owner) => !valid.has(owner));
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
