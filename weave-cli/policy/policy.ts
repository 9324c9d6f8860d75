/** `weave policy ls`, `show` and `explain`. */

import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import type { PolicyRelationView, PolicyView } from "../../api/policy.ts";
import { type Protocol, policyIdOf, undecidedBy } from "../../api/policy-types.ts";
import { familyOf, isIp } from "../../base/ip.ts";
import { atMost } from "../../host/serialize.ts";
import { enforcementOfPolicies } from "../enforcement.ts";
import { enforcementText } from "../enforcement-text.ts";
import { cliError } from "../error.ts";
import { exitStatuses } from "../exit-code.ts";
import { meantService } from "../networks/meant-service.ts";
import { isServiceName, resolveOutside, unknownServiceText } from "../networks/service-name.ts";
import { type OutputOptions, print } from "../output.ts";
import { type Explanation, serviceExplanation } from "./policy-explain-service.ts";
import { openingsText, verdictText } from "./policy-explain-text.ts";
import { policiesText, policyText } from "./policy-text.ts";

const replicasAtOnce = 8;

export async function list({ json = false }: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  const [status, enforcement] = await Promise.all([client.call("GET /v1/policy"), enforcementOfPolicies(client)]);
  // Without policies, the report matters only while a host still has a removed one.
  const hasPolicies = status.policies.length + (status.meshPolicies?.length ?? 0) > 0;
  print({ json }, { ...status, enforcement }, (view) =>
    view.enforcement !== null && (hasPolicies || !view.enforcement.enforced)
      ? `${policiesText(view)}\nthe mesh's policies are ${enforcementText(view.enforcement)}`
      : policiesText(view),
  );
}

export async function show(name: string, { json = false }: OutputOptions): Promise<void> {
  const { policies, meshPolicies = [] } = await new WeaveClient().call("GET /v1/policy");
  const others = meshPolicies.filter(
    (meshPolicy) => !policies.some((policy) => policyIdOf(policy) === policyIdOf(meshPolicy)),
  );
  const policy = policyNamed([...policies, ...others], name);
  // If a node's cluster and the mesh each have a policy with this name, show both, because the node enforces both.
  const named = [...policies, ...meshPolicies].filter((candidate) => policyIdOf(candidate) === policyIdOf(policy));
  print({ json }, policy, () => named.map((shown) => policyText(shown, meshPolicies.includes(shown))).join("\n\n"));
}

/**
 * Runs `weave policy explain`. The exit status is 0 if the connection is allowed or, without a port, if any port is
 * open. It is 1 if the connection is refused, and 4 if the policies of another cluster must also allow it. For a
 * service it is that of the worst replica.
 */
export async function explain(
  from: string,
  target: string,
  { json = false, protocol: given }: OutputOptions & { readonly protocol?: string },
): Promise<void> {
  const { to: name, port } = parseTarget(target);
  const [to] = isServiceName(name) ? await resolveOutside(name) : [name];
  if (to === undefined) throw apiError("POLICY_POD_NOT_FOUND", unknownServiceText(name), { pod: name });
  const client = new WeaveClient();
  const question = { from, port, protocol: given?.toUpperCase() as Protocol | undefined };
  const { view, text, outcome } =
    (await explainService(client, question, to)) ?? (await explainAddress(client, question, to));
  print({ json }, view, () => text);
  if (outcome === "denied") process.exitCode = exitStatuses.failed.status;
  else if (outcome === "undecided") process.exitCode = exitStatuses.unknown.status;
}

interface Question {
  readonly from: string;
  readonly port: number | undefined;
  readonly protocol: Protocol | undefined;
}

/** @param to an address, or the name of a container or pod */
async function explainAddress(
  client: WeaveClient,
  { from, port, protocol }: Question,
  to: string,
): Promise<Explanation> {
  const outcomeOf = (view: PolicyRelationView, isDenied: boolean) => {
    if (isDenied) return "denied";
    return undecidedBy(view).length > 0 ? "undecided" : "allowed";
  };
  if (port !== undefined) {
    const view = await client.call("GET /v1/policy/verdict", { from, to, port, protocol });
    return { view, text: verdictText(view), outcome: outcomeOf(view, view.allowed === false) };
  }
  const answer = await client.call("GET /v1/policy/openings", { from, to });
  const openings = answer.openings.filter((opening) => protocol === undefined || opening.protocol === protocol);
  const view = { ...answer, openings };
  return { view, text: openingsText(view), outcome: outcomeOf(view, openings.length === 0) };
}

/**
 * Explains the connections to all running replicas, because one that is not ready may be so in a moment. Returns
 * undefined if `to` is not the name or address of a service.
 * @throws POLICY_POD_NOT_FOUND if the service has no running replica
 */
async function explainService(client: WeaveClient, question: Question, to: string): Promise<Explanation | undefined> {
  const { from } = question;
  const sourceAddress = async () => (await client.call("GET /v1/policy/openings", { from, to: from })).from.address;
  const service = await meantService(client, to, { address: sourceAddress });
  if (service === undefined) return undefined;
  if (service.replicas.length === 0)
    throw apiError("POLICY_POD_NOT_FOUND", `the service ${service.name} has no running replica`, { pod: to });
  const limited = atMost(replicasAtOnce);
  const replicas = service.replicas.map(({ name, addresses }) =>
    limited(async () => {
      const address = addresses.find((own) => familyOf(own) === familyOf(isIp(from) ? from : "")) ?? addresses[0];
      return { name, ...(await explainAddress(client, question, address ?? "")) };
    }),
  );
  return serviceExplanation(from, service, await Promise.all(replicas));
}

/**
 * Finds a policy by `namespace/name`, or by a name that only one namespace has.
 * @throws POLICY_UNKNOWN, POLICY_AMBIGUOUS
 */
export function policyNamed(policies: readonly PolicyView[], text: string): PolicyView {
  const exact = policies.filter((policy) => policyIdOf(policy) === text);
  const named = exact.length > 0 ? exact : policies.filter(({ name }) => name === text);
  const [found] = named;
  if (found === undefined)
    throw cliError("POLICY_UNKNOWN", `unknown policy ${text}; weave policy ls shows all`, { policy: text });
  if (named.length === 1) return found;
  const ids = named.map(policyIdOf);
  throw cliError("POLICY_AMBIGUOUS", `several policies have the name ${text}: ${ids.join(", ")}`, { policy: text });
}

/**
 * @example parseTarget("shop/db:5432") // { to: "shop/db", port: 5432 }
 * @example parseTarget("[fd00::1]:80") // { to: "fd00::1", port: 80 }
 * @example parseTarget("fd00::1") // { to: "fd00::1", port: undefined }
 * @throws API_REQUEST_INVALID
 */
export function parseTarget(text: string): { readonly to: string; readonly port: number | undefined } {
  if (isIp(text)) return { to: text, port: undefined };
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const to = bracketed ?? plain;
  if (to !== undefined) return { to, port: port === undefined ? undefined : Number(port) };
  throw invalidField("to", `${text} is not a valid target. Use NAME, ADDRESS, NAME:PORT or [ADDRESS]:PORT`);
}
