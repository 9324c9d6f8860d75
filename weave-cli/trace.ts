/** `weave trace [FROM] TO[:PORT]`: the path of packets, and whether policies allow them. Exit status 0: they arrive; 1: they do not. */

import { WeaveClient } from "../api/client.ts";
import type { TraceEndView, TraceView } from "../api/diagnosis.ts";
import type { PolicyOpeningsView, PolicyVerdictView } from "../api/policy.ts";
import type { Protocol } from "../api/policy-types.ts";
import { WeaveError } from "../base/error.ts";
import { familyOf, ipOf, isIp } from "../base/ip.ts";
import { exitStatuses } from "./exit-code.ts";
import { print } from "./output.ts";
import { parseTarget } from "./policy.ts";
import { openingsText, verdictText } from "./policy-explain-text.ts";
import { attachedAs } from "./ps.ts";
import { peer, roundTrip, table } from "./render.ts";

type Verdict = PolicyVerdictView | PolicyOpeningsView;

interface Trace {
  readonly path: TraceView;
  /** Undefined: no policies are in force, or an end is a host. */
  readonly policy: Verdict | undefined;
}

interface Place {
  readonly address: string;
  /** Undefined: the user gave the address. */
  readonly network: string | undefined;
}

interface Checked {
  readonly start: string;
  readonly goal: string;
  readonly verdict: Verdict;
}

const defaultNetworkName = "weave";
/** Each pair costs a call. */
const pairsMax = 256;

export async function trace(
  ends: readonly string[],
  { json = false, protocol = "tcp" }: { readonly json?: boolean; readonly protocol?: string },
): Promise<void> {
  const [from, target] = ends.length === 1 ? ["", ...ends] : ends;
  if (ends.length > 2 || from === undefined || target === undefined)
    throw new WeaveError("API_REQUEST_INVALID", "weave trace needs one or two ends: weave trace [FROM] TO[:PORT]");
  const client = new WeaveClient({ timeoutMs: 15_000 });
  const { to, port } = parseTarget(target);
  const [sources = [], targets = []] = await Promise.all([from, to].map((place) => addressesOf(client, place)));
  const pairs = pairsOf(sources, targets);
  const [source = sources[0], end = onDefaultNetwork(targets) ?? targets[0]] = pairs[0] ?? [];
  const found = await client.call("GET /v1/trace", { from: source?.address ?? from, to: end?.address ?? to });
  const hasPolicies = (await client.call("GET /v1/status")).router.policy.state !== "unused";
  const checked: Checked[] = [];
  for (const [{ address: start }, { address: goal }] of hasPolicies ? pairs : [])
    checked.push({
      start,
      goal,
      verdict: await verdictBetween(client, start, goal, port, protocol.toUpperCase() as Protocol),
    });
  // One allowed address is enough to get in.
  const policy = (checked.find(({ verdict }) => isAllowed(verdict)) ?? checked[0])?.verdict;
  const different = checked.filter(({ verdict }) => policy && outcomeOf(verdict) !== outcomeOf(policy));
  const notes = [
    ...found.notes,
    ...different.map(
      ({ start, goal }) => `policies decide differently for other addresses. See weave trace ${start} ${goal}`,
    ),
    ...(hasPolicies && source === undefined && end !== undefined
      ? [`policies were not checked; name the container that connects: weave trace CONTAINER ${target}`]
      : []),
  ];
  // The user named the ends, and need not know their addresses.
  const path = { ...found, from: { ...found.from, text: from }, to: { ...found.to, text: to }, notes };
  print({ json }, { path, policy }, traceText);
  if (!path.reachable || !isAllowed(policy)) process.exitCode = exitStatuses.failed.status;
}

function outcomeOf(verdict: Verdict): string {
  return "allowed" in verdict
    ? String(verdict.allowed)
    : verdict.openings.map(({ protocol, firstPort, lastPort }) => `${protocol} ${firstPort} ${lastPort}`).join();
}

/** The pairs of addresses between which packets can pass. */
function pairsOf(sources: readonly Place[], targets: readonly Place[]): readonly (readonly [Place, Place])[] {
  const share = (a: Place, b: Place) =>
    familyOf(a.address) === familyOf(b.address) &&
    (a.network === b.network || a.network === undefined || b.network === undefined);
  const pairs = sources.flatMap((a) => targets.filter((b) => share(a, b)).map((b) => [a, b] as const));
  return pairs.slice(0, pairsMax);
}

function onDefaultNetwork(places: readonly Place[]): Place | undefined {
  return places.find(({ network }) => network === defaultNetworkName);
}

function isAllowed(policy: Verdict | undefined): boolean {
  return policy === undefined || ("allowed" in policy ? policy.allowed : policy.openings.length > 0);
}

/**
 * @example
 * h1 -> 10.40.0.0 on 02:..(h2): reachable
 * packets to 02:..(h2) go over the sleeve, directly: the peer answers probes sent directly to it (rtt 0.13ms)
 */
export function traceText({ path, policy }: Trace): string {
  if (policy === undefined) return pathText(path, path.reachable ? "reachable" : "not reachable");
  const outcome = !path.reachable ? "not reachable" : isAllowed(policy) ? "reachable" : "refused by policy";
  return `${pathText(path, outcome)}\n${"allowed" in policy ? verdictText(policy) : openingsText(policy)}`;
}

function pathText(view: TraceView, outcome: string): string {
  const isDirect = view.path === "sleeve" || view.path === "fast";
  const rtt = view.rttMicros !== null && isDirect ? ` (rtt ${roundTrip(view.rttMicros)})` : "";
  const paths = view.candidates.map(({ path, via, state, why }) => [
    via === null ? path : `${path} via ${via}`,
    state,
    why,
  ]);
  return [
    `${endText(view.from)} -> ${endText(view.to)}: ${outcome}`,
    `${view.sentence}${rtt}`,
    ...(paths.length > 0 ? [table(paths, "  ")] : []),
    ...view.notes.map((note) => `  ! ${note}`),
  ].join("\n");
}

function endText({ text, kind, name, nickname, self }: TraceEndView): string {
  const host = self ? "this host" : peer(name, nickname);
  return kind === "host" ? host : `${text} on ${host}`;
}

function verdictBetween(
  client: WeaveClient,
  from: string,
  to: string,
  port: number | undefined,
  protocol: Protocol,
): Promise<Verdict> {
  return port === undefined
    ? client.call("GET /v1/policy/openings", { from, to })
    : client.call("GET /v1/policy/verdict", { from, to, port, protocol });
}

/** All addresses of a container of this host, by id or name, or of a DNS name. Empty: neither. */
async function addressesOf(client: WeaveClient, end: string): Promise<readonly Place[]> {
  if (isIp(end)) return [{ address: end, network: undefined }];
  const placed = (addresses: readonly string[], network = defaultNetworkName) =>
    addresses.map((address) => ({ address: ipOf(address), network }));
  const here = attachedAs(end, await client.call("GET /v1/containers"));
  if (here.length > 0) return here.flatMap(({ addresses, ipv6, network }) => placed([...addresses, ...ipv6], network));
  const { names, domain } = await client.call("GET /v1/names");
  const meant = names.filter(({ name }) => name === end || name === `${end}.${domain}`);
  return meant.flatMap(({ addresses, network }) => placed(addresses, network));
}
