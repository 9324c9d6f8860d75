/** `weave policy explain`: asks the router whether a connection may pass. It sends no packet. */
import { WeaveClient } from "../../api/client.ts";
import type { DecisionProtocol, DecisionView } from "../../api/decision.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { familyOf, isIp } from "../../base/ip.ts";
import { atMost } from "../../host/serialize.ts";
import { bestRange, outcomesOf, worstVerdict } from "../diagnosis/decision-text.ts";
import { exitStatuses } from "../exit-code.ts";
import { meantService } from "../networks/meant-service.ts";
import { isServiceName, resolveOutside, unknownServiceText } from "../networks/service-name.ts";
import { type OutputOptions, print } from "../output.ts";
import { parseExplainTarget } from "./policy.ts";
import { type Explanation, serviceExplanation } from "./policy-explain-service.ts";
import { connectionText, portsText } from "./policy-explain-text.ts";

interface Query {
  /** An address, or the name of a container, pod or host. */
  readonly from: string;
  readonly port: number | undefined;
  readonly protocol: DecisionProtocol | undefined;
}

const replicasAtOnce = 8;

/**
 * Runs the command. The exit status is that of the verdict. Without a port, one open port is enough. For a service it is
 * that of the worst replica.
 */
export async function explain(
  from: string,
  target: string,
  { json = false, protocol }: OutputOptions & Partial<Pick<Query, "protocol">>,
): Promise<void> {
  const { to: name, port } = parseExplainTarget(target);
  if (port !== undefined && (port < 1 || port > 65_535))
    throw invalidField("port", `port must be a whole number from 1 to 65535, not ${port}`);
  if (port !== undefined && protocol === "icmp") throw invalidField("port", `ICMP has no ports. Use ${name} alone`);
  const [to] = isServiceName(name) ? await resolveOutside(name) : [name];
  if (to === undefined) throw apiError("POLICY_POD_NOT_FOUND", unknownServiceText(name), { pod: name });
  const client = new WeaveClient();
  const query = { from, port, protocol };
  const { verdict, view, text } =
    (await explainService(client, query, to)) ?? (await explainAddress(client, query, to));
  print({ json }, { verdict, ...view }, () => text);
  if (verdict === "denied") process.exitCode = exitStatuses.failed.status;
  else if (verdict === "unknown") process.exitCode = exitStatuses.undecided.status;
}

/** @param to an address, or the name of a container, pod or host */
async function explainAddress(
  client: WeaveClient,
  { from, port, protocol: given }: Query,
  to: string,
): Promise<Explanation & { readonly isBalanced: boolean }> {
  const ends = await client.call("GET /v1/policy/ends", { from, to });
  const { address } = ends.from;
  const sender = address === null ? ({ kind: "host", host: from } as const) : ({ kind: "address", address } as const);
  const between = { from: sender, to: ends.to.address };
  const summaryOf = (decision: DecisionView) => ({
    verdict: worstVerdict(outcomesOf(decision)),
    isBalanced: decision.outcome.translatedBy.includes("service"),
  });
  if (port !== undefined || given === "icmp") {
    const protocol = given ?? "tcp";
    const { decisions } = await client.call("POST /v1/decisions", { connections: [{ ...between, protocol, port }] });
    const decision = decisions[0] as DecisionView;
    const text = connectionText(ends, protocol, decision);
    return { ...summaryOf(decision), view: { ...ends, protocol, ...decision }, text };
  }
  const all = await client.call("POST /v1/decisions/ports", between);
  const ranges = all.ranges.filter(({ protocol }) => given === undefined || protocol === given);
  return { ...summaryOf(bestRange(ranges)), view: { ...ends, ranges }, text: portsText(ends, ranges) };
}

/**
 * Explains the connections to all running replicas, because one that is not ready may be so in a moment. Returns
 * undefined if `to` is not the name or address of a service.
 * @throws POLICY_POD_NOT_FOUND if the service has no running replica
 */
async function explainService(client: WeaveClient, query: Query, to: string): Promise<Explanation | undefined> {
  const { from } = query;
  const sourceAddress = async () => (await client.call("GET /v1/policy/ends", { from, to: from })).to.address;
  const service = await meantService(client, to, { address: sourceAddress });
  if (service === undefined) return undefined;
  if (service.replicas.length === 0)
    throw apiError("POLICY_POD_NOT_FOUND", `service ${service.name} has no running replicas`, { pod: to });
  // A client that does not translate the service address reaches no replica through it.
  const byAddress = to === service.address ? await explainAddress(client, query, to) : undefined;
  if (byAddress?.isBalanced === false) return byAddress;
  const limited = atMost(replicasAtOnce);
  const replicas = service.replicas.map(({ name, addresses }) =>
    limited(async () => {
      const address = addresses.find((own) => familyOf(own) === familyOf(isIp(from) ? from : "")) ?? addresses[0];
      return { name, ...(await explainAddress(client, query, address ?? "")) };
    }),
  );
  return serviceExplanation(from, service, await Promise.all(replicas));
}
