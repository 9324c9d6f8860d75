/**
 * Keeps a container's bridge port *closed*, dropping its traffic, until the container's labels are known. So its
 * policies and routes hold from the first packet (features/containers/README.md#closed-ports). ARP is dropped too: the
 * container's kernel then queues its first packets while it waits for an ARP reply, and does not lose them.
 */
import { isClosed } from "../../host/containers/attachment.ts";
import {
  type Kernel,
  type KernelState,
  sectionOf,
  setOf,
  stageChains,
  type TableSpec,
} from "../../host/kernel/state.ts";
import { accept, drop, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import type { EndpointRow } from "./endpoint-row.ts";

const closed: NamedSet = { name: "closed", key: "ifname" };
const mld = ["mld-listener-query", "mld-listener-report", "mld-listener-done", "mld2-listener-report"] as const;
/**
 * IGMP and MLD pass a closed port, because no policy can forbid them. A program joins its multicast groups when it
 * starts, and the kernel sends the membership reports for only a second. Without the reports the program would receive
 * no multicast until the next query, up to two minutes later.
 */
const memberships: readonly Rule[] = [
  [match("meta l4proto", "==", "igmp"), match("ip daddr", "==", "224.0.0.0/4"), accept],
  [match("icmpv6 type", "==", mld), match("ip6 daddr", "==", "ff00::/8"), accept],
];

export function closedPortsState(rows: readonly EndpointRow[]): KernelState {
  const rulesOf = (port: "iifname" | "oifname") => [
    ...memberships,
    [match(port, "==", set(closed.name)), drop("labels_unknown")],
  ];
  const ports = rows.filter(isClosed).map(({ hostInterface }) => hostInterface);
  const table: TableSpec = {
    ...sectionOf("bridge", "closed"),
    sets: [setOf(closed, ports)],
    chains:
      ports.length === 0 ? [] : stageChains({ frame_hold: rulesOf("iifname"), frame_delivery: rulesOf("oifname") }),
  };
  return { protection: "the rules that close the ports of starting containers", tables: [table] };
}

/**
 * Closes the ports of the containers whose labels are not known yet. Resolves when the kernel has the rules.
 * @throws HOST_NFTABLES_REFUSED
 */
export function declareClosedPorts(kernel: Kernel, rows: readonly EndpointRow[]): Promise<void> {
  return kernel.set("closed ports", closedPortsState(rows));
}
