/**
 * Keeps the port of a container closed until its labels are known, so that its policies and routes hold from the first packet
 * (decision 0079). ARP is dropped too: the container's kernel then holds its first packets back, and does not lose them.
 *
 * Docker gives such a container a second way out, by a bridge of its own. So no container starts a connection by that bridge to the
 * `heldRoutes` of a closed port, because the unknown container may have to send them to its host.
 */
import { type KernelState, setOf, type TableSpec } from "../../host/kernel/state.ts";
import { drop, match, type NamedSet, set } from "../../host/nftables/rules.ts";
import type { EndpointRow } from "./endpoint-row.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
/** Before the anti-spoofing rules, which would report the packets. */
const priority = -320;

export function closedPortsState(rows: readonly EndpointRow[]): KernelState {
  const pending = rows.filter(({ isPending }) => isPending);
  const chain = (hook: "prerouting" | "postrouting", port: "iifname" | "oifname") => ({
    name: hook,
    hook: { type: "filter", hook, priority } as const,
    rules: [[match(port, "==", set(closed.name)), drop]],
  });
  const ports = pending.map(({ hostInterface }) => hostInterface);
  const table: TableSpec = {
    family: "bridge",
    name: "weave_closed",
    sets: [setOf(closed, ports)],
    chains: ports.length === 0 ? [] : [chain("prerouting", "iifname"), chain("postrouting", "oifname")],
  };
  const rules = [...new Set(pending.flatMap(({ heldRoutes = [] }) => heldRoutes))].map((destination) => [
    match("iifname", "==", "docker_gwbridge"),
    match("ip daddr", "==", destination),
    match("ct state", "==", "new"),
    drop,
  ]);
  const hook = { type: "filter", hook: "forward", priority: -10 } as const;
  const chains = rules.length === 0 ? [] : [{ name: "forward", hook, rules }];
  return { tables: [table, { family: "ip", name: table.name, chains }] };
}
