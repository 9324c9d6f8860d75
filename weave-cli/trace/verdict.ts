/**
 * Judges a traced connection. The test packet shows whether it works. A failure is explained by the router's decision,
 * or else by a cause that is not about permission. Pure.
 */
import type { RouteView } from "../../api/announced-routes.ts";
import type { DenialReason, OutcomeView } from "../../api/decision.ts";
import type { TraceView } from "../../api/diagnosis.ts";
import type { MemberView } from "../../api/members.ts";
import { anonymousClient } from "../../api/policy-types.ts";
import { isWeaveTable, placeText } from "../../host/probe/trace.ts";
import { serverName, stopText } from "../diagnosis/decision-text.ts";
import type { Attempt, Sender, Service } from "./attempt.ts";
import { defaultTraceNetwork, type End } from "./ends.ts";
import { clusterOf, nodeRoleClusterOf } from "./route.ts";

/** All that is known about one connection before the test packet is sent. */
export interface TracedConnection {
  readonly from: End;
  readonly to: End;
  readonly port: number | undefined;
  /** Undefined if this host cannot send packets as the source. */
  readonly sender: Sender | undefined;
  /** The announced route to a target outside the mesh. */
  readonly route: RouteView | undefined;
  /** The path between this host and the other end's host. Undefined unless one end is on this host. */
  readonly path: TraceView | undefined;
  /** The router's decision on the test packet. Undefined if an end has no address. */
  readonly outcome: OutcomeView | undefined;
  readonly members: readonly MemberView[];
}

/** The reasons for a failure that are not denials (docs/reference/reasons.md). */
export const traceReasons = {
  no_name: "the sender cannot resolve the target's name",
  no_path: "the other host is not reachable",
  port_closed: "the target refused the connection",
  rule: "a firewall rule on this host dropped the packet",
  no_answer: "the target did not respond",
  no_replica: "the service has no ready replica",
  replica: "connections to some replicas of the service failed",
  service_address: "the sender does not translate the service address",
} as const;

export interface TraceVerdict {
  /** `unknown` means that no packet was sent, or that a missing answer proves nothing, as with UDP. */
  readonly verdict: "reachable" | "not reachable" | "unknown";
  readonly reason: DenialReason | keyof typeof traceReasons | null;
  readonly sentence: string;
  /** Present if the packet did not do what the router decided. */
  readonly contradiction?: string;
}

const failure = (reason: TraceVerdict["reason"], sentence: string): TraceVerdict => ({
  verdict: "not reachable",
  reason,
  sentence,
});

export function verdictOf(connection: TracedConnection, service: Service, attempt: Attempt): TraceVerdict {
  const { to, port, path, outcome } = connection;
  const denial = outcome?.verdict === "denied" ? outcome : undefined;
  // If the user named no port, a reset shows that packets pass both ways, unless a rule that denies them has sent it.
  if (attempt.kind === "answered" || (attempt.kind === "refused" && port === undefined && denial === undefined)) {
    const sentence = `${to.text} responded ${packetText(service)}`;
    const contradiction =
      denial &&
      `${denial.host.name} should deny this connection (${denial.reason}): ${denial.sentence}. ${report(denial.host.name)}`;
    return { verdict: "reachable", reason: null, sentence, ...(contradiction && { contradiction }) };
  }
  if (denial !== undefined) return failure(denial.reason, stopText(denial));
  const refusal = refusedSender(connection.from) ?? refusedSender(to);
  if (refusal !== undefined) return failure("spoofed", refusal);
  if (to.addresses.length === 0) return failure("no_name", missingNameText(connection));
  const [note] = outcome?.notes ?? [];
  if (note !== undefined && attempt.kind !== "unsent") return failure(note.reason, stopText(note));
  if (path?.reachable === false) return failure("no_path", path.sentence);
  if (attempt.kind === "unsent") return { verdict: "unknown", reason: null, sentence: attempt.why };
  if (attempt.kind === "dropped") return dropVerdict(attempt, outcome);
  if (attempt.kind === "refused") {
    const place = publishedServer(outcome) ?? "this address";
    const listening = `nothing is listening on port ${outcome?.server.port ?? port} of ${place}`;
    return failure(
      "port_closed",
      `${to.text} refused the connection: ${listening}, or a firewall rejected the connection`,
    );
  }
  if (connection.sender && connection.sender.route === undefined)
    return failure("no_route", `${connection.from.text} has no route to ${to.addresses[0]}`);
  if (port === undefined && connection.route?.services)
    return {
      verdict: "unknown",
      reason: null,
      sentence: `a Service responds only on its own ports. Use ${to.text}:PORT`,
    };
  const isUdp = service.protocol === "udp";
  const hint = isUdp ? "Most UDP servers ignore packets that they do not understand" : hintFor(connection);
  const sentence = `${to.text} did not respond ${packetText(service)}. ${hint}`;
  return { verdict: isUdp ? "unknown" : "not reachable", reason: "no_answer", sentence };
}

/**
 * Returns the host's warning about a container whose frames it has dropped, for example because of a changed MAC. The
 * decision function cannot know that, because it assumes that a container uses its interface as it was given.
 */
function refusedSender(end: End): string | undefined {
  return end.host?.cutOff.find(({ address }) => (end.container ?? end).addresses.includes(address))?.reason;
}

const report = (host: string) =>
  `Run weave doctor on ${host}. If it finds nothing, file a bug with the output of weave report`;

/** Returns the container to which a host translates the connection, if it does. */
function publishedServer(outcome: TracedConnection["outcome"]): string | undefined {
  return outcome !== undefined && outcome.translatedBy.length > 0 ? serverName(outcome) : undefined;
}

function packetText({ protocol, port }: Service): string {
  return protocol === "icmp" ? "to ping" : `on ${protocol.toUpperCase()} port ${port}`;
}

function dropVerdict(
  { by, isAnswer }: Extract<Attempt, { kind: "dropped" }>,
  outcome: TracedConnection["outcome"],
): TraceVerdict {
  const drop = `${placeText(by)} on this host dropped the ${isAnswer ? "reply" : "packet"}`;
  const verdict = failure("rule", `${drop}. Run nft -a list ruleset to see the rules`);
  if (!isWeaveTable(by) || outcome?.verdict !== "allowed") return verdict;
  return {
    ...verdict,
    contradiction: `this connection should be allowed, but one of weave's own rules dropped it. ${report("this host")}`,
  };
}

function missingNameText({ from, to }: TracedConnection): string {
  if (to.isHost && to.host?.exposed === false)
    return `${to.host.name} has no mesh DNS name and does not accept connections from the mesh. To allow them, run weave expose on that host`;
  const network = to.networks[0] ?? defaultTraceNetwork;
  if (from.networks.length === 0 || from.networks.includes(network))
    return `${from.text} cannot resolve ${to.text}. Use an address, or a name listed by weave dns ls`;
  const apart = `${from.text} is on network ${from.networks.join(" and ")}, but the name ${to.text} is on network ${network}`;
  return `${apart}. ${from.isHost ? "Connect by address" : `Attach ${from.text} to that network too`}`;
}

function hintFor({ from, to, route, members, outcome }: TracedConnection): string {
  if (outcome?.verdict === "unknown")
    return `Weave cannot determine whether the connection is allowed: ${stopText(outcome)}`;
  const server = publishedServer(outcome);
  if (server !== undefined)
    return `Check that a program in ${server} is listening on that port and that its firewall allows the connection`;
  const { host, container, isHost, networks, addresses } = to;
  const own = clusterOf(from, members);
  if (route?.services)
    return `Check that the Service has this port and a ready pod, and that the policies in cluster ${route.services.cluster} allow ipBlock ${anonymousClient}/32`;
  if (route !== undefined && own !== undefined && from.container)
    return `Check that the pod's weave.route annotation includes this address and that ${route.host.name} can reach it`;
  if (route?.network === "default") return "The default route carries traffic only to public addresses";
  if (route !== undefined) return `Check that ${route.host.name} can reach ${addresses[0]}, and run weave doctor there`;
  if (networks.length === 0 && (own ?? nodeRoleClusterOf(from, members)) !== undefined)
    return "The address is outside the mesh. If it belongs to a Service, use one of the Service's ports and check that it has a ready pod";
  if (networks.length === 0) return "The address is outside the mesh, and no host announces a route to it";
  if (host === undefined) return "No known host has this address";
  if (isHost) return `Check that the firewall on ${host.name} allows this traffic on the weave interface`;
  const byRole = nodeRoleClusterOf(to, members);
  if (container === undefined && byRole !== undefined)
    return `No container on ${host.name} has this address. If it is the node's address in cluster ${byRole}, only the kubelet and NodePorts are reachable until you run weave expose`;
  if (container === undefined) return `No container on ${host.name} has this address`;
  return `Check the containers' own firewalls, and run weave doctor on ${host.name}`;
}
