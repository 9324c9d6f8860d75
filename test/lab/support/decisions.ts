/** Asks a router's decision function, so that a test can compare its answer with the packets that it has sent. */
import type { OutcomeView, SenderRequest } from "../../../api/decision.ts";
import type { MeshLab } from "./mesh-lab.ts";

export const container = (address: string): SenderRequest => ({ kind: "container", address });
export const programOn = (host: string): SenderRequest => ({ kind: "host", host });
export const visitor = (address: string, host: string): SenderRequest => ({ kind: "outside", address, host });

/**
 * Returns a function that describes the decision on a TCP connection, as the admin `host` makes it. An allowed
 * connection reads `CLIENT > SERVER:PORT`, with the addresses after NAT. Other outcomes and notes read
 * `REASON: SENTENCE. REMEDY`.
 */
export function decisionsOf(lab: Pick<MeshLab, "client">, host: string) {
  return async (from: SenderRequest, to: string, port = 80): Promise<string> => {
    const connections = [{ from, to, protocol: "tcp" as const, port }];
    const { decisions } = await lab.client(host).call("POST /v1/decisions", { connections });
    const outcomes = decisions.flatMap(({ outcome, alternatives }) => [outcome, ...alternatives]);
    return outcomes.map(describe).toSorted().join("\n");
  };
}

function describe(outcome: OutcomeView): string {
  const { client, server, notes } = outcome;
  const reasons = [...(outcome.verdict === "allowed" ? [] : [outcome]), ...notes].map(
    ({ reason, sentence, remedy }) => `${reason}: ${sentence}. ${remedy ?? ""}`,
  );
  return [...(outcome.verdict === "allowed" ? [`${client} > ${server.address}:${server.port}`] : []), ...reasons].join(
    "; ",
  );
}
