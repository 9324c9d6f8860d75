/** The answer of `weave status multicast`. Pure. */

import type { MulticastView } from "../../api/multicast.ts";
import type { FromProcess, NetworkGroups } from "../../datapath/process-messages.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";

/** The traffic of one multicast group, in bytes per second. */
export type GroupRate = Extract<FromProcess, { readonly kind: "group-rates" }>["rates"][number];

/** A port behind which one of our bridges has seen a listener (bridge(8), "mdb"). */
interface GroupPort {
  readonly network: number;
  readonly group: string;
  /** The name of the bridge port. It is the bridge itself if the listener is a program of the host. */
  readonly port: string;
}

interface Host {
  readonly id: string;
  readonly name: string;
}

export interface MulticastFacts {
  /**
   * The hosts of the mesh. `networks` holds the groups that a host has shared, and is undefined if it has shared none.
   */
  readonly hosts: readonly (Host & { readonly networks: readonly NetworkGroups[] | undefined })[];
  readonly groupPorts: readonly GroupPort[];
  readonly attached: readonly Pick<EndpointRow, "hostInterface" | "name">[];
  readonly rates: readonly GroupRate[];
}

export function multicastView(
  { hosts, groupPorts, attached, rates }: MulticastFacts,
  networkName: (network: number) => string,
): MulticastView {
  const rows = new Map<string, ReturnType<typeof emptyRow>>();
  const rowOf = (network: number, group: string) =>
    rows.getOrInsertComputed(`${network} ${group}`, () => emptyRow(networkName(network), group));
  const unfiltered: MulticastView["unfiltered"][number][] = [];
  for (const { networks, ...host } of hosts) {
    if (networks === undefined) unfiltered.push({ host, network: null });
    for (const { network, groups } of networks ?? []) {
      if (groups === undefined) unfiltered.push({ host, network: networkName(network) });
      for (const group of new Set(groups)) rowOf(network, group).hosts.push(host);
    }
  }
  for (const { network, group, sent, received } of rates)
    Object.assign(rowOf(network, group), { sentBytesPerSecond: sent, receivedBytesPerSecond: received });
  // Add the local listeners only to existing rows, because the bridge also lists control groups, which are not shown.
  const containers = new Map(attached.map((row) => [row.hostInterface, row.name]));
  for (const { network, group, port } of groupPorts)
    rows.get(`${network} ${group}`)?.local.push(containers.get(port) ?? port);
  const order = new Intl.Collator("en", { numeric: true });
  const groups = [...rows.values()].sort(
    (a, b) => order.compare(a.network, b.network) || order.compare(a.group, b.group),
  );
  return { groups, unfiltered };
}

function emptyRow(network: string, group: string) {
  return {
    network,
    group,
    hosts: [] as Host[],
    local: [] as string[],
    sentBytesPerSecond: 0,
    receivedBytesPerSecond: 0,
  };
}
