/** Decides on all ports between two ends, by asking `decide` once for each range that the models treat alike. */
import type { DecisionProtocol } from "../../api/decision.ts";
import { invalidField } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DialledConnection } from "./connection.ts";
import type { Decision, DecisionOutcome } from "./decide.ts";
import { models } from "./model.ts";
import type { Snapshot } from "./snapshot.ts";

export interface PortRange {
  readonly protocol: DecisionProtocol;
  /** Both are undefined for a protocol without ports. `lastPort` is inclusive. */
  readonly firstPort: number | undefined;
  readonly lastPort: number | undefined;
  /** The decision for `firstPort`. */
  readonly decision: Decision;
}

/** Runs `decide`, and may let the router do other work first. */
export type PacedDecide = (connection: DialledConnection) => Promise<Decision>;

type Ends = Omit<DialledConnection, "protocol" | "port">;

const portMax = 65_535;
/** The most ranges of one protocol. It limits the answer's size, because a host may report any number of ports. */
const rangesMax = 1_024;

/**
 * Returns ranges that cover all protocols and ports. Neighbouring ports with the same explanation form one range.
 * @throws API_REQUEST_INVALID if there are too many ranges
 */
export async function decidePorts(snapshot: Snapshot, ends: Ends, decide: PacedDecide): Promise<readonly PortRange[]> {
  const ranges: PortRange[] = [];
  for (const protocol of ["tcp", "udp", "sctp"] as const) {
    const starts = await firstPorts(snapshot, { ...ends, protocol }, decide);
    if (starts.length > rangesMax) {
      const text = `the ${protocol} ports of ${ends.to} form ${starts.length} ranges, but at most ${rangesMax} can be listed. Specify a port`;
      throw invalidField("port", text);
    }
    for (const [at, port] of starts.entries()) {
      const lastPort = (starts[at + 1] ?? portMax + 1) - 1;
      ranges.push({ protocol, firstPort: port, lastPort, decision: await decide({ ...ends, protocol, port }) });
    }
  }
  for (const protocol of ["icmp", "other"] as const) {
    const decision = await decide({ ...ends, protocol, port: undefined });
    ranges.push({ protocol, firstPort: undefined, lastPort: undefined, decision });
  }
  return ranges;
}

/** Returns the first port of each range, in ascending order. Only the hosts that a packet passes contribute boundaries. */
async function firstPorts(snapshot: Snapshot, connection: Omit<DialledConnection, "port">, decide: PacedDecide) {
  const passed = new Set<PeerKey>();
  const keys = new Map<number, string>();
  // The loop also visits the ports that it adds.
  const ports = new Set([1]);
  for (const port of ports) {
    const decision = await decide({ ...connection, port });
    const outcomes = [decision, ...decision.alternatives];
    keys.set(port, JSON.stringify(outcomes.map((outcome) => keyOf(outcome, port))));
    for (const { host } of outcomes.flatMap(({ hops }) => hops)) {
      if (passed.has(host.key)) continue;
      passed.add(host.key);
      for (const model of snapshot.get(models))
        for (const boundary of model.portBoundaries?.(snapshot, host.key) ?? [])
          if (boundary >= 1 && boundary <= portMax) ports.add(boundary);
    }
  }
  return [...ports].sort((a, b) => a - b).filter((port, at, all) => keys.get(port) !== keys.get(all[at - 1] ?? 0));
}

/** Returns the fields that all ports of a range share. A published range shifts all its ports by the same offset. */
function keyOf(outcome: DecisionOutcome, port: number): unknown {
  const { verdict, packet, translatedBy, policies } = outcome;
  const stop = verdict === "allowed" ? undefined : [outcome.reason, outcome.host.key];
  return [verdict, stop, packet.destination, (packet.port ?? port) - port, translatedBy, policies];
}
