/** Merges consecutive ports into ranges, for the policy rules that warnings and suggestions show to users. */
import type { ProtocolPort } from "./verdict.ts";

/** The ports of one protocol from `port` to `last`, both included. */
export interface ProtocolPortRange extends ProtocolPort {
  readonly last: number;
}

/** Merges ports into ranges, sorted by protocol and port. The input may contain duplicates. */
export function portRangesOf(services: readonly ProtocolPort[]): readonly ProtocolPortRange[] {
  const ranges: (ProtocolPort & { last: number })[] = [];
  for (const { protocol, port } of services.toSorted(
    (a, b) => a.protocol.localeCompare(b.protocol) || a.port - b.port,
  )) {
    const before = ranges.at(-1);
    if (before?.protocol === protocol && port <= before.last + 1) before.last = port;
    else ranges.push({ protocol, port, last: port });
  }
  return ranges;
}
