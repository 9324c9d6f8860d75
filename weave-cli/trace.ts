/** `weave trace [FROM] TO[:PORT]`: the path of packets, and whether policies allow them. Exit status 0: they arrive; 1: they do not. */

import { WeaveClient } from "../api/client.ts";
import type { TraceEndView, TraceView } from "../api/diagnosis.ts";
import type { PolicyOpeningsView, PolicyVerdictView } from "../api/policy.ts";
import type { Protocol } from "../api/policy-types.ts";
import { WeaveError } from "../base/error.ts";
import { ipOf, isIp } from "../base/ip.ts";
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

export async function trace(
  ends: readonly string[],
  { json = false, protocol = "tcp" }: { readonly json?: boolean; readonly protocol?: string },
): Promise<void> {
  const [from, target] = ends.length === 1 ? ["", ...ends] : ends;
  if (ends.length > 2 || from === undefined || target === undefined)
    throw new WeaveError("API_REQUEST_INVALID", "weave trace needs one or two ends: weave trace [FROM] TO[:PORT]");
  const client = new WeaveClient({ timeoutMs: 15_000 });
  const { to, port } = parseTarget(target);
  const [source, end] = await Promise.all([from, to].map((place) => addressOf(client, place)));
  const found = await client.call("GET /v1/trace", { from: source ?? from, to: end ?? to });
  const hasPolicies = (await client.call("GET /v1/status")).router.policy.state !== "unused";
  const policy = hasPolicies
    ? await verdictBetween(client, source, end, port, protocol.toUpperCase() as Protocol)
    : undefined;
  const isUnchecked = hasPolicies && source === undefined && end !== undefined;
  const unchecked = `policies were not checked; name the container that connects: weave trace CONTAINER ${target}`;
  const path = isUnchecked ? { ...found, notes: [...found.notes, unchecked] } : found;
  print({ json }, { path, policy }, traceText);
  if (!path.reachable || !isAllowed(policy)) process.exitCode = exitStatuses.failed.status;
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

async function verdictBetween(
  client: WeaveClient,
  from: string | undefined,
  to: string | undefined,
  port: number | undefined,
  protocol: Protocol,
): Promise<Verdict | undefined> {
  if (from === undefined || to === undefined) return undefined;
  return port === undefined
    ? client.call("GET /v1/policy/openings", { from, to })
    : client.call("GET /v1/policy/verdict", { from, to, port, protocol });
}

/** The address of a container of this host, by id or name, or of a DNS name. Undefined: neither. */
async function addressOf(client: WeaveClient, end: string): Promise<string | undefined> {
  if (isIp(end)) return end;
  const [here] = attachedAs(end, await client.call("GET /v1/containers"));
  if (here !== undefined) return here.addresses.map(ipOf)[0];
  const { names, domain } = await client.call("GET /v1/names");
  return names.find(({ name }) => name === end || name === `${end}.${domain}`)?.addresses[0];
}
