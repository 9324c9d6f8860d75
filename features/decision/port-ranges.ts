/** Decides on all ports between two ends, by asking `decide` once for each range that the models treat alike. */
import type { DecisionProtocol } from "../../api/decision.ts";
import type { Connection } from "./connection.ts";
import { type Decision, decide, type Outcome } from "./decide.ts";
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

const portMax = 65_535;

/** Returns ranges that cover all protocols and ports. Neighbouring ports with the same explanation form one range. */
export function decidePorts(snapshot: Snapshot, ends: Omit<Connection, "protocol" | "port">): readonly PortRange[] {
  const boundaries = snapshot.get(models).flatMap((model) => [...(model.portBoundaries?.(snapshot) ?? [])]);
  const ports = [...new Set([1, ...boundaries])].filter((port) => port >= 1 && port <= portMax).sort((a, b) => a - b);
  const withPorts = (["tcp", "udp", "sctp"] as const).flatMap((protocol) => {
    const starts = ports
      .map((port) => {
        const decision = decide(snapshot, { ...ends, protocol, port });
        return {
          port,
          decision,
          key: JSON.stringify([decision, ...decision.alternatives].map((of) => keyOf(of, port))),
        };
      })
      .filter(({ key }, at, all) => key !== all[at - 1]?.key);
    return starts.map(({ port, decision }, at) => {
      const lastPort = (starts[at + 1]?.port ?? portMax + 1) - 1;
      return { protocol, firstPort: port, lastPort, decision };
    });
  });
  const withoutPorts = (["icmp", "other"] as const).map((protocol) => {
    const decision = decide(snapshot, { ...ends, protocol, port: undefined });
    return { protocol, firstPort: undefined, lastPort: undefined, decision };
  });
  return [...withPorts, ...withoutPorts];
}

/** Returns the fields that all ports of a range share. A published range shifts all its ports by the same offset. */
function keyOf(outcome: Outcome, port: number): unknown {
  const { verdict, packet, translatedBy, policies } = outcome;
  const stop = verdict === "allowed" ? undefined : [outcome.reason, outcome.host.key];
  return [verdict, stop, packet.destination, (packet.port ?? port) - port, translatedBy, policies];
}
