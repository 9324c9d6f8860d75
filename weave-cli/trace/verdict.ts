/** Judges a connection. The test packet decides whether it works, and the known obstacles explain a failure. Pure. */
import { anonymousClient } from "../../api/policy-types.ts";
import { splitFullName } from "../../host/nftables/transaction.ts";
import { isWeaves, placeText } from "../../host/probe/trace.ts";
import type { Attempt, Service } from "./attempt.ts";
import { type Connection, clusterOf, firstObstacle, nodeRoleClusterOf, type Obstacle } from "./obstacles.ts";

/** A service has no ready replica, some of its replicas fail, or the source does not translate its address. */
type ServiceCause = "no-replica" | "replica" | "service-address";

export interface Verdict {
  /** `unknown` means that no packet was sent, or that a missing answer proves nothing, as with UDP. */
  readonly verdict: "reachable" | "not reachable" | "unknown";
  readonly cause: Obstacle["cause"] | "port-closed" | "rule" | "no-answer" | ServiceCause | null;
  readonly reason: string;
}

/** The purpose of each group of weave's nftables rules, shown for a drop that no known obstacle explains. */
const purposes: Readonly<Record<string, string>> = {
  allowlist:
    "the container's label weave.egress does not permit this address and port. A name opens only public addresses",
  spoofing: "a container may send only from its own addresses",
  closed: "a container is cut off until its labels are known",
  ingress: "only weave expose and routes connect the mesh with a host and its other networks",
  networks: "networks are separate",
  own_traffic: "the mesh does not carry its own tunnels",
  pod_policy: "a policy of the cluster forbids it",
  policy: "a policy forbids it",
  routed: "a routed mesh accepts only the addresses of its hosts",
  routes: "a gateway forwards only to the networks that it announces",
};

export function verdictOf(connection: Connection, service: Service, attempt: Attempt): Verdict {
  const { to, port } = connection;
  // If the user named no port, a reset shows that packets pass both ways.
  if (attempt.kind === "answered" || (attempt.kind === "refused" && port === undefined))
    return { verdict: "reachable", cause: null, reason: `${to.text} answered ${packetText(service)}` };
  const obstacle = firstObstacle(connection);
  if (obstacle !== undefined) return { verdict: "not reachable", ...obstacle };
  if (attempt.kind === "unsent") return { verdict: "unknown", cause: null, reason: attempt.why };
  if (attempt.kind === "dropped") return { verdict: "not reachable", cause: "rule", reason: dropText(attempt) };
  if (attempt.kind === "refused") {
    const reason = `${to.text} refused the connection: no program listens on port ${port} of this address, or a firewall rejects it`;
    return { verdict: "not reachable", cause: "port-closed", reason };
  }
  if (port === undefined && connection.route?.services)
    return { verdict: "unknown", cause: null, reason: `a Service answers only on its ports. Use ${to.text}:PORT` };
  const isUdp = service.protocol === "udp";
  const hint = isUdp ? "Most UDP servers ignore a packet that they do not understand" : hintFor(connection);
  const reason = `${to.text} did not answer ${packetText(service)}. ${hint}`;
  return { verdict: isUdp ? "unknown" : "not reachable", cause: "no-answer", reason };
}

function packetText({ protocol, port }: Service): string {
  return protocol === "icmp" ? "a ping" : `on ${protocol.toUpperCase()} port ${port}`;
}

function dropText({ by, isAnswer }: Extract<Attempt, { kind: "dropped" }>): string {
  const drop = `${placeText(by)} on this host drops the ${isAnswer ? "answer" : "packet"}`;
  const purpose = isWeaves(by)
    ? purposes[splitFullName(by.chain).section ?? by.table.name.replace("weave_", "")]
    : undefined;
  return purpose === undefined ? `${drop}. nft -a list ruleset shows the rules` : `${drop}: ${purpose}`;
}

function hintFor({ from, to, route, members }: Connection): string {
  const { host, container, isHost, networks, addresses } = to;
  const own = clusterOf(from, members);
  const cluster = clusterOf(to, members);
  if (route?.services)
    return `Check that the Service has this port and a ready pod, and that the policies of the cluster ${route.services.cluster} admit the ipBlock ${anonymousClient}/32`;
  if (route !== undefined && own !== undefined && from.container)
    return `Check that the pod's annotation weave.route includes this address, and that ${route.host.name} reaches it`;
  if (route?.network === "default") return "The route default leads only to public addresses";
  if (route !== undefined) return `Check that ${route.host.name} reaches ${addresses[0]}, and run weave doctor there`;
  if (networks.length === 0 && (own ?? nodeRoleClusterOf(from, members)) !== undefined)
    return "The address is outside the mesh. If it is a Service's, use one of its ports, and check that it has a ready pod";
  if (networks.length === 0) return "The address is outside the mesh, and no host announces a route to it";
  if (host === undefined) return "No known host has this address";
  if (isHost) return `Check that the firewall of ${host.name} allows it on the interface weave`;
  const byRole = nodeRoleClusterOf(to, members);
  if (container === undefined && byRole !== undefined)
    return `No container of ${host.name} has this address. If it is the node's in the cluster ${byRole}, only the kubelet and NodePorts are open until weave expose`;
  if (container === undefined) return `No container of ${host.name} has this address`;
  if (cluster !== undefined && cluster !== own)
    return `A policy of the cluster ${cluster} may forbid it. Run weave policy explain on ${host.name}`;
  if (byRole !== undefined) return `A policy may forbid it. Run weave policy explain and weave doctor on ${host.name}`;
  return `Check the containers' own firewalls, and run weave doctor on ${host.name}`;
}
