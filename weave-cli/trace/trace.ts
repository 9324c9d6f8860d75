/**
 * `weave trace [FROM] TO[:PORT]`: tests a connection, and explains the result. Exit status 0 only if the target
 * answered.
 */
import { WeaveClient } from "../../api/client.ts";
import type { OutcomeView, PortRangeView, SenderRequest } from "../../api/decision.ts";
import type { TraceView } from "../../api/diagnosis.ts";
import { underlayText } from "../../api/host-path.ts";
import type { NamedEndView } from "../../api/policy.ts";
import { WeaveError } from "../../base/error.ts";
import { familyOf } from "../../base/ip.ts";
import { pushAll } from "../../base/lists.ts";
import { serviceRulesIn } from "../../host/containers/service-rules.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { openRangeLines, policyLines, reasonLines, translationLines } from "../diagnosis/decision-text.ts";
import { exitStatuses } from "../exit-code.ts";
import { meantService } from "../networks/meant-service.ts";
import { note, print } from "../output.ts";
import { parseExplainTarget } from "../policy/policy.ts";
import { ownNetworkNotes } from "../policy/policy-text.ts";
import { lossText, roundTrip, table } from "../render.ts";
import { type Attempt, attempt, type Service, senderOf } from "./attempt.ts";
import { defaultTraceNetwork, type End, Ends } from "./ends.ts";
import { clusterOf, entersMesh, nodeRoleClusterOf, routeFor } from "./route.ts";
import { serviceVerdictOf } from "./service.ts";
import { type TracedConnection, type TraceVerdict, verdictOf } from "./verdict.ts";

export interface TraceOptions {
  readonly json?: boolean;
  readonly protocol: "tcp" | "udp";
}

/** The result for one address of the target. `--json` prints a list of these results. */
export interface TraceResult extends TraceVerdict, Pick<TracedConnection, "route" | "path" | "outcome" | "port"> {
  readonly from: string;
  readonly to: string;
  readonly address: string | undefined;
  /** Present in the first result for a service, which sums up the following results of its replicas. */
  readonly service?: string;
  /** The name of the target's host. */
  readonly host: string | undefined;
  /** If the user named no port, and policies or an allowlist deny some: the decisions on all ports. */
  readonly ranges: readonly PortRangeView[] | undefined;
  /** The ends that a policy restricts, but that are also on a container runtime's network, which has no policies. */
  readonly uncovered: readonly Pick<NamedEndView, "name" | "ownNetworks">[];
}

type Query = Pick<TracedConnection, "from" | "to" | "port"> & Pick<TraceOptions, "protocol">;

export async function trace(words: readonly string[], { json = false, protocol }: TraceOptions): Promise<void> {
  const [source = "", target = ""] = words.length === 1 ? ["", ...words] : words;
  const { to: name, port } = /^(\w\w:){5}\w\w$/.test(target)
    ? { to: target, port: undefined }
    : parseExplainTarget(target);
  if (words.length > 2 || (port !== undefined && (port < 1 || port > 65_535)))
    throw new WeaveError("API_REQUEST_INVALID", "use weave trace [FROM] TO[:PORT], with a port from 1 to 65535");
  using _progress = setTimeout(() => process.stderr.isTTY && note(`waiting for ${name} to respond`), 1_000);
  const client = new WeaveClient({ timeoutMs: 15_000 });
  const { roundTripMs } = (await client.call("GET /v1/status")).router;
  const ends = new Ends(client, await client.call("GET /v1/networks"), roundTripMs);
  const host = source === "" && port === undefined ? (await ends.host(name))?.host : undefined;
  if (host !== undefined) {
    const path = await client.call("GET /v1/trace", { to: host.id });
    print({ json }, { path, exposed: host.exposed }, hostText);
    if (!path.reachable) process.exitCode = exitStatuses.failed.status;
    return;
  }
  const from = await ends.source(source);
  const request = { from, name, port, protocol, roundTripMs };
  const results = (await traceService(client, ends, request)) ?? (await traceName(client, ends, request));
  print({ json }, results, (all) => all.map(resultText).join("\n\n"));
  if (results.some(({ verdict }) => verdict !== "reachable")) process.exitCode = exitStatuses.failed.status;
}

interface Request extends Omit<Query, "to"> {
  /** The target as the user wrote it, without the port. */
  readonly name: string;
  readonly roundTripMs: number;
}

async function traceName(client: WeaveClient, ends: Ends, request: Request): Promise<readonly TraceResult[]> {
  const { from, name, roundTripMs } = request;
  const targets = await ends.targets(name, from, async () => (await senderOf(from, linkLocalAddress))?.netns);
  return Promise.all(targets.map((to) => resultOf(client, { ...request, to }, roundTripMs)));
}

/** Returns the result for a service, followed by those of its replicas. Returns undefined for any other target. */
async function traceService(
  client: WeaveClient,
  ends: Ends,
  request: Request,
): Promise<readonly TraceResult[] | undefined> {
  const { from, name, port, protocol, roundTripMs } = request;
  const networks = from.container?.networks ?? [defaultTraceNetwork];
  const service = await meantService(client, name, { address: async () => from.addresses[0], networks });
  if (service === undefined) return undefined;
  const sender = await senderOf(from, service.address ?? linkLocalAddress);
  const rulesOfHost = from.isHost ? "none" : undefined;
  const rules = sender?.netns === undefined ? rulesOfHost : await serviceRulesIn(sender.netns);
  const isByAddress = name === service.address;
  const isTranslated = isByAddress || (rules !== "none" && service.address !== undefined);
  const targets = await ends.replicas(service, from, isTranslated);
  const replicas = await Promise.all(targets.map((to) => resultOf(client, { ...request, to }, roundTripMs)));
  const tcpPort = protocol === "tcp" ? port : undefined;
  const verdict = await serviceVerdictOf({ from, service, isByAddress, tcpPort, sender, rules, replicas, roundTripMs });
  // Another host may have another address for the service.
  const address = isByAddress || (isTranslated && sender !== undefined) ? service.address : undefined;
  const whole = {
    host: undefined,
    route: undefined,
    path: undefined,
    outcome: undefined,
    ranges: undefined,
    uncovered: [],
  };
  return [{ from: from.text, to: name, address, port, service: service.name, ...whole, ...verdict }, ...replicas];
}

async function resultOf(client: WeaveClient, query: Query, roundTripMs: number): Promise<TraceResult> {
  const [tracedPath, { service, outcome, ranges }] = await Promise.all([tracePath(client, query), plan(client, query)]);
  const connection = { ...tracedPath, outcome };
  const { from, to, port, sender, route, path } = connection;
  const [address] = to.addresses;
  const verdict = verdictOf(
    connection,
    service,
    sender && address ? await attempt(sender, address, service, roundTripMs) : unsent(from),
  );
  // A source may reach the address without the mesh, such as in its own LAN.
  const isBypassed = to.networks.length === 0 && sender !== undefined && !entersMesh(from, sender);
  return {
    from: from.text,
    to: to.text,
    address,
    port,
    host: to.host?.name,
    ...verdict,
    route: isBypassed ? undefined : route,
    path: isBypassed ? undefined : path,
    outcome,
    ranges,
    uncovered: await uncoveredOf(client, query),
  };
}

/** Finds the ends that policies select, but that are also on a network of their runtime, where policies do not apply. */
async function uncoveredOf(client: WeaveClient, query: Query): Promise<TraceResult["uncovered"]> {
  const [to] = query.to.addresses;
  const from = query.from.addresses.find((source) => to !== undefined && familyOf(source) === familyOf(to));
  if (from === undefined || to === undefined) return [];
  const ends = await client.call("GET /v1/policy/ends", { from, to });
  return [ends.from, ends.to].flatMap(({ name, ownNetworks }) => (ownNetworks ? { name, ownNetworks } : []));
}

async function tracePath(client: WeaveClient, query: Query): Promise<Omit<TracedConnection, "outcome">> {
  const { from, to, port } = query;
  const [address] = to.addresses;
  const [{ router }, { members }, { routes }] = await Promise.all([
    client.call("GET /v1/status"),
    client.call("GET /v1/members"),
    client.call("GET /v1/routes"),
  ]);
  const sender = address === undefined ? undefined : await senderOf(from, address);
  // Ignore the routes to Services that the source's own kube-proxy translates, as it does on a Kubernetes node.
  const isTranslatedThere = (cluster: string) =>
    clusterOf(from, members) !== undefined || nodeRoleClusterOf(from, members) === cluster;
  const usable = routes.filter(({ services }) => services === null || !isTranslatedThere(services.cluster));
  const route = address === undefined || to.networks.length > 0 ? undefined : routeFor(address, usable, sender);
  const start = from.host?.id;
  const end = (route ?? to).host?.id;
  let remoteId: string | undefined;
  if (start === router.id) remoteId = end;
  else if (end === router.id) remoteId = start;
  const path = remoteId === undefined ? undefined : await client.call("GET /v1/trace", { to: remoteId });
  return { from, to, port, sender, route, path, members };
}

/** The test packet, and the router's decision on it. */
interface Plan extends Pick<TraceResult, "outcome" | "ranges"> {
  readonly service: Service;
}

const ping: Service = { protocol: "icmp", port: 0 };

/** Asks for the router's decision. If the user named no port, it chooses a ping, or else a port that is allowed. */
async function plan(client: WeaveClient, { from: source, to: target, port, protocol }: Query): Promise<Plan> {
  const service = port === undefined ? ping : { protocol, port };
  const from = senderRequestOf(source);
  // A target whose name the source cannot resolve may be on another network, which the decision then says.
  const to = target.addresses[0] ?? target.container?.addresses[0] ?? (target.isHost ? target.host?.address : null);
  if (from === undefined || !to) return { service, outcome: undefined, ranges: undefined };
  if (port !== undefined) {
    const { decisions } = await client.call("POST /v1/decisions", { connections: [{ from, to, protocol, port }] });
    return { service, outcome: decisions[0]?.outcome, ranges: undefined };
  }
  const { ranges } = await client.call("POST /v1/decisions/ports", { from, to });
  const candidates = ["icmp", "tcp", "udp"].flatMap((wanted) => ranges.filter((range) => range.protocol === wanted));
  const chosen = candidates.find(({ outcome }) => !isForbidden(outcome)) ?? candidates[0];
  const hasPort = chosen?.protocol === "tcp" || chosen?.protocol === "udp";
  return {
    service: hasPort ? { protocol: chosen.protocol, port: chosen.lastPort ?? 0 } : ping,
    outcome: chosen?.outcome,
    ranges: ranges.some(({ outcome }) => isForbidden(outcome) && isByRule(outcome)) ? ranges : undefined,
  };
}

const isForbidden = (outcome: OutcomeView) =>
  outcome.verdict === "denied" || (outcome.verdict === "unknown" && outcome.expected !== undefined);
const isByRule = (outcome: OutcomeView) =>
  outcome.policies.some(({ allowed }) => !allowed) ||
  (outcome.verdict === "denied" && outcome.reason === "egress_label");

function senderRequestOf({ isHost, host, addresses: [address] }: End): SenderRequest | undefined {
  if (isHost && host !== undefined) return { kind: "host", host: host.id };
  return address === undefined ? undefined : { kind: "address", address };
}

function unsent({ text, host }: End): Attempt {
  const why =
    host === undefined || host.state === "self"
      ? `no packet was sent, because weave cannot find a network namespace for ${text} on this host`
      : `no packet was sent, because the source is on ${host.name}. Run this command there`;
  return { kind: "unsent", why };
}

/**
 * @example
 * web -> db:5432 (10.36.0.2 on office): reachable
 * db answered on TCP port 5432
 * packets to office go directly (round trip 12ms)
 */
function resultText({
  from,
  to,
  address,
  port,
  host,
  service,
  verdict,
  reason,
  sentence,
  contradiction,
  route,
  path,
  outcome,
  ranges,
  uncovered,
}: TraceResult): string {
  let tracedPath = "";
  if (route) tracedPath = `routed via ${route.host.name}`;
  else if (host !== undefined && host !== to) tracedPath = `on ${host}`;
  const own = address === to ? "" : address;
  const parts = service === undefined ? [own, tracedPath] : [`service ${service}`, own && `at ${own}`];
  const place = parts.filter(Boolean).join(" ");
  const target = port === undefined ? to : `${to.includes(":") ? `[${to}]` : to}:${port}`;
  const limit = verdict === "reachable" && ranges && !contradiction ? " where policies allow it" : "";
  const code = reason === null ? "" : ` (${reason})`;
  const lines = [`${from} -> ${target}${place && ` (${place})`}: ${verdict}${limit}${code}`, sentence];
  if (contradiction) lines.push(`  ! the test result contradicts weave's decision: ${contradiction}`);
  if (path && reason === "no_path") pushAll(lines, alternatives(path));
  if (path && path.path !== "local" && (reason === null || reason === "no_answer")) lines.push(pathText(path));
  // A connection that works although a host should deny it matters more than any other unknown decision.
  if (outcome && reason === null && !contradiction && isForbidden(outcome)) pushAll(lines, reasonLines(outcome));
  if (outcome) pushAll(lines, [...translationLines(outcome), ...openRangeLines(ranges ?? []), ...policyLines(outcome)]);
  pushAll(
    lines,
    uncovered.flatMap(({ name, ownNetworks }) => ownNetworkNotes({ pod: name, ownNetworks })),
  );
  return lines.join("\n");
}

/**
 * Formats the path to a host. The text says "connected" and not "reachable", because a working path does not prove that
 * the programs on that host can be reached.
 */
function hostText({ path, exposed }: { readonly path: TraceView; readonly exposed: boolean }): string {
  const state = exposed ? "connected" : "connected; the host itself is not exposed";
  return [`${path.to.name}: ${path.reachable ? state : "not connected"}`, pathText(path), ...alternatives(path)].join(
    "\n",
  );
}

function pathText({ sentence, rttMicros, reachable }: TraceView): string {
  return rttMicros === null || !reachable ? sentence : `${sentence} (round trip ${roundTrip(rttMicros)})`;
}

function alternatives({ candidates, notes }: TraceView): readonly string[] {
  const rows = candidates.map((candidate) => {
    const { path, via, state, rttMicros, loss, why } = candidate;
    const directName = path === "fast" ? "fast path" : "direct";
    const name = via === null ? directName : `via ${via}`;
    return [name, state, underlayText(candidate), roundTrip(rttMicros), lossText(loss), why];
  });
  if (rows.length > 0) rows.unshift(["PATH", "STATE", "SENT TO", "ROUND TRIP", "LOSS", "REASON"]);
  return [...(rows.length > 0 ? [table(rows, "  ")] : []), ...notes.map((text) => `  ! ${text}`)];
}
