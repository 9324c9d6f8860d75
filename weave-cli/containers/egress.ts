/** `weave egress ls`, `add` and `rm`. */
import { type AllowlistView, allowlistName } from "../../api/allowlists.ts";
import { WeaveClient } from "../../api/client.ts";
import { apiError } from "../../api/error.ts";
import { abridged } from "../../base/lists.ts";
import type { WaitOptions } from "../enforcement.ts";
import { note, print, withProgress } from "../output.ts";
import { allOrNothing } from "../remove-each.ts";
import { table } from "../render.ts";
import { editMeshList } from "./mesh-egress.ts";

interface Options extends WaitOptions {
  readonly network?: string;
  readonly mesh?: boolean;
}

const containersShownMax = 4;

export async function list(container: string | undefined, { json = false }: Options): Promise<void> {
  const lists = await new WeaveClient().call("GET /v1/allowlists", { container });
  const none =
    container === undefined
      ? "no container or network on this host has an allowlist"
      : `no allowlist applies to ${container}`;
  print({ json }, lists, (all) => (all.length === 0 ? none : listsText(all)));
}

function listsText(lists: readonly AllowlistView[]): string {
  const rows = lists.flatMap((list) => {
    const sourceOf = (entry: string) => {
      if (list.initial === null) return "admin";
      return list.initial.includes(entry) ? "label" : "added";
    };
    const entries = list.entries.length > 0 ? list.entries.map((entry) => [entry, sourceOf(entry)]) : [["(none)", "-"]];
    const containers = abridged(list.containers, containersShownMax, " ") || "-";
    return entries.map((entry) => [allowlistName(list), ...entry, containers]);
  });
  return table([["LIST", "ENTRY", "SOURCE", "RUNNING CONTAINERS"], ...rows]);
}

export function add(first: string | undefined, others: readonly string[], options: Options): Promise<void> {
  return edit("add", [first ?? [], others].flat(), options);
}

export function remove(first: string | undefined, others: readonly string[], options: Options): Promise<void> {
  return edit("rm", [first ?? [], others].flat(), options);
}

async function edit(verb: "add" | "rm", words: readonly string[], options: Options): Promise<void> {
  const { json = false, network, mesh = false } = options;
  if (mesh && network === undefined)
    throw apiError(
      "API_REQUEST_INVALID",
      "--mesh requires --network NAME, because only networks have mesh-wide allowlists",
    );
  if (!mesh && (options.timeout !== undefined || options.waitOffline))
    throw apiError(
      "API_REQUEST_INVALID",
      "--timeout and --wait-offline require --mesh, because other allowlists apply to only one host",
    );
  const [container, ...texts] = network === undefined ? words : [undefined, ...words];
  // Accept commas too, so that a label's value can be pasted.
  const entries = texts.flatMap((text) => text?.split(/[\s,]+/) ?? []).filter((entry) => entry !== "");
  if (entries.length === 0)
    throw apiError(
      "API_REQUEST_INVALID",
      `specify a container or a network, and at least one entry, as in: weave egress ${verb} ${network === undefined ? (container ?? "CONTAINER") : `--network ${network}`} api.example.com:443`,
    );
  const change = verb === "add" ? { add: entries } : { remove: entries };
  if (mesh && network !== undefined) return allOrNothing(entries, () => editMeshList(network, change, options));
  const request = { container, network, ...change };
  const edited = await withProgress(
    "applying the allowlist",
    allOrNothing(entries, () => new WeaveClient().call("POST /v1/allowlists/edit", request)),
  );
  const [done, preposition] = verb === "add" ? ["added", "to"] : ["removed", "from"];
  print({ json }, edited, ({ changed }) =>
    changed
      ? `${done} ${entries.join(", ")} ${preposition} the allowlist of ${allowlistName(edited)}`
      : `the allowlist of ${allowlistName(edited)} is unchanged`,
  );
  if (!json) for (const warning of edited.warnings) note(`weave: warning: ${warning}`);
}
