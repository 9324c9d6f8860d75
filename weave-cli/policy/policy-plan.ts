/** Plans and makes a change of policies, for `weave apply`, `weave policy rm` and `weave policy suggest`. */
import type { WeaveClient } from "../../api/client.ts";
import type { PolicyName } from "../../api/policy-types.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { printLines } from "../output.ts";
import { call } from "../plan/call.ts";
import { policyChange } from "../plan/changes.ts";
import { followEffect, predictEffect, withOutdated } from "../plan/effect.ts";
import { changeLines, effectLines, type Plan, planJson } from "../plan/plan-text.ts";

export interface PolicyEdit {
  readonly manifests: readonly unknown[];
  readonly removed?: readonly PolicyName[];
  /** The sentences of `checkOutdated`. */
  readonly outdated?: readonly string[];
}

/** The result of the request that makes a change. */
interface Done {
  /** Further fields for `--json`. */
  readonly fields?: object;
  /** Lines that follow the list of changes. */
  readonly notes?: readonly string[];
}

export async function policyChangesOf(
  client: WeaveClient,
  { manifests, removed = [] }: PolicyEdit,
): Promise<Plan["changes"]> {
  return (await client.call("POST /v1/policy/changes", { manifests, removed })).changes.map(policyChange);
}

export function policyStepsOf({ manifests, removed = [] }: PolicyEdit) {
  return [{ setting: "policies", call: call("POST /v1/policy/objects", { manifests, removed }) }];
}

/** Returns the plan, and changes nothing. @throws POLICY_INVALID */
export async function planEdit(client: WeaveClient, edit: PolicyEdit): Promise<Plan> {
  const changes = await policyChangesOf(client, edit);
  return { changes, connections: withOutdated(await predictEffect(client, policyStepsOf(edit)), edit.outdated) };
}

/**
 * Makes the change with `send`, and prints its plan and the enforcement report. It does so even if no record can be
 * read.
 * @throws POLICY_INVALID, and the errors of `send`
 */
export async function makeEdit(
  client: WeaveClient,
  edit: PolicyEdit,
  options: WaitOptions,
  send: () => Promise<Done>,
): Promise<void> {
  const changes = await policyChangesOf(client, edit);
  const effect = await followEffect(client, policyStepsOf(edit));
  const { fields, notes = [] } = await send();
  const lines = changes.length > 0 ? changes.flatMap(changeLines) : ["Nothing to change."];
  if (!options.json) printLines([...lines, ...notes].join("\n"));
  const result = { ...fields, ...planJson({ changes, connections: withOutdated(await effect(), edit.outdated) }) };
  await printEnforced(client, options, { kinds: ["policies"] }, result, ({ connections }) =>
    effectLines(connections, false).join("\n"),
  );
}
