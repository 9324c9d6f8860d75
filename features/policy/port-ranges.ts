/** Joins consecutive ports, for rules that people read. */
import type { Service } from "./verdict.ts";

/** From `port` to `last`, both included. */
export interface PortRange extends Service {
  readonly last: number;
}

/** Sorted by protocol and port. A port may be given twice. */
export function portRangesOf(services: readonly Service[]): readonly PortRange[] {
  const ranges: (Service & { last: number })[] = [];
  for (const { protocol, port } of services.toSorted(
    (a, b) => a.protocol.localeCompare(b.protocol) || a.port - b.port,
  )) {
    const before = ranges.at(-1);
    if (before?.protocol === protocol && port <= before.last + 1) before.last = port;
    else ranges.push({ protocol, port, last: port });
  }
  return ranges;
}
