/** `weave egress suggest`: standard output has only the lists, so that a script can use one as a label's value. */
import { allowlistName } from "../../api/allowlists.ts";
import { WeaveClient } from "../../api/client.ts";
import type { AllowlistSuggestionView, SuggestedListView } from "../../api/policy-suggestion.ts";
import { protocolPortText } from "../diagnosis/flow-records-text.ts";
import { exitStatuses } from "../exit-code.ts";
import { note, type OutputOptions, print, printLines } from "../output.ts";
import { table } from "../render.ts";

const additions = { connected: "connected", resolved: "resolved, but never contacted", denied: "denied" } as const;

const omissions = {
  unanswered: "the server never accepted the connection or sent a reply",
  "dns-server": "another DNS server would let the container send queries for any name",
  "no-entry": "no entry allows that destination safely",
} as const;

export async function suggest(container: string, options: OutputOptions): Promise<void> {
  const view = await new WeaveClient().call("GET /v1/allowlists/suggestion", { container });
  if (options.json) print(options, view, () => "");
  else printText(container, view);
  if (view.incomplete.length > 0) process.exitCode = exitStatuses.timeout.status;
}

function printText(container: string, { lists, omitted, incomplete }: AllowlistSuggestionView): void {
  for (const line of incomplete) note(`! ${line}`);
  for (const flow of omitted)
    note(`! omitted ${protocolPortText(flow)} to ${flow.peer}, because ${omissions[flow.reason]}`);
  for (const list of lists) {
    note(headingOf(container, list));
    const rows = list.added.map(({ entry, reason }) => [entry, additions[reason]]);
    if (rows.length > 0) note(table(rows, "  "));
    printLines(list.entries.join(","));
  }
}

function headingOf(container: string, { list, added }: SuggestedListView): string {
  if (list === null)
    return added.length > 0
      ? `this allowlist covers the destinations that ${container} used:`
      : `${container} used no destinations, so its allowlist is empty:`;
  return `the allowlist of ${allowlistName(list)}, ${added.length > 0 ? "plus the destinations that it denied" : "which needs no new entries"}:`;
}
