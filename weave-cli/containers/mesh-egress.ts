/** The commands that change a network's mesh-wide allowlist: `weave egress add --mesh`, `rm --mesh` and `unrestrict`. */
import { WeaveClient } from "../../api/client.ts";
import type { MeshListChangeView } from "../../api/mesh-allowlists.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { note, printLines } from "../output.ts";
import { type Call, call } from "../plan/call.ts";
import { allowlistChange } from "../plan/changes.ts";
import { followEffect } from "../plan/effect.ts";
import { changeLines, effectLines, planJson } from "../plan/plan-text.ts";

export function editMeshList(
  network: string,
  edit: { readonly add?: readonly string[]; readonly remove?: readonly string[] },
  options: WaitOptions,
): Promise<void> {
  return change(call("PATCH /v1/allowlists/mesh/{network}", { network, ...edit }), options);
}

export function unrestrict(network: string, options: WaitOptions): Promise<void> {
  return change(call("DELETE /v1/allowlists/mesh/{network}", { network }), options);
}

/** Sends the request, prints its plan, and waits until the hosts enforce the list. */
async function change(request: Call, options: WaitOptions): Promise<void> {
  const client = new WeaveClient();
  const effect = await followEffect(client, [{ setting: "the allowlist", call: request }]);
  const { warnings, ...list } = (await client.call(request.route, request.request as never)) as MeshListChangeView;
  const changes = list.changed ? [allowlistChange(list)] : [];
  if (!options.json) {
    printLines(list.changed ? changes.flatMap(changeLines).join("\n") : "Nothing to change.");
    for (const warning of warnings) note(`weave: warning: ${warning}`);
  }
  const result = { ...list, warnings, ...planJson({ changes, connections: await effect() }) };
  await printEnforced(client, options, { kinds: ["allowlists"] }, result, ({ connections }) =>
    effectLines(connections, false).join("\n"),
  );
}
