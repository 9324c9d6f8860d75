/**
 * Keeps the port of a container closed until its labels are known, so that its policies and routes hold from the first packet
 * (decision 0079). ARP is dropped too: the container's kernel then holds its first packets back, and does not lose them.
 */
import { filterChain, type KernelState, setOf, type TableSpec } from "../../host/kernel/state.ts";
import { drop, match, type NamedSet, set } from "../../host/nftables/rules.ts";
import type { EndpointRow } from "./endpoint-row.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
/** Before the anti-spoofing rules, which would report the packets. */
const priority = -320;

export function closedPortsState(rows: readonly EndpointRow[]): KernelState {
  const chain = (hook: "prerouting" | "postrouting", port: "iifname" | "oifname") =>
    filterChain(hook, priority, [[match(port, "==", set(closed.name)), drop("labels_unknown")]]);
  const ports = rows.filter(({ isPending }) => isPending).map(({ hostInterface }) => hostInterface);
  const table: TableSpec = {
    family: "bridge",
    name: "weave_closed",
    sets: [setOf(closed, ports)],
    chains: ports.length === 0 ? [] : [chain("prerouting", "iifname"), chain("postrouting", "oifname")],
  };
  return { protection: "the rules that close the ports of starting containers", tables: [table] };
}
