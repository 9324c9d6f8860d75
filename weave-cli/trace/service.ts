/** Sums up the tests of a service's replicas, and tests the service address itself. */
import { type MeantService, unreadyNotes } from "../networks/meant-service.ts";
import { plural } from "../render.ts";
import { attemptService, type Sender } from "./attempt.ts";
import type { End } from "./ends.ts";
import type { TraceVerdict } from "./verdict.ts";

export interface ServiceTrace {
  readonly from: End;
  readonly service: MeantService;
  /** Whether the user named the service address, and not the service. */
  readonly isByAddress: boolean;
  /** The TCP port to which the source connects. Undefined for UDP, and if the user named no port. */
  readonly tcpPort: number | undefined;
  /** Undefined if this host cannot send as the source. */
  readonly sender: Sender | undefined;
  /** Whether the source translates service addresses. Undefined if the source is on another host. */
  readonly rules: "in-force" | "lost" | "none" | undefined;
  /** The result for each address of a replica that gets the source's connections. */
  readonly replicas: readonly (TraceVerdict & { readonly to: string; readonly address: string | undefined })[];
  readonly roundTripMs: number;
}

/** A service is reachable only if every new connection works, whichever replica it goes to. */
export async function serviceVerdictOf(trace: ServiceTrace): Promise<TraceVerdict> {
  const verdict = failureOf(trace) ?? (await connect(trace));
  return { ...verdict, sentence: [verdict.sentence, ...unreadyNotes(trace.service)].join("\n") };
}

function failureOf({ from, service, isByAddress, rules, replicas }: ServiceTrace): TraceVerdict | undefined {
  const failure = (reason: TraceVerdict["reason"], sentence: string): TraceVerdict => ({
    verdict: "not reachable",
    reason,
    sentence,
  });
  if (rules === "lost")
    return failure("service_address", `a program has removed the rules for services inside ${from.text}. Restart it`);
  if (isByAddress && (rules === "none" || !from.networks.includes(service.network)))
    return failure(
      "service_address",
      `${from.text} does not translate this address. It works only in containers of Docker and podman on the network ${service.network}. Use the name ${service.name}`,
    );
  if (replicas.length === 0) return failure("no_replica", `the service ${service.name} has no ready replica`);
  const namesOf = (results: typeof replicas) => [...new Set(results.map(({ to }) => to))];
  const all = plural(namesOf(replicas).length, "replica");
  const failed = namesOf(replicas.filter(({ verdict }) => verdict === "not reachable"));
  if (failed.length > 0)
    return failure("replica", `connections to ${failed.length} of ${all} fail: ${failed.join(", ")}`);
  const unknown = namesOf(replicas.filter(({ verdict }) => verdict === "unknown"));
  if (unknown.length === 0) return undefined;
  return {
    verdict: "unknown",
    reason: null,
    sentence: `${unknown.length} of ${all} gave no result: ${unknown.join(", ")}`,
  };
}

/** Connects to the service address, which tests the rules inside the source too. */
async function connect({
  from,
  service,
  tcpPort,
  sender,
  rules,
  replicas,
  roundTripMs,
}: ServiceTrace): Promise<TraceVerdict> {
  const answered = "every tested replica answered";
  if (rules !== "in-force" || service.address === undefined)
    return {
      verdict: "reachable",
      reason: null,
      sentence: `${answered}. ${from.text} gets their own addresses by DNS`,
    };
  if (tcpPort === undefined || sender === undefined)
    return {
      verdict: "reachable",
      reason: null,
      sentence: `${answered}. Add a TCP port to test the service address too`,
    };
  const addresses = replicas.flatMap(({ address }) => address ?? []);
  if (await attemptService(sender, service.address, addresses, tcpPort, roundTripMs))
    return { verdict: "reachable", reason: null, sentence: `${answered}, and so did the service address` };
  const sentence = `${answered}, but the service address did not. Check the firewall and the routes inside ${from.text}`;
  return { verdict: "not reachable", reason: "service_address", sentence };
}
