/** Asks a router for its verdicts, as `weave policy explain` does. */
import type { DecisionProtocol, OutcomeView } from "../../../../api/decision.ts";
import type { ContainerLab } from "../container-lab.ts";

interface Query {
  /** The source address. */
  readonly from: string;
  readonly to: string;
  readonly protocol: "TCP" | "UDP" | "SCTP" | "ICMP";
  readonly port?: number;
}

export async function outcomesOn(
  lab: Pick<ContainerLab, "client">,
  host: string,
  queries: readonly Query[],
): Promise<readonly OutcomeView[]> {
  const connections = queries.map(({ from, to, protocol, port }) => ({
    from: { kind: "address", address: from } as const,
    to,
    protocol: protocol.toLowerCase() as DecisionProtocol,
    port,
  }));
  const { decisions } = await lab.client(host).call("POST /v1/decisions", { connections });
  return decisions.map(({ outcome }) => outcome);
}
