/** `weave policy explain` as text. Pure functions of the API's answers. */
import type {
  PolicyEndView,
  PolicyOpeningsView,
  PolicyOpeningView,
  PolicyRelationView,
  PolicyVerdictView,
} from "../../api/policy.ts";
import { anonymousClient, undecidedBy } from "../../api/policy-types.ts";
import { table } from "../render.ts";
import { ownNetworkNotes, stateNotes } from "./policy-text.ts";

/**
 * @example
 * shop/web (10.32.0.1) may not connect to shop/db (10.36.0.1) on TCP port 80
 *   egress of shop/web  isolated by no policy
 *   ingress of shop/db  isolated by shop/db, which does not allow it
 */
export function verdictText(verdict: PolicyVerdictView): string {
  const { exempt, from, to, protocol, port, egressRule, ingressRule } = verdict;
  const allowed = verdict.allowed !== false;
  const outcome = (end: PolicyEndView, rule: string | null) => {
    const { isolatedBy, clusterRules = [] } = end;
    const steps = clusterRules.map((clusterRule) => `${clusterRuleText(clusterRule)} ${effects[clusterRule.action]}`);
    // ClusterNetworkPolicies of the Admin tier are evaluated first, then NetworkPolicies, then the Baseline tier. Do
    // not mention NetworkPolicies if a rule of either tier decided.
    if (clusterRules.some(({ tier, action }) => tier === "Baseline" || action !== "Pass")) return steps.join("; ");
    const refusal = isolatedBy.length === 1 ? ", which does not allow it" : "; none of them allows it";
    const isFree = exempt !== null || isolatedBy.length === 0;
    let decision = "";
    if (rule !== null) decision = `; the rule ${rule} allows it`;
    else if (!isFree) decision = refusal;
    return [...steps, isolationText(end) + decision].join("; ");
  };
  return [
    sentence(verdict, allowed, `${protocol} port ${port}`),
    endsText(verdict, outcome(from, egressRule), outcome(to, ingressRule)),
    ...notes(verdict, allowed),
  ].join("\n");
}

const effects = { Accept: "allows it", Deny: "denies it", Pass: "passes it on" };

/** @example "the Admin rule guard ingress 1 (no-visitors)" */
function clusterRuleText({ tier, rule, name }: NonNullable<PolicyEndView["clusterRules"]>[number]): string {
  return `the ${tier} rule ${rule}${name === undefined ? "" : ` (${name})`}`;
}

/**
 * @example
 * shop/web (10.32.0.1) may connect to shop/db (10.36.0.1) on these ports only
 *   TCP 5432        by shop/db ingress 1
 *   every UDP port  by shop/web egress 1, shop/db ingress 2
 *   egress of shop/web  isolated by shop/web
 *   ingress of shop/db  isolated by shop/db
 */
export function openingsText(view: PolicyOpeningsView): string {
  const { openings, exempt, from, to } = view;
  const isAny = openings.length > 0;
  const isFree =
    exempt !== null ||
    [from, to].every(({ isolatedBy, clusterRules = [] }) => isolatedBy.length + clusterRules.length === 0);
  const isAll = isFree && view.published === undefined;
  const policiesText = (end: PolicyEndView) =>
    [isolationText(end), ...(end.clusterRules ?? []).map((rule) => `${rule.action} by ${clusterRuleText(rule)}`)].join(
      "; ",
    );
  const rows = isAll ? [] : openings.map((opening) => [portsText(opening), rulesText(opening)]);
  let ports = "these ports only";
  if (isAll) ports = "every port";
  else if (!isAny) ports = "any port";
  else if (openings.every(hasAllPorts)) ports = "these ports";
  return [
    sentence(view, isAny, ports),
    ...(rows.length > 0 ? [table(rows, "  ")] : []),
    endsText(view, policiesText(from), policiesText(to)),
    ...notes(view, isAny),
  ].join("\n");
}

function hasAllPorts({ firstPort, lastPort }: PolicyOpeningView): boolean {
  return firstPort === 0 && lastPort === 65_535;
}

function portsText(opening: PolicyOpeningView): string {
  const { protocol, firstPort, lastPort } = opening;
  if (hasAllPorts(opening)) return `every ${protocol} port`;
  return `${protocol} ${firstPort}${lastPort === firstPort ? "" : `-${lastPort}`}`;
}

function rulesText({ egressRule, ingressRule }: PolicyOpeningView): string {
  const rules = [egressRule, ingressRule].filter((rule) => rule !== null);
  return rules.length === 0 ? "" : `by ${rules.join(", ")}`;
}

const exemptions = {
  itself: ", because policies do not apply to a connection to itself",
  "own-network": ", because its packets leave by a network that policies do not cover",
  "own-host": ", because policies do not apply to this direction between a host and its own containers",
};

function sentence({ exempt, from, to }: PolicyRelationView, isAllowed: boolean, ports: string): string {
  const place = ({ pod, address }: PolicyEndView) => (pod === null ? address : `${pod} (${address})`);
  const clusters = isAllowed ? undecidedBy({ from, to }) : [];
  if (clusters.length > 0)
    return `the cluster ${clusters.join(" and the cluster ")} must decide whether ${place(from)} connects to ${place(to)} on ${ports}`;
  const hasOtherWay = !isAllowed && [from, to].some(({ ownNetworks }) => ownNetworks);
  let reason = "";
  if (exempt !== null) reason = exemptions[exempt];
  else if (hasOtherWay) reason = " by weave's networks";
  return `${place(from)} may ${isAllowed ? "" : "not "}connect to ${place(to)} on ${ports}${reason}`;
}

function isolationText({ pod, isolatedBy }: PolicyEndView): string {
  return pod === null
    ? "is not a container, so no policy isolates it"
    : `isolated by ${isolatedBy.join(", ") || "no policy"}`;
}

/** Formats two lines: what decides the source's egress, and what decides the destination's ingress. */
function endsText({ from, to }: PolicyRelationView, egress: string, ingress: string): string {
  const byDomain = ({ otherDomain }: PolicyEndView, text: string) => {
    if (otherDomain === undefined) return text;
    if (otherDomain.isService)
      return `a Service, whose pods see an anonymous client unless the sender is on a node. On a node of ${otherDomain.cluster} run: weave policy explain ${anonymousClient} POD:PORT`;
    if (otherDomain.cluster === null) return `by the mesh's policies: ${text}`;
    return `unknown here. Run this command on a node of the cluster ${otherDomain.cluster}; for a container that is no pod, on its own node`;
  };
  const rows = [
    [`egress of ${from.pod ?? from.address}`, byDomain(from, egress)],
    [`ingress of ${to.pod ?? to.address}`, byDomain(to, ingress)],
  ];
  return table(rows, "  ");
}

/** The most published ports that get a note. `docker run -p` may publish a range of thousands. */
const publishedNotesMax = 10;
const domainsNote =
  "  ! to select a peer across the border of a cluster, a podSelector must require weave.cluster or weave.host. Other selectors allow no such peer, and in a Deny rule match all";

function notes(view: PolicyRelationView, isAllowed: boolean): readonly string[] {
  const ends = [view.from, view.to];
  const floating = ends
    .filter((end) => end.floating)
    .map(
      ({ address, pod }) =>
        `  ! ${address} can move to another container. This answer holds while ${pod} has it, and no podSelector matches it`,
    );
  const published = (view.published ?? []).map(
    ({ protocol, hostPort, pod, port, proxy }) =>
      `  ! ${protocol} port ${hostPort} is published: it leads to port ${port} of ${pod}${proxy === null ? "" : `, which sees docker-proxy at ${proxy} as the client`}`,
  );
  if (published.length > publishedNotesMax)
    published.splice(publishedNotesMax, Infinity, "  ! more ports are published: name one, or use --json");
  return [
    ...(view.state === "unused" && ends.some(({ otherDomain }) => otherDomain) ? [] : stateNotes(view)),
    ...new Set(ends.flatMap(ownNetworkNotes)),
    ...floating,
    ...(isAllowed && view.from.hasEgressLabel
      ? [
          `  ! the label weave.egress of ${view.from.pod ?? view.from.address} must list this destination too. weave trace tests both`,
        ]
      : []),
    ...(!isAllowed && view.from.hasOtherNames && view.to.pod === null
      ? [
          `  ! a rule with domainNames matches ${view.to.address} only after the container has got it for one of these names. Only the container's own host knows that`,
        ]
      : []),
    ...(!isAllowed && ends.every(({ pod }) => pod) && view.from.otherDomain?.cluster !== view.to.otherDomain?.cluster
      ? [domainsNote]
      : []),
    ...(published.length > 0 ? published : outsiderNotes(view, isAllowed)),
  ];
}

/** Hints about an address that no known container has. */
function outsiderNotes({ source, from, to }: PolicyRelationView, isAllowed: boolean): readonly string[] {
  const outsider = from.pod === null ? from : to;
  const pod = from.pod === null ? to : from;
  if (outsider.otherDomain) return [];
  const isStranger = pod.clusterRules?.some(({ unknownPeer }) => unknownPeer);
  const mayBeHost =
    source === "kubernetes" &&
    !isAllowed &&
    outsider.pod === null &&
    !pod.here &&
    !pod.otherDomain &&
    from.clusterRules === undefined;
  return [
    ...(mayBeHost
      ? [
          `  ! if ${outsider.address} is the host of ${pod.pod}, the connection is allowed: policies do not apply between them`,
        ]
      : []),
    ...(isStranger
      ? [
          `  ! no known container or host has ${outsider.address}, so each rule that denies pods or namespaces matches it`,
        ]
      : []),
    ...(source === "mesh" && !isAllowed && outsider.pod === null && !isStranger
      ? [`  ! no podSelector matches ${outsider.address}. To allow this address, name it in an ipBlock`]
      : []),
    ...(source === "mesh" && isAllowed && to.pod === null && !to.here
      ? [`  ! if ${to.address} is another host that publishes the port, run this command there too`]
      : []),
    ...(source === "kubernetes" && to.pod === null
      ? [`  ! if ${to.address} is a Service, use the address of one of its pods: policies apply there`]
      : []),
  ];
}
