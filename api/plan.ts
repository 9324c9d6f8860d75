/** The API's preview of a change: its effect on the connections that hosts have recorded (features/plan/README.md). */
import * as v from "valibot";
import { denialReasons, unknownReasons } from "./decision.ts";
import { FlowEndView } from "./mesh-map.ts";
import { WatchingHostView } from "./policy-suggestion.ts";
import { about, integer, type Json, word } from "./schema.ts";

const texts = v.array(v.string());
const end = v.pick(FlowEndView, ["type", "address", "name", "ended"]);
const reasons = Object.keys({ ...denialReasons, ...unknownReasons }) as (
  | keyof typeof denialReasons
  | keyof typeof unknownReasons
)[];

export type PlannedConnectionView = Json<typeof PlannedConnectionView>;
const PlannedConnectionView = v.object({
  from: end,
  to: end,
  protocol: about(v.string(), "The protocol, as in `FlowView`."),
  port: v.nullable(integer),
  lastMs: about(v.number(), "Milliseconds since the connection's last packet."),
  partly: about(
    v.boolean(),
    "The client represents all external clients of a published port, and only some of their possible addresses are affected.",
  ),
  reason: about(
    v.picklist(reasons),
    "A code of `POST /v1/decisions`: why the connection is denied or its verdict is unknown. For a connection that becomes allowed, why it was denied.",
  ),
  sentence: about(v.string(), "A human-readable reason."),
  policies: about(texts, "The policies that deny the connection, or that denied it if it becomes allowed."),
});
const connections = (description: string) => about(v.array(PlannedConnectionView), description);

export type PlanView = Json<typeof PlanView>;
const PlanView = v.object({
  hosts: about(v.array(WatchingHostView), "The hosts that were asked for their records, this host first."),
  recorded: about(integer, "The number of distinct connections in the records, including failed attempts."),
  denied: connections("Previously successful connections that the change would deny."),
  allowed: connections("Currently denied connections and attempts that the change would allow."),
  unknown: connections("The connections on which the change may have an effect, but whose verdict is unknown."),
  stillDenied: connections("Previously successful connections that are denied with or without the change."),
  unchecked: about(v.array(integer), "The zero-based indexes of the operations whose effect cannot be predicted."),
});

export type PolicyChangeView = Json<typeof PolicyChangeView>;
const PolicyChangeView = v.object({
  id: about(v.string(), "`policy/NAMESPACE/NAME`, `cluster-policy/NAME` or `namespace/NAME`."),
  before: about(v.unknown(), "The spec of a policy, or the labels of a namespace. Null if the object does not exist."),
  after: v.unknown(),
});

export const removedPolicies = v.optional(
  about(
    v.array(v.object({ namespace: v.optional(word), name: word })),
    "The policies to remove. A ClusterNetworkPolicy has no namespace.",
  ),
  [],
);

/** The API's operations for plans. `routes.ts` includes them in its table. */
export const planRoutes = (bodyBytesMax: number) =>
  ({
    "POST /v1/plan": {
      summary:
        "List the recorded connections on all hosts that the given operations would deny or allow, without running the operations",
      request: v.object({
        operations: about(
          v.array(
            v.object({
              route: about(word, "An operation of this API, such as `POST /v1/policy/objects`."),
              request: about(v.unknown(), "Its request, including its path parameters."),
            }),
          ),
          "The operations, in the order in which they would run on this host.",
        ),
      }),
      bodyBytesMax,
      answer: PlanView,
      errors: ["POLICY_INVALID", "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
    },
    "POST /v1/policy/changes": {
      summary: "Compare manifests with the stored policies and namespaces. Changes nothing",
      request: v.object({
        manifests: v.optional(about(v.array(v.unknown()), "As for `POST /v1/policy/objects`."), []),
        removed: removedPolicies,
      }),
      bodyBytesMax,
      answer: v.object({ changes: about(v.array(PolicyChangeView), "The objects that would change.") }),
      errors: ["POLICY_INVALID"],
    },
  }) as const;
