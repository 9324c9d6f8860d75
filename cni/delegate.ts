/**
 * Delegated address plugins (`host-local`, `static`, `dhcp`). The plugin executable runs them, because a router in a
 * container may not see the runtime's files, CNI_PATH and mounts. So the router's answer may ask the executable to run
 * one and call again with its output. State between the calls travels in `carried`.
 */
import type { CniRequest } from "../api/containers.ts";
import { WeaveError } from "../base/error.ts";
import { isFields, parseJson } from "../base/fields.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { type CniFailure, cniError, failureOf } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { delegateOf, resultOf } from "./network.ts";
import type { CniResult } from "./result.ts";

export type CniAnswer =
  /** `result` is printed. Only ADD has one. */
  | { readonly kind: "done"; readonly result: object | undefined }
  | { readonly kind: "failed"; readonly failure: CniFailure }
  | {
      readonly kind: "run";
      readonly program: string;
      /** CNI_COMMAND; everything else is as it was. */
      readonly command: string;
      /** CNI_CONTAINERID and CNI_IFNAME, when they are not the caller's. */
      readonly owner?: AddressOwner | undefined;
      readonly input: string;
      readonly carried: string;
    };

type Delegated = NonNullable<CniRequest["delegated"]>;

export function runDelegate(
  call: CniRequest,
  program: string,
  command: string,
  { failure, owner }: { readonly failure?: CniFailure | undefined; readonly owner?: AddressOwner | undefined } = {},
): CniAnswer {
  const carried = failure === undefined ? "" : Buffer.from(JSON.stringify(failure)).toString("base64url");
  return { kind: "run", program, command, owner, input: call.config, carried };
}

/** The failure that an earlier answer in this call deferred to the end. @throws CNI_DECODING_FAILED */
export function carriedFailure({ carried = "" }: CniRequest): CniFailure | undefined {
  if (carried === "") return undefined;
  const failure = parseJson(Buffer.from(carried, "base64url").toString());
  if (isFailure(failure)) return failure;
  throw cniError("CNI_DECODING_FAILED", "the plugin carried something else than the router's last answer");
}

function isFailure(value: unknown): value is CniFailure {
  if (!isFields(value)) return false;
  const { code, msg, details } = value;
  return Number.isInteger(code) && typeof msg === "string" && typeof details === "string";
}

/** @throws CNI_DELEGATE_FAILED, CNI_CONFIG_INVALID */
export function delegatedResult(delegated: Delegated, program: string): CniResult {
  assertSucceeded(delegated, program);
  const parsed = parseJson(delegated.output);
  if (isFields(parsed)) return resultOf(parsed);
  throw cniError("CNI_DELEGATE_FAILED", `${program} printed no result`, { number: 6, details: delegated.output });
}

/**
 * Does our part of a command, and has the other plugin do its own. Where everything is to be tried (`isThorough`), ours
 * failing does not keep the other from its work.
 */
export async function alsoDelegated(
  invocation: Invocation,
  call: CniRequest,
  options: { readonly isThorough: boolean },
  ours: () => Promise<void>,
): Promise<CniAnswer> {
  const program = delegateOf(invocation);
  if (program !== undefined && call.delegated !== undefined) {
    const failure = carriedFailure(call);
    if (failure !== undefined) return { kind: "failed", failure };
    assertSucceeded(call.delegated, program);
    return { kind: "done", result: undefined };
  }
  try {
    await ours();
  } catch (error) {
    if (program === undefined || !options.isThorough || !(error instanceof WeaveError)) throw error;
    return runDelegate(call, program, invocation.command, { failure: failureOf(error) });
  }
  return program === undefined ? { kind: "done", result: undefined } : runDelegate(call, program, invocation.command);
}

/** The exit status that the executable reports for a missing plugin. */
const notFound = 127;

/** @throws CNI_DELEGATE_FAILED, CNI_CONFIG_INVALID */
export function assertSucceeded({ status, output }: Delegated, program: string): void {
  if (status === 0) return;
  if (status === notFound)
    throw cniError("CNI_CONFIG_INVALID", `the network's IPAM plugin ${program} is in no folder of CNI_PATH`);
  const said = parseJson(output);
  const { code, msg, details }: Partial<CniFailure> = isFields(said) ? said : {};
  const reason = typeof msg === "string" ? msg : `exit status ${status}`;
  const number = typeof code === "number" ? code : 100;
  throw cniError("CNI_DELEGATE_FAILED", `${program}: ${reason}`, { number, details: String(details ?? output) });
}
