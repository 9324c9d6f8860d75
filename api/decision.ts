/** The API's answer to "may this connection pass?", and the vocabulary of its reasons (docs/design/decision.md). */
import * as v from "valibot";
import { dropReasons } from "../base/drop-reasons.ts";
import { listOf, wholeNumber } from "../base/json/schema.ts";
import { about, integer, ip, type Json, type Parsed, word } from "./schema.ts";

/**
 * Why a connection is denied. Where a rule drops the packet, the code is the one under which the metrics count it. The
 * codes after those describe packets that no rule drops, because they have nowhere to go.
 */
export const denialReasons = {
  policy_egress: dropReasons.policy_egress,
  policy_ingress: dropReasons.policy_ingress,
  egress_label: dropReasons.egress_label,
  labels_unknown: dropReasons.labels_unknown,
  spoofed: dropReasons.spoofed,
  forged_source: dropReasons.forged_source,
  isolated: dropReasons.isolated,
  not_exposed: dropReasons.not_exposed,
  no_gateway: dropReasons.no_gateway,
  private_client: dropReasons.private_client,
  local_only: dropReasons.local_only,
  loop: dropReasons.loop,
  confined: "an admin has confined a host to other networks or routes",
  no_route: "the sender or its host has no route to the destination",
  no_return_route: "the client's packets arrive, but the replies are lost. The server is not protected",
  no_address: "the sender has no address in the destination's IP family",
  no_receiver: "no container or host has the destination address",
} as const;
export type DenialReason = keyof typeof denialReasons;

/** Why a verdict is unknown. */
export const unknownReasons = {
  host_facts: "it depends on information that a host has not reported",
  enforcement: "a host should deny it, but is not known to enforce the rules",
  cluster_policies: "it depends on a Kubernetes cluster whose policies or Services are unknown to this host",
  lan_port: "one end may be a device behind a LAN port, and such devices are not listed in any record",
} as const;
export type UnknownReason = keyof typeof unknownReasons;

/** The features that rewrite a connection's destination. */
const translators = ["service", "publish", "runtime_port", "recorded"] as const;
export type Translator = (typeof translators)[number];

const codesOf = <Code extends string>(meanings: Readonly<Record<Code, string>>) =>
  about(
    v.picklist(Object.keys(meanings) as Code[]),
    Object.entries<string>(meanings)
      .map(([code, meaning]) => `\`${code}\`: ${meaning}.`)
      .join(" "),
  );

export type DecisionProtocol = Json<typeof protocol>;
const protocol = about(
  v.picklist(["tcp", "udp", "sctp", "icmp", "other"]),
  "`icmp` is an echo request of either IP family. `other` is any other protocol without ports, such as GRE.",
);
export const anyReason = codesOf({ ...denialReasons, ...unknownReasons });
const host = v.object({ id: v.string(), name: v.string() });

export type SenderRequest = Parsed<typeof SenderRequest>;
const SenderRequest = v.variant("kind", [
  v.object({
    kind: v.literal("container"),
    address: about(
      ip,
      "Any mesh address of the container. The container's routes determine the packet's source address.",
    ),
  }),
  v.object({
    kind: v.literal("address"),
    address: about(
      ip,
      "The source address. The router determines whether it belongs to a container, a host or an external machine.",
    ),
  }),
  v.object({ kind: v.literal("host"), host: about(word, "The host on which the program runs.") }),
  v.object({
    kind: v.literal("outside"),
    address: about(ip, "The address of a machine outside the mesh."),
    host: about(word, "The host at which its packets arrive."),
    interface: v.optional(
      about(word, "The interface on which they arrive. Defaults to the interface of the return route."),
    ),
  }),
]);

const ends = {
  from: SenderRequest,
  to: about(ip, "The address that the client connects to, before any translation."),
  source: v.optional(about(ip, "The source address that the sender chooses, which may be spoofed.")),
};

const ConnectionRequest = v.object({
  ...ends,
  protocol,
  port: v.optional(about(wholeNumber(1, 65_535), "Required for tcp, udp and sctp, and ignored otherwise.")),
});

const SideView = v.object({
  kind: about(
    v.picklist(["container", "egress", "mesh", "host", "outside"]),
    "`container`: a container's interface on the mesh. `egress`: its interface on a bridge of its runtime. `mesh`: the path from or to another host. `host`: a program on the host. `outside`: any other interface.",
  ),
  name: about(v.nullable(v.string()), "The name of the container, of the other host, or of the interface."),
});

export type HopView = Json<typeof HopView>;
const HopView = v.object({
  host,
  entry: SideView,
  exit: about(v.nullable(SideView), "Null if the packet was stopped before it was routed."),
  source: about(v.string(), "The source address with which the packet entered this host."),
  destination: about(v.string(), "The destination address after this host's translation."),
  port: v.nullable(integer),
});

export type PolicyFindingView = Json<typeof PolicyFindingView>;
const PolicyFindingView = v.object({
  direction: v.picklist(["egress", "ingress"]),
  pod: about(v.string(), "The container or pod that the policies select, as `namespace/name`."),
  allowed: v.boolean(),
  policies: about(
    v.array(v.string()),
    "The policy that contains the deciding rule or, if there is none, the policies that isolate the pod.",
  ),
  rule: about(v.nullable(v.string()), "The deciding rule, as `namespace/name egress 1`. Null if no rule matches."),
  sentence: about(v.string(), "The policies and rules that apply at this end, in evaluation order."),
});

const DenialView = v.object({
  reason: codesOf(denialReasons),
  host: about(host, "The host that blocks the packet."),
  sentence: v.string(),
  remedy: about(v.nullable(v.string()), "How to allow the connection."),
});

const path = {
  dialled: about(v.object({ address: v.string(), port: v.nullable(integer) }), "The destination before NAT."),
  server: about(
    v.object({ address: v.string(), port: v.nullable(integer) }),
    "The destination after NAT, as far as the packet got.",
  ),
  client: about(v.string(), "The source address after NAT, as far as the packet got."),
  translatedBy: about(v.array(v.picklist(translators)), "The features that rewrote the destination, in order."),
  hops: about(
    v.array(HopView),
    "The hosts that the packet passes through. docker-proxy adds a second hop on its host.",
  ),
  policies: about(v.array(PolicyFindingView), "The verdict at each end that a policy selects."),
  notes: about(
    v.array(DenialView),
    "Why the packet probably does not reach the intended server even though nothing drops it, for example because the sender does not use a route.",
  ),
};

export type OutcomeView = Json<typeof OutcomeView>;
const OutcomeView = v.variant("verdict", [
  v.object({ verdict: v.literal("allowed"), ...path }),
  v.object({ verdict: v.literal("denied"), ...DenialView.entries, ...path }),
  v.object({
    verdict: v.literal("unknown"),
    reason: codesOf(unknownReasons),
    host: about(host, "The host that the missing information concerns."),
    sentence: v.string(),
    remedy: v.nullable(v.string()),
    expected: v.optional(about(DenialView, "For `enforcement`: the denial that the host should enforce.")),
    ...path,
  }),
]);

export type DecisionView = Json<typeof DecisionView>;
const DecisionView = v.object({
  outcome: about(
    OutcomeView,
    "If the kernel chooses among several servers, this is the most permissive outcome: allowed, then unknown, then denied.",
  ),
  alternatives: about(v.array(OutcomeView), "The outcomes for the other servers, such as the replicas of a service."),
});

export type PortRangeView = Json<typeof PortRangeView>;
const PortRangeView = v.object({
  protocol,
  firstPort: about(v.nullable(integer), "Null for a protocol without ports."),
  lastPort: about(v.nullable(integer), "The last port of the range, inclusive."),
  ...DecisionView.entries,
});

/** The most connections in one request. */
const connectionsMax = 20_000;
const errors = ["PEER_UNKNOWN", "PEER_AMBIGUOUS", "CONTAINER_UNKNOWN"] as const;

/** The API's operations for decisions. `routes.ts` includes them in its table. */
export const decisionRoutes = {
  "POST /v1/decisions": {
    summary: "Determine whether new connections would be allowed. Queries the other hosts, but sends no probes",
    request: v.object({ connections: listOf(ConnectionRequest, connectionsMax) }),
    bodyBytesMax: 8 * 1024 * 1024,
    answer: v.object({ decisions: about(v.array(DecisionView), "One result for each connection, in the same order.") }),
    errors,
  },
  "POST /v1/decisions/ports": {
    summary: "Evaluate all protocols and ports between two endpoints",
    request: v.object(ends),
    answer: v.object({
      ranges: about(
        v.array(PortRangeView),
        "The ranges cover all ports. Each includes the decision for its first port.",
      ),
    }),
    errors,
  },
} as const;
