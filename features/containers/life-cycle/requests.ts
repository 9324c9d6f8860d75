/** The requests that the runtimes, the API and the router's tasks send to the endpoint machine. `steps.ts` has a function for each. */
import type { AddressRequest } from "../../../api/address-notation.ts";
import type { LabelChange } from "../../../api/policy-types.ts";
import type { AttachExtras } from "../../../host/attach.ts";
import type { EgressInterface, Sandbox } from "../../../host/attachment.ts";
import type { Network } from "../../networks/network.ts";
import type { Namespace } from "../container-kernel.ts";
import type { FollowedRuntime } from "../container-spec.ts";
import type { Reported } from "../descriptions.ts";
import type { EndpointRow, RowName } from "../endpoint-row.ts";
import type { AddressOwner } from "../owners.ts";
import type { Settings } from "../settings.ts";

export type Request = Attach | Report | ReportEgress | TakeMac | ChangeNames | Detach | Sweep | Job;

/** Makes an interface, or changes one. */
export interface Attach {
  readonly kind: "attach";
  readonly joining: Joining;
  readonly network: Network;
  /** Undefined: the interface waits in the host's namespace until Docker moves it. */
  readonly namespace: Namespace | undefined;
}

/** A container that gets an interface. */
export interface Joining {
  readonly id: string;
  /** Path of its network namespace; with `extras.waitsAs`, the host's. */
  readonly netns: string;
  readonly interface: string;
  /** The name of a network that exists; the default network when absent. */
  readonly network?: string | undefined;
  readonly addressRequests: readonly AddressRequest[];
  /** From `leaseKeyOn`: its leased addresses come first. Only for a container whose labels are not known yet. */
  readonly leaseKey?: string | undefined;
  /** With prefix length. Default: the mesh's IPv6 addresses for its IPv4 addresses. */
  readonly ipv6?: readonly string[] | undefined;
  /** The router's when absent. */
  readonly mtu?: number | undefined;
  /** How the interface is made. */
  readonly extras?: AttachExtras & { readonly mac?: string | undefined };
  /** Absent: `weave attach`. */
  readonly runtime?: EndpointRow["runtime"];
  /** The fields that are absent stay as an earlier attach set them. */
  readonly spec?: Partial<
    Pick<EndpointRow, "name" | "names" | "description" | "pod" | "isPod" | "podRoutes" | "masquerade" | "routes">
  >;
  /** For NetworkPolicy. A Kubernetes pod gets its labels from the API server. */
  readonly labelled?: LabelChange | undefined;
}

/** A runtime has described a container, or `weave attach` changes its settings. This opens its closed ports. */
export interface Report {
  readonly kind: "report";
  /** By port. A port without a row is left out. */
  readonly ports: Readonly<Record<string, Observed>>;
  /** Its labels become the settings of these ports. Absent: they are not known yet, or stay as they are. */
  readonly container?: Reported | undefined;
  /** The path of its network namespace, once it runs. */
  readonly netns?: string | undefined;
  /** From `weave attach`. */
  readonly changes?: Settings | undefined;
}

/** Facts about an interface that the router cannot refuse. They stay in the row even if the container's labels are refused. */
export interface Observed
  extends Partial<
    Pick<
      EndpointRow,
      "isUnhealthy" | "priority" | "isForeign" | "ownNetworks" | "resolvers" | "dnsServers" | "published"
    >
  > {
  /** They replace the names that the runtime gave earlier. */
  readonly runtimeNames?: readonly RowName[] | undefined;
  /** From Docker's call `Join`. */
  readonly sandbox?: Sandbox;
}

/** The container's port on docker_gwbridge has appeared, has got its addresses, or is gone. */
export interface ReportEgress {
  readonly kind: "reportEgress";
  /** The row's own port. */
  readonly port: string;
  readonly found: EgressInterface | undefined;
}

/** The runtime gave the interface another MAC than weave did. */
export interface TakeMac {
  readonly kind: "takeMac";
  readonly owner: AddressOwner;
  readonly mac: string;
}

/** `weave dns add` and `weave dns rm`. */
export interface ChangeNames {
  readonly kind: "changeNames";
  readonly ports: readonly string[];
  /** Gets the row as the container's earlier requests have left it. */
  readonly namesFor: (row: EndpointRow) => readonly RowName[];
}

/** A missing interface is not an error. */
export interface Detach {
  readonly kind: "detach";
  readonly owner: AddressOwner;
  /** Docker releases the addresses of its address plugin by a call of their own. */
  readonly keepsAddresses?: boolean;
}

/** Cleans up after containers that ended without a detach. It leaves an interface alone that is in a container. */
export interface Sweep {
  readonly kind: "sweep";
  readonly owners: readonly AddressOwner[];
  /** With this, an interface that waits in the host's namespace counts as gone too. */
  readonly releasesAddresses: boolean;
}

/** Work that the machine repeats until it has succeeded. Its request succeeds after the first attempt, whatever the outcome. */
export type Job =
  /** Asks the runtime about a container, and reports the answer. */
  | { readonly kind: "refresh"; readonly runtime: FollowedRuntime; readonly id: string }
  /** Writes the declared state into the namespace that has this port's interface. */
  | { readonly kind: "configure"; readonly port: string };
