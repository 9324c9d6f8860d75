/**
 * The routes of the API. The router registers a handler for each (`Handlers`), the client calls them by name, and
 * `openapi.yaml` is made from them. `request` has the parameters of the path and, together with them, the query (GET,
 * DELETE) or the body.
 */

import * as v from "valibot";
import { allowlistRoutes } from "./allowlists.ts";
import { announcedRouteOperations } from "./announced-routes.ts";
import { barrierRoutes } from "./barrier.ts";
import { clusterRoutes } from "./cluster.ts";
import {
  AddressesView,
  AttachedView,
  AttachRequest,
  CniError,
  CniRequest,
  CniResult,
  ContainerView,
  DetachedView,
  DetachRequest,
  ExposedView,
  ExposeRequest,
  ExposureView,
  HideRequest,
  NetavarkRequest,
  OwnerRequest,
  ReleaseRequest,
} from "./containers.ts";
import { decisionRoutes } from "./decision.ts";
import { ExplainRequest, ExplainView, TraceRequest, TraceView } from "./diagnosis.ts";
import { discoveryRoutes } from "./discovery.ts";
import { enforcementRoutes } from "./enforcement.ts";
import type { ApiErrorCode } from "./error.ts";
import { allowOutdated } from "./feature-level.ts";
import { HostContainersView, HostView } from "./hosts.ts";
import { lanRoutes } from "./lan.ts";
import { LaunchOrders } from "./launch-orders.ts";
import {
  AcceptRequest,
  AdmitRequest,
  ConfinementGap,
  ConfineRequest,
  EjectRequest,
  InvitedView,
  InviteRequest,
  MembersView,
  NewRecoveryKey,
  NodeRequest,
  RecoverRequest,
  RecoveryKey,
  RenameRequest,
  SuccessionView,
  VouchRequest,
} from "./members.ts";
import { meshAllowlistRoutes } from "./mesh-allowlists.ts";
import { settingsRoutes } from "./mesh-file.ts";
import {
  EventView,
  FlowRecordsRequest,
  FlowRecordsView,
  FlowsRequest,
  FlowsView,
  MapLinkView,
  MapRequest,
  MapView,
  ProbesRequest,
} from "./mesh-map.ts";
import { MulticastView } from "./multicast.ts";
import { namesRoutes } from "./name-routes.ts";
import { networkRoutes } from "./networks.ts";
import { planRoutes, removedPolicies } from "./plan.ts";
import {
  NamedEndsRequest,
  NamedEndsView,
  PolicyAppliedView,
  PolicyChangesRequest,
  PolicyObjectsRequest,
  PolicyRefusalsView,
  PolicyStatusRequest,
  PolicyStatusView,
} from "./policy.ts";
import { AllowlistSuggestionView, PolicySuggestionRequest, PolicySuggestionView } from "./policy-suggestion.ts";
import { publishRoutes } from "./publish.ts";
import { ReportView } from "./report.ts";
import { about, ChangeView, done, type Json, type Parsed, requestListOf, withChanged, word } from "./schema.ts";
import { serviceRoutes } from "./services.ts";
import { ReadyView, StatusView, VersionView } from "./status.ts";

export interface ApiRoute {
  readonly summary: string;
  readonly request?: v.GenericSchema;
  /** The maximum size of the request's body, if it differs from the default of 64 KiB. */
  readonly bodyBytesMax?: number;
  readonly answer: v.GenericSchema;
  /** Set if the response is an endless stream of server-sent events, each with the schema `answer`. */
  readonly isStream?: true;
  /** Answers with another status than 200. */
  readonly otherAnswers?: Readonly<Record<number, { readonly description: string; readonly answer: v.GenericSchema }>>;
  /** The errors that callers usually handle. */
  readonly errors?: readonly ApiErrorCode[];
}

type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
export type RouteName = keyof typeof routes;

export type RequestOf<Name extends RouteName> = (typeof routes)[Name] extends {
  request: infer S extends v.GenericSchema;
}
  ? Json<S>
  : Readonly<Record<string, never>>;

export type AnswerOf<Name extends RouteName> = Json<(typeof routes)[Name]["answer"]>;

/** An HTTP response whose handler chooses the status and the headers itself. */
export interface HttpReply {
  readonly status: number;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Calls `take` with each event until the returned function is called. */
export type Subscribe<Event> = (take: (event: Event) => void) => () => void;

type Reply<R extends ApiRoute> = R extends { isStream: true }
  ? Subscribe<Json<R["answer"]>>
  : R extends { otherAnswers: object }
    ? HttpReply
    : Json<R["answer"]>;

/** Serves one route. `signal` is aborted when the client closes the connection. */
type Handler<R extends ApiRoute> = (
  request: R extends { request: infer S extends v.GenericSchema } ? Parsed<S> : unknown,
  signal: AbortSignal,
) => Reply<R> | Promise<Reply<R>>;

/** A handler for each route. A module that serves some of them returns `Pick<Handlers, ...>`. */
export type Handlers = { readonly [Name in RouteName]: Handler<(typeof routes)[Name]> };

const kib = 1_024;
const mib = 1_024 * kib;
/** The maximum size of a request with policy objects. The objects of 50,000 pods take 20 MB. */
const policyBytesMax = 64 * mib;

export const routes = {
  "GET /v1/version": {
    summary: "Get the versions of the router and of its control protocol",
    answer: VersionView,
  },
  "GET /v1/status": {
    summary: "Get the status of the router, its connections, address management and datapath",
    answer: StatusView,
  },
  "GET /v1/ready": {
    summary: "Check whether this host is ready to forward container traffic",
    answer: ReadyView,
  },
  ...barrierRoutes,
  ...enforcementRoutes,
  "GET /v1/report": {
    summary: "Get everything that a bug report needs, without secrets",
    answer: ReportView,
  },
  "POST /v1/options/compare": {
    summary: "Check whether the router is already running with these options",
    request: LaunchOrders,
    answer: v.object({ same: v.boolean() }),
    errors: ["CONFIG_INVALID", "CONFIG_FILE_UNREADABLE"],
  },
  "PUT /v1/log-level": {
    summary: "Set the log level until the router exits",
    request: v.object({ level: v.picklist(["debug", "info", "warn", "error"]) }),
    answer: done,
  },

  "POST /v1/connect": {
    summary: "Add targets to connect to",
    request: v.object({
      targets: about(requestListOf(word), "Host names or addresses, with or without `:PORT`."),
      replace: v.optional(about(v.boolean(), "Forget all other targets."), false),
    }),
    answer: ChangeView,
  },
  "POST /v1/forget": {
    summary: "Stop connecting to targets",
    request: v.object({ targets: requestListOf(word) }),
    answer: ChangeView,
  },
  "POST /v1/found": {
    summary:
      "Bootstrap a password-protected mesh without waiting for missing hosts, or bootstrap a mesh again after it lost its address records",
    answer: ChangeView,
    errors: ["NOT_A_MEMBER"],
  },
  "GET /v1/members": {
    summary: "List the members of the mesh and open invitations",
    answer: MembersView,
  },
  "POST /v1/members/invitations": {
    summary: "Invite a host",
    request: InviteRequest,
    answer: InvitedView,
    errors: [
      "HOSTS_OUTDATED",
      "NOT_AN_ADMIN",
      "MESH_HAS_PASSWORD",
      "ADMIN_FULL",
      "NETWORK_UNKNOWN",
      "CLUSTER_NAME_TAKEN",
      "NOT_A_MEMBER",
    ],
  },
  "DELETE /v1/members/invitations/{id}": {
    summary: "Remove an invitation",
    request: v.object({ id: word }),
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "INVITATION_UNKNOWN"],
  },
  "POST /v1/members/admit": {
    summary: "Readmit a removed host",
    request: AdmitRequest,
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "PEER_UNKNOWN", "REMOVED_BY_ANOTHER", "ADMISSION_UNKNOWN", "ADMIN_FULL"],
  },
  "POST /v1/members/nodes": {
    summary: "Admit a new key as a node of a Kubernetes cluster, or make this admin a node",
    request: NodeRequest,
    answer: done,
    errors: ["NOT_AN_ADMIN", "ADMIN_FULL", "NODE_KEY_REFUSED", "NODE_ROLE_REFUSED"],
  },
  "POST /v1/members/vouch": {
    summary:
      "Ask an admin to admit a cluster node, or ask the admin that invited the cluster to remove one. The result appears in the member list",
    request: VouchRequest,
    answer: done,
    errors: ["NOT_A_MEMBER", "INVITATION_UNKNOWN", "ADMIN_FULL", "ADMIN_UNREACHABLE", "NODE_KEY_REFUSED"],
  },
  "POST /v1/members/rename": {
    summary: "Rename a host",
    request: RenameRequest,
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS", "HOST_NAME_TAKEN", "ADMIN_FULL"],
  },
  "GET /v1/confinement/gaps": {
    summary: "List the settings that weaken the confinement of hosts",
    answer: v.array(ConfinementGap),
  },
  "POST /v1/members/confine": {
    summary: "Change the networks that a member may use",
    request: ConfineRequest,
    answer: ChangeView,
    errors: [
      "HOSTS_OUTDATED",
      "NOT_AN_ADMIN",
      "MESH_HAS_PASSWORD",
      "HOST_IS_ADMIN",
      "PEER_UNKNOWN",
      "PEER_AMBIGUOUS",
      "NETWORK_UNKNOWN",
      "ADMIN_FULL",
    ],
  },
  "POST /v1/members/accept": {
    summary: "Accept additional networks beyond those that this host joined for",
    request: AcceptRequest,
    answer: ChangeView,
    errors: ["NETWORK_UNKNOWN"],
  },
  "POST /v1/members/eject": {
    summary: "Remove a host. All members then reject it and delete its names and labels",
    request: EjectRequest,
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "HOST_IS_ADMIN", "PEER_UNKNOWN"],
  },
  "POST /v1/members/recover": {
    summary: "Make this host an admin, with the recovery phrase",
    request: RecoverRequest,
    answer: withChanged(SuccessionView),
    errors: ["RECOVERY_PHRASE_WRONG", "PEER_UNKNOWN", "NOT_A_MEMBER"],
  },
  "POST /v1/members/recovery-key": {
    summary: "Replace the recovery key, and make this host the only admin. The new phrase is in the state directory",
    answer: NewRecoveryKey,
    errors: ["MESH_HAS_PASSWORD", "NOT_A_MEMBER"],
  },
  "PUT /v1/members/recovery-key": {
    summary: "Trust a recovery key that another host created. Takes up to 30 seconds",
    request: RecoveryKey,
    answer: ChangeView,
    errors: ["MESH_HAS_PASSWORD", "RECOVERY_KEY_UNKNOWN"],
  },
  "POST /v1/stop": {
    summary: "Stop the router and the datapath process, leaving containers and state in place",
    answer: done,
  },
  "POST /v1/leave": {
    summary: "Hand over this host's addresses, remove everything from the host, and stop the router",
    request: v.object({
      force: v.optional(about(v.boolean(), "Leave even if no other host takes over the addresses."), false),
    }),
    answer: done,
  },

  "GET /v1/trace": {
    summary: "Find the path to a host and explain why other paths are not used. Probes for several seconds",
    request: TraceRequest,
    answer: TraceView,
    errors: ["PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "GET /v1/hosts": {
    summary: "List the hosts with the path to each. Queries the hosts and probes the paths, for up to 12 s",
    answer: v.array(HostView),
  },
  "GET /v1/hosts/containers": {
    summary: "List containers on all hosts. Queries the hosts for their traffic counters, for up to 2 s",
    answer: v.array(HostContainersView),
  },
  "GET /v1/map": {
    summary: "Get the map of the whole mesh. For the next 30 s the router asks other hosts to describe themselves",
    request: MapRequest,
    answer: MapView,
  },
  "POST /v1/map/link": {
    summary: "Create a link to the map for a browser on this host",
    answer: MapLinkView,
    errors: ["MAP_NOT_SERVED"],
  },
  "GET /v1/flows": {
    summary: "List the 1,000 busiest connections of this host's containers in the last hour",
    request: FlowsRequest,
    answer: FlowsView,
    errors: ["FLOWS_NOT_COUNTED"],
  },
  "GET /v1/flows/week": {
    summary: "List distinct connections from the last week, as recorded by this host or by all hosts",
    request: FlowRecordsRequest,
    answer: FlowRecordsView,
  },
  "POST /v1/flows/probes": {
    summary: "Announce test packets for the next 10 s, so that they are not listed as connections",
    request: ProbesRequest,
    answer: done,
  },
  "GET /v1/multicast": {
    summary: "List multicast groups with their listeners and rates",
    answer: MulticastView,
  },
  "GET /v1/events": {
    summary:
      "Stream events: connections, paths, hosts, addresses, names, drops. A keep-alive comment is sent every 15 s",
    answer: EventView,
    isStream: true,
  },

  "GET /v1/containers": {
    summary: "List attached containers, and removed containers that still have addresses",
    answer: v.array(ContainerView),
  },
  "POST /v1/containers": {
    summary: "Attach a container. This request is idempotent",
    request: AttachRequest,
    answer: withChanged(AttachedView),
    errors: ["ADDRESS_INVALID", "NAME_INVALID", "POLICY_INVALID", "NETWORK_UNKNOWN"],
  },
  "DELETE /v1/containers/{container}": {
    summary: "Detach a container and release its addresses",
    request: DetachRequest,
    answer: withChanged(DetachedView),
    errors: ["CONTAINER_UNKNOWN", "DETACH_REFUSED"],
  },
  ...networkRoutes,
  ...allowlistRoutes,
  ...meshAllowlistRoutes,
  "GET /v1/allowlists/suggestion": {
    summary:
      "Suggest allowlists for a container from this host's connection history, based on what it used or on its current allowlists plus what they denied",
    request: v.object({ container: about(word, "The name of a container, which may have been removed.") }),
    answer: AllowlistSuggestionView,
    errors: ["CONTAINER_UNKNOWN", "FLOWS_NOT_COUNTED"],
  },
  ...serviceRoutes,
  ...decisionRoutes,
  "POST /v1/expose": {
    summary: "Let the mesh connect to this host, and publish its name",
    request: ExposeRequest,
    answer: withChanged(ExposureView),
    errors: ["ADDRESS_INVALID", "EXPOSE_REFUSED", "NAME_INVALID", "NAME_REFUSED"],
  },
  "POST /v1/hide": {
    summary: "Close the host's exposed addresses: those in the request, or all",
    request: HideRequest,
    answer: withChanged(ExposedView),
  },
  "POST /v1/gateway": {
    summary:
      "Give the host the gateway address of CNI containers, if the mesh is not routed. Waits until the mesh has a ring",
    answer: ExposedView,
  },
  ...announcedRouteOperations,
  ...publishRoutes,
  ...discoveryRoutes,
  ...lanRoutes,
  ...clusterRoutes,
  ...settingsRoutes,

  "GET /v1/ring": {
    summary: "Wait until the mesh has an address ring",
    answer: done,
  },
  "GET /v1/ipam/explain": {
    summary: "Explain who owns and uses an address, or which addresses a host owns",
    request: ExplainRequest,
    answer: ExplainView,
    errors: ["PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "PUT /v1/addresses/{container}/{interface}": {
    summary: "Allocate an address for an interface. Repeating the request returns the same address",
    request: OwnerRequest,
    answer: AddressesView,
  },
  "DELETE /v1/addresses/{container}/{interface}": {
    summary: "Release one address of an interface, or all",
    request: ReleaseRequest,
    answer: done,
  },

  ...namesRoutes,

  "GET /v1/policy": {
    summary:
      "Get the policies, with the containers that they match and the connections that each rule allowed on this host",
    request: PolicyStatusRequest,
    answer: PolicyStatusView,
  },
  "GET /v1/policy/ends": {
    summary: "Find the addresses and names of a connection's two ends, for `POST /v1/decisions`",
    request: NamedEndsRequest,
    answer: NamedEndsView,
    errors: ["POLICY_POD_NOT_FOUND"],
  },
  "POST /v1/policy/objects": {
    summary: "Apply policies and namespace labels to all containers in the mesh other than pods",
    request: v.object({
      manifests: about(
        v.array(v.unknown()),
        "NetworkPolicy, ClusterNetworkPolicy and Namespace objects of Kubernetes.",
      ),
      removed: removedPolicies,
      approveHosts: v.optional(
        about(v.boolean(), "Approve the members whose names a policy grants access to for the first time."),
        true,
      ),
      allowOutdated,
    }),
    bodyBytesMax: policyBytesMax,
    answer: withChanged(PolicyAppliedView),
    errors: ["POLICY_INVALID", "HOSTS_OUTDATED"],
  },
  ...planRoutes(policyBytesMax),
  "GET /v1/policy/suggestion": {
    summary: "Suggest policies that allow the recorded connections on all hosts, and no others",
    request: PolicySuggestionRequest,
    answer: PolicySuggestionView,
    errors: ["POLICY_NAMESPACE_UNKNOWN", "HOSTS_OUTDATED"],
  },
  "DELETE /v1/policy/objects/{namespace}/{name}": {
    summary: "Delete a policy on all hosts in the mesh",
    request: v.object({ namespace: word, name: word }),
    answer: ChangeView,
    errors: ["POLICY_UNKNOWN", "POLICY_OF_KUBERNETES"],
  },
  "DELETE /v1/policy/cluster-policies/{name}": {
    summary: "Delete a ClusterNetworkPolicy on all hosts in the mesh",
    request: v.object({ name: word }),
    answer: ChangeView,
    errors: ["POLICY_UNKNOWN", "POLICY_OF_KUBERNETES"],
  },
  "PUT /v1/policy/kubernetes": {
    summary: "Replace all objects that policies depend on. They are enforced by the time the router responds",
    request: PolicyObjectsRequest,
    bodyBytesMax: policyBytesMax,
    answer: PolicyRefusalsView,
  },
  "PATCH /v1/policy/kubernetes": {
    summary: "Change the objects that policies depend on",
    request: PolicyChangesRequest,
    bodyBytesMax: policyBytesMax,
    answer: PolicyRefusalsView,
  },

  "POST /v1/cni": {
    summary: "Handle a call from a CNI plugin",
    request: CniRequest,
    // The request of the CNI command GC names every container of the host twice.
    bodyBytesMax: 4 * mib,
    answer: CniResult,
    otherAnswers: {
      202: {
        description:
          "The plugin must run the program `weave-run` (a header) with CNI_COMMAND `weave-command`, CNI_CONTAINERID `weave-container` and CNI_IFNAME `weave-interface`, with this body as its input. Then it repeats the request, with the result as `delegated` and the `weave-carried` header as `carried`.",
        answer: v.looseObject({}),
      },
      422: {
        description: "The call failed; the body is an error in the format of the CNI specification.",
        answer: CniError,
      },
    },
  },
  "POST /v1/netavark": {
    summary: "Handle a call from the podman network plugin, as defined by netavark plugin API 1.0.0",
    request: NetavarkRequest,
    // podman sends every alias and every published port of a container, with a hundred bytes each.
    bodyBytesMax: 16 * mib,
    answer: v.looseObject({}),
    otherAnswers: { 422: { description: "The call failed.", answer: v.object({ error: v.string() }) } },
  },
  "POST /{call}": {
    summary: "Handle a Docker remote driver call, such as NetworkDriver.Join",
    request: v.looseObject({ call: word }),
    // Docker sends every port of a container, with a hundred bytes each.
    bodyBytesMax: 16 * mib,
    answer: v.looseObject({}),
  },
} as const satisfies Readonly<Record<`${Method} /${string}`, ApiRoute>>;
