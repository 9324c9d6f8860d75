/** The router's part of the CNI plugins: handles the requests that the plugin executable forwards from a runtime. */

import type { CniRequest } from "../api/containers.ts";
import { printed } from "../api/plugin-reply.ts";
import type { HttpReply } from "../api/routes.ts";
import type { ContainerOverlay } from "../features/containers/overlay.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import type { Feature } from "../features/feature.ts";
import { answerAddresses } from "./address-plugin.ts";
import { type CniOverlay, toCarry } from "./delegate.ts";
import { failureOf } from "./error.ts";
import { answerInterface } from "./interface-plugin.ts";
import { invocationOf, versionToAnswer } from "./invocation.ts";
import type { CniPlatform } from "./platform.ts";

export function cniFeature(overlay: ContainerOverlay, platform: CniPlatform): Feature {
  const byNetwork = new Map<string, Map<string, AddressOwner>>();
  const served = {
    ...overlay,
    platform,
    delegations: (network: string) => byNetwork.getOrInsertComputed(network, () => new Map()),
  };
  return { name: "CNI", handlers: { "POST /v1/cni": (call, signal) => answerPlugin(served, call, signal) } };
}

/** Handles one CNI request. A `WeaveError` becomes a CNI error object. Any other error is a bug, and propagates. */
async function answerPlugin(overlay: CniOverlay, call: CniRequest, signal: AbortSignal): Promise<HttpReply> {
  try {
    const invocation = invocationOf(call);
    if (call.plugin === "weave-ipam") return await answerAddresses(invocation, overlay, signal);
    return await answerInterface(invocation, call, overlay, signal);
  } catch (error) {
    return printed({ cniVersion: versionToAnswer(call), ...failureOf(toCarry(error)) }, 422);
  }
}
