/**
 * Says what a user can do about a flow that allowlists have denied. A flow stores only the list and the entry. Whether
 * the list still lacks the entry is looked up when the flow is shown, and the command is built by the host that shows it.
 */
import { allowlistName, type MissingEntry } from "../../api/allowlists.ts";
import type { FlowView, MissingEntryView } from "../../api/mesh-map.ts";
import { ipOf } from "../../base/ip.ts";
import { isMetadataAddress } from "../../base/public-address.ts";
import { type AppliedAllowlist, allowCommand, hasEntryFor, hostNames, parseEntry } from "../containers/allowlist.ts";

type Denied = Pick<FlowView, "missing" | "protocol">;

/** Whether the item is safe to put into a command. Containers choose their queries, and other hosts their records. */
export function isValidMissing({ name, entry }: MissingEntry): boolean {
  // This is Docker's and podman's rule for the names of containers and of networks.
  return /^[A-Za-z0-9][\w.-]*$/.test(name) && parseEntry(entry) !== undefined;
}

/** Returns the fields of a flow's verdict for the entries that its lists lack. */
export function verdictLacking(entries: readonly MissingEntry[]): Pick<FlowView, "missing" | "remedy"> {
  if (!entries.every(isValidMissing)) return { remedy: "No allowlist entry can match this destination" };
  const [remedy] = entries.flatMap(({ entry }) => adviceInsteadOf(entry) ?? []);
  return remedy === undefined ? { missing: entries.map((entry) => ({ ...entry, state: "missing" })) } : { remedy };
}

/** Returns a sentence if the entry must not be offered as a command, or be suggested. */
function adviceInsteadOf(text: string): string | undefined {
  const entry = parseEntry(text);
  // The owner of a listed name can point it at this address, so the flow may show a harmless name.
  if (entry && "network" in entry && isMetadataAddress(ipOf(entry.network)))
    return `${text} may be a cloud metadata service, which exposes the host's credentials. Allow it only for code that you trust`;
  // Only a container that lacks the name in /etc/hosts asks DNS for it. The entry would open every port of the host.
  if (hostNames.includes(text))
    return `No DNS server can resolve this name. Create the container with --add-host ${text}:host-gateway, and add ${text}:PORT to the allowlist`;
  return undefined;
}

/** Returns a function that updates a flow's `state` fields. `lists` are all present lists of the flow's host. */
export function stateUpdater(lists: readonly AppliedAllowlist[]): <Flow extends Denied>(flow: Flow) => Flow {
  const byOwner = new Map(lists.map((list) => [allowlistName(list), list]));
  const stateOf = (missing: MissingEntry, { protocol }: Denied): MissingEntryView["state"] => {
    const list = byOwner.get(allowlistName(missing));
    const wanted = parseEntry(missing.entry);
    if (list === undefined) return "gone";
    return wanted && hasEntryFor(list.entries, wanted, protocol === "dns") ? "added" : "missing";
  };
  return (flow) =>
    flow.missing ? { ...flow, missing: flow.missing.map((item) => ({ ...item, state: stateOf(item, flow) })) } : flow;
}

/** Adds the command for each entry that is still missing. */
export function withCommands<Flow extends Denied>(flow: Flow): Flow {
  const withCommand = (item: MissingEntryView) =>
    item.state === "missing" ? { ...item, command: allowCommand(item, item.entry) } : item;
  return flow.missing ? { ...flow, missing: flow.missing.map(withCommand) } : flow;
}
