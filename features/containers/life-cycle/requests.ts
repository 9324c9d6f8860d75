/**
 * The requests that the runtimes, the API and the router's tasks send to the endpoint machine. `steps.ts` has a
 * function for each.
 */
import type { AddressRequest } from "../../../api/address-notation.ts";
import type { LabelChange } from "../../../api/policy-types.ts";
import type { AttachExtras } from "../../../host/containers/attach.ts";
import type { EgressInterface, Sandbox } from "../../../host/containers/attachment.ts";
import type { Network } from "../../networks/network.ts";
import type { Namespace } from "../container-kernel.ts";
import type { FollowedRuntime } from "../container-spec.ts";
import type { Reported } from "../descriptions.ts";
import type { EndpointRow, RowName } from "../endpoint-row.ts";
import type { AddressOwner } from "../owners.ts";
import type { ContainerSettings } from "../settings.ts";

export type LifeCycleRequest = Attach | ReportRequest | ReportEgress | TakeMac | ChangeNames | Detach | Sweep | Job;

/** A request to create a container's interface, or to change an existing one. */
export interface Attach {
  readonly kind: "attach";
  readonly joining: Joining;
  readonly network: Network;
  /**
   * The container's network namespace. Undefined if the interface waits in the host's namespace until Docker moves it.
   */
  readonly namespace: Namespace | undefined;
}

/** Describes a container that joins a network, and the interface that it gets. */
export interface Joining {
  readonly id: string;
  /** The path of the container's network namespace, or of the host's namespace if `extras.waitsAs` is set. */
  readonly netns: string;
  readonly interface: string;
  /** The name of a network that exists; the default network when absent. */
  readonly network?: string | undefined;
  readonly addressRequests: readonly AddressRequest[];
  /**
   * A lease key (a hash of a container's name and labels) from `leaseKeyFor`. Addresses that were last used under this
   * key are allocated first. Set it only for a container whose labels are not known yet.
   */
  readonly leaseKey?: string | undefined;
  /** The interface's IPv6 addresses, with prefix length. By default they are derived from its IPv4 addresses. */
  readonly ipv6?: readonly string[] | undefined;
  /** The interface's MTU. If absent, the router's MTU applies. */
  readonly mtu?: number | undefined;
  /** Further options for creating the interface, such as its routes and its MAC. */
  readonly extras?: AttachExtras & { readonly mac?: string | undefined };
  /** The runtime that requested the interface. Absent for `weave attach`. */
  readonly runtime?: EndpointRow["runtime"];
  /** Fields to set in the row. An absent field keeps the value from an earlier attach. */
  readonly spec?: Partial<
    Pick<EndpointRow, "name" | "names" | "description" | "pod" | "isPod" | "podRoutes" | "masquerade" | "routes">
  >;
  /**
   * The namespace and labels by which policies select the container. A Kubernetes pod gets its labels from the API
   * server instead.
   */
  readonly labelled?: LabelChange | undefined;
}

/**
 * A request to apply a runtime's description of a container, or new settings from `weave attach`. It opens the
 * container's closed ports.
 */
export interface ReportRequest {
  readonly kind: "report";
  /** The facts about each interface, keyed by port. A port that has no row is ignored. */
  readonly ports: Readonly<Record<string, Observed>>;
  /**
   * The container whose labels become the settings of these ports. Absent if the labels are not known yet, or do not
   * change.
   */
  readonly container?: Reported | undefined;
  /** The path of the container's network namespace. Absent until the container runs. */
  readonly netns?: string | undefined;
  /** The settings that `weave attach` changes. */
  readonly changes?: ContainerSettings | undefined;
}

/**
 * Facts about an interface that the router cannot refuse. They stay in the row even if the container's labels are
 * refused.
 */
export interface Observed
  extends Partial<
    Pick<
      EndpointRow,
      | "isUnhealthy"
      | "isStopping"
      | "priority"
      | "isForeign"
      | "isThrowAway"
      | "ownNetworks"
      | "resolvers"
      | "dnsServers"
      | "resolvConf"
      | "published"
      | "networkStack"
      | "shared"
    >
  > {
  /** The container's DNS names from its runtime. They replace the names that the runtime gave earlier. */
  readonly runtimeNames?: readonly RowName[] | undefined;
  /** The container's sandbox (network namespace), as Docker's call `Join` names it. */
  readonly sandbox?: Sandbox;
  /** Replaces the other endpoints that Docker has created for the interface's address. */
  readonly rivals?: Extract<EndpointRow["runtime"], { readonly kind: "docker" }>["rivals"];
}

/** Reports that the container's port on docker_gwbridge has appeared, has got its addresses, or is gone. */
export interface ReportEgress {
  readonly kind: "reportEgress";
  /** The container's port on weave's bridge, which identifies its row. */
  readonly port: string;
  readonly found: EgressInterface | undefined;
}

/** Reports that the runtime has replaced the MAC that weave gave the interface. */
export interface TakeMac {
  readonly kind: "takeMac";
  readonly owner: AddressOwner;
  readonly mac: string;
}

/** A request to change a container's DNS names, from `weave dns add` or `weave dns rm`. */
export interface ChangeNames {
  readonly kind: "changeNames";
  readonly ports: readonly string[];
  /** Computes the new names of a row. It is called after the container's earlier requests have finished. */
  readonly namesFor: (row: EndpointRow) => readonly RowName[];
}

/** A request to remove a container's interface. It is not an error if the interface is missing. */
export interface Detach {
  readonly kind: "detach";
  readonly owner: AddressOwner;
  /** If true, the addresses stay allocated. Docker releases them later with a separate call to its address plugin. */
  readonly keepsAddresses?: boolean;
}

/**
 * A request to clean up after containers that ended without a detach. An interface that is still in a container stays.
 */
export interface Sweep {
  readonly kind: "sweep";
  readonly owners: readonly AddressOwner[];
  /**
   * Whether to release the addresses too. If true, an interface that waits in the host's namespace also counts as gone.
   */
  readonly releasesAddresses: boolean;
}

/**
 * Work that the endpoint machine repeats until it has succeeded. The caller gets a successful reply after the first
 * attempt, even if that attempt failed.
 */
export type Job =
  /** Asks the runtime about a container, and reports the answer. */
  | { readonly kind: "refresh"; readonly runtime: FollowedRuntime; readonly id: string }
  /** Writes the declared state into the namespace that has this port's interface. */
  | { readonly kind: "configure"; readonly port: string };
