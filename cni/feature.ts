/** The router's side of the CNI plugins: its answer to a runtime that called one of them. */

import type { CniRequest } from "../api/containers.ts";
import type { HttpReply } from "../api/routes.ts";
import { WeaveError } from "../base/error.ts";
import type { Overlay } from "../features/containers/overlay.ts";
import type { Feature } from "../features/feature.ts";
import { answerAddresses } from "./address-plugin.ts";
import type { CniAnswer } from "./delegate.ts";
import { type CniOverlay, Delegations } from "./delegations.ts";
import { failureOf } from "./error.ts";
import { answerInterface } from "./interface-plugin.ts";
import { invocationOf, versionToAnswer } from "./invocation.ts";

export function cniFeature(overlay: Overlay): Feature {
  const served = { ...overlay, delegations: new Delegations() };
  return { name: "CNI", handlers: { "POST /v1/cni": (request, signal) => answerPlugin(served, request, signal) } };
}

/** Answers the executable in HTTP; `weave-run` names a plugin that it must run first (status 202). */
async function answerPlugin(overlay: CniOverlay, call: CniRequest, signal: AbortSignal): Promise<HttpReply> {
  const answer = await answerCni(call, overlay, signal);
  switch (answer.kind) {
    case "done":
      return { status: 200, text: answer.result === undefined ? "" : `${JSON.stringify(answer.result)}\n` };
    case "failed":
      return { status: 422, text: `${JSON.stringify({ cniVersion: versionToAnswer(call), ...answer.failure })}\n` };
    case "run":
      return {
        status: 202,
        text: answer.input,
        headers: {
          "weave-run": answer.program,
          "weave-command": answer.command,
          "weave-container": answer.owner?.container ?? "",
          "weave-interface": answer.owner?.interface ?? "",
          "weave-carried": answer.carried,
        },
      };
  }
}

/** Every error that has a name becomes an answer; others are faults and pass. */
async function answerCni(call: CniRequest, overlay: CniOverlay, signal: AbortSignal): Promise<CniAnswer> {
  try {
    const invocation = invocationOf(call);
    if (call.plugin === "weave-ipam") return await answerAddresses(invocation, overlay, signal);
    return await answerInterface(invocation, call, overlay, signal);
  } catch (error) {
    if (error instanceof WeaveError) return { kind: "failed", failure: failureOf(error) };
    throw error;
  }
}
