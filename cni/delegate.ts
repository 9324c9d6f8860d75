/**
 * Delegated IPAM plugins (`host-local`, `static`, `dhcp`). The plugin executable runs them, because a router in a
 * container may not see the runtime's files, CNI_PATH and mounts. So the router's reply may ask the executable to run
 * an IPAM plugin and to call again with its output. An error that must be reported only after these further calls is
 * handed to the executable, which returns it in the request's field `carried`.
 */

import * as v from "valibot";
import type { CniRequest } from "../api/containers.ts";
import { pluginDone } from "../api/plugin-reply.ts";
import type { HttpReply } from "../api/routes.ts";
import { WeaveError } from "../base/error.ts";
import { read } from "../base/json/read.ts";
import { fieldsIn, isFields, parseJson } from "../base/json/values.ts";
import type { ContainerOverlay } from "../features/containers/overlay.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { cniError, failureOf } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { delegateOf } from "./network.ts";
import type { CniPlatform } from "./platform.ts";
import { PluginResult } from "./result.ts";

/** The router's functions that the CNI plugins use. */
export interface CniOverlay extends ContainerOverlay {
  readonly platform: CniPlatform;
  /**
   * Returns the containers of a network for which a delegated IPAM plugin was asked for addresses. The key is the name
   * of the container's bridge port, the host's end of its veth pair. The map is lost when the router exits.
   * After an ADD was killed, the runtime no longer knows the container, but `host-local` and similar plugins keep its
   * addresses until they get a DEL. GC finds such containers in this map, and sends that DEL (`collect.ts`).
   */
  delegations(network: string): Map<string, AddressOwner>;
}

type Delegated = NonNullable<CniRequest["delegated"]>;

/**
 * Returns a reply that makes the plugin executable run the IPAM plugin `program` with `command` as CNI_COMMAND.
 * `owner` overrides the caller's CNI_CONTAINERID and CNI_IFNAME. `failure` is carried to the executable's next request.
 */
export function runDelegate(
  call: CniRequest,
  program: string,
  command: string,
  { failure, owner }: { readonly failure?: WeaveError | undefined; readonly owner?: AddressOwner | undefined } = {},
): HttpReply {
  const headers = {
    "weave-run": program,
    "weave-command": command,
    "weave-container": owner?.container ?? "",
    "weave-interface": owner?.interface ?? "",
    "weave-carried": failure === undefined ? "" : Buffer.from(JSON.stringify(failureOf(failure))).toString("base64url"),
  };
  return { status: 202, text: call.config, headers };
}

const Failure = v.object({ code: v.pipe(v.number(), v.integer()), msg: v.string(), details: v.string() });

/** Throws the error that an earlier reply in this CNI call deferred until the IPAM plugin had run, if there is any. */
export function throwCarried({ carried = "" }: CniRequest): void {
  if (carried === "") return;
  const failure = parseJson(Buffer.from(carried, "base64url").toString());
  throw v.is(Failure, failure)
    ? cniError("CNI_DELEGATE_FAILED", failure.msg, { number: failure.code, details: failure.details })
    : cniError(
        "CNI_DECODING_FAILED",
        'cannot decode the "carried" field: it does not match what the router sent to the plugin',
      );
}

/** Returns a caught `WeaveError`, so that it can be reported later. Any other error is a bug, and is thrown again. */
export function toCarry(error: unknown): WeaveError {
  if (error instanceof WeaveError) return error;
  throw error;
}

/** Parses the result that the IPAM plugin printed. @throws CNI_DELEGATE_FAILED, CNI_CONFIG_INVALID, FIELD_INVALID */
export function delegatedResult(delegated: Delegated, program: string): PluginResult {
  assertSucceeded(delegated, program);
  const parsed = parseJson(delegated.output);
  if (isFields(parsed)) return read(PluginResult, parsed, program);
  throw cniError("CNI_DELEGATE_FAILED", `${program} printed no result`, { number: 6, details: delegated.output });
}

/**
 * Runs weave's part of a command (`ours`), and then has the delegated IPAM plugin run the same command, if the network
 * has such a plugin. For DEL, the IPAM plugin runs even if `ours` fails.
 */
export async function alsoDelegated(
  invocation: Invocation,
  call: CniRequest,
  ours: () => Promise<void>,
): Promise<HttpReply> {
  const { command } = invocation;
  const program = delegateOf(invocation);
  if (program === undefined) await ours();
  else if (call.delegated === undefined) {
    const failure = await (command === "DEL" ? ours().catch(toCarry) : ours());
    return runDelegate(call, program, command, { failure: failure ?? undefined });
  } else {
    throwCarried(call);
    assertSucceeded(call.delegated, program);
  }
  return pluginDone;
}

/** The exit status that the executable reports for a missing plugin. */
const notFound = 127;

/** Throws unless the IPAM plugin exited with status 0. @throws CNI_DELEGATE_FAILED, CNI_CONFIG_INVALID */
export function assertSucceeded({ status, output }: Delegated, program: string): void {
  if (status === 0) return;
  if (status === notFound)
    throw cniError("CNI_CONFIG_INVALID", `the network's IPAM plugin ${program} was not found in CNI_PATH`);
  const { code, msg, details } = fieldsIn(output);
  const reason = typeof msg === "string" ? msg : `exit status ${status}`;
  const number = typeof code === "number" ? code : 100;
  throw cniError("CNI_DELEGATE_FAILED", `${program}: ${reason}`, {
    number,
    details: typeof details === "string" ? details : output,
  });
}
