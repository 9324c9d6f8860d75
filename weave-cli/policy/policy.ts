/** `weave policy ls` and `show`. */

import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import type { PolicyView } from "../../api/policy.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { isIp } from "../../base/ip.ts";
import { enforcementOfPolicies } from "../enforcement.ts";
import { enforcementText } from "../enforcement-text.ts";
import { cliError } from "../error.ts";
import { type OutputOptions, print } from "../output.ts";
import { policiesText, policyText, stateNotes } from "./policy-text.ts";

export async function list({ json = false }: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  const [status, enforcement] = await Promise.all([client.call("GET /v1/policy"), enforcementOfPolicies(client)]);
  // Without policies, the report matters only while a host still has a removed one.
  const hasPolicies = status.policies.length + (status.meshPolicies?.length ?? 0) > 0;
  print({ json }, { ...status, enforcement }, (view) =>
    view.enforcement !== null && (hasPolicies || !view.enforcement.enforced)
      ? `${policiesText(view)}\nthe mesh's policies are ${enforcementText(view.enforcement)}`
      : policiesText(view),
  );
}

export async function show(name: string, { json = false }: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  const status = await client.call("GET /v1/policy", { policy: name });
  const { policies, meshPolicies = [] } = status;
  const others = meshPolicies.filter(
    (meshPolicy) => !policies.some((policy) => policyIdOf(policy) === policyIdOf(meshPolicy)),
  );
  const policy = policyNamed([...policies, ...others], name);
  // If a node's cluster and the mesh each have a policy with this name, show both, because the node enforces both.
  const named = [...policies, ...meshPolicies].filter((candidate) => policyIdOf(candidate) === policyIdOf(policy));
  // The rules must not read as a protection while a host lacks them.
  const enforcement = json ? null : await enforcementOfPolicies(client);
  const texts = [
    ...named.map((shown) => policyText(shown, meshPolicies.includes(shown))),
    ...(status.state === "failing" ? stateNotes(status) : []),
    ...(enforcement?.enforced === false ? [`the mesh's policies are ${enforcementText(enforcement)}`] : []),
  ];
  print({ json }, policy, () => texts.join("\n\n"));
}

/**
 * Finds a policy by `namespace/name`, or by a name that only one namespace has.
 * @throws POLICY_UNKNOWN, POLICY_AMBIGUOUS
 */
export function policyNamed(policies: readonly PolicyView[], text: string): PolicyView {
  const exact = policies.filter((policy) => policyIdOf(policy) === text);
  const named = exact.length > 0 ? exact : policies.filter(({ name }) => name === text);
  const [found] = named;
  if (found === undefined)
    throw cliError("POLICY_UNKNOWN", `unknown policy ${text}; run weave policy ls to list policies`, { policy: text });
  if (named.length === 1) return found;
  const ids = named.map(policyIdOf);
  throw cliError("POLICY_AMBIGUOUS", `several policies are named ${text}: ${ids.join(", ")}`, { policy: text });
}

/**
 * @example parseExplainTarget("shop/db:5432") // { to: "shop/db", port: 5432 }
 * @example parseExplainTarget("[fd00::1]:80") // { to: "fd00::1", port: 80 }
 * @example parseExplainTarget("fd00::1") // { to: "fd00::1", port: undefined }
 * @throws API_REQUEST_INVALID
 */
export function parseExplainTarget(text: string): { readonly to: string; readonly port: number | undefined } {
  if (isIp(text)) return { to: text, port: undefined };
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const to = bracketed ?? plain;
  if (to !== undefined) return { to, port: port === undefined ? undefined : Number(port) };
  throw invalidField("to", `${text} is not a valid target. Use NAME, ADDRESS, NAME:PORT or [ADDRESS]:PORT`);
}
