/** The sentences of `weave status` and `weave doctor` about pairs of hosts that depend on a single other host. Pure. */
import { hostLabels } from "../../api/host-label.ts";
import type { HostView } from "../../api/hosts.ts";

const pairsShown = 3;

/** Returns a sentence for each host that is the only link between some pairs of other hosts. */
export function dependenceTexts(hosts: readonly HostView[]): readonly string[] {
  const label = hostLabels(hosts);
  const labelOf = (id: string) => label(hosts.find((host) => host.id === id) ?? { id, name: null });
  return hosts.flatMap((host) => {
    const { count, pairs } = host.dependents;
    if (count === 0) return [];
    const shown = pairs.slice(0, pairsShown).map((pair) => pair.map(labelOf).join(" and "));
    const more = count > shown.length ? [`${count - shown.length} more`] : [];
    if (count === 1) return `${shown.join()} can reach each other only through ${label(host)}`;
    return `${count} pairs of hosts are connected only through ${label(host)}: ${[...shown, ...more].join("; ")}`;
  });
}
