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
    return failure(
      "service_address",
      `a program removed the service rules inside ${from.text}. Restart that container`,
    );
  if (isByAddress && (rules === "none" || !from.networks.includes(service.network)))
    return failure(
      "service_address",
      `${from.text} does not translate this address. Service addresses work only in Docker and podman containers on network ${service.network}. Use the name ${service.name} instead`,
    );
  if (replicas.length === 0) return failure("no_replica", `service ${service.name} has no ready replica`);
  const namesOf = (results: typeof replicas) => [...new Set(results.map(({ to }) => to))];
  const all = plural(namesOf(replicas).length, "replica");
  const failed = namesOf(replicas.filter(({ verdict }) => verdict === "not reachable"));
  if (failed.length > 0)
    return failure("replica", `connections to ${failed.length} of ${all} failed: ${failed.join(", ")}`);
  const unknown = namesOf(replicas.filter(({ verdict }) => verdict === "unknown"));
  if (unknown.length === 0) return undefined;
  return {
    verdict: "unknown",
    reason: null,
    sentence: `the result is unknown for ${unknown.length} of ${all}: ${unknown.join(", ")}`,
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
  const answered = "every tested replica responded";
  if (rules !== "in-force" || service.address === undefined)
    return {
      verdict: "reachable",
      reason: null,
      sentence: `${answered}. ${from.text} resolves the name directly to the replicas' addresses`,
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
  const sentence = `${answered}, but the service address did not. Check the firewall and routes inside ${from.text}`;
  return { verdict: "not reachable", reason: "service_address", sentence };
}
